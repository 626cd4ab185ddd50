//! Asks the evaluator about roles and groups. It only decides for principals, so a copy of the state gets stand-ins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use only1mcp_cluster::View;
use only1mcp_domain::decide::{
    self, Ability, Action, CallContext, CompiledPolicy, Context, Decision, Reason, Request,
    UnspecifiedContext,
};
use only1mcp_domain::ids::{GrantId, PrincipalId, RoleId, TenantId};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::lookup;
use only1mcp_domain::model::{Constraints, Grant, Principal, PrincipalKind, Role, TenantStatus};
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_enforcer::Preview;

use super::error::{SettingsError, in_field};
use super::scope::{Scope, Tool};

pub(super) fn unversioned<T>(value: T) -> Versioned<T> {
    Versioned { revision: 0, value }
}

/// Returns a role and those that it inherits from.
pub(super) fn lineage<'s>(state: &'s State, tenant: &TenantId, id: &RoleId) -> Vec<&'s Role> {
    let (mut found, mut open) = (BTreeMap::new(), Vec::from_iter(lookup::role(state, tenant, id)));
    while let Some(role) = open.pop() {
        if found.insert(&role.id, role).is_none() {
            open.extend(role.inherits_from.iter().filter_map(|id| lookup::role(state, tenant, id)));
        }
    }
    found.into_values().collect()
}

/// Returns a grant without conditions.
pub(super) fn grant(tenant: &TenantId, id: GrantId, principal: &PrincipalId, role: &RoleId) -> Grant {
    Grant {
        tenant: tenant.clone(),
        id,
        principal: principal.clone(),
        role: role.clone(),
        projects: Vec::new(),
        conditions: Constraints::default(),
        waive_mfa: false,
        starts_at: None,
        expires_at: None,
        approves: None,
        created_at: TimestampMs(0),
        created_by: String::new(),
    }
}

/// A tenant's policy without its principals. The tenant and all tools are enabled, so that only roles and rules decide.
pub struct Simulation<'s> {
    scope: &'s Scope,
    pub(super) state: State,
}

impl<'s> Simulation<'s> {
    pub fn of(scope: &'s Scope, whole: &State) -> Self {
        let mut state = whole.clone();
        state.tenants.clear();
        state.principals.clear();
        state.grants.clear();
        state.api_keys.clear();
        for id in [scope.tenant.clone(), TenantId::system()] {
            for upstream in lookup::of_tenant(&whole.upstreams, &id) {
                if !upstream.enabled || !upstream.disabled_tools.is_empty() {
                    let mut enabled = upstream.clone();
                    (enabled.enabled, enabled.disabled_tools) = (true, Default::default());
                    state.upstreams.insert((id.clone(), upstream.id.clone()), unversioned(enabled));
                }
            }
            if let Some(mut tenant) = whole.tenants.get(&id).cloned() {
                tenant.value.status = TenantStatus::Active;
                state.tenants.insert(id, tenant);
            }
        }
        Self { scope, state }
    }

    /// Adds a person who has exactly these roles, and is in every project that they ask for.
    pub fn add_holder(&mut self, roles: &[RoleId]) -> Result<PrincipalId, SettingsError> {
        let (tenant, state) = (&self.scope.tenant, &mut self.state);
        let id =
            in_field("principal", PrincipalId::new(format!("only1mcp:stand-in:{}", state.principals.len())))?;
        for (position, role) in roles.iter().enumerate() {
            let grant =
                grant(tenant, in_field("grant", GrantId::new(format!("{id}:{position}")))?, &id, role);
            state.grants.insert((tenant.clone(), grant.id.clone()), unversioned(grant));
        }
        let stored: &State = state;
        let constraints =
            roles.iter().flat_map(|role| lineage(stored, tenant, role)).map(|role| &role.constraints);
        let constraints =
            constraints.chain(stored.tenants.get(tenant).map(|tenant| &tenant.value.constraints));
        let projects: BTreeSet<_> =
            constraints.flat_map(|one| one.allowed_projects.iter().flatten().cloned()).collect();
        let person = Principal {
            tenant: tenant.clone(),
            id: id.clone(),
            kind: PrincipalKind::Person,
            display_name: String::new(),
            email: String::new(),
            personal: None,
            projects: projects.into_iter().collect(),
            attributes: BTreeMap::new(),
            enabled: true,
            created_at: TimestampMs(0),
            updated_at: TimestampMs(0),
        };
        state.principals.insert((tenant.clone(), id.clone()), unversioned(person));
        Ok(id)
    }

