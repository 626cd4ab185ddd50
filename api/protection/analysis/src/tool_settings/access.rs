//! Gives and removes access to tools. Each change is tried on a copy first, and made only for the tools where it works.

use std::collections::BTreeSet;

use only1mcp_domain::decide::{Ability, Decision, Reason};
use only1mcp_domain::ids::{GrantId, PrincipalId, RoleId};
use only1mcp_domain::limits::ROLE_PERMISSIONS_MAX;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{BUILT_IN_ROLES, Constraints, Permission, Role};
use only1mcp_proto::admin as pb;
use pb::grantee::Kind;

use super::draft::Draft;
use super::error::{SettingsError, in_field};
use super::evaluator::{Evaluator, Simulation, grant};
use super::groups::GroupEditor;
use super::safeguards::PresentAccess;
use super::scope::Tool;
use super::status::{ENABLED, StatusFinder};

const AT_ONCE: &str = "It applies at once.";

pub(super) enum Grantee {
    Group(GroupEditor),
    Role(RoleId),
    Principal(PrincipalId),
}

impl Grantee {
    pub(super) fn find(draft: &mut Draft<'_>, wanted: &pb::Grantee) -> Result<Self, SettingsError> {
        match &wanted.kind {
            None => Err(SettingsError::invalid("group", "choose a group, a role or a person")),
            Some(Kind::Group(group)) => GroupEditor::find(draft, group).map(Self::Group),
            Some(Kind::Role(id)) => Ok(Self::Role(draft.role(&in_field("role", RoleId::new(id))?)?.id)),
            Some(Kind::Principal(id)) => draft.principal(id).map(Self::Principal),
        }
    }

    fn evaluator<'s>(&self, draft: &Draft<'s>) -> Result<(Evaluator<'s>, PrincipalId), SettingsError> {
        let mut simulation = Simulation::of(draft.scope, &draft.state);
        let principal = match self {
            Self::Group(group) => simulation.add_holder(&group.roles(draft))?,
            Self::Role(role) => simulation.add_holder(std::slice::from_ref(role))?,
            Self::Principal(id) => {
                simulation.add_principals(&draft.state, &BTreeSet::from([id]));
                id.clone()
            }
        };
        Ok((simulation.compile(), principal))
    }

    /// Returns the role whose permissions reach these callers and nobody else. A principal can have several, with
    /// different limits, of which the one that `fits` is taken.
    fn own_role(
        &self,
        draft: &Draft<'_>,
        fits: impl Fn(&Role) -> bool,
    ) -> Result<Option<Role>, SettingsError> {
        let (state, tenant) = (&draft.state, &draft.scope.tenant);
        match self {
            Self::Group(group) => group.own_role(draft),
            Self::Role(id) if BUILT_IN_ROLES.contains(&id.as_str()) => Ok(None),
            Self::Role(id) => draft.role(id).map(Some),
            Self::Principal(id) => {
                let grants = state
                    .lookup
                    .grants_of(tenant, id)
                    .filter_map(|id| state.grants.get(&(tenant.clone(), id.clone())));
                let own = grants.map(|record| &record.value).find(|grant| {
                    grant.role.as_str().starts_with(Role::PERSONAL_PREFIX)
                        && grant.expires_at.is_none()
                        && state.lookup.grant_count(tenant, &grant.role) == 1
                        && !is_shared(draft, &grant.role)
                        && draft.role(&grant.role).is_ok_and(|role| fits(&role))
                });
                own.map(|grant| draft.role(&grant.role)).transpose()
            }
        }
    }

    fn new_role(&self, draft: &mut Draft<'_>) -> Result<Role, SettingsError> {
        match self {
            Self::Group(group) => group.own_role_or_new(draft),
            Self::Role(_) => Err(SettingsError::invalid(
                "role",
                "a built-in role cannot be changed: choose another role, or a group",
            )),
            Self::Principal(principal) => {
                let id = draft.free_id("role", Role::PERSONAL_PREFIX, principal.as_str());
                let mut role = draft.new_role(
                    &id,
                    &format!("Tools of {principal}"),
                    "The tools and models that were given to one person or service account.",
                )?;
                role.constraints = draft.scope.limits.clone();
                if role.constraints != Constraints::default() {
                    draft.note("Your own hourly and daily limits on these tools apply to them too.");
                }
                let id = in_field("grant", GrantId::new(draft.free_id("grant", "", &id)))?;
                draft.put(grant(&draft.scope.tenant, id, principal, &role.id));
                draft.note(AT_ONCE);
                Ok(role)
            }
        }
    }

    /// Changes the permissions of their own role, which is created if it is needed.
    fn write(&self, draft: &mut Draft<'_>, add: &[Tool], remove: &[Tool]) -> Result<(), SettingsError> {
        let present = match self {
            Self::Group(group) => PresentAccess::of_roles(group.roles(draft)),
            Self::Role(id) => PresentAccess::of_roles(vec![id.clone()]),
            Self::Principal(id) => PresentAccess::of_principal(draft, id),
        };
        let limits_of = |all: &Constraints| (all.max_requests_per_hour, all.cost_limit_daily_pico_usd);
        let limits = limits_of(&draft.scope.limits);
        let fits = |role: &Role| match add {
            [] => role
                .permissions
                .iter()
                .filter_map(Permission::pattern)
                .any(|one| remove.iter().any(|tool| tool.name() == one.as_str())),
            _ => limits == (None, None) || limits == limits_of(&role.constraints),
        };
        let mut role = match self.own_role(draft, fits)? {
            Some(role) => role,
            None if add.is_empty() => return Ok(()),
            None => self.new_role(draft)?,
        };
        let mut permissions: BTreeSet<Permission> = role.permissions.iter().cloned().collect();
        for tool in remove {
            permissions.remove(&draft.scope.permission(tool.name())?);
        }
        for tool in add {
            permissions.insert(draft.scope.permission(tool.name())?);
        }
        if permissions.len() > ROLE_PERMISSIONS_MAX {
            let problem = format!(
                "a role can name at most {ROLE_PERMISSIONS_MAX} tools: allow all tools of an upstream instead, or use a second role"
            );
            return Err(SettingsError::invalid("tools", problem));
        }
        if permissions.iter().eq(&role.permissions) {
            return Ok(());
        }
        role.permissions = permissions.into_iter().collect();
        if draft.state.roles.contains_key(&(role.tenant.clone(), role.id.clone()))
            && !matches!(self, Self::Role(_))
        {
            draft.note(AT_ONCE);
        }
        if !add.is_empty() {
            if !matches!(self, Self::Role(_)) {
                present.carry_over_mfa(draft, &mut role);
            }
            for warning in present.warnings(draft, &role) {
                draft.warn(warning);
            }
        }
        draft.put(role);
        Ok(())
    }

    /// Like [`Grantee::change`], but leaves out the tools that they can call for an unlimited time already.
    pub(super) fn give(&self, draft: &mut Draft<'_>, mut tools: Vec<Tool>) -> Result<(), SettingsError> {
        let (evaluator, principal) = self.evaluator(draft)?;
        let lasts = |ability: &Ability| {
            let grant = draft.state.grants.get(&(draft.scope.tenant.clone(), ability.path.grant.clone()));
            grant.is_none_or(|grant| grant.value.expires_at.is_none())
        };
        let mut sources = BTreeSet::new();
        tools.retain(|tool| {
            evaluator
                .ability(&principal, tool)
                .filter(lasts)
                .map(|ability| sources.insert(source(draft, &ability)))
                .is_none()
        });
        if let Some(source) = sources.first().filter(|_| tools.is_empty()) {
            draft.note(format!("They already have access {source}."));
        }
        if matches!(self, Self::Role(_)) && !tools.is_empty() {
            draft.note(AT_ONCE);
        }
        self.change(draft, tools, Vec::new())
    }

    pub(super) fn remove(&self, draft: &mut Draft<'_>, tools: Vec<Tool>) -> Result<(), SettingsError> {
        if matches!(self, Self::Group(group) if !group.is_known) {
            return Err(SettingsError::invalid("group", "no group has this name: check the spelling"));
        }
        self.change(draft, Vec::new(), tools)
    }

    pub(super) fn change(
        &self,
        draft: &mut Draft<'_>,
        mut add: Vec<Tool>,
        mut remove: Vec<Tool>,
    ) -> Result<(), SettingsError> {
        let mut trial = draft.clone();
        self.write(&mut trial, &add, &remove)?;
        let (evaluator, principal) = self.evaluator(&trial)?;
        let statuses = StatusFinder::new(draft.scope, &draft.scope.view);
        for tool in add.iter().filter(|tool| tool.listed.own_name != "*") {
            if evaluator.ability(&principal, tool).is_none() {
                draft.obstruct(tool, refusal(evaluator.decide(&principal, tool, true)));
                continue;
            }
            let (status, cause) = statuses.of(tool, false);
            if status != ENABLED {
                let cause = if cause.is_empty() { format!("it is {status}") } else { cause };
                draft.warn(format!("Calls of {} will still fail: {cause}.", tool.name()));
            }
        }
        for tool in &remove {
            if let Some(ability) = evaluator.ability(&principal, tool) {
                let source = source(draft, &ability);
                draft.obstruct(
                    tool,
                    format!("They would still have access {source}, possibly by a permission for a whole upstream. Remove that, or add a deny rule."),
                );
            }
        }
        for tools in [&mut add, &mut remove] {
            tools.retain(|tool| !draft.response.obstacles.contains_key(tool.name()));
        }
        self.write(draft, &add, &remove)
    }
}

