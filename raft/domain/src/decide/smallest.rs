//! Finds the least that would have to be granted for a refused request. Nothing is suggested that was not tried: the
//! request is decided again on a copy of the state that has it.

use std::collections::BTreeSet;

use crate::decide::ability::if_approved;
use crate::decide::permissions::{HashedAction, PermissionSet};
use crate::decide::roles::role_in;
use crate::decide::scan::of_tenant;
use crate::decide::{Action, CompiledPolicy, Decision, Denial, ItemClass, Reason, Request};
use crate::ids::{GrantId, RoleId, RuleId, TenantId};
use crate::limits;
use crate::model::{BUILT_IN_ROLES, Constraints, Glob, Grant, Permission, Role};
use crate::state::{State, Versioned};
use crate::time::TimestampMs;

/// Maximum number of grants of one suggestion.
const GRANTS_MAX: usize = 4;
/// How many narrow roles, and how many wide ones, are tried for each of them.
const TRIED_MAX: usize = 16;
/// How much of a tool's name goes into that of a new role.
const NAME_CHARS_MAX: usize = 60;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SmallestGrant {
    /// More than one where a restriction asks for a membership beside the permission.
    pub roles: Vec<RoleId>,
    /// The one among them that does not exist yet, with its only permission.
    pub new_role: Option<(RoleId, Permission)>,
    /// Each call would still need an approval.
    pub needs_approval: bool,
}

/// Why a request is refused.
#[derive(PartialEq, Eq)]
enum Obstacle {
    None {
        needs_approval: bool,
    },
    Restriction(RuleId),
    /// No role path allows it, or something before that refuses.
    Other,
}

/// Returns `None` if the request is allowed, if it only lacks an approval, or if no grant helps. A role that exists is
/// preferred, the one with the fewest permissions; a new one comes before those that give every tool, or administration
/// that was not asked for. `policy` is compiled from `state`.
pub fn smallest_grant(
    policy: &CompiledPolicy,
    state: &State,
    request: &Request<'_>,
) -> Option<SmallestGrant> {
    let trial = GrantSimulation::new(policy, state, request);
    let mut roles: Vec<RoleId> = Vec::new();
    let mut obstacle = trial.with(&roles);
    while !matches!(obstacle, Obstacle::None { .. }) {
        if roles.len() == GRANTS_MAX {
            return None;
        }
        let (role, next) = trial.candidates(&obstacle).into_iter().find_map(|role| {
            let next = trial.with(roles.iter().chain([&role]));
            (next != obstacle && next != Obstacle::Other).then_some((role, next))
        })?;
        roles.push(role);
        obstacle = next;
    }
    // A role that came later may make an earlier one needless.
    for role in roles.clone() {
        if trial.with(roles.iter().filter(|other| **other != role)) == obstacle {
            roles.retain(|other| *other != role);
        }
    }
    let has_room = trial.state.grants.len() + roles.len()
        <= limits::grants_per_principal_max(trial.state.feature_level());
    (!roles.is_empty() && has_room).then(|| SmallestGrant {
        new_role: trial.new_role.clone().filter(|(id, _)| roles.contains(id)),
        needs_approval: obstacle == Obstacle::None { needs_approval: true },
        roles,
    })
}

struct GrantSimulation<'t> {
    /// It has no principal and no key but the caller's, so that it compiles quickly. The new role is in it.
    state: State,
    request: &'t Request<'t>,
    new_role: Option<(RoleId, Permission)>,
}

