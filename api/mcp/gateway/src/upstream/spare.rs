//! The spare process of a warm upstream. It has started and waits for its handshake, so it suits any client.

use std::sync::Arc;

use only1mcp_domain::model::{SessionMode, Transport};
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Duration, Instant};

use crate::upstream::link::StartedLink;
use crate::upstream::{Connector, HomeRequest, UpstreamState};

/// The time between two looks at a warm upstream, and so between the starts of one that keeps failing.
const WARM_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct Spare(Mutex<SpareState>);

#[derive(Default)]
struct SpareState {
    process: Option<StartedLink>,
    is_warming: bool,
    has_worked: bool,
    warmed_at: Option<Instant>,
}

/// One look at a warm upstream. No other begins before it is dropped.
pub(crate) struct Warming(Arc<UpstreamState>);

impl UpstreamState {
    fn kept(&self) -> MutexGuard<'_, SpareState> {
        self.spare.0.lock()
    }

    pub(crate) fn begin_warming(self: &Arc<Self>) -> Option<Warming> {
        let mut kept = self.kept();
        if kept.is_warming || kept.warmed_at.is_some_and(|at| at.elapsed() < WARM_INTERVAL) {
            return None;
        }
        kept.is_warming = true;
        Some(Warming(self.clone()))
    }

    pub(crate) fn end_spare(&self) {
        self.kept().process = None;
    }

    /// Returns the spare process, and starts the next.
    pub(super) fn take_spare(self: &Arc<Self>, connector: &Connector) -> Option<StartedLink> {
        let spare = self.kept().process.take().filter(StartedLink::is_alive)?;
        self.start_spare(connector);
        Some(spare)
    }

    fn start_spare(self: &Arc<Self>, connector: &Connector) {
        let mut kept = self.kept();
        if self.upstream.session_mode == SessionMode::PerSession
            && matches!(self.upstream.transport, Transport::Stdio { .. })
            && !HomeRequest::is_needed_by(&self.upstream)
            && !kept.process.as_ref().is_some_and(StartedLink::is_alive)
        {
            kept.process =
                StartedLink::new(self, self.replicas.first(), connector, None, connector.stop.child_token())
                    .ok();
        }
    }
}

impl Warming {
    pub(crate) fn is_first(&self) -> bool {
        !self.0.kept().has_worked
    }

    pub(crate) fn finish(self, connector: &Connector) {
        self.0.kept().has_worked = true;
        self.0.start_spare(connector);
    }
}

impl Drop for Warming {
    fn drop(&mut self) {
        let mut kept = self.0.kept();
        (kept.is_warming, kept.warmed_at) = (false, Some(Instant::now()));
    }
}