    /// Adds principals of `whole`, with their grants.
    pub(super) fn add_principals(&mut self, whole: &State, ids: &BTreeSet<&PrincipalId>) {
        let tenant = &self.scope.tenant;
        for key in ids.iter().map(|id| (tenant.clone(), (*id).clone())) {
            if let Some(record) = whole.principals.get(&key) {
                self.state.principals.insert(key, record.clone());
            }
        }
        let grants = lookup::of_tenant(&whole.grants, tenant).take_while(|_| !ids.is_empty());
        for grant in grants.filter(|grant| ids.contains(&grant.principal)) {
            self.state.grants.insert((tenant.clone(), grant.id.clone()), unversioned(grant.clone()));
        }
    }

    pub fn compile(self) -> Evaluator<'s> {
        let policy = Arc::new(CompiledPolicy::build(&self.state));
        let view = View { state: Arc::new(self.state), policy, now: self.scope.view.now };
        let preview = self.scope.node.preview(&view);
        Evaluator { scope: self.scope, state: view.state, policy: view.policy, preview }
    }
}

pub struct Evaluator<'s> {
    scope: &'s Scope,
    state: Arc<State>,
    policy: Arc<CompiledPolicy>,
    preview: Preview,
}

impl Evaluator<'_> {
    /// Returns how the principal can call the tool; `None` if under no circumstances.
    pub fn ability(&self, principal: &PrincipalId, tool: &Tool) -> Option<Ability> {
        decide::ability(&self.policy, &self.state, &self.request(principal, tool, false))
    }

    /// Describes the limit of the principal's role or grant that is too low for even one call.
    pub(super) fn impossible_limit(&self, principal: &PrincipalId, tool: &Tool) -> Option<String> {
        let refusal = self.preview.of_request(&self.request(principal, tool, false)).refusal?;
        let used = refusal.limit.filter(|one| one.needed > one.limit.amount)?;
        let limit = match &used.account.limit {
            LimitId::RoleCost(id) => format!("daily cost limit of role {id}"),
            LimitId::GrantCost(id) => format!("daily cost limit of grant {id}"),
            LimitId::RoleRequests(id) => format!("rate limit of role {id}"),
            LimitId::GrantRequests(id) => format!("rate limit of grant {id}"),
            _ => return None,
        };
        Some(format!("always refused: one call exceeds the {limit}"))
    }

    /// Decides a call in the best case for the caller, or in the worst.
    pub(super) fn decide(&self, principal: &PrincipalId, tool: &Tool, is_best_case: bool) -> Decision {
        self.policy.decide(&self.request(principal, tool, is_best_case))
    }

    /// Whether the call is refused for a reason that a further role would remove.
    pub(super) fn lacks_a_role(&self, principal: &PrincipalId, tool: &Tool) -> bool {
        matches!(self.decide(principal, tool, true), Decision::Deny(denial) if matches!(denial.reason, Reason::NoPermission | Reason::ToolRestricted))
    }

    fn request<'r>(&'r self, principal: &'r PrincipalId, tool: &'r Tool, lenient: bool) -> Request<'r> {
        let Scope { node, view, tenant, .. } = self.scope;
        let call = CallContext {
            hints: tool.hints,
            unknown: UnspecifiedContext::ALL,
            lenient,
            ..Default::default()
        };
        let context = Context {
            now: view.now,
            ip: None,
            mfa: false,
            project: None,
            server: None,
            zones: node.zones(),
            call,
        };
        let action = Action::Execute(tool.name());
        decide::with_pinned_hints(
            &self.state,
            &Request { tenant, caller_tenant: tenant, principal, key: None, action, context },
        )
    }
}
