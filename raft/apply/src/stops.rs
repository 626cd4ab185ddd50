//! Keeps a stop when the record that showed it goes away, and applies it to the record that takes its place.
//! Feature level 37. INVARIANT: P12

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{PrincipalId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Approval, Grant, Principal, Stop};
use only1mcp_domain::records::{Key as _, Keyed as _, Record as _};
use only1mcp_domain::state::State;

use crate::change::Change;
use crate::records::Kind;
use crate::validate::{Check, invalid};

/// The parts of a record that can be disabled.
#[derive(Default)]
pub(crate) struct Switches<'r> {
    pub(crate) enabled: Option<&'r mut bool>,
    pub(crate) disabled_tools: Option<&'r mut Vec<String>>,
}

impl<'r> Switches<'r> {
    pub(crate) fn of(enabled: &'r mut bool) -> Self {
        Self { enabled: Some(enabled), disabled_tools: None }
    }
}

pub(crate) fn is_supported(state: &State) -> bool {
    state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS
}

/// Returns the stored stop, or a new one by the entry's actor.
fn stored_or_new(change: &Change<'_>, tenant: &TenantId, id: RecordId) -> Stop {
    let actor = change.actor();
    change.state.stop(tenant, id.clone()).cloned().unwrap_or_else(|| Stop {
        tenant: tenant.clone(),
        id,
        created_at: change.now(),
        created_by: format!("{}/{}", actor.tenant, actor.principal),
        principal: None,
        role: None,
        from_provider: false,
        disabled: false,
        tools: Vec::new(),
        links: Vec::new(),
        person: None,
    })
}

fn remove(change: &mut Change<'_>, tenant: &TenantId, id: RecordId) {
    if change.state.stop(tenant, id.clone()).is_some() {
        change.remove::<Stop>(&(tenant.clone(), id));
    }
}

/// Keeps what is disabled in a record that is being deleted.
pub(crate) fn keep_switches<T: Kind>(change: &mut Change<'_>, record: &T) {
    let mut copy = record.clone();
    let Switches { enabled, disabled_tools } = copy.switches();
    let disabled = enabled.is_some_and(|enabled| !*enabled);
    let tools = disabled_tools.map(std::mem::take).unwrap_or_default();
    if is_supported(change.state) && (disabled || !tools.is_empty()) {
        let stop = stored_or_new(change, record.tenant(), Stop::id_of(T::NAME, &record.key().name()));
        change.put(Stop { disabled, tools, ..stop });
    }
}

/// Returns a new record with what was disabled in its deleted namesake, whose stop it replaces. `None` if there was none.
pub(crate) fn restore_switches<T: Kind>(change: &mut Change<'_>, record: &T) -> Option<T> {
    let stop = change.state.stop(record.tenant(), Stop::id_of(T::NAME, &record.key().name()))?.clone();
    let mut new = record.clone();
    let Switches { enabled, disabled_tools } = new.switches();
    *enabled? &= !stop.disabled;
    if let Some(tools) = disabled_tools {
        tools.extend(stop.tools.iter().cloned());
        tools.sort_unstable();
        tools.dedup();
    }
    // A person's stop also knows their accounts, so it stays until they are enabled.
    if stop.principal.is_none() {
        change.remove::<Stop>(&stop.key());
    }
    Some(new)
}

/// Keeps out a disabled principal, before a deletion or a directory hides that an administrator has disabled it.
pub(crate) fn keep_principal(change: &mut Change<'_>, principal: &Principal) {
    let Principal { tenant, id, .. } = principal;
    if !is_supported(change.state) || principal.enabled {
        return;
    }
    let mut stop = stored_or_new(change, tenant, Stop::id_of(Principal::NAME, id.as_str()));
    stop.links.extend(change.state.lookup.links_of(tenant, id).cloned());
    stop.links.sort_unstable();
    stop.links.dedup();
    stop.links.truncate(limits::LIST_MAX);
    let person = Principal { projects: Vec::new(), attributes: Default::default(), ..principal.clone() };
    change.put(Stop { principal: Some(id.clone()), disabled: true, person: Some(person), ..stop });
}

/// Runs before a directory deactivates or deletes a principal, so that it can reverse only its own deactivation, and
/// before their accounts are forgotten with their provider.
pub(crate) fn keep_if_offboarded(change: &mut Change<'_>, tenant: &TenantId, id: &PrincipalId) {
    let stored = change.state.principals.get(&(tenant.clone(), id.clone())).map(|old| old.value.clone());
    if let Some(principal) = stored.filter(|_| !change.state.is_deprovisioned(tenant, id)) {
        keep_principal(change, &principal);
    }
}

pub(crate) fn is_stopped(state: &State, tenant: &TenantId, id: &PrincipalId) -> bool {
    state.stop(tenant, Stop::id_of(Principal::NAME, id.as_str())).is_some()
}

