//! Changes one group: its record, its own role, and the grants of the members that are added by hand.

use only1mcp_domain::ids::{GrantId, PrincipalId, RecordId, RoleId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Grant, Group, Protocol, Provider, Role};
use only1mcp_proto::admin as pb;

use super::callers::grants_to;
use super::draft::Draft;
use super::error::{SettingsError, in_field};
use super::evaluator::{grant, lineage};

pub(super) struct GroupEditor {
    /// As it is stored, or as it will be created. The draft has the later changes.
    found: Group,
    pub(super) is_known: bool,
}

/// Returns the stored group that a request means.
fn stored(draft: &Draft<'_>, wanted: &pb::ProviderGroup) -> Result<Option<Group>, SettingsError> {
    let (state, tenant, name) = (&draft.state, &draft.scope.tenant, &wanted.name);
    if !wanted.id.is_empty() {
        let missing = || SettingsError::NotFound { kind: "group", id: wanted.id.clone() };
        return state.group(tenant, &wanted.id).cloned().ok_or_else(missing).map(Some);
    }
    let by_id = state.group(tenant, name);
    if let Some(group) = by_id.filter(|_| wanted.provider.is_empty()) {
        return Ok(Some(group.clone()));
    }
    let mut groups = state.groups_named(tenant, name);
    groups.extend(by_id.filter(|group| !groups.contains(group)));
    if groups.is_empty() {
        groups = state.groups_referred_to(tenant, name);
    }
    let is_at = |group: &&Group| group.provider.as_ref().is_some_and(|id| id.as_str() == wanted.provider);
    if let Some(group) = by_id.filter(is_at) {
        return Ok(Some(group.clone()));
    } else if groups.iter().any(is_at) {
        groups.retain(is_at);
    } else if !wanted.provider.is_empty() {
        groups.retain(|group| group.provider.is_none());
    }
    if let [_, _, ..] = groups.as_slice() {
        let describe = |group: &&Group| match &group.provider {
            Some(provider) => format!("{} (id {}, provider {provider})", group.name, group.id),
            None => format!("{} (id {})", group.name, group.id),
        };
        let all: Vec<String> = groups.iter().map(describe).collect();
        let problem = format!("{name} can mean {}: give the id", all.join(" or "));
        return Err(SettingsError::invalid("provider", problem));
    }
    Ok(groups.pop().cloned())
}

/// Returns the provider that a request names, or else the only one that can report the group.
fn provider_for(draft: &Draft<'_>, wanted: &pb::ProviderGroup) -> Result<Option<RecordId>, SettingsError> {
    let mut all: Vec<_> = of_tenant(&draft.state.plain.providers, &draft.scope.tenant).collect();
    if !wanted.provider.is_empty() {
        let found = all.into_iter().find(|provider| provider.id.as_str() == wanted.provider);
        let missing = || SettingsError::NotFound { kind: "provider", id: wanted.provider.clone() };
        return found.map(|provider| Some(provider.id.clone())).ok_or_else(missing);
    }
    let reports_groups = |provider: &&Provider| provider.protocol() != Protocol::Password;
    if wanted.name != Group::EVERYBODY || all.iter().any(reports_groups) {
        all.retain(reports_groups);
    }
    match all.as_slice() {
        [] if wanted.name == Group::EVERYBODY => Err(SettingsError::invalid(
            "group",
            "nobody can log in yet: set up single sign-on or invite a person first",
        )),
        [] | [_] => Ok(all.pop().map(|provider| provider.id.clone())),
        _ => {
            Err(SettingsError::invalid("provider", "choose the identity provider that this group belongs to"))
        }
    }
}

fn attach(draft: &mut Draft<'_>, group: &mut Group, provider: RecordId) {
    if group.reported_as.is_empty() {
        group.reported_as.push(group.name.clone());
    }
    if group.role.is_some() {
        draft.warn(format!(
            "Whomever the identity provider {provider} reports in {} gets what the group {} has.",
            group.reported_as.join(" or "),
            group.id
        ));
    }
    group.provider = Some(provider);
    draft.put(group.clone());
}

impl GroupEditor {
    pub(super) fn find(draft: &mut Draft<'_>, wanted: &pb::ProviderGroup) -> Result<Self, SettingsError> {
        Self::find_or_new(draft, wanted, true)
    }

