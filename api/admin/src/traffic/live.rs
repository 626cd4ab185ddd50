//! The summaries of the current hour, which the background task counts and requests read.

use std::sync::{Mutex, MutexGuard, PoisonError};

use only1mcp_domain::ids::TenantId;
use tokio::sync::{Notify, watch};
use tokio::time::{Duration, timeout};

use super::scan::Batch;
use super::summary::{ByTenant, Summary};

/// How long a request waits for the newest events to be counted.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(2);

/// How far the trail is counted. Earlier hours are stored, unless that failed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(super) struct Progress {
    /// Since the Unix epoch.
    pub(super) hour: u64,
    pub(super) audit_index: u64,
}

/// What a node's requests share with [`crate::maintain_call_summaries`].
#[derive(Default)]
pub struct LiveTraffic {
    current: Mutex<(u64, ByTenant)>,
    pub(super) progress: watch::Sender<Progress>,
    /// A request waits for the newest events.
    pub(super) catch_up: Notify,
    /// A request lacked a summary.
    pub(super) missed: Notify,
}

impl LiveTraffic {
    fn lock(&self) -> MutexGuard<'_, (u64, ByTenant)> {
        self.current.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(super) fn begin(&self, hour: u64) {
        self.progress.send_replace(Progress { hour, audit_index: 0 });
        *self.lock() = (hour, ByTenant::new());
    }

    pub(super) fn add(&self, batch: Batch) {
        batch.add_to(&mut self.lock().1);
    }

    pub(super) fn summaries(&self) -> ByTenant {
        self.lock().1.clone()
    }

    /// Returns `None` if another hour is being counted.
    pub(super) fn summary(&self, hour: u64, tenant: &TenantId) -> Option<Summary> {
        let current = self.lock();
        (current.0 == hour).then(|| current.1.get(tenant).cloned().unwrap_or_default())
    }

    /// Returns whether the trail was counted up to `target` in time.
    pub(super) async fn reach(&self, target: Progress) -> bool {
        let mut progress = self.progress.subscribe();
        self.catch_up.notify_one();
        matches!(timeout(CATCH_UP_TIMEOUT, progress.wait_for(|reached| *reached >= target)).await, Ok(Ok(_)))
    }
}
