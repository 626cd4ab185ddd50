//! Measures how old the state is that this node decides on (P4). It uses only the node's own monotonic clock and counts
//! suspended time.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::{State, limits};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, timeout_at};

use crate::ports::{Clock, ClusterPort};
use crate::view::ViewCell;

/// Read indexes requested within the staleness bound, so that a node is fresh again well before it would become stale.
const REQUESTS_PER_BOUND: u32 = 5;

/// A point in time from which the elapsed time can be measured even if the host was suspended.
#[derive(Debug, Clone, Copy)]
struct Moment {
    at: Instant,
    suspended_ms: u64,
}

impl Moment {
    fn now(clock: &dyn Clock) -> Self {
        let at = Instant::now();
        Self { at, suspended_ms: clock.suspended_ms() }
    }

    fn age(self, clock: &dyn Clock) -> Duration {
        let now = Self::now(clock);
        let slept = Duration::from_millis(now.suspended_ms.saturating_sub(self.suspended_ms));
        now.at.saturating_duration_since(self.at).saturating_add(slept)
    }
}

/// The time as of which this node's state is known to be the cluster's.
pub struct Freshness {
    clock: Arc<dyn Clock>,
    /// When the last answered request was sent; `None` before the first response.
    as_of: watch::Sender<Option<Moment>>,
    waiters: Mutex<BTreeMap<TenantId, usize>>,
}

/// Why this node cannot decide on a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum NotFresh {
    Stale,
    /// Too many requests of the tenant wait already.
    QueueFull,
}

impl Freshness {
    pub(crate) fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, as_of: watch::Sender::new(None), waiters: Mutex::new(BTreeMap::new()) }
    }

    /// Returns the age of the state; `None` before the first response of a quorum.
    pub fn age(&self) -> Option<Duration> {
        self.as_of.borrow().map(|as_of| as_of.age(&*self.clock))
    }

    pub fn is_fresh(&self, staleness_ms_max: u64) -> bool {
        self.age().is_some_and(|age| age <= Duration::from_millis(staleness_ms_max))
    }

    /// Returns the result of `load` if the node is fresh. It loads only after the check: a state loaded earlier could
    /// be older than the one found fresh. INVARIANT: P4
    pub(crate) fn within<T>(&self, staleness_ms_max: u64, load: impl FnOnce() -> T) -> Option<T> {
        self.is_fresh(staleness_ms_max).then(load)
    }

    /// Requests read indexes until dropped. A late response makes the node fresh only as of when the request was sent.
    /// INVARIANT: P4
    pub(crate) async fn keep_fresh(&self, cluster: &dyn ClusterPort, view: &ViewCell) {
        let mut moved = view.watch();
        loop {
            let bound = staleness_ms_max(view);
            let interval = Duration::from_millis(bound) / REQUESTS_PER_BOUND;
            let asked = Moment::now(&*self.clock);
            let sent = asked.at;
            let deadline = sent + Duration::from_millis(bound);
            if let Some(index) = cluster.read_index(deadline).await {
                let reached = timeout_at(deadline, moved.wait_for(|applied| *applied >= index)).await;
                #[cfg(feature = "mutants")]
                let asked =
                    if crate::mutants::is_fresh_at_receipt() { Moment::now(&*self.clock) } else { asked };
                if matches!(reached, Ok(Ok(_))) {
                    self.as_of.send_replace(Some(asked));
                }
            }
            // Never asks faster than the interval, because an immediate refusal must not lead to a busy loop.
            sleep(interval.saturating_sub(sent.elapsed()).max(Duration::from_millis(10))).await;
        }
    }

    /// Waits until the node is fresh, at most until `deadline`. So a failover delays a request instead of refusing it.
    pub(crate) async fn wait(
        &self,
        tenant: &TenantId,
        staleness_ms_max: u64,
        deadline: Instant,
    ) -> Result<(), NotFresh> {
        if self.is_fresh(staleness_ms_max) {
            return Ok(());
        }
        let _place = self.queue(tenant).ok_or(NotFresh::QueueFull)?;
        let bound = Duration::from_millis(staleness_ms_max);
        let mut as_of = self.as_of.subscribe();
        let fresh = as_of.wait_for(|as_of| as_of.is_some_and(|as_of| as_of.age(&*self.clock) <= bound));
        match timeout_at(deadline, fresh).await {
            Ok(Ok(_)) => Ok(()),
            _ => Err(NotFresh::Stale),
        }
    }

    fn queue(&self, tenant: &TenantId) -> Option<QueueSlot<'_>> {
        let mut waiters = self.waiters.lock();
        let count = waiters.entry(tenant.clone()).or_insert(0);
        if *count >= limits::STALE_WAITERS_PER_TENANT_MAX {
            return None;
        }
        *count += 1;
        Some(QueueSlot { freshness: self, tenant: tenant.clone() })
    }
}

