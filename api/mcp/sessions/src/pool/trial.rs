//! Connections left by trials of an upstream, kept for a while. The first suitable client takes such a connection over,
//! so that a process that needs a minute to start need not start twice.

use std::sync::Arc;

use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::json::RawObject;
use only1mcp_mcp_upstreams::{HomeRequest, UpstreamState};
use tokio::time::{Duration, sleep};

use crate::pool::UpstreamPool;
use crate::pool::connections::upstream_key;
use crate::session::{Session, Slot};

/// How long a connection is kept for a client after its trial.
const KEEP_DURATION: Duration = Duration::from_secs(60);

impl UpstreamPool {
    /// Returns the slot in which a trial connects to `upstream`. A shared upstream is tried on the connection that all
    /// its clients use.
    pub fn trial_slot(self: &Arc<Self>, upstream: &Arc<Upstream>) -> Arc<Slot> {
        if let Some(shared) = self.slot(upstream, None) {
            return shared;
        }
        let slot = Slot::new(self.upstream_state(upstream), &self.lifecycle.stop);
        if let Some(old) = self.lock().trials.insert(upstream_key(upstream), slot.clone()) {
            old.close();
        }
        slot
    }

    /// Returns a slot that shares neither connections nor health with a stored upstream of the same id.
    pub fn unsaved_slot(&self, upstream: Upstream) -> Arc<Slot> {
        let slot = Slot::new(UpstreamState::unsaved(Arc::new(upstream)), &self.lifecycle.stop);
        let mut table = self.lock();
        table.unsaved.retain(|other| other.strong_count() > 0);
        table.unsaved.push(Arc::downgrade(&slot));
        slot
    }

    pub fn unsaved_upstreams(&self) -> Vec<Arc<Upstream>> {
        let slots = self.lock().unsaved.clone();
        slots.iter().filter_map(|slot| Some(slot.upgrade()?.state.upstream.clone())).collect()
    }

    /// Ends a trial. A connection that no client can use is closed immediately, others if none takes them over in time.
    pub fn finish_trial(self: &Arc<Self>, slot: &Arc<Slot>, works: bool) {
        if !works || HomeRequest::is_needed_by(&slot.state.upstream) {
            return self.close_trial_slot(slot);
        }
        let (pool, slot) = (self.clone(), slot.clone());
        self.lifecycle.tasks.spawn(async move {
            tokio::select! {
                () = sleep(KEEP_DURATION) => {}
                () = pool.lifecycle.stop.cancelled() => {}
            }
            pool.close_trial_slot(&slot);
        });
    }

    fn close_trial_slot(&self, slot: &Arc<Slot>) {
        let mut upstreams = self.lock();
        let key = upstream_key(&slot.state.upstream);
        if upstreams.trials.get(&key).is_some_and(|trial| Arc::ptr_eq(trial, slot)) {
            upstreams.trials.remove(&key);
            slot.close();
        }
    }

    /// Whether a trial has left a connection that `session` can take over.
    pub(super) fn has_trial_for(&self, upstream: &Upstream, session: &Session) -> bool {
        let has_trial = self.lock().trials.contains_key(&upstream_key(upstream));
        has_trial && suits_trial(upstream, session)
    }

    /// Returns the connection of a trial, if there is one that suits `session`.
    pub(crate) fn take_trial_slot(&self, upstream: &Arc<Upstream>, session: &Session) -> Option<Arc<Slot>> {
        if !suits_trial(upstream, session) {
            return None;
        }
        let trial = self.lock().trials.remove(&upstream_key(upstream))?;
        if trial.state.is_of(upstream) {
            return Some(trial);
        }
        trial.close();
        None
    }
}

/// Whether the session's client has no capabilities. An upstream learns the capabilities of its client when it is
/// connected to, and the trial stated none. The connection's protocol version may be newer than the client's, as with
/// shared upstreams.
fn suits_trial(upstream: &Upstream, session: &Session) -> bool {
    let has_none = RawObject::of(&session.capabilities).is_some_and(|all| all.names().next().is_none());
    has_none && !upstream.is_personal() && !HomeRequest::is_needed_by(upstream) && !session.is_implied()
}