/// Whether a role is handed out in other ways than by grants.
fn is_shared(draft: &Draft<'_>, role: &RoleId) -> bool {
    let (state, tenant) = (&draft.state, &draft.scope.tenant);
    state.group_owning(tenant, role).is_some()
        || of_tenant(&state.plain.providers, tenant)
            .any(|one| one.roles.values().any(|id| id == role.as_str()))
        || state.lookup.heirs(tenant, role).next().is_some()
        || of_tenant(&state.plain.access_offers, tenant).any(|offer| offer.roles.contains(role))
}

fn source(draft: &Draft<'_>, ability: &Ability) -> String {
    let role = ability.path.roles.last();
    let holder = match role.and_then(|role| draft.state.group_owning(&draft.scope.tenant, role)) {
        Some(group) => format!("group {}", group.name),
        None => format!("role {}", role.map_or("", RoleId::as_str)),
    };
    match ability.conditions.is_empty() {
        true => format!("through the {holder}"),
        false => format!("through the {holder} ({})", ability.conditions.join("; ")),
    }
}

fn refusal(decision: Decision) -> String {
    let Decision::Deny(denial) = decision else {
        return "They are in none of the projects in which it may be called.".to_owned();
    };
    match (denial.reason, denial.rule) {
        (Reason::ExplicitDeny, Some(rule)) => {
            format!("The deny rule {rule} would still refuse their calls. Change or delete that rule.")
        }
        (Reason::ToolRestricted, Some(rule)) => {
            format!("The restriction {rule} does not admit their roles. Add one of them to that rule.")
        }
        (reason, _) => {
            format!("Their calls would still be refused with {}: {}.", reason.code(), reason.ask())
        }
    }
}
