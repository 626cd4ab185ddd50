//! Rechecks an admission's authorization when it is applied, if the policy has changed since the decision (P4). The
//! request context was checked once, by the admitting node; only the state is checked here. The caller's tenant
//! supplies the principal, its key, grants and roles. The tenant whose item is called supplies its status, upstreams
//! and rules. `decide::evaluate` does the same for operators.
//!
//! Conditions on calls need the arguments, which are not here. One that was changed since the decision counts as
//! failed. Upstreams, environments and agents are checked again.

use std::collections::BTreeSet;

use only1mcp_domain::activity::{Admission, Caller};
use only1mcp_domain::decide::{
    CallDestination, ItemClass, Matching, provider_tool_item, split_item, upstream_in,
};
use only1mcp_domain::ids::{GrantId, ProjectId, RoleId, RuleId, TenantId};
use only1mcp_domain::lookup::{is_built_in, of_tenant, records_of_tenant, role};
use only1mcp_domain::model::{CallConditions, Constraints, DenySubject, Grant, Permission, Role, Upstream};
use only1mcp_domain::query::holdings::{grants, is_past, reachable_roles};
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::state::State;

/// Whether the authority for the admission has not been reduced since. INVARIANT: P4, P5
pub(super) fn stands(state: &State, admission: &Admission) -> bool {
    admission.revision == state.policy_revision
        || (tenant_stands(state, admission)
            && use_stands(state, admission, ItemClass::of_call(admission.kind))
            && provider_tool_uses(admission).all(|tool| use_stands(state, &tool, ItemClass::ProviderTool)))
}

/// Returns each provider tool of a model call as if it had been admitted by itself.
pub(super) fn provider_tool_uses(admission: &Admission) -> impl Iterator<Item = Admission> {
    admission.rules.provider_tools.iter().map(move |access| Admission {
        item: provider_tool_item(admission.upstream.as_str(), &access.tool),
        grant: access.grant.clone(),
        role_path: access.role_path.clone(),
        ..admission.clone()
    })
}

fn use_stands(state: &State, admission: &Admission, class: ItemClass) -> bool {
    identity_stands(state, &admission.caller, &admission.item, class)
        && path_stands(state, admission, class)
        && item_stands(state, admission, class)
        && labels_stand(state, admission)
        && Conditions::of(state, admission).hold_on_path()
        && rules_allow(state, admission)
}

/// Whether the call is made in another tenant than the caller's, as only operators may.
fn is_cross_tenant(admission: &Admission) -> bool {
    admission.tenant != admission.caller.tenant
}

/// Whether the caller may use the tenant, and for its project. INVARIANT: P7
fn tenant_stands(state: &State, admission: &Admission) -> bool {
    let Admission { tenant, caller, .. } = admission;
    (!is_cross_tenant(admission) || caller.tenant.is_system()) && tenant_allows(state, tenant, caller)
}

fn tenant_allows(state: &State, tenant: &TenantId, caller: &Caller) -> bool {
    let record = state.tenants.get(tenant).map(|record| &record.value);
    state.is_active(tenant) == Some(true)
        && record.is_some_and(|tenant| project_allowed(&tenant.constraints, caller.project.as_ref()))
}

fn identity_stands(state: &State, caller: &Caller, item: &str, class: ItemClass) -> bool {
    let (tenant, principal, key) = (&caller.tenant, &caller.principal, caller.key.as_ref());
    let record = state.principals.get(&(tenant.clone(), principal.clone())).map(|record| &record.value);
    let has_project = |project| record.is_some_and(|principal| principal.projects.contains(project));
    state.check_caller(CallerId { tenant, principal, key }, state.log_time).is_ok()
        && tenant_allows(state, tenant, caller)
        && caller.project.as_ref().is_none_or(has_project)
        && key.is_none_or(|_| key_covers(state, caller, item, class))
}

fn key_covers(state: &State, caller: &Caller, item: &str, class: ItemClass) -> bool {
    let key = caller.key.as_ref().and_then(|id| state.api_keys.get(id)).map(|record| &record.value);
    key.is_some_and(|key| {
        let tool = key.tools.is_empty()
            || key
                .tools
                .iter()
                .any(|glob| class.accepts_scope(glob) && Matching::of(state).allows(glob, item));
        tool && key.run().is_none_or(|run| run.allows(class, item))
            && in_scope(&key.projects, caller.project.as_ref())
    })
}

