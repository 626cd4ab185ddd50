//! The view that this node decides on: one state and the policy compiled from it, always replaced together.

use std::collections::BTreeSet;
use std::sync::Arc;

use arc_swap::ArcSwap;
use only1mcp_domain::State;
use only1mcp_domain::decide::CompiledPolicy;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::price::PriceBook;
use only1mcp_domain::time::TimestampMs;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::freshness::{Fence, bound_ms_of};
use crate::ports::ClusterPort;
use crate::routes::Routes;

/// A state, and the policy and prices compiled from it.
#[derive(Debug)]
pub struct View {
    pub state: Arc<State>,
    pub policy: Arc<CompiledPolicy>,
    pub prices: Arc<PriceBook>,
    pub(crate) routes: Arc<Routes>,
    /// The log index up to which all of it is current.
    pub applied: u64,
    clock: LogClock,
    fence: Fence,
}

/// This node's estimate of log time. Between entries it advances with the node's own monotonic clock. Log time falls
/// behind by up to a tick if a voter is away; the estimate then continues and does not step back.
#[derive(Debug, Clone, Copy)]
struct LogClock {
    log_time: TimestampMs,
    base: TimestampMs,
    since: Instant,
}

/// The estimate runs ahead of log time by no more than this, so that a fast clock cannot carry it away.
/// Units: milliseconds.
const AHEAD_MS_MAX: u64 = 1_000;

impl LogClock {
    fn new(log_time: TimestampMs) -> Self {
        Self { log_time, base: log_time, since: Instant::now() }
    }

    fn now(&self) -> TimestampMs {
        let passed = Instant::now().saturating_duration_since(self.since).as_millis();
        self.base.plus_ms(u64::try_from(passed).unwrap_or(u64::MAX))
    }

    fn updated(self, log_time: TimestampMs) -> Self {
        if log_time == self.log_time {
            return self;
        }
        if log_time < self.log_time {
            return Self::new(log_time);
        }
        let base = self.now().max(log_time).min(log_time.plus_ms(AHEAD_MS_MAX));
        Self { log_time, base, since: Instant::now() }
    }
}

impl View {
    pub(crate) fn new(
        state: Arc<State>,
        policy: Arc<CompiledPolicy>,
        applied: u64,
        now: TimestampMs,
    ) -> Self {
        Self {
            policy,
            prices: Arc::new(PriceBook::of(&state)),
            routes: Routes::of(state.clone()),
            applied,
            clock: LogClock::new(now),
            fence: Fence::new(bound_ms_of(&state)),
            state,
        }
    }

    /// Returns log time as this node estimates it at this moment.
    pub fn now(&self) -> TimestampMs {
        self.clock.now()
    }

    /// Returns when a node that has heard nothing since `committed` can no longer decide.
    pub fn fenced_after(&self, committed: Instant) -> Instant {
        self.fence.after(committed)
    }
}

/// Holds the current view and notifies when it changes.
pub(crate) struct ViewCell {
    current: ArcSwap<View>,
    moved: watch::Sender<u64>,
}

impl ViewCell {
    pub(crate) fn new(cluster: &dyn ClusterPort) -> Self {
        let applied = *cluster.applied().borrow();
        let state = cluster.state();
        let (policy, now) = (Arc::new(CompiledPolicy::build(&state)), state.log_time);
        let view = View::new(state, policy, applied, now);
        let moved = watch::Sender::new(view.applied);
        Self { current: ArcSwap::from_pointee(view), moved }
    }

    pub(crate) fn load(&self) -> Arc<View> {
        self.current.load_full()
    }

    /// Returns the log index of the view, for waiting on it.
    pub(crate) fn watch(&self) -> watch::Receiver<u64> {
        self.moved.subscribe()
    }

    /// Follows the cluster until its watch closes. The policy is compiled before the index is published, so that every
    /// reader of an index decides with everything up to it. INVARIANT: P4
    pub(crate) async fn follow(&self, cluster: &dyn ClusterPort, mut applied: watch::Receiver<u64>) {
        loop {
            // The index is read first, so the state is at least as new. Raft's own entries change the index but not the
            // state.
            let index = *applied.borrow_and_update();
            self.advance(index, cluster).await;
            if applied.changed().await.is_err() {
                return;
            }
        }
    }

    async fn advance(&self, applied: u64, cluster: &dyn ClusterPort) {
        let old = self.current.load_full();
        if applied == old.applied {
            return;
        }
        let state = cluster.state();
        let (policy, prices, routes) = if old.routes.fit(&state) {
            (old.policy.clone(), old.prices.clone(), old.routes.clone())
        } else {
            let (old, state) = (old.clone(), state.clone());
            cluster.background().run(move || compile(&old, state)).await
        };
        let clock = old.clock.updated(state.log_time);
        let fence = old.fence.updated(bound_ms_of(&state));
        self.current.store(Arc::new(View { state, policy, prices, routes, applied, clock, fence }));
        self.moved.send_replace(applied);
        // Freeing what a change has replaced can take milliseconds.
        if !Arc::ptr_eq(&old.policy, &self.current.load().policy) {
            cluster.background().start(move || drop(old));
        }
    }
}

/// Compiles what has changed since `old`.
fn compile(old: &View, state: Arc<State>) -> (Arc<CompiledPolicy>, Arc<PriceBook>, Arc<Routes>) {
    let policy = if state.policy_revision == old.policy.revision() {
        old.policy.clone()
    } else {
        Arc::new(old.policy.rebuild(&state, changed_tenants(&old.state, &state).as_deref()))
    };
    let prices = if PriceBook::is_current(&old.state, &state) {
        old.prices.clone()
    } else {
        Arc::new(PriceBook::of(&state))
    };
    (policy, prices, Routes::of(state))
}

/// Returns the tenants whose policy changed; `None` if all may have (the operators' own tenant affects every other).
/// Both states share structure, so the cost depends on the changes, not on the size of the state.
fn changed_tenants(old: &State, new: &State) -> Option<Vec<TenantId>> {
    // Every other kind counts, so that a new one cannot be forgotten here.
    const NOT_COMPILED: [&str; 8] =
        ["approval", "budget", "discount", "exchange_rate", "exposure", "metering", "price", "webhook"];
    let changed = new.records_changed_since(old).into_iter().map(|(name, _)| name);
    let tenants: BTreeSet<TenantId> =
        changed.filter(|name| !NOT_COMPILED.contains(&&*name.kind)).map(|name| name.tenant).collect();
    if tenants.iter().any(TenantId::is_system) { None } else { Some(tenants.into_iter().collect()) }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn log_time_estimate_is_monotonic_and_bounded() {
        let clock = LogClock::new(TimestampMs(10_000));
        tokio::time::advance(Duration::from_millis(900)).await;
        // A voter is away, so log time lags behind this node's count.
        let clock = clock.updated(TimestampMs(10_100));
        assert_eq!(clock.now(), TimestampMs(10_900));
        tokio::time::advance(Duration::from_millis(5_000)).await;
        let clock = clock.updated(TimestampMs(10_200));
        assert_eq!(clock.now(), TimestampMs(11_200), "at most a second ahead");
        let clock = clock.updated(TimestampMs(20_000));
        assert_eq!(clock.now(), TimestampMs(20_000), "log time ahead is believed");
        assert_eq!(clock.updated(TimestampMs(5_000)).now(), TimestampMs(5_000), "and so is a rewind");
    }
}
