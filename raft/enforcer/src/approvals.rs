//! Supplies a call's approvals to the decision. The evaluator only knows which rules are satisfied.

use only1mcp_cluster::{CallFacts, CallerInfo};
use only1mcp_domain::decide::{Decision, Denial, Reason};
use only1mcp_domain::ids::{Digest, RecordId, RuleId};
use only1mcp_domain::model::{Approval, ApprovalStatus};

use crate::call::NotAdmitted;
use crate::enforcer::Enforcer;
use crate::judge::Evaluator;
use crate::view::View;

/// The unexpired approvals of one call.
pub(crate) struct CallApprovals<'a>(Vec<&'a Approval>);

impl<'a> CallApprovals<'a> {
    pub(crate) fn find(view: &'a View, facts: &'a CallFacts<'a>, item: &'a str, digest: Digest) -> Self {
        let CallerInfo { identity, tenant, .. } = &*facts.caller;
        let all = view.state.approvals_of_call(
            (tenant, &identity.principal),
            (identity.agent.as_ref(), identity.key.as_ref()),
            item,
            digest,
        );
        Self(all.filter(|one| *tenant == identity.tenant && one.ends_at > view.now()).collect())
    }

    /// Returns the rules that are satisfied, and the approvals that the call would use up.
    pub(crate) fn approved(&self) -> (Vec<RuleId>, Vec<RecordId>) {
        let approved = self.0.iter().filter(|one| one.status == ApprovalStatus::Approved);
        approved.map(|one| (one.rule.clone(), one.id.clone())).unzip()
    }

    fn refused(&self) -> Option<&Approval> {
        self.0.iter().copied().find(|one| one.status == ApprovalStatus::Refused)
    }

    /// Refuses a call that an approver has refused, also if a standing approval or a changed rule would now allow it.
    /// INVARIANT: P12
    pub(crate) fn overrule<T>(&self, view: &View, decided: Result<T, NotAdmitted>) -> Result<T, NotAdmitted> {
        match (self.refused(), decided) {
            (Some(refused), Ok(_) | Err(NotAdmitted { reason: Reason::ApprovalRequired, .. })) => {
                let (revision, rule) = (view.policy.revision(), Some(refused.rule.clone()));
                Err(Denial { reason: Reason::ApprovalRefused, revision, rule, path: None, clause: None }
                    .into())
            }
            (_, decided) => decided,
        }
    }
}

impl Enforcer {
    /// If only a missing approval blocks the call, returns the rule that requires it: a denied one first, otherwise the
    /// next pending one. Records nothing.
    pub fn rule_that_asks(
        &self,
        facts: &CallFacts<'_>,
        item: &str,
        argument_digest: Digest,
    ) -> Option<RuleId> {
        let view = self.view();
        let approvals = CallApprovals::find(&view, facts, item, argument_digest);
        let judge = Evaluator { approved: approvals.approved().0, ..self.judge(&view, facts) };
        let refused = approvals.refused().map(|refused| refused.rule.clone());
        match judge.decide_call(item, None) {
            Decision::Deny(Denial { reason: Reason::ApprovalRequired, rule, .. }) => refused.or(rule),
            Decision::Allow(_) => refused,
            Decision::Deny(_) => None,
        }
    }
}