/// Follows a stored principal. An administrator can also disable one that its directory has disabled already.
pub(crate) fn follow_principal(change: &mut Change<'_>, principal: &Principal) {
    let Principal { tenant, id, .. } = principal;
    if principal.enabled {
        remove(change, tenant, Stop::id_of(Principal::NAME, id.as_str()));
    } else if matches!(change.entry.command, Command::Record(RecordCommand::UpdatePrincipal { .. }))
        && change.state.is_deprovisioned(tenant, id)
    {
        keep_principal(change, principal);
    }
}

/// Checks that an account at an identity provider is not that of a stopped person, unless it still leads to them.
pub(crate) fn check_account(state: &State, tenant: &TenantId, link: &RecordId) -> Check {
    if state.linked_person(tenant, link).is_some_and(|id| !is_stopped(state, tenant, id)) {
        return Ok(());
    }
    match state.stopped_principals(tenant).find(|stop| stop.links.contains(link)) {
        Some(stop) => Err(invalid("principal", format!("was offboarded: {}", stop.remedy()))),
        None => Ok(()),
    }
}

/// Keeps a grant from returning if somebody has revoked it. One that its own file has dropped can be added there again.
pub(crate) fn keep_revocation(change: &mut Change<'_>, grant: &Grant) {
    let command = &change.entry.command;
    let is_pruned = matches!(command, Command::Change(changes) if changes.source.is_some());
    if !is_supported(change.state) || is_pruned || grant.id.as_str().starts_with(Approval::MADE_ID_PREFIX) {
        return;
    }
    let Grant { tenant, principal, role, .. } = grant;
    // A login and SCIM can report the same group. A review decides on each of the two grants.
    if grant.is_from_group() && !matches!(command, Command::Review(_)) {
        let keys = change.state.lookup.grants_of(tenant, principal).map(|id| (tenant.clone(), id.clone()));
        let held = keys.filter_map(|key| Some(&change.state.grants.get(&key)?.value));
        let twins: Vec<_> =
            held.filter(|one| one.is_from_group() && one.role == *role).map(Grant::key).collect();
        twins.iter().for_each(|key| change.remove::<Grant>(key));
    }
    let mut stop = stored_or_new(change, tenant, Stop::id_of_role(principal, role));
    stop.from_provider |= grant.is_from_group();
    change.put(Stop { principal: Some(principal.clone()), role: Some(role.clone()), ..stop });
}

/// Ends the stop of a role that a request has granted again. A file never asks for that, and a provider stays stopped.
pub(crate) fn lift_revocation(change: &mut Change<'_>, grant: &Grant) {
    if let Some(key) = change.state.stop_of_grant(grant).filter(|stop| !stop.from_provider).map(Stop::key) {
        change.remove::<Stop>(&key);
    }
}

/// Returns the stops of roles from identity providers that `chosen` selects.
fn of_providers(state: &State, tenant: &TenantId, chosen: impl Fn(&Stop) -> bool) -> Vec<Stop> {
    of_tenant(&state.plain.stops, tenant).filter(|stop| stop.from_provider && chosen(stop)).cloned().collect()
}

/// Notes the accounts of a principal that is being deleted with their revoked roles, for [`follow_account`].
pub(crate) fn keep_accounts(change: &mut Change<'_>, tenant: &TenantId, id: &PrincipalId) {
    let links = Vec::from_iter(change.state.lookup.links_of(tenant, id).take(limits::LIST_MAX).cloned());
    for stop in of_providers(change.state, tenant, |stop| stop.principal.as_ref() == Some(id)) {
        change.put(Stop { links: links.clone(), ..stop });
    }
}

/// Extends the revoked roles of an earlier principal, which `is_earlier` selects, to the one that has its account now.
/// The earlier stop stays for that principal's id and other accounts.
pub(crate) fn follow_account(
    change: &mut Change<'_>,
    (tenant, id): (&TenantId, &PrincipalId),
    is_earlier: impl Fn(&Stop) -> bool,
) {
    for old in of_providers(change.state, tenant, is_earlier) {
        let Some(role) = &old.role else { continue };
        let mut rest = old.clone();
        rest.links.retain(|link| change.state.linked_person(tenant, link) != Some(id));
        change.put(rest);
        let (id, principal) = (Stop::id_of_role(id, role), Some(id.clone()));
        change.put(Stop { id, principal, links: Vec::new(), ..old });
    }
}

/// Deletes the stops of an erased person, whom nothing may identify any more.
pub(crate) fn forget(change: &mut Change<'_>, tenant: &TenantId, id: &PrincipalId) {
    let own = of_tenant(&change.state.plain.stops, tenant).filter(|stop| stop.principal.as_ref() == Some(id));
    own.map(Stop::key).collect::<Vec<_>>().iter().for_each(|key| change.remove::<Stop>(key));
}
