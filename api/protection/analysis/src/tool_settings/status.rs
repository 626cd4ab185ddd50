//! Whether a tool can be called at all.

use only1mcp_cluster::View;
use only1mcp_domain::decide::Reason;
use only1mcp_enforcer::Preview;

use super::scope::{Scope, Tool};

pub(super) const ENABLED: &str = "enabled";
pub(super) const NO_PRICE: &str = "no_price";
/// In ascending order.
pub const STATUSES: [&str; 7] =
    ["blocked", "disabled", ENABLED, "held_back", "limit_reached", NO_PRICE, "unavailable"];

pub struct StatusFinder<'s> {
    scope: &'s Scope,
    preview: Preview,
}

impl<'s> StatusFinder<'s> {
    pub fn new(scope: &'s Scope, view: &View) -> Self {
        Self { scope, preview: scope.node.preview(view) }
    }

    /// Returns one of [`STATUSES`], and its cause. `is_blocked`: a rule refuses every call.
    pub fn of(&self, tool: &Tool, is_blocked: bool) -> (&'static str, String) {
        // To others a decoy must look like any tool.
        if self.scope.view.state.decoy_tool(&self.scope.tenant, tool.name()).is_some()
            && self.scope.sees_decoys
        {
            return ("blocked", "it is a decoy".to_owned());
        }
        let outlook = self.preview.of_item(&self.scope.tenant, tool.name());
        let obstacle = outlook.refusal.as_ref().or(outlook.refusal_for_some.as_ref());
        let detail = || obstacle.map(|one| one.detail.clone()).unwrap_or_default();
        match outlook.refusal.as_ref().map(|refusal| refusal.reason) {
            Some(Reason::ToolDisabled) => ("disabled", String::new()),
            Some(Reason::UpstreamDisabled) => ("disabled", "its upstream is disabled".to_owned()),
            _ if is_blocked => ("blocked", "a rule refuses every call".to_owned()),
            Some(Reason::ToolChanged) => ("held_back", "its definition is waiting for approval".to_owned()),
            Some(Reason::NoPrice) => {
                (NO_PRICE, "a spending limit refuses its calls until it has a price".to_owned())
            }
            Some(Reason::BudgetExceeded) => ("limit_reached", detail()),
            Some(Reason::InspectionFailed) => {
                ("blocked", format!("calls are refused with inspection_failed: {}", detail()))
            }
            Some(_) => ("blocked", detail()),
            None if tool.hints.is_none() => ("unavailable", "its upstream did not list it".to_owned()),
            None => match outlook.refusal_for_some.as_ref().map(|refusal| refusal.reason) {
                Some(Reason::NoPrice) => {
                    (NO_PRICE, "a spending limit refuses some callers until it has a price".to_owned())
                }
                Some(Reason::InspectionFailed) => {
                    (ENABLED, format!("some callers are refused with inspection_failed: {}", detail()))
                }
                Some(_) => (ENABLED, detail()),
                None => (
                    ENABLED,
                    outlook.refusal_with_input.as_ref().map(|one| one.detail.clone()).unwrap_or_default(),
                ),
            },
        }
    }
}
