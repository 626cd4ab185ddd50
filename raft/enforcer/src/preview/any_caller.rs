//! Previews a call without a particular caller.

use std::collections::BTreeSet;
use std::sync::Arc;

use only1mcp_domain::decide::{Reason, RolePath};
use only1mcp_domain::ids::{GrantId, PrincipalId, RoleId, TenantId};
use only1mcp_domain::model::{BudgetScope, Measure};

use super::outlook::{Obstacle, Outlook};
use super::steps::Preview;
use crate::call::NotAdmitted;

/// The principal and the grant of a caller who has no limits or usage of its own.
const ANY_CALLER: &str = "only1mcp-any-caller";

/// A caller under a hard limit on cost or tokens that others do not have.
#[derive(Default)]
pub(super) struct LimitedCaller {
    scope: BudgetScope,
    role: Option<RoleId>,
    grant: Option<GrantId>,
}

impl Preview {
    /// Previews the call of a new principal whom policy allows it, outside any project.
    pub fn of_item(&self, tenant: &TenantId, item: &str) -> Outlook {
        let mut outlook = self.of_caller(tenant, item, &LimitedCaller::default());
        if outlook.refusal.is_none() {
            outlook.refusal_for_some = self
                .limited_callers(tenant)
                .iter()
                .filter(|caller| caller.scope.tools.as_ref().is_none_or(|tools| tools.restricts(item)))
                .filter(|caller| {
                    caller.scope.upstream.as_ref().is_none_or(|id| item.starts_with(id.as_str()))
                })
                .filter_map(|caller| self.of_caller(tenant, item, caller).refusal)
                .find(|refusal| matches!(refusal.reason, Reason::NoPrice | Reason::NoBound));
            self.add_checker_failures(tenant, item, &mut outlook);
        }
        outlook
    }

    /// Previews the call of a principal whom policy allows it, and whom `scope` selects.
    pub fn of_scope(&self, tenant: &TenantId, item: &str, scope: &BudgetScope) -> Outlook {
        self.of_caller(tenant, item, &LimitedCaller { scope: scope.clone(), ..LimitedCaller::default() })
    }

    fn of_caller(&self, tenant: &TenantId, item: &str, caller: &LimitedCaller) -> Outlook {
        let mut outlook = Outlook::default();
        let result = self.admit_caller(tenant, item, caller, &mut outlook);
        for one in outlook.limits.iter_mut().filter(|one| &*one.account.subject == ANY_CALLER) {
            one.account.subject = Arc::from("");
        }
        outlook.refusal = result.err().map(|why| Obstacle::new(why, &outlook.limits));
        outlook
    }

    fn admit_caller(
        &self,
        tenant: &TenantId,
        item: &str,
        caller: &LimitedCaller,
        outlook: &mut Outlook,
    ) -> Result<(), NotAdmitted> {
        self.policy.check_item(tenant, item)?;
        let LimitedCaller { scope, role, grant } = caller;
        let principal = scope.principal.clone().or_else(|| PrincipalId::new(ANY_CALLER).ok());
        let grant = grant.clone().or_else(|| GrantId::new(ANY_CALLER).ok());
        let (principal, grant) = principal.zip(grant).ok_or(Reason::BrokenRule)?;
        let mut call =
            self.trial_call(&self.open_request(tenant, &principal, scope.project.as_ref(), item), None)?;
        call.scope.clone_from(scope);
        self.check_item(&call, outlook)?;
        let path = Arc::new(RolePath { grant, roles: role.iter().cloned().collect() });
        self.fit_with_input(&call, outlook, |call, outlook| self.fit(call, &path, outlook))
    }

    /// A missing price does not depend on whose limit needs it, so one caller for each set of items is enough.
    fn limited_callers(&self, tenant: &TenantId) -> Arc<[LimitedCaller]> {
        let find = || -> Arc<[LimitedCaller]> {
            let (mut seen, mut found) = (BTreeSet::new(), Vec::new());
            for ((of, _), record) in &self.state.budgets {
                let (budget, scope) = (&record.value, &record.value.scope);
                if of == tenant
                    && budget.hard
                    && budget.measure != Measure::Calls
                    && scope.selects_callers()
                    && seen.insert((budget.measure, &scope.tools, &scope.upstream, &scope.model))
                {
                    found.push(LimitedCaller { scope: scope.clone(), role: None, grant: None });
                }
            }
            let role = self.state.roles.iter().find_map(|((of, id), role)| {
                (of == tenant && role.value.constraints.cost_limit_daily_pico_usd.is_some())
                    .then(|| id.clone())
            });
            let grant = self.state.grants.iter().find_map(|((of, id), grant)| {
                (of == tenant && grant.value.conditions.cost_limit_daily_pico_usd.is_some())
                    .then(|| id.clone())
            });
            if role.is_some() || grant.is_some() {
                found.push(LimitedCaller { scope: BudgetScope::default(), role, grant });
            }
            found.into()
        };
        let mut known = self.limited_callers.lock();
        known.entry(tenant.clone()).or_insert_with(find).clone()
    }
}
