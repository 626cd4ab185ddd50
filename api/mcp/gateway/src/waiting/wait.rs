//! A request that stays open until an approval is decided. It counts only against its tenant's limit on waiting requests.
//! INVARIANT: P7

use std::collections::HashMap;
use std::sync::Arc;

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_mcp_protocol::json::{RawObject, notification, raw, string};
use only1mcp_mcp_sessions::EndReason;
use only1mcp_pipeline::ports::{PendingApproval, Verdict};
use parking_lot::Mutex;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{Duration, Instant, sleep};

use super::messages::ApprovalMessages as _;
use super::state::WaitingCalls;
use crate::ports::CallerInfo;
use crate::request::GatewayCall;

/// The requests of one tenant that wait on one node.
pub(crate) const WAITING_MAX: usize = 256;
pub(crate) const LOOK_EVERY: Duration = Duration::from_millis(100);
/// Often enough for clients that give a call a minute after each sign of life.
const PROGRESS_EVERY: Duration = Duration::from_secs(15);
/// How long a client may take to resume its stream.
const AWAY_MAX: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(crate) struct Waiters(Mutex<HashMap<TenantId, Arc<Semaphore>>>);

impl Waiters {
    pub(crate) fn enter(&self, tenant: &TenantId) -> Option<OwnedSemaphorePermit> {
        let mut all = self.0.lock();
        let places = all.entry(tenant.clone()).or_insert_with(|| Arc::new(Semaphore::new(WAITING_MAX)));
        places.clone().try_acquire_owned().ok()
    }
}

pub(crate) enum WaitOutcome {
    Decided,
    /// The approval is used or over.
    Gone,
    /// The approval stays open, and this request waits no longer.
    GaveUp,
    Stopped(EndReason),
}

impl WaitingCalls {
    /// Returns the approval that has the last word on the call that `id` is for.
    pub(super) fn pending(&self, caller: &CallerInfo, id: &RecordId) -> Option<PendingApproval> {
        self.policy.approvals()?.of_call(caller, id).into_iter().max_by_key(|one| one.verdict)
    }

    /// The same for a task, which has one call also where its approval stands for more.
    pub(crate) fn pending_task(&self, caller: &CallerInfo, id: &RecordId) -> Option<PendingApproval> {
        let all = self.policy.approvals()?.of_call(caller, id);
        all.iter().find(|one| one.id == *id && !one.is_used)?;
        all.into_iter().max_by_key(|one| one.verdict)
    }

    pub(super) async fn wait_for_decision(&self, call: &GatewayCall, id: &RecordId) -> WaitOutcome {
        let (began, mut last_seen) = (Instant::now(), Instant::now());
        let mut last_reported = began;
        loop {
            // An approval is not spent on a call whose answer nobody would get.
            let is_there = call.sink.has_reader();
            if is_there {
                last_seen = Instant::now();
            }
            if self.lifecycle.is_draining() || last_seen.elapsed() > AWAY_MAX {
                return WaitOutcome::GaveUp;
            }
            match self.pending(&call.caller, id) {
                None => return WaitOutcome::Gone,
                Some(pending) if pending.verdict != Verdict::Waiting && is_there => {
                    return WaitOutcome::Decided;
                }
                Some(pending) if last_reported.elapsed() >= PROGRESS_EVERY => {
                    last_reported = Instant::now();
                    report_progress(call, &pending, began.elapsed());
                }
                Some(_) => {}
            }
            tokio::select! {
                () = sleep(LOOK_EVERY) => {}
                ended = call.flight.ended() => return WaitOutcome::Stopped(ended),
                () = call.sink.abandoned() => return WaitOutcome::Stopped(EndReason::ByClient { reason: None }),
            }
        }
    }
}

fn report_progress(call: &GatewayCall, pending: &PendingApproval, waited: Duration) {
    let Some(token) = call.target.progress.clone() else { return };
    let params = RawObject::default()
        .with("progressToken", token)
        // It has to rise, also when the upstream begins its own count.
        .with("progress", raw(&(waited.as_secs_f64() / 1e9)))
        .with("message", string(&pending.describe(&call.target.item)));
    call.sink.push(notification("notifications/progress", Some(params.to_raw())).to_line());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waiting_requests_are_bounded_for_each_tenant() {
        let waiters = Waiters::default();
        let enter = |tenant| waiters.enter(&TenantId::new(tenant).unwrap());
        let mut held: Vec<_> = (0..WAITING_MAX).map(|_| enter("acme").unwrap()).collect();
        assert!(enter("acme").is_none() && enter("globex").is_some());
        held.pop();
        assert!(enter("acme").is_some());
    }
}
