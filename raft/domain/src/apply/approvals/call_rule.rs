//! Finds the rule behind the approval of a call. Restrictions go by their id, other kinds by a prefix and their id.

use crate::ids::{RecordId, RuleId, TenantId};
use crate::model::{Approvers, Glob, InspectionAction, InspectionRule};
use crate::state::State;

/// What the approval workflow needs of a rule, whatever its kind.
#[derive(Clone, Copy, Debug)]
pub struct CallRule<'s> {
    pub requires_approval: bool,
    pub tools: &'s Glob,
    pub approvers: &'s Approvers,
    /// 0: `limits::APPROVAL_MS`. Units: milliseconds.
    pub approval_ms: u64,
    pub revision: u64,
    pub description: &'s str,
}

impl State {
    pub fn call_rule(&self, tenant: &TenantId, rule: &RuleId) -> Option<CallRule<'_>> {
        let key =
            |prefix: &str| Some((tenant.clone(), RecordId::new(rule.as_str().strip_prefix(prefix)?).ok()?));
        if let Some(found) = self.restrictions.get(&(tenant.clone(), rule.clone())) {
            return Some(CallRule {
                requires_approval: found.value.require_approval,
                tools: &found.value.tools,
                approvers: &found.value.approvers,
                approval_ms: found.value.approval_ms,
                revision: found.revision,
                description: &found.value.description,
            });
        }
        let found = self.plain.inspection_rules.get(&key(InspectionRule::RULE_PREFIX)?)?;
        Some(CallRule {
            requires_approval: found.value.action == InspectionAction::RequireApproval,
            tools: &found.value.tools,
            approvers: &found.value.approvers,
            approval_ms: found.value.approval_ms,
            revision: found.revision,
            description: &found.value.description,
        })
    }
}
