//! Tries other role paths when the limit of the deciding path is exhausted. Any path that allows the call may pay for
//! it.

use only1mcp_domain::decide::{Action, Evidence, Reason};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::limits;
use tokio::time::Instant;

use crate::allowance::Held;
use crate::call::{CallToAdmit, NotAdmitted};
use crate::enforcer::Enforcer;
use crate::judge::Evaluator;

impl NotAdmitted {
    /// Whether the exhausted limit belongs to the role path, so that another path would count elsewhere.
    pub(crate) fn depends_on_path(&self) -> bool {
        let belongs_to_path = |limit: &LimitId| match limit {
            LimitId::RoleRequests(_)
            | LimitId::RoleCost(_)
            | LimitId::GrantRequests(_)
            | LimitId::GrantCost(_) => true,
            LimitId::Budget(_)
            | LimitId::Run(_)
            | LimitId::QuotaRequests
            | LimitId::QuotaTokens
            | LimitId::QuotaConcurrency
            | LimitId::QuotaConnections
            | LimitId::TenantRequests
            | LimitId::TenantCost
            | LimitId::RuleRate(_) => false,
        };
        self.reason == Reason::BudgetExceeded
            && self.limit.as_ref().is_some_and(|(account, _)| belongs_to_path(&account.limit))
    }
}

impl Enforcer {
    /// Holds for the call as [`Enforcer::hold`] does, on the first allowing path whose limits are not exhausted.
    /// Errors: those of the deciding path, unless only another can admit the call in a later period.
    pub(crate) async fn hold_by_any_path(
        &self,
        judge: &Evaluator<'_>,
        call: &CallToAdmit<'_>,
        decided: Evidence,
        deadline: Instant,
    ) -> Result<(Held, Evidence), NotAdmitted> {
        let mut exceeded = match self.hold(call, &decided, deadline).await {
            Ok(held) => return Ok((held, decided)),
            Err(why) if why.depends_on_path() => why,
            Err(why) => return Err(why),
        };
        let others = judge.alternatives(Action::Execute(call.item), &decided);
        for other in others.into_iter().take(limits::PATHS_TRIED_MAX) {
            match self.hold(call, &other, deadline).await {
                Ok(held) => return Ok((held, other)),
                Err(why) if why.depends_on_path() && exceeded.never_fits && !why.never_fits => exceeded = why,
                Err(why) if why.depends_on_path() => {}
                Err(why) => return Err(why),
            }
        }
        Err(exceeded)
    }
}
