//! Changes what one group has. A provider maps a group to one role, so a group with tools of its own or several roles
//! needs a role that nobody else has, which inherits from the others.

use only1mcp_domain::ids::{GrantId, RecordId, RoleId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{BUILT_IN_ROLES, Protocol, Provider, Role, ScimGroup};
use only1mcp_domain::state::State;
use only1mcp_proto::admin as pb;

use super::callers::grants_to;
use super::draft::Draft;
use super::error::{SettingsError, in_field};
use super::evaluator::{grant, lineage};

const EVERYONE: &str = "*";

pub(super) struct Group {
    provider: RecordId,
    name: String,
    /// The keys by which a mapping can name it: its name, and with SCIM its other names.
    keys: Vec<String>,
    is_provisioned: bool,
    pub(super) is_known: bool,
}

fn known_names<'s>(state: &'s State, provider: &'s Provider) -> impl Iterator<Item = &'s String> {
    let provisioned = state.scim_groups(provider).flat_map(ScimGroup::names);
    provider.roles.keys().chain(provider.projects.keys()).chain(provisioned)
}

/// Whether a role is handed out in more ways than by grants and `mappings` groups.
pub(super) fn is_shared(draft: &Draft<'_>, role: &RoleId, mappings: usize) -> bool {
    let (state, tenant) = (&draft.state, &draft.scope.tenant);
    let mapped = of_tenant(&state.plain.providers, tenant).flat_map(|provider| provider.roles.values());
    BUILT_IN_ROLES.contains(&role.as_str())
        || mapped.filter(|id| *id == role.as_str()).count() > mappings
        || state.lookup.heirs(tenant, role).next().is_some()
        || of_tenant(&state.plain.access_offers, tenant).any(|offer| offer.roles.contains(role))
}

impl Group {
    pub(super) fn find(draft: &mut Draft<'_>, wanted: &pb::ProviderGroup) -> Result<Self, SettingsError> {
        let (scope, name) = (draft.scope, &wanted.name);
        let state = &*scope.view.state;
        if name.is_empty() {
            return Err(SettingsError::invalid("group", "enter the name of a group"));
        }
        let knows = |provider: &&Provider| known_names(state, provider).any(|known| known == name);
        let mut providers: Vec<_> = of_tenant(&state.plain.providers, &scope.tenant).collect();
        providers.retain(|provider| wanted.provider.is_empty() || provider.id.as_str() == wanted.provider);
        let is_known = providers.iter().any(knows);
        let has_single_sign_on = providers.iter().any(|provider| provider.protocol() != Protocol::Password);
        providers.retain(|provider| match is_known {
            true => knows(provider),
            false => provider.protocol() != Protocol::Password || !has_single_sign_on,
        });
        let provider = match providers.as_slice() {
            [provider] => *provider,
            [] => {
                return Err(SettingsError::invalid(
                    "group",
                    "a group belongs to an identity provider: set up single sign-on or invite a person first",
                ));
            }
            _ => {
                return Err(SettingsError::invalid(
                    "provider",
                    "choose the identity provider that this group belongs to",
                ));
            }
        };
        if !provider.enabled {
            draft.warn(format!(
                "The identity provider {} is disabled, so its groups give nothing until it is enabled.",
                provider.id
            ));
        }
        if name == EVERYONE
            && ["github", "google"].contains(&&*provider.preset)
            && !provider.known_people_only
        {
            draft.warn("Anyone can open an account at this identity provider. Unless it admits only your company, strangers get what this group has.");
        }
        if !is_known
            && let Some(similar) =
                known_names(state, provider).find(|known| known.to_lowercase() == name.to_lowercase())
        {
            draft.warn(format!("Group names are case-sensitive: {name} is not the known group {similar}."));
        }
        let provisioned: Vec<_> =
            state.scim_groups(provider).filter(|group| group.names().any(|known| known == name)).collect();
        let mut keys = vec![name.clone()];
        match provisioned.as_slice() {
            [] => {}
            [group] => keys.extend(group.names().filter(|key| *key != name).cloned()),
            several => draft.warn(format!(
                "{} groups are named {name}, and the change applies to all of them.",
                several.len()
            )),
        }
        Ok(Self {
            provider: provider.id.clone(),
            name: name.clone(),
            keys,
            is_provisioned: !provisioned.is_empty(),
            is_known,
        })
    }

    fn provider<'d>(&self, draft: &'d Draft<'_>) -> Result<&'d Provider, SettingsError> {
        let found = draft.state.plain.providers.get(&(draft.scope.tenant.clone(), self.provider.clone()));
        found
            .map(|record| &record.value)
            .ok_or_else(|| SettingsError::NotFound { kind: "provider", id: self.provider.to_string() })
    }

    fn mappings(&self, draft: &Draft<'_>) -> Result<Vec<(String, Role)>, SettingsError> {
        let roles = &self.provider(draft)?.roles;
        let mapping =
            |key: &String| Some((key.clone(), draft.role(&RoleId::new(roles.get(key)?).ok()?).ok()?));
        Ok(self.keys.iter().filter_map(mapping).collect())
    }

    /// Returns the roles that every member gets.
    pub(super) fn roles(&self, draft: &Draft<'_>) -> Result<Vec<RoleId>, SettingsError> {
        Ok(self.provider(draft)?.roles_of(&draft.state, &self.keys).into_iter().collect())
    }

    /// Returns the mapped role that only this group's members have.
    pub(super) fn own_role(&self, draft: &Draft<'_>) -> Result<Option<Role>, SettingsError> {
        let is_own = |role: &Role| {
            !is_shared(draft, &role.id, 1)
                && (role.id.as_str().starts_with(Role::GROUP_PREFIX)
                    || grants_to(draft.scope, &role.id).all(|grant| grant.is_from_group()))
        };
        Ok(self.mappings(draft)?.into_iter().map(|(_, role)| role).find(is_own))
    }

    /// Maps the group to a new role, which inherits from its present one. The caller puts the role into the draft.
    pub(super) fn map_to_new_role(&self, draft: &mut Draft<'_>) -> Result<Role, SettingsError> {
        let name = if self.name == EVERYONE { "Everybody who logs in" } else { &self.name };
        let mut role = draft.new_role(
            &draft.free_id("role", Role::GROUP_PREFIX, name),
            name,
            "The roles, tools and models of one group.",
        )?;
        let (key, present) = self.mappings(draft)?.into_iter().next().unzip();
        role.inherits_from.extend(present.map(|present| present.id));
        let mut provider = self.provider(draft)?.clone();
        let reaches_logins = key.is_some() && provider.extends_logins(&draft.state);
        let reports_groups = provider.protocol() != Protocol::Password;
        provider.roles.insert(key.unwrap_or_else(|| self.name.clone()), role.id.to_string());
        draft.put(provider);
        if !reports_groups && self.name != EVERYONE {
            return Ok(role);
        }
        draft.note(match self.is_provisioned {
            true => "It applies to provisioned members at once.",
            false if reaches_logins => "It applies at once to members who have the group's previous role.",
            false => "It applies from each member's next login.",
        });
        if !self.is_known && self.name != EVERYONE {
            draft.note("The group is new here, so check that your identity provider spells it the same way.");
        }
        Ok(role)
    }

    fn has(&self, draft: &Draft<'_>, role: &RoleId) -> Result<bool, SettingsError> {
        let mappings = self.mappings(draft)?;
        let mut reached =
            mappings.iter().flat_map(|(_, mapped)| lineage(&draft.state, &draft.scope.tenant, &mapped.id));
        Ok(reached.any(|reached| reached.id == *role))
    }

    fn group_role(&self, draft: &Draft<'_>) -> Result<Option<Role>, SettingsError> {
        Ok(self.own_role(draft)?.filter(|role| role.id.as_str().starts_with(Role::GROUP_PREFIX)))
    }

    pub(super) fn group_role_or_new(&self, draft: &mut Draft<'_>) -> Result<Role, SettingsError> {
        let role = self.group_role(draft)?.map_or_else(|| self.map_to_new_role(draft), Ok)?;
        draft.put(role.clone());
        Ok(role)
    }

    pub(super) fn add_member(&self, draft: &mut Draft<'_>, id: &str) -> Result<(), SettingsError> {
        let (scope, principal, role) = (draft.scope, draft.principal(id)?, self.group_role_or_new(draft)?.id);
        if !grants_to(scope, &role).any(|one| one.principal == principal && draft.state.adds_member(one)) {
            let id = in_field(
                "grant",
                GrantId::new(draft.free_id("grant", "member-", &format!("{principal} {role}"))),
            )?;
            draft.put(grant(&scope.tenant, id, &principal, &role));
        }
        Ok(())
    }

    pub(super) fn remove_member(&self, draft: &mut Draft<'_>, id: &str) -> Result<(), SettingsError> {
        let (scope, principal, mappings) = (draft.scope, draft.principal(id)?, self.mappings(draft)?);
        let grants = mappings.iter().flat_map(|(_, role)| grants_to(scope, &role.id));
        for grant in grants.filter(|grant| grant.principal == principal) {
            if grant.is_from_group() {
                draft.warn("The identity provider reports them as a member. To end that, remove them there.");
            } else if draft.state.adds_member(grant) {
                draft.delete("grant", grant.id.as_str());
            }
        }
        Ok(())
    }

    pub(super) fn add_role(&self, draft: &mut Draft<'_>, role: &RoleId) -> Result<(), SettingsError> {
        if self.has(draft, role)? {
            draft.note(format!("{} already has the role.", self.name));
            return Ok(());
        }
        let mut own = self.group_role_or_new(draft)?;
        own.inherits_from.push(role.clone());
        draft.put(own);
        Ok(())
    }

    pub(super) fn remove_role(&self, draft: &mut Draft<'_>, role: &RoleId) -> Result<(), SettingsError> {
        if let Some(mut own) = self.group_role(draft)? {
            own.inherits_from.retain(|parent| parent != role);
            draft.put(own);
        }
        let mut provider = self.provider(draft)?.clone();
        provider.roles.retain(|key, mapped| !(self.keys.contains(key) && mapped == role.as_str()));
        draft.put(provider);
        if self.has(draft, role)? {
            let problem =
                format!("{} would still have this role through another one that inherits from it", self.name);
            return Err(SettingsError::invalid("group", problem));
        }
        Ok(())
    }
}
