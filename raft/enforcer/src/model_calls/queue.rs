//! Keeps a request waiting while only the holds of other calls are in its way.
//!
//! The local allowances keep its position, and wake it when it is its turn. It is decided and planned again at that
//! moment, and regularly before, so that a revocation ends the wait. INVARIANT: P4

use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::CallId;
use tokio::time::{Duration, Instant, timeout_at};

use super::share::Crowding;
use crate::call::{CallToAdmit, NotAdmitted};
use crate::enforcer::{Allowed, Enforcer};

/// Coding agents give up after five silent minutes.
const QUEUE_WAIT_MAX: Duration = Duration::from_secs(240);
const DECISION_INTERVAL: Duration = Duration::from_secs(1);

impl Enforcer {
    pub(crate) async fn allow_request(
        &self,
        call: &CallToAdmit<'_>,
        deadline: Instant,
    ) -> Result<Allowed, NotAdmitted> {
        let arrived = Instant::now();
        let until = deadline.min(arrived + QUEUE_WAIT_MAX);
        let is_blocked = |reason| matches!(reason, Reason::BudgetUnavailable | Reason::ConcurrencyExceeded);
        let _position = Position { enforcer: self, call: call.id };
        let mut crowding = Crowding::new(self.parts.cluster.node(), &self.running_holds);
        loop {
            let why = match self.allow(&CallToAdmit { crowding: Some(&crowding), ..*call }, deadline).await {
                Err(why) if is_blocked(why.reason) && Instant::now() < until => why,
                result => return result,
            };
            let turn = self.local_allowances.queued(call.id).ok_or(why)?;
            let _ = timeout_at(until.min(Instant::now() + DECISION_INTERVAL), turn.notified()).await;
            crowding.has_waited = arrived.elapsed() >= DECISION_INTERVAL;
        }
    }
}

/// Removes a request from the queue when it is refused or its client disconnects.
struct Position<'a> {
    enforcer: &'a Enforcer,
    call: CallId,
}

impl Drop for Position<'_> {
    fn drop(&mut self) {
        let Enforcer { local_allowances, parts, intake, .. } = self.enforcer;
        for record in local_allowances.remove_request(|| parts.cluster.state(), self.call) {
            intake.submit_required(record, true);
        }
    }
}