    /// A new group is stored with its first change.
    pub(super) fn find_or_new(
        draft: &mut Draft<'_>,
        wanted: &pb::ProviderGroup,
        with_provider: bool,
    ) -> Result<Self, SettingsError> {
        let (tenant, name) = (&draft.scope.tenant, &wanted.name);
        if !draft.state.has_group_records() {
            let problem = "cannot be changed during this upgrade: run `ctl cluster upgrade finish` first";
            return Err(SettingsError::invalid("group", problem));
        }
        if name.is_empty() && wanted.id.is_empty() {
            return Err(SettingsError::invalid("group", "enter the name of a group"));
        }
        let stored = stored(draft, wanted)?;
        // A group that only a budget has named is as good as new.
        let is_new = stored.as_ref().is_none_or(|one| one.role.is_none() && !one.reported_as.is_empty());
        let lacks_provider = stored.as_ref().is_none_or(|one| one.provider.is_none());
        let provider = match with_provider && lacks_provider && (is_new || !wanted.provider.is_empty()) {
            true => provider_for(draft, wanted)?,
            false => None,
        };
        let is_known = stored.is_some();
        let found = stored.or_else(|| draft.state.new_group(tenant, provider.as_ref(), name));
        let mut found = found.ok_or_else(|| SettingsError::invalid("group", "has no free id"))?;
        match provider {
            None if !is_known => found.reported_as.clear(),
            Some(provider) if is_known => attach(draft, &mut found, provider),
            None | Some(_) => {}
        }
        let mut namesakes = draft.state.groups_named(tenant, name);
        namesakes.retain(|other| other.id != found.id && wanted.provider.is_empty() && wanted.id.is_empty());
        if let Some(other) = namesakes.first().map(|other| other.id.clone()) {
            draft.warn(format!(
                "This changes the group with the id {}, and not {other}, which has the name {name}.",
                found.id
            ));
        }
        let editor = Self { found, is_known };
        editor.warn(draft);
        Ok(editor)
    }

    fn warn(&self, draft: &mut Draft<'_>) {
        let (state, name) = (&*draft.scope.view.state, &self.found.name);
        let Some(provider) = state.provider_of(&self.found) else { return };
        if !provider.enabled {
            draft.warn(format!(
                "The identity provider {} is disabled, so it gives its groups no members until it is enabled.",
                provider.id
            ));
        }
        if self.found.is_reported_as(Group::EVERYBODY)
            && ["github", "google"].contains(&&*provider.preset)
            && !provider.known_people_only
        {
            draft.warn("Anyone can open an account at this identity provider. Unless it admits only your company, strangers get what this group has.");
        }
        if self.is_known || name == Group::EVERYBODY {
            return;
        }
        let mut known = of_tenant(&state.plain.groups, &provider.tenant).flat_map(|group| &group.reported_as);
        if let Some(similar) =
            known.find(|known| *known != name && known.to_lowercase() == name.to_lowercase())
        {
            draft.warn(format!("Group names are case-sensitive: {name} is not the known group {similar}."));
        }
        draft.note("The group is new here, so check that your identity provider spells it the same way.");
    }

    fn current(&self, draft: &Draft<'_>) -> Group {
        draft.state.group(&self.found.tenant, self.found.id.as_str()).unwrap_or(&self.found).clone()
    }

    /// Returns the roles that every member gets.
    pub(super) fn roles(&self, draft: &Draft<'_>) -> Vec<RoleId> {
        let (state, group) = (&draft.state, self.current(draft));
        let mut roles =
            state.provider_of(&group).map(|one| one.roles_of(state, &group.reported_as)).unwrap_or_default();
        // An empty role would count as access without a second factor.
        let own = group.role.and_then(|id| draft.role(&id).ok());
        roles.extend(
            own.filter(|own| !own.permissions.is_empty() || !own.inherits_from.is_empty()).map(|own| own.id),
        );
        roles.into_iter().collect()
    }

    pub(super) fn own_role(&self, draft: &Draft<'_>) -> Result<Option<Role>, SettingsError> {
        self.current(draft).role.map(|id| draft.role(&id)).transpose()
    }

    pub(super) fn own_role_or_new(&self, draft: &mut Draft<'_>) -> Result<Role, SettingsError> {
        if let Some(role) = self.own_role(draft)? {
            return Ok(role);
        }
        let group = self.current(draft);
        let role = draft
            .state
            .new_role_of(&group)
            .ok_or_else(|| SettingsError::invalid("role", "has no free id"))?;
        draft.put(role.clone());
        draft.put(Group { role: Some(role.id.clone()), ..group });
        Ok(role)
    }

    pub(super) fn rename(&self, draft: &mut Draft<'_>, name: &str) {
        let group = Group { name: name.to_owned(), ..self.current(draft) };
        draft.put(group);
    }

