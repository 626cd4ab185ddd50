//! The load and health of one replica on this node.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize};

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::redact;
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Duration, Instant, timeout};

use crate::balance::health::Health;
use crate::error::UpstreamError;

/// How long others are preferred after a failed request. A replica that fails quickly would be the least loaded one.
const PENALTY: Duration = Duration::from_secs(5);
/// Consecutive failed requests from which a failure is not taken for an accident.
const PERSISTENT_FAILURES: u32 = 3;

/// Identifies a replica on every node, whatever its position in the record.
pub type ReplicaId = u64;

/// The last known health of one of an upstream's URLs on this node.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub struct ReplicaHealth {
    /// Without the parts that may be secrets.
    pub url: String,
    pub health: Health,
    pub calls_in_flight: usize,
}

pub struct Replica {
    pub id: ReplicaId,
    /// Empty for a process.
    pub(crate) url: String,
    /// Open connections and running handshakes.
    pub(crate) connections: AtomicUsize,
    pub(crate) answers: AtomicU64,
    pub(crate) is_checked: AtomicBool,
    /// The upstream was used since the last health check.
    pub(crate) is_wanted: AtomicBool,
    /// It failed its last health check and has answered nothing since.
    is_out: AtomicBool,
    /// It has worked, and `failure` is empty. Lets answers skip the lock.
    is_healthy: AtomicBool,
    failure: Mutex<Option<Failure>>,
    permits: Arc<Semaphore>,
    concurrency: usize,
}

struct Failure {
    error: UpstreamError,
    at: Instant,
    requests: u32,
    checks: u32,
}

impl Replica {
    pub(crate) fn new(url: &str, concurrency: usize) -> Arc<Self> {
        Arc::new(Self {
            id: Sha3::digest(url.as_bytes()).0.first_chunk().copied().map_or(0, u64::from_le_bytes),
            url: url.to_owned(),
            connections: AtomicUsize::new(0),
            answers: AtomicU64::new(0),
            is_checked: AtomicBool::new(false),
            is_wanted: AtomicBool::new(false),
            is_out: AtomicBool::new(false),
            is_healthy: AtomicBool::new(false),
            failure: Mutex::default(),
            permits: Arc::new(Semaphore::new(concurrency)),
            concurrency,
        })
    }

    /// Takes a permit for one call. `None` if none became free within `wait`.
    pub async fn permit(&self, wait: Duration) -> Option<OwnedSemaphorePermit> {
        timeout(wait, self.permits.clone().acquire_owned()).await.ok()?.ok()
    }

    pub(crate) fn calls_in_flight(&self) -> usize {
        self.concurrency.saturating_sub(self.permits.available_permits())
    }

    pub fn is_out(&self) -> bool {
        self.is_out.load(Relaxed)
    }

    pub(crate) fn is_healthy(&self) -> bool {
        self.is_healthy.load(Relaxed)
    }

    /// Whether it is out and not merely busy, so that its state is not worth waiting for.
    pub(crate) fn is_gone(&self) -> bool {
        self.is_out() && (self.keeps_failing() || self.last_error() != Some(UpstreamError::TimedOut))
    }

    pub(crate) fn keeps_failing(&self) -> bool {
        self.failure.lock().as_ref().is_some_and(|failure| failure.requests >= PERSISTENT_FAILURES)
    }

    /// Returns the time of its last failure, if that is recent.
    pub(super) fn penalty(&self) -> Option<Instant> {
        self.failure.lock().as_ref().map(|failure| failure.at).filter(|at| at.elapsed() < PENALTY)
    }

    pub(crate) fn last_error(&self) -> Option<UpstreamError> {
        self.failure.lock().as_ref().map(|failure| failure.error.clone())
    }

    pub(crate) fn answered(&self) {
        self.answers.fetch_add(1, Relaxed);
        if !self.is_healthy() {
            self.clear(&mut self.failure.lock(), true);
        }
    }

    pub(crate) fn request_failed(&self, error: &UpstreamError) {
        self.fail(error, false);
    }

    pub(crate) fn check_failed(&self, error: &UpstreamError) {
        self.fail(error, true);
    }

    /// A check shows only that the server responds, so it does not clear the failures of a replica that was never out.
    pub(crate) fn check_passed(&self) {
        let mut failure = self.failure.lock();
        if failure.is_none() || self.is_out() {
            self.clear(&mut failure, true);
        }
    }

    /// Makes its health unknown.
    pub(crate) fn forget(&self) {
        self.clear(&mut self.failure.lock(), false);
    }

    fn clear(&self, failure: &mut Option<Failure>, is_healthy: bool) {
        *failure = None;
        self.is_out.store(false, Relaxed);
        self.is_healthy.store(is_healthy, Relaxed);
    }

    fn fail(&self, error: &UpstreamError, is_check: bool) {
        let mut failure = self.failure.lock();
        let (requests, checks) = failure.as_ref().map_or((0, 0), |last| (last.requests, last.checks));
        *failure = Some(Failure {
            error: error.clone(),
            at: Instant::now(),
            requests: requests.saturating_add(u32::from(!is_check)),
            checks: checks.saturating_add(u32::from(is_check)),
        });
        self.is_healthy.store(false, Relaxed);
        self.is_out.fetch_or(is_check, Relaxed);
    }

    pub(crate) fn report(&self) -> ReplicaHealth {
        let health = match &*self.failure.lock() {
            Some(Failure { error, requests, checks, .. }) => {
                Health::Failing { error: error.detailed(), failures: requests.saturating_add(*checks) }
            }
            None if self.is_healthy() => Health::Ok,
            None => Health::Unknown,
        };
        ReplicaHealth { url: redact::address(&self.url), health, calls_in_flight: self.calls_in_flight() }
    }
}
