//! Keeps a request waiting while only the holds of other calls are in its way.
//!
//! A stream holds for minutes, so the request waits in short rounds. Each round decides again, which applies a revocation
//! (P4). And between rounds it blocks no account, so that tool calls on the same budget pass before they time out.

use only1mcp_domain::decide::Reason;
use tokio::time::{Duration, Instant, sleep_until};

use crate::call::{CallToAdmit, NotAdmitted};
use crate::enforcer::{Allowed, Enforcer};

/// Coding agents give up after five silent minutes.
const QUEUE_WAIT_MAX: Duration = Duration::from_secs(240);
/// A tool call may wait one round in its node's queue, and one round and a tick in the cluster's.
const ROUND: Duration = Duration::from_millis(1_500);
const ROUND_MIN: Duration = Duration::from_millis(100);

impl Enforcer {
    pub(crate) async fn allow_request(
        &self,
        call: &CallToAdmit<'_>,
        deadline: Instant,
    ) -> Result<Allowed, NotAdmitted> {
        let until = deadline.min(Instant::now() + QUEUE_WAIT_MAX);
        let is_blocked = |reason| matches!(reason, Reason::BudgetUnavailable | Reason::ConcurrencyExceeded);
        loop {
            // An election may outlast a round.
            self.takes_calls(call.item)?;
            self.wait_until_fresh(&call.facts.tenant, deadline).await?;
            let started = Instant::now();
            match self.allow(call, until.min(started + ROUND)).await {
                Err(why) if is_blocked(why.reason) && Instant::now() < until => {}
                result => return result,
            }
            sleep_until(started + ROUND_MIN).await;
        }
    }
}