    pub(super) fn add_member(&self, draft: &mut Draft<'_>, id: &str) -> Result<(), SettingsError> {
        let (scope, principal, mut own) = (draft.scope, draft.principal(id)?, self.own_role_or_new(draft)?);
        let role = own.id.clone();
        // A provider gives the roles that it maps only to the members that it reports.
        let mut mapped = draft.state.roles_of_group(&self.current(draft));
        let held = lineage(&draft.state, &scope.tenant, &role);
        mapped.retain(|id| draft.role(id).is_ok() && held.iter().all(|one| one.id != *id));
        for id in mapped {
            // A member from whom it was revoked would get it back through the group's role. INVARIANT: P12
            let mut stops = of_tenant(&scope.view.state.plain.stops, &scope.tenant);
            if stops.any(|stop| stop.role.as_ref() == Some(&id) && stop.from_provider) {
                draft.warn(format!(
                    "Added members do not get the role {id}, because it was revoked from a reported one. Grant it to them directly."
                ));
            } else {
                own.inherits_from.push(id);
            }
        }
        draft.put(own);
        let mut held = scope.view.state.added_members(&self.current(draft));
        held.retain(|one| one.principal == principal);
        if held.iter().all(|one| one.expires_at.is_some()) {
            if !held.is_empty() {
                draft.warn(format!(
                    "{principal} is a member for a limited time, and becomes a permanent one."
                ));
            }
            let id = GrantId::new(draft.free_id("grant", "member-", &format!("{principal} {role}")));
            draft.put(grant(&scope.tenant, in_field("grant", id)?, &principal, &role));
        }
        Ok(())
    }

    /// Errors: they have the group's access, but not as an added member.
    pub(super) fn remove_member(&self, draft: &mut Draft<'_>, id: &str) -> Result<(), SettingsError> {
        let (principal, group) = (draft.principal(id)?, self.current(draft));
        let mut without = (*draft.scope.view.state).clone();
        let mut added = draft.scope.view.state.added_members(&group);
        added.retain(|grant| grant.principal == principal);
        for grant in &added {
            draft.delete("grant", grant.id.as_str());
            without.unset::<Grant>(&(grant.tenant.clone(), grant.id.clone()));
        }
        let remains = if without.group_ids_of(&group.tenant, &principal).contains(&group.id) {
            let provider = group.provider.as_ref().map(ToString::to_string).unwrap_or_default();
            Some(format!(
                "the identity provider {provider} reports {principal} as a member: remove them there"
            ))
        } else {
            stranded_grant(draft, &group, &principal)
        };
        match remains {
            Some(remedy) if added.is_empty() => return Err(SettingsError::invalid("principal", remedy)),
            Some(remedy) => draft.warn(format!("They are no longer an added member, but {remedy}.")),
            None => {}
        }
        Ok(())
    }

    fn has(&self, draft: &Draft<'_>, role: &RoleId) -> bool {
        let held = draft.state.roles_of_group(&self.current(draft));
        held.iter().flat_map(|id| lineage(&draft.state, &draft.scope.tenant, id)).any(|one| one.id == *role)
    }

    pub(super) fn add_role(&self, draft: &mut Draft<'_>, role: &RoleId) -> Result<(), SettingsError> {
        if self.has(draft, role) {
            draft.note(format!("{} already has the role.", self.found.name));
            return Ok(());
        }
        let mut own = self.own_role_or_new(draft)?;
        own.inherits_from.push(role.clone());
        draft.put(own);
        Ok(())
    }

    pub(super) fn remove_role(&self, draft: &mut Draft<'_>, role: &RoleId) -> Result<(), SettingsError> {
        if let Some(mut own) = self.own_role(draft)? {
            own.inherits_from.retain(|parent| parent != role);
            draft.put(own);
        }
        let group = self.current(draft);
        if let Some(mut provider) = draft.state.provider_of(&group).cloned() {
            let keys = draft.state.mapping_keys_of(&group);
            provider.roles.retain(|key, mapped| !(keys.contains(key) && mapped == role.as_str()));
            draft.put(provider);
        }
        if self.has(draft, role) {
            let problem = format!(
                "{} would still have this role through another one that inherits from it",
                group.name
            );
            return Err(SettingsError::invalid("group", problem));
        }
        Ok(())
    }
}

/// Before feature level 37, an edit could move a group to a new role, and leave its added members with the previous one.
fn stranded_grant(draft: &Draft<'_>, group: &Group, principal: &PrincipalId) -> Option<String> {
    let mut roles = lineage(&draft.state, &group.tenant, group.role.as_ref()?);
    roles.retain(|role| {
        role.id.as_str().starts_with(Role::GROUP_PREFIX)
            && draft.state.group_owning(&group.tenant, &role.id).is_none()
    });
    let mut grants = roles.iter().flat_map(|role| grants_to(draft.scope, &role.id));
    let grant = grants.find(|grant| grant.principal == *principal && !grant.is_from_group())?;
    Some(format!(
        "{principal} has its earlier role {}: end that with `ctl grant revoke {}`",
        grant.role, grant.id
    ))
}