/// Whether the deciding grant and every role of its path still exist and still cover the call.
fn path_stands(state: &State, admission: &Admission, class: ItemClass) -> bool {
    let Caller { tenant, principal, project, .. } = &admission.caller;
    let grant = state.grants.get(&(tenant.clone(), admission.grant.clone())).map(|record| &record.value);
    let key = admission.caller.key.as_ref().and_then(|id| state.api_keys.get(id));
    let grant_stands = grant.is_some_and(|grant| {
        grant.principal == *principal
            && !is_past(grant.expires_at, state.log_time)
            && !state.has_lapsed(grant, key.map(|record| &record.value))
            && grant_allows(grant, project.as_ref())
            && admission.role_path.first() == Some(&grant.role)
    });
    let roles: Option<Vec<&Role>> = admission.role_path.iter().map(|id| role(state, tenant, id)).collect();
    let Some(roles) = roles else { return false };
    let linked = roles
        .iter()
        .zip(admission.role_path.iter().skip(1))
        .all(|(role, next)| role.inherits_from.contains(next));
    let covers = |permission| executes(state, permission, admission, class);
    grant_stands
        && linked
        && roles.iter().all(|role| project_allowed(&role.constraints, project.as_ref()))
        && roles.last().is_some_and(|last| last.permissions.iter().any(covers))
}

pub(super) fn executes(
    state: &State,
    permission: &Permission,
    admission: &Admission,
    class: ItemClass,
) -> bool {
    class.is_allowed_by(permission, |glob| Matching::of(state).allows(glob, &admission.item))
        && (*permission == Permission::GlobalAdmin || !is_cross_tenant(admission))
}

fn grant_allows(grant: &Grant, project: Option<&ProjectId>) -> bool {
    in_scope(&grant.projects, project) && project_allowed(&grant.conditions, project)
}

/// Whether the project is among those of a grant or a key. An empty list means every project.
fn in_scope(projects: &[ProjectId], project: Option<&ProjectId>) -> bool {
    projects.is_empty() || project.is_some_and(|project| projects.contains(project))
}

fn project_allowed(constraints: &Constraints, project: Option<&ProjectId>) -> bool {
    constraints.allowed_projects.as_ref().is_none_or(|allowed| project.is_some_and(|p| allowed.contains(p)))
}

/// Checks the conditions on calls for one admission.
struct Conditions<'s> {
    state: &'s State,
    admission: &'s Admission,
    place: CallDestination<'s>,
}

impl<'s> Conditions<'s> {
    fn of(state: &'s State, admission: &'s Admission) -> Self {
        Self { state, admission, place: CallDestination::of(state, admission) }
    }

    /// Whether the admitting node has not seen a record with this revision.
    fn is_new(&self, revision: u64) -> bool {
        revision > self.admission.revision.0
    }

    fn hold(&self, revision: u64, of: &Constraints) -> bool {
        of.calls.as_ref().is_none_or(|calls| {
            !self.is_new(revision)
                && self.place.is_allowed_by(calls)
                && calls.hold_for_agent(self.admission.caller.agent.as_ref())
        })
    }

    fn hold_of_role(&self, id: &RoleId) -> bool {
        let role = self.state.roles.get(&(self.admission.caller.tenant.clone(), id.clone()));
        role.is_none_or(|role| self.hold(role.revision, &role.value.constraints))
    }

    fn hold_of_grant(&self, id: &GrantId) -> bool {
        self.state.grants.get(&(self.admission.caller.tenant.clone(), id.clone())).is_none_or(|grant| {
            let has_started = self.state.log_time.is_between(grant.value.starts_at, None);
            (has_started || !self.is_new(grant.revision))
                && self.hold(grant.revision, &grant.value.conditions)
        })
    }

    /// Whether those of the tenants, the grant and the roles on the call's path hold.
    fn hold_on_path(&self) -> bool {
        let Admission { tenant, caller, grant, role_path, .. } = self.admission;
        let mut tenants = [&caller.tenant, tenant].into_iter().filter_map(|id| self.state.tenants.get(id));
        tenants.all(|tenant| self.hold(tenant.revision, &tenant.value.constraints))
            && self.hold_of_grant(grant)
            && role_path.iter().all(|id| self.hold_of_role(id))
    }

    /// Whether a rule with this revision applies, as far as the admitting node has not checked that.
    fn apply(&self, revision: u64, when: Option<&CallConditions>) -> bool {
        when.is_none_or(|when| {
            when.hold_for_agent(self.admission.caller.agent.as_ref())
                && (self.is_new(revision) || self.place.is_enough_for(when))
        })
    }

    /// Whether the call has an approval under the restriction, of its own or a standing one.
    fn is_approved(&self, rule: &RuleId) -> bool {
        let (state, Admission { tenant, caller, item, rules, .. }) = (self.state, self.admission);
        let mut own = rules.approvals.iter().filter_map(|id| state.approval(tenant, id));
        let stands_for_it = |grant: &Grant| {
            grant.approves.as_ref().is_some_and(|of| of.rule == *rule && of.tools.matches(item))
                && grant_allows(grant, caller.project.as_ref())
                && self.hold_of_grant(&grant.id)
        };
        !is_cross_tenant(self.admission)
            && (own.any(|approval| approval.rule == *rule)
                || grants(state, tenant, &caller.principal, state.log_time).any(stands_for_it))
    }
}

