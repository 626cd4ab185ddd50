//! The spare process of a warm upstream. It has started and waits for its handshake, so it suits any client.

use std::sync::Arc;

use only1mcp_domain::model::{SessionMode, Transport};
use only1mcp_domain::secret_reference::HasSecrets as _;
use parking_lot::{Mutex, MutexGuard};
use tokio::time::{Duration, Instant};

use crate::connector::Connector;
use crate::link::StartedLink;
use crate::process::{HomeRequest, Process};
use crate::running::Running;
use crate::state::upstream::UpstreamState;

/// The time between two looks at a warm upstream, and so between the starts of one that keeps failing.
const WARM_INTERVAL: Duration = Duration::from_secs(30);

#[derive(Default)]
pub(super) struct Spare(Mutex<SpareState>);

#[derive(Default)]
struct SpareState {
    process: Option<(StartedLink, Arc<Running>)>,
    /// The next one waits until another process has saved.
    is_postponed: bool,
    is_warming: bool,
    has_worked: bool,
    warmed_at: Option<Instant>,
}

/// One look at a warm upstream. No other begins before it is dropped.
pub struct Warming(Arc<UpstreamState>);

impl UpstreamState {
    fn kept(&self) -> MutexGuard<'_, SpareState> {
        self.spare.0.lock()
    }

    pub fn begin_warming(self: &Arc<Self>) -> Option<Warming> {
        let mut kept = self.kept();
        let is_due = kept.is_postponed
            || kept.process.as_ref().is_some_and(|(_, running)| running.displaced.is_cancelled())
            || kept.warmed_at.is_none_or(|at| at.elapsed() >= WARM_INTERVAL);
        if kept.is_warming || !is_due {
            return None;
        }
        kept.is_warming = true;
        Some(Warming(self.clone()))
    }

    pub fn end_spare(&self) {
        self.kept().process = None;
    }

    /// Returns the spare process, and starts the next.
    pub(crate) fn take_spare(self: &Arc<Self>, connector: &Connector) -> Option<StartedLink> {
        let (spare, running) = self.kept().process.take()?;
        let spare = (spare.is_alive() && running.take_spare()).then_some(spare);
        self.start_spare(connector);
        spare
    }

    fn start_spare(self: &Arc<Self>, connector: &Connector) {
        let mut kept = self.kept();
        if self.upstream.session_mode != SessionMode::PerSession
            || !matches!(self.upstream.transport, Transport::Stdio { .. })
            || HomeRequest::is_needed_by(&self.upstream)
            || kept.process.as_ref().is_some_and(|(spare, _)| spare.is_alive())
        {
            return;
        }
        kept.process = None;
        kept.is_postponed = connector.processes.is_saving(&self.upstream);
        let closed = connector.stop.child_token();
        if !kept.is_postponed
            && self.upstream.ensure_resolved().is_ok()
            && let Ok(process) = Process::start(&self.upstream, connector, None, &closed)
        {
            let running = process.running.clone();
            running.keep_as_spare();
            kept.process = Some((StartedLink::of_process(process, connector, closed), running));
        }
    }
}

impl Warming {
    pub fn is_first(&self) -> bool {
        !self.0.kept().has_worked
    }

    pub fn finish(self, connector: &Connector) {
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