impl<'t> GrantSimulation<'t> {
    fn new(policy: &CompiledPolicy, whole: &State, request: &'t Request<'t>) -> Self {
        let (home, caller) = (request.caller_tenant, request.principal);
        let mut state = whole.clone();
        let tenants = [home.clone(), request.tenant.clone(), TenantId::system()].into_iter();
        state.tenants =
            tenants.filter_map(|id| Some((id.clone(), whole.tenants.get(&id)?.clone()))).collect();
        let principal = whole.principals.get_key_value(&(home.clone(), caller.clone()));
        state.principals = principal.map(|(key, record)| (key.clone(), record.clone())).into_iter().collect();
        let compiled = policy.tenant(home).and_then(|tenant| tenant.principals.get(caller.as_str()));
        let keys = compiled.into_iter().flat_map(|principal| principal.grants.iter());
        let keys = keys.map(|grant| (home.clone(), grant.id.clone()));
        state.grants = keys.filter_map(|key| Some((key.clone(), whole.grants.get(&key)?.clone()))).collect();
        let key = request.key.and_then(|id| whole.api_keys.get_key_value(id));
        state.api_keys = key.map(|(id, record)| (id.clone(), record.clone())).into_iter().collect();
        let new_role = new_role(whole, request);
        if let Some((id, permission)) = new_role.clone() {
            let role = Role {
                tenant: home.clone(),
                id: id.clone(),
                name: String::new(),
                description: String::new(),
                permissions: vec![permission],
                inherits_from: Vec::new(),
                constraints: Constraints::default(),
                created_at: TimestampMs(0),
                created_by: String::new(),
            };
            state.roles.insert((home.clone(), id), unrevised(role));
        }
        Self { state, request, new_role }
    }

    /// Decides with these roles granted as well.
    fn with<'r>(&self, roles: impl IntoIterator<Item = &'r RoleId>) -> Obstacle {
        let (mut state, tenant) = (self.state.clone(), self.request.caller_tenant);
        let ids = (0..u32::MAX).filter_map(|number| GrantId::new(format!("tried-{number}")).ok());
        let free = ids.filter(|id| !self.state.grants.contains_key(&(tenant.clone(), id.clone())));
        for (role, id) in roles.into_iter().zip(free) {
            let grant = Grant {
                tenant: tenant.clone(),
                id: id.clone(),
                principal: self.request.principal.clone(),
                role: role.clone(),
                projects: Vec::new(),
                conditions: Constraints::default(),
                waive_mfa: false,
                starts_at: None,
                expires_at: None,
                approves: None,
                created_at: TimestampMs(0),
                created_by: String::new(),
            };
            state.grants.insert((tenant.clone(), id), unrevised(grant));
        }
        match if_approved(&CompiledPolicy::build(&state), self.request) {
            (Decision::Allow(_), approvals) => Obstacle::None { needs_approval: !approvals.is_empty() },
            (Decision::Deny(Denial { reason: Reason::ToolRestricted, rule: Some(rule), .. }), _) => {
                Obstacle::Restriction(rule)
            }
            (Decision::Deny(_), _) => Obstacle::Other,
        }
    }

    /// Returns the roles that may remove the obstacle, the smallest first.
    fn candidates(&self, obstacle: &Obstacle) -> Vec<RoleId> {
        let (home, new) = (self.request.caller_tenant, self.new_role.as_ref().map(|(id, _)| id));
        let (ids, new): (BTreeSet<RoleId>, _) = match obstacle {
            Obstacle::Restriction(id) => {
                let rule = self.state.restrictions.get(&(self.request.tenant.clone(), id.clone()));
                (rule.iter().flat_map(|rule| &rule.value.allowed_roles).cloned().collect(), None)
            }
            Obstacle::None { .. } | Obstacle::Other => {
                let own = of_tenant(&self.state.roles, home).map(|(id, _)| id).filter(|id| Some(*id) != new);
                let built_in = BUILT_IN_ROLES.into_iter().filter_map(|id| RoleId::new(id).ok());
                (self.covering(own.cloned().chain(built_in).collect()), new.cloned())
            }
        };
        let mut sized: Vec<(RoleBreadth, RoleId)> = ids.into_iter().map(|id| (self.size(&id), id)).collect();
        sized.sort();
        let some = |is_wide: bool| {
            let alike = sized.iter().filter(move |(size, _)| size.is_wide == is_wide);
            alike.map(|(_, id)| id.clone()).take(TRIED_MAX)
        };
        some(false).chain(new).chain(some(true)).collect()
    }

    /// Returns those of the roles that have the permission, or inherit it.
    fn covering(&self, mut ids: BTreeSet<RoleId>) -> BTreeSet<RoleId> {
        let wanted = HashedAction::new(self.request.action, ItemClass::of_request(&self.state, self.request));
        let covers = |role: &&Role| PermissionSet::new(&role.permissions).covering(wanted, false).is_some();
        let all = ids.iter().filter_map(|id| role_in(&self.state, self.request.caller_tenant, id));
        let own: BTreeSet<&RoleId> = all.filter(covers).map(|role| &role.id).collect();
        ids.retain(|id| self.reached(id).iter().any(|role| own.contains(&role.id)));
        ids
    }

    /// Returns a role and those that it inherits from.
    fn reached(&self, id: &RoleId) -> Vec<&Role> {
        let find = |id: &RoleId| role_in(&self.state, self.request.caller_tenant, id);
        let (mut found, mut open): (Vec<&Role>, Vec<&Role>) = (Vec::new(), find(id).into_iter().collect());
        while let Some(role) = open.pop().filter(|_| found.len() < limits::ROLE_CLOSURE_MAX) {
            if !found.iter().any(|known| known.id == role.id) {
                found.push(role);
                open.extend(role.inherits_from.iter().filter_map(find));
            }
        }
        found
    }

    fn size(&self, id: &RoleId) -> RoleBreadth {
        let all: BTreeSet<&Permission> =
            self.reached(id).into_iter().flat_map(|role| &role.permissions).collect();
        let is_wide = |permission: &&Permission| match permission {
            Permission::ToolExecute(glob)
            | Permission::ToolView(glob)
            | Permission::ModelUse(glob)
            | Permission::ProviderToolUse(glob) => glob.as_str() == "*",
            Permission::ServerView | Permission::CostView | Permission::CostViewOwn => false,
            other => self.request.action != Action::Administer(other),
        };
        RoleBreadth {
            is_wide: all.iter().any(is_wide),
            has_everything: all.contains(&Permission::GlobalAdmin),
            permissions: all.len(),
            patterns: all.iter().filter(|permission| permission.text().contains('*')).count(),
        }
    }
}