fn item_stands(state: &State, admission: &Admission, class: ItemClass) -> bool {
    let upstream = upstream_in(state, &admission.tenant, &admission.upstream);
    let own_name = split_item(&admission.item).map_or(admission.item.as_str(), |(_, name)| name);
    let has_item = |upstream: &Upstream| match class {
        ItemClass::Mcp => !upstream.is_model_provider(),
        ItemClass::Model => upstream.declared_model(own_name).is_some(),
        ItemClass::ProviderTool => upstream.is_model_provider(),
    };
    upstream.is_some_and(|up| {
        up.enabled && has_item(up) && !up.disabled_tools.iter().any(|tool| tool == own_name)
    })
}

/// Whether the item has no label that the admitting node did not know of. INVARIANT: P9
fn labels_stand(state: &State, admission: &Admission) -> bool {
    let known = admission.rules.flow.labels;
    of_tenant(&state.plain.tool_labels, &admission.tenant).all(|record| {
        known.includes(record.labels)
            || !Matching::of(state).covers(&record.tools, &record.except_tools, &admission.item)
    })
}

/// Whether no deny rule matches and every restriction is met by one of the caller's roles. For an operator in another
/// tenant only denies for everyone and built-in roles count: all other principals and roles in the rules are the
/// tenant's own.
fn rules_allow(state: &State, admission: &Admission) -> bool {
    let Admission { tenant, caller, item, .. } = admission;
    let cross_tenant = is_cross_tenant(admission);
    let conditions = &Conditions::of(state, admission);
    let mut memberships = Memberships { state, caller, conditions, any: None, effective: None };
    let denied = records_of_tenant(&state.denies, tenant).any(|(_, record)| {
        let rule = &record.value;
        Matching::of(state).restricts(&rule.tools, item)
            && !rule.observe
            && rule.is_in_force(state.log_time)
            && conditions.apply(record.revision, rule.when.as_deref())
            && match &rule.subject {
                DenySubject::Everyone => true,
                DenySubject::Principal(id) => !cross_tenant && *id == caller.principal,
                DenySubject::Role(role) => !cross_tenant && memberships.includes(role),
            }
    });
    let mut admits = |role: &RoleId| (!cross_tenant || is_built_in(role)) && memberships.allows(role);
    !denied
        && records_of_tenant(&state.restrictions, tenant).all(|((_, id), record)| {
            let rule = &record.value;
            let applies = Matching::of(state).restricts(&rule.tools, item)
                && !rule.observe
                && (conditions.apply(record.revision, rule.when.as_deref())
                    || admission.rules.conditional.contains(id));
            !applies
                || ((rule.everyone || rule.allowed_roles.iter().any(&mut admits))
                    && (!rule.require_approval || conditions.is_approved(id)))
        })
}

/// The caller's roles, computed when they are first needed.
struct Memberships<'s> {
    state: &'s State,
    caller: &'s Caller,
    conditions: &'s Conditions<'s>,
    any: Option<BTreeSet<RoleId>>,
    effective: Option<BTreeSet<RoleId>>,
}

impl Memberships<'_> {
    /// Whether the caller has the role, for a deny rule: conditions are ignored.
    fn includes(&mut self, role: &RoleId) -> bool {
        let Caller { tenant, principal, .. } = self.caller;
        let state = self.state;
        let find = || {
            let held = grants(state, tenant, principal, state.log_time);
            held.flat_map(|grant| reachable_roles(state, tenant, &grant.role)).collect()
        };
        self.any.get_or_insert_with(find).contains(role)
    }

    /// Whether the caller has the role, for a restriction: by a path that allows the caller's project.
    fn allows(&mut self, wanted: &RoleId) -> bool {
        let Caller { tenant, principal, project, .. } = self.caller;
        let (state, conditions, project) = (self.state, self.conditions, project.as_ref());
        let find = || {
            let held = grants(state, tenant, principal, state.log_time);
            let mut open: Vec<&RoleId> = held
                .filter(|grant| grant_allows(grant, project) && conditions.hold_of_grant(&grant.id))
                .map(|grant| &grant.role)
                .collect();
            let mut reached = BTreeSet::new();
            while let Some(id) = open.pop() {
                let found = role(state, tenant, id).filter(|_| conditions.hold_of_role(id));
                let Some(role) = found.filter(|role| project_allowed(&role.constraints, project)) else {
                    continue;
                };
                if reached.insert(id.clone()) {
                    open.extend(&role.inherits_from);
                }
            }
            reached
        };
        self.effective.get_or_insert_with(find).contains(wanted)
    }
}
