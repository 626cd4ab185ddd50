//! Decides on the objections of inspection rules to a call. INVARIANT: P5

use std::sync::Arc;

use only1mcp_cluster::CallFacts;
use only1mcp_domain::decide::{Action, ActiveRule, Decision, Denial, Reason, ResolvedRequest};
use only1mcp_domain::inspection::Objection;

use crate::enforcer::Enforcer;
use crate::judge::Evaluator;
use crate::routes::CompiledRoute;

impl<'a> Evaluator<'a> {
    /// Decides on a call by policy, and then by the objections to it. A refusal wins over a missing approval, so that
    /// nobody is asked to approve a call that cannot run.
    pub(crate) fn decide_call(&self, item: &'a str, found: Option<&ResolvedRequest>) -> Decision {
        let decision = self.decide(Action::Execute(item), found);
        if matches!(&decision, Decision::Deny(denial) if denial.reason != Reason::ApprovalRequired) {
            return decision;
        }
        let objections = self.facts.inspected.as_ref().map_or(&[][..], |report| report.objections.as_slice());
        if let Some(refusal) = objections.iter().find(|one| one.reason != Reason::ApprovalRequired) {
            return Decision::Deny(self.denial(refusal));
        }
        let Decision::Allow(evidence) = &decision else { return decision };
        // INVARIANT: P4 (the gateway chose the rules before this node was known to be fresh)
        if !evidence.inspection_rules.iter().all(|rule| self.has_passed(rule)) {
            let clause = Some("the inspection rules changed during the call".to_owned());
            let revision = evidence.revision;
            return Decision::Deny(Denial {
                reason: Reason::Stale,
                revision,
                rule: None,
                path: None,
                clause,
            });
        }
        let is_open =
            |one: &&Objection| !self.view.policy.is_approved(&self.request(Action::Execute(item)), &one.rule);
        objections.iter().find(is_open).map_or(decision, |open| Decision::Deny(self.denial(open)))
    }

    fn has_passed(&self, rule: &ActiveRule) -> bool {
        let mut passed = self.facts.inspected.iter().flat_map(|report| &report.rules);
        passed.any(|(id, revision)| *id == rule.record.id && *revision == rule.revision)
    }

    pub(crate) fn denial(&self, objection: &Objection) -> Denial {
        let Objection { rule, reason, detail } = objection.clone();
        let revision = self.view.policy.revision();
        Denial { reason, revision, rule: Some(rule), path: None, clause: Some(detail) }
    }
}

impl Enforcer {
    /// Returns the inspection rules for a call on `route`, in the order in which they run. There are none for a call
    /// that will be refused because a checker may not see its health data.
    pub fn inspection_rules(&self, route: &CompiledRoute, facts: &CallFacts<'_>) -> Vec<Arc<ActiveRule>> {
        let view = self.view();
        if self.parts.personal.serves(&view.state, &facts.caller.tenant).is_err() {
            return Vec::new();
        }
        let judge = self.judge(&view, facts);
        let request = judge.request(Action::Execute(route.key().item));
        let rules = view.policy.inspection_rules(&route.found, &request);
        if judge.may_inspect(route, &rules) { rules } else { Vec::new() }
    }
}
