//! Previews of admission, and how much of one its reader may see.

use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::ledger::{AccountKey, LimitId, Period};
use only1mcp_domain::model::{Dimension, Permission, PinKind, Upstream};
use only1mcp_enforcer::{LimitUse, Note, Outlook, Preview};
use only1mcp_proto::admin as pb;
use pb::outlook::Status;

use crate::budgets::amount;
use crate::call::AdminCall;
use crate::core::Core;
use crate::ports::View;

/// Previews calls as this node would answer them now.
pub(crate) fn preview(core: &Core, view: &View) -> Preview {
    let (gateway, resolved) =
        (core.ports.gateway.clone(), core.ports.secrets.with_values(&core.ports.cluster.view().state));
    preview_of_records(core, view).with_failing_checkers(move |checker| {
        let in_use = resolved.checker(&checker.tenant, checker.id.as_str());
        in_use.and_then(|checker| gateway.checker_works(checker)) == Some(false)
    })
}

/// Previews calls as if all checkers worked.
pub(crate) fn preview_of_records(core: &Core, view: &View) -> Preview {
    Preview::new(
        view.state.clone(),
        view.policy.clone(),
        view.now,
        core.ports.personal.clone(),
        core.ports.zones.clone(),
    )
}

/// Returns the exposed names of an upstream's models, of its approved pins, or else of the tools that this node last
/// listed. `None` if it has not listed them.
pub(crate) fn known_items(core: &Core, view: &View, upstream: &Upstream) -> Option<Vec<String>> {
    let exposed = |name: &str| format!("{}__{name}", upstream.id);
    if let Some(provider) = upstream.model_provider() {
        return Some(provider.models.iter().map(|model| exposed(model.name.as_str())).collect());
    }
    let pins = view.state.pins_of_kind(&upstream.tenant, &upstream.id, PinKind::Tool);
    if pins.is_empty() || !view.state.is_pinned(upstream) {
        return core.ports.host.known_tools(&upstream.tenant, &upstream.id).map(|names| names.to_vec());
    }
    Some(pins.into_iter().filter(|pin| !pin.approved.is_empty()).map(|pin| exposed(&pin.tool)).collect())
}

pub(crate) fn refused(reason: Reason) -> pb::Outlook {
    pb::Outlook {
        status: Status::Refused.into(),
        reason: reason.code().to_owned(),
        ask: reason.ask().to_owned(),
        ..Default::default()
    }
}

/// Whoever asks about calls in a tenant.
#[derive(Clone)]
pub(crate) struct Reader {
    state: Arc<State>,
    tenant: TenantId,
    caller: (TenantId, PrincipalId),
    sees_costs: bool,
    sees_rules: bool,
}

impl Reader {
    pub(crate) fn of(core: &Core, call: &AdminCall, view: &View, tenant: &TenantId) -> Self {
        let has = |permission| core.decide(call, view, tenant, &permission).is_allow();
        Self {
            state: view.state.clone(),
            tenant: tenant.clone(),
            caller: (call.identity.tenant.clone(), call.identity.principal.clone()),
            sees_costs: has(Permission::CostView),
            sees_rules: has(Permission::GlobalRead),
        }
    }

    /// Of the limits, it has only the one that refuses.
    pub(crate) fn to_wire(&self, item: &str, outlook: &Outlook) -> pb::Outlook {
        // To others a decoy must look like any tool.
        if self.sees_rules && self.state.decoy_tool(&self.tenant, item).is_some() {
            return refused(Reason::DecoyTool);
        }
        let obstacle = outlook.refusal.as_ref().or(outlook.refusal_for_some.as_ref());
        let mut wire = obstacle.map_or_else(pb::Outlook::default, |obstacle| pb::Outlook {
            rule: obstacle.rule.as_ref().map(ToString::to_string).unwrap_or_default(),
            detail: obstacle.detail.clone(),
            limits: obstacle.limit.iter().map(|one| self.limit(one, true)).collect(),
            ..refused(obstacle.reason)
        });
        if outlook.refusal.is_some() {
            return wire;
        }
        let text = |note: &Note| match note.rule.as_ref().filter(|_| self.sees_rules) {
            Some(rule) => format!("{} (rule {rule})", note.text),
            None => note.text.clone(),
        };
        wire.conditions = outlook.conditions.iter().map(text).collect();
        wire.conditions.dedup();
        wire.notes = outlook.notes.iter().map(text).collect();
        wire.approval_rules = outlook.approvals.iter().map(ToString::to_string).collect();
        if obstacle.is_some() && !self.sees_costs {
            wire.limits.clear();
        }
        wire.set_status(
            match (outlook.approvals.is_empty(), wire.conditions.is_empty() && obstacle.is_none()) {
                (true, true) => Status::Allowed,
                (true, false) => Status::Conditional,
                (false, _) => Status::NeedsApproval,
            },
        );
        wire
    }

    /// Returns the limits that count the call without refusing it.
    pub(crate) fn other_limits(&self, outlook: &Outlook) -> Vec<pb::outlook::Limit> {
        let refusing = outlook.refusal.as_ref().and_then(|refusal| refusal.limit.as_ref());
        let others = outlook.limits.iter().filter(|one| Some(*one) != refusing && self.sees(&one.account));
        others.map(|one| self.limit(one, false)).collect()
    }

    pub(crate) fn limit(
        &self,
        LimitUse { account, end, limit, used, .. }: &LimitUse,
        refuses: bool,
    ) -> pb::outlook::Limit {
        let shown = |value| self.sees(account).then(|| amount::text(limit.measure, value));
        pb::outlook::Limit {
            limit: account.limit.to_string(),
            subject: account.subject.to_string(),
            measure: limit.measure.text().to_owned(),
            period: limit.period.text().to_owned(),
            period_end_ms: (*end != Period::TOTAL.end).then_some(end.0),
            amount: shown(limit.amount),
            // Only each node knows its running calls.
            used: shown(*used).filter(|_| !account.limit.counts_permits()),
            hard: limit.hard,
            refuses,
        }
    }

    /// The use of a shared limit would reveal what others spent.
    fn sees(&self, account: &AccountKey) -> bool {
        let (tenant, principal) = &self.caller;
        let is_subject = || account.subject == self.state.account_subject(tenant, principal);
        let is_own = || match &account.limit {
            LimitId::Budget(id) => {
                self.state.budgets.get(&(tenant.clone(), id.clone())).is_some_and(|budget| {
                    budget.value.scope.principal.as_ref() == Some(principal)
                        || (budget.value.per == Some(Dimension::Principal) && is_subject())
                })
            }
            _ => is_subject(),
        };
        (self.sees_costs && account.tenant == self.tenant) || (account.tenant == *tenant && is_own())
    }
}