/// A slot in a tenant's queue of waiting requests, released on drop.
struct QueueSlot<'a> {
    freshness: &'a Freshness,
    tenant: TenantId,
}

impl Drop for QueueSlot<'_> {
    fn drop(&mut self) {
        let mut waiters = self.freshness.waiters.lock();
        if let Some(count) = waiters.get_mut(&self.tenant) {
            *count = count.saturating_sub(1);
            if *count == 0 {
                waiters.remove(&self.tenant);
            }
        }
    }
}

/// How long a partitioned node may still consider itself fresh. It uses the last bound it saw, so after the bound is
/// lowered the old one applies for its own duration. INVARIANT: P4
#[derive(Debug, Clone, Copy)]
pub(crate) struct Fence {
    bound_ms: u64,
    /// Until then a node may be fresh by an earlier, larger bound.
    earlier_until: Option<Instant>,
}

impl Fence {
    pub(crate) fn new(bound_ms: u64) -> Self {
        Self { bound_ms, earlier_until: None }
    }

    pub(crate) fn updated(self, bound_ms: u64) -> Self {
        let lowered = (bound_ms < self.bound_ms).then(|| self.after(Instant::now()));
        Self { bound_ms, earlier_until: lowered.or(self.earlier_until) }
    }

    /// Returns when no state from before `committed` is fresh anymore, with a tenth more for the rates of clocks.
    pub(crate) fn after(self, committed: Instant) -> Instant {
        let by_bound = committed + Duration::from_millis(self.bound_ms.saturating_mul(11) / 10);
        self.earlier_until.map_or(by_bound, |earlier| earlier.max(by_bound))
    }
}

/// Returns the staleness bound in force.
pub(crate) fn staleness_ms_max(view: &ViewCell) -> u64 {
    bound_ms_of(&view.load().state)
}

pub(crate) fn bound_ms_of(state: &State) -> u64 {
    state.cluster.as_ref().map_or(limits::STALENESS_MS_DEFAULT, |c| c.settings.value.staleness_ms_max)
}