/// How much a role gives. The fields are compared in their order.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RoleBreadth {
    is_wide: bool,
    has_everything: bool,
    permissions: usize,
    patterns: usize,
}

fn unrevised<T>(value: T) -> Versioned<T> {
    Versioned { revision: 0, value }
}

/// Returns a free id, and the permission for just this action; `None` if there is no such permission.
fn new_role(state: &State, request: &Request<'_>) -> Option<(RoleId, Permission)> {
    let exactly = |item| Glob::new(item).ok().filter(Glob::is_exact);
    let class = ItemClass::of_request(state, request);
    let (name, permission) = match request.action {
        Action::View(item) if class == ItemClass::Mcp => {
            (format!("see-{item}"), Permission::ToolView(exactly(item)?))
        }
        Action::Execute(item) | Action::View(item) => {
            (format!("call-{item}"), class.permission(exactly(item)?))
        }
        Action::Administer(permission) => (format!("may-{}", permission.name()), permission.clone()),
    };
    let plain = |c: char| if c.is_ascii_alphanumeric() || c == '_' { c } else { '-' };
    let name: String = name.chars().take(NAME_CHARS_MAX).map(plain).collect();
    let names = std::iter::once(name.clone()).chain((2..100).map(|number| format!("{name}-{number}")));
    let mut ids = names.filter_map(|name| RoleId::new(name).ok());
    Some((ids.find(|id| role_in(state, request.caller_tenant, id).is_none())?, permission))
}
