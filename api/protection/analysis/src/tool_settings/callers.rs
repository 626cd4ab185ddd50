//! Finds the groups, people and roles that can call a tool.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::ids::{PrincipalId, RoleId, TenantId};
use only1mcp_domain::lookup;
use only1mcp_domain::model::{Approval, BUILT_IN_ROLES, Grant, Permission, Role};
use only1mcp_domain::state::State;
use only1mcp_proto::admin as pb;
use pb::grantee::Kind;

use super::error::SettingsError;
use super::evaluator::{Evaluator, Simulation, lineage};
use super::rules::ToolRules;
use super::scope::{Scope, Tool};

/// Returns the tenant's roles, and then the built-in ones.
pub(super) fn all_roles<'s>(state: &'s State, tenant: &'s TenantId) -> impl Iterator<Item = &'s Role> {
    let built_in =
        BUILT_IN_ROLES.into_iter().filter_map(move |id| lookup::role(state, tenant, &RoleId::new(id).ok()?));
    lookup::of_tenant(&state.roles, tenant)
        .filter(|role| !BUILT_IN_ROLES.contains(&role.id.as_str()))
        .chain(built_in)
}

pub(super) fn grants_to<'s>(scope: &'s Scope, role: &'s RoleId) -> impl Iterator<Item = &'s Grant> {
    let (state, tenant) = (&scope.view.state, &scope.tenant);
    state
        .lookup
        .grants_to(tenant, role)
        .filter_map(move |id| Some(&state.grants.get(&(tenant.clone(), id.clone()))?.value))
}

struct Candidate<'s> {
    grantee: Kind,
    role: &'s Role,
    principal: PrincipalId,
}

pub struct CallerFinder<'s> {
    evaluator: Evaluator<'s>,
    candidates: Vec<Candidate<'s>>,
    /// The positions of the candidates whose permissions name a tool.
    by_tool: BTreeMap<&'s str, Vec<usize>>,
    /// Those of the candidates with a permission for many tools.
    with_patterns: BTreeSet<usize>,
    by_role: BTreeMap<&'s RoleId, Vec<usize>>,
}

impl<'s> CallerFinder<'s> {
    pub fn new(scope: &'s Scope) -> Result<Self, SettingsError> {
        let mut simulation = Simulation::of(scope, &scope.view.state);
        let candidates = candidates(scope, &mut simulation)?;
        let (mut by_tool, mut by_role) = (BTreeMap::<_, Vec<_>>::new(), BTreeMap::<_, Vec<_>>::new());
        let mut with_patterns = BTreeSet::new();
        for (position, candidate) in candidates.iter().enumerate() {
            for role in lineage(&scope.view.state, &scope.tenant, &candidate.role.id) {
                by_role.entry(&role.id).or_default().push(position);
                for permission in &role.permissions {
                    match permission {
                        Permission::ToolExecute(glob) | Permission::ModelUse(glob) if glob.is_exact() => {
                            by_tool.entry(glob.as_str()).or_default().push(position)
                        }
                        other => with_patterns.extend(other.allows_calls().then_some(position)),
                    }
                }
            }
        }
        Ok(Self { evaluator: simulation.compile(), candidates, by_tool, with_patterns, by_role })
    }

    /// The limits of the first `previewed` callers are checked too.
    pub fn of(&self, tool: &Tool, rules: &ToolRules<'_>, mut previewed: usize) -> Vec<pb::ToolCaller> {
        if rules.blocker().is_some() {
            return Vec::new();
        }
        // A restriction may ask for a role that has no permission of its own.
        let required = rules
            .on_every_call
            .iter()
            .filter_map(|rule| rule.restriction())
            .flat_map(|rule| &rule.allowed_roles);
        let members: BTreeSet<usize> =
            required.filter_map(|role| self.by_role.get(role)).flatten().copied().collect();
        let named = self.by_tool.get(tool.name()).into_iter().flatten();
        let positions: BTreeSet<usize> = named.chain(&self.with_patterns).chain(&members).copied().collect();
        let caller = |position: usize| {
            let Candidate { grantee, role, principal } = self.candidates.get(position)?;
            let mut conditions = match self.evaluator.ability(principal, tool) {
                Some(ability) => ability.conditions,
                None if members.contains(&position) && self.evaluator.lacks_a_role(principal, tool) => {
                    vec!["only together with another role".to_owned()]
                }
                None => return None,
            };
            if previewed > 0 {
                previewed -= 1;
                conditions =
                    self.evaluator.impossible_limit(principal, tool).map_or(conditions, |text| vec![text]);
            }
            let grantee = Some(pb::Grantee { kind: Some(grantee.clone()) });
            Some(pb::ToolCaller {
                grantee,
                role: role.id.to_string(),
                role_name: role.name.clone(),
                conditions,
            })
        };
        // A group can reach the tool through its own role and through a mapped one.
        let mut listed = BTreeSet::new();
        let is_new = |one: &pb::ToolCaller| match one.grantee.as_ref().and_then(|one| one.kind.as_ref()) {
            Some(Kind::Group(group)) => listed.insert((group.id.clone(), one.conditions.clone())),
            _ => true,
        };
        positions.into_iter().filter_map(caller).filter(is_new).collect()
    }
}

/// Returns groups, then people, then roles. A role that only stands for a group or a person is not listed itself, nor is
/// a built-in one that is not granted directly.
fn candidates<'s>(
    scope: &'s Scope,
    simulation: &mut Simulation<'_>,
) -> Result<Vec<Candidate<'s>>, SettingsError> {
    let (state, tenant) = (&scope.view.state, &scope.tenant);
    let mut mapped: BTreeMap<RoleId, Vec<Kind>> = BTreeMap::new();
    let records = state.with_group_records(tenant);
    for group in lookup::of_tenant(&records.plain.groups, tenant) {
        let is_reported = state.provider_of(group).is_some_and(|provider| provider.enabled);
        let roles =
            if is_reported { records.roles_of_group(group) } else { group.role.iter().cloned().collect() };
        for role in roles {
            mapped.entry(role).or_default().push(Kind::Group(pb::ProviderGroup {
                provider: group.provider.as_ref().map(ToString::to_string).unwrap_or_default(),
                name: group.name.clone(),
                id: group.id.to_string(),
            }));
        }
    }
    let (mut groups, mut people, mut roles) = (Vec::new(), Vec::new(), Vec::new());
    for role in all_roles(state, tenant) {
        let (id, principal) = (role.id.as_str(), simulation.add_holder(std::slice::from_ref(&role.id))?);
        let is_of_group = records.group_owning(tenant, &role.id).is_some();
        let of_role = mapped.remove(id).into_iter().flatten();
        groups.extend(of_role.map(|grantee| Candidate { grantee, role, principal: principal.clone() }));
        let mut direct = grants_to(scope, &role.id)
            .filter(|grant| !grant.is_from_group() && grant.is_in_force(scope.view.now));
        if id.starts_with(Role::PERSONAL_PREFIX) || id.starts_with(Approval::MADE_ID_PREFIX) {
            people.extend(direct.map(|grant| Candidate {
                grantee: Kind::Principal(grant.principal.to_string()),
                role,
                principal: grant.principal.clone(),
            }));
        } else if !is_of_group && (!BUILT_IN_ROLES.contains(&id) || direct.next().is_some()) {
            roles.push(Candidate { grantee: Kind::Role(id.to_owned()), role, principal });
        }
    }
    simulation.add_principals(state, &people.iter().map(|person| &person.principal).collect());
    Ok([groups, people, roles].into_iter().flatten().collect())
}