/// Returns how long a request may wait for freshness.
pub(crate) fn stale_wait(view: &ViewCell) -> Duration {
    let view = view.load();
    let ms =
        view.state.cluster.as_ref().map_or(limits::STALE_WAIT_MS_MAX, |c| c.settings.value.stale_wait_ms_max);
    Duration::from_millis(ms.min(limits::STALE_WAIT_MS_MAX))
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::*;

    #[derive(Default)]
    struct SuspendedClock(AtomicU64);

    impl Clock for SuspendedClock {
        fn now_ms(&self) -> u64 {
            0
        }

        fn suspended_ms(&self) -> u64 {
            self.0.load(Ordering::Relaxed)
        }
    }

    fn ago(ms: u64) -> Moment {
        Moment { at: Instant::now() - Duration::from_millis(ms), suspended_ms: 0 }
    }

    #[tokio::test(start_paused = true)]
    async fn waits_until_fresh_and_refuses_at_the_deadline() {
        let freshness = Arc::new(Freshness::new(Arc::new(SuspendedClock::default())));
        let tenant = TenantId::new("acme").unwrap();
        let deadline = Instant::now() + Duration::from_millis(500);
        assert_eq!(freshness.wait(&tenant, 2_000, deadline).await, Err(NotFresh::Stale));

        let waiting = tokio::spawn({
            let (freshness, tenant) = (freshness.clone(), tenant.clone());
            async move { freshness.wait(&tenant, 2_000, Instant::now() + Duration::from_secs(5)).await }
        });
        sleep(Duration::from_millis(100)).await;
        // A late response: the request was sent longer ago than the bound allows.
        freshness.as_of.send_replace(Some(ago(2_001)));
        sleep(Duration::from_millis(100)).await;
        assert!(!waiting.is_finished());
        freshness.as_of.send_replace(Some(ago(0)));
        assert_eq!(waiting.await.unwrap(), Ok(()));
    }

    /// The monotonic clock stands still while the host is suspended.
    #[tokio::test(start_paused = true)]
    async fn suspended_time_counts_as_age() {
        let clock = Arc::new(SuspendedClock::default());
        let freshness = Freshness::new(clock.clone());
        freshness.as_of.send_replace(Some(ago(0)));
        clock.0.store(2_000, Ordering::Relaxed);
        assert!(freshness.is_fresh(2_000));
        clock.0.store(2_001, Ordering::Relaxed);
        assert!(!freshness.is_fresh(2_000));
        freshness.as_of.send_replace(Some(Moment::now(&*clock)));
        assert!(freshness.is_fresh(0));
    }

    #[tokio::test(start_paused = true)]
    async fn lowered_bound_fences_only_after_the_earlier_one() {
        let (lowered, seconds) = (Instant::now(), Duration::from_secs);
        let fence = Fence::new(60_000).updated(20_000).updated(10_000).updated(10_000);
        assert_eq!(fence.after(lowered + seconds(1)), lowered + seconds(66));
        assert_eq!(fence.after(lowered + seconds(60)), lowered + seconds(71));
        assert_eq!(Fence::new(10_000).updated(20_000).after(lowered), lowered + seconds(22));
    }

    /// A clock that advances the applied index each time it is read.
    struct AdvancingClock(AtomicU64);

    impl Clock for AdvancingClock {
        fn now_ms(&self) -> u64 {
            0
        }

        fn suspended_ms(&self) -> u64 {
            self.0.fetch_add(1, Ordering::Relaxed);
            0
        }
    }

    #[tokio::test(start_paused = true)]
    async fn state_is_loaded_after_the_freshness_check() {
        let applied = Arc::new(AdvancingClock(AtomicU64::new(1)));
        let freshness = Freshness::new(applied.clone());
        let read = || applied.0.load(Ordering::Relaxed);
        assert_eq!(freshness.within(2_000, read), None);
        freshness.as_of.send_replace(Some(ago(0)));
        let before = read();
        assert!(freshness.within(2_000, read).unwrap() > before);
        freshness.as_of.send_replace(Some(ago(2_001)));
        assert_eq!(freshness.within(2_000, read), None);
    }

    #[tokio::test(start_paused = true)]
    async fn full_queue_of_one_tenant_leaves_others_room() {
        let freshness = Arc::new(Freshness::new(Arc::new(SuspendedClock::default())));
        let abuser = TenantId::new("abuser").unwrap();
        let places: Vec<_> =
            (0..limits::STALE_WAITERS_PER_TENANT_MAX).map(|_| freshness.queue(&abuser).unwrap()).collect();
        let deadline = Instant::now() + Duration::from_millis(1);
        assert_eq!(freshness.wait(&abuser, 2_000, deadline).await, Err(NotFresh::QueueFull));
        let other = TenantId::new("other").unwrap();
        assert_eq!(freshness.wait(&other, 2_000, deadline).await, Err(NotFresh::Stale));
        drop(places);
        assert_eq!(freshness.wait(&abuser, 2_000, deadline).await, Err(NotFresh::Stale));
    }
}
