//! Tells whether a change alters how a call is inspected. What the rules would find is unknown, because the audit trail
//! has no content.

use std::sync::Arc;

use only1mcp_cluster::View;
use only1mcp_domain::decide::{ActiveRule, Request};
use only1mcp_domain::model::{Approvers, InspectionRule};

/// Whether the call has other enforcing rules, or other checkers behind them, in the second view than in the first.
pub(super) fn inspection_differs([before, after]: &[View; 2], request: &Request<'_>) -> bool {
    let (old_rules, new_rules) = (enforcing_rules(before, request), enforcing_rules(after, request));
    old_rules.len() != new_rules.len()
        || old_rules.iter().zip(&new_rules).any(|(old, new)| {
            let has_other_exemptions = old.exemptions != new.exemptions;
            let (old, new) = (&old.record, &new.record);
            has_other_exemptions
                || (old != new && effect(old) != effect(new))
                || before.state.checker(&old.tenant, &old.checker)
                    != after.state.checker(&new.tenant, &new.checker)
        })
}

fn enforcing_rules(view: &View, request: &Request<'_>) -> Vec<Arc<ActiveRule>> {
    let Some(item) = request.action.item() else { return Vec::new() };
    let found = view.policy.find(request.caller(), request.tenant, item);
    let mut rules = view.policy.inspection_rules(&found, request);
    rules.retain(|rule| rule.record.enforces());
    rules
}

/// Returns the rule without what makes no difference to a call that it applies to.
fn effect(rule: &InspectionRule) -> InspectionRule {
    InspectionRule {
        roles: Vec::new(),
        except_roles: Vec::new(),
        approvers: Approvers::default(),
        approval_ms: 0,
        description: String::new(),
        ..rule.clone()
    }
}
