//! Finds the inspection rules that refuse calls because their checker is failing.

use only1mcp_domain::decide::{ItemClass, Reason};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{Checker, InspectedCalls, InspectionRule, NotChecked, Place};

use super::outlook::{Obstacle, Outlook};
use super::steps::Preview;
use crate::call::NotAdmitted;

pub(super) type IsFailing = Box<dyn Fn(&Checker) -> bool + Send + Sync>;

impl Preview {
    /// Without this, all checkers are assumed to work.
    #[must_use]
    pub fn with_failing_checkers(
        mut self,
        is_failing: impl Fn(&Checker) -> bool + Send + Sync + 'static,
    ) -> Self {
        self.is_failing = Box::new(is_failing);
        self
    }

    pub(super) fn check_checker(&self, rule: &InspectionRule) -> Result<(), NotAdmitted> {
        let refuses = self.state.checker(&rule.tenant, &rule.checker).is_some_and(|checker| {
            rule.enforces()
                && (rule.inspects(Place::Arguments) || rule.inspects(Place::Results))
                && rule.not_checked.map_or(!checker.fail_open, |choice| choice == NotChecked::Refuse)
                && (self.is_failing)(checker)
        });
        if !refuses {
            return Ok(());
        }
        let detail = format!("checker {} failed its last check on this node", rule.checker);
        Err(NotAdmitted { detail: Some(detail), ..Reason::InspectionFailed.into() })
    }

    /// For a call without a particular caller.
    pub(super) fn add_checker_failures(&self, tenant: &TenantId, item: &str, outlook: &mut Outlook) {
        let calls = match ItemClass::of(&self.state, tenant, item) {
            ItemClass::Mcp => InspectedCalls::Mcp,
            ItemClass::Model | ItemClass::ProviderTool => InspectedCalls::Models,
        };
        let rules = self.rules_with_failing_checker.get_or_init(|| {
            let all = self.state.plain.inspection_rules.values().map(|rule| &rule.value);
            all.filter(|rule| self.check_checker(rule).is_err()).cloned().collect()
        });
        for rule in rules
            .iter()
            .filter(|rule| rule.tenant == *tenant && rule.covers(calls) && rule.tools.restricts(item))
        {
            if let Err(why) = self.check_checker(rule) {
                let is_for_all = rule.roles.is_empty() && rule.except_roles.is_empty();
                let refusal = if is_for_all { &mut outlook.refusal } else { &mut outlook.refusal_for_some };
                refusal.get_or_insert(Obstacle::new(why, &[]));
            }
        }
    }
}
