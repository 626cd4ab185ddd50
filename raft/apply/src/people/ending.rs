//! Ends what a person holds when the record is disabled, or passes to somebody else. Records are revoked or deleted, not
//! just ignored, so enabling something again restores none of them. INVARIANT: P4

use only1mcp_domain::ids::{GrantId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Constraints, Credential, Grant, Subject};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::{principal, upstream_login};
use crate::people::{lease, person, run_as};
use crate::validate::ensure;

pub(crate) type PersonRef<'p> = (&'p TenantId, &'p PrincipalId);

/// Whether the feature level has the rules of this module and of `withdrawal.rs`.
pub(crate) fn is_supported(state: &State) -> bool {
    state.feature_level() >= limits::release_35::AUTHORITY
}

/// Revokes the principal's valid keys that `ends` chooses. Returns their number.
pub(super) fn end_keys(
    change: &mut Change<'_>,
    (tenant, id): PersonRef<'_>,
    ends: impl Fn(&ApiKey) -> bool,
) -> usize {
    let now = change.now();
    let keys = change.state.keys_of(tenant, id).filter(|key| change.state.may_be_valid(key) && ends(key));
    let keys: Vec<ApiKey> = keys.cloned().collect();
    let count = keys.len();
    for key in keys {
        // Until a shared login expires, new tokens could not start another.
        let expires_at = if is_shared_login(&key) { Some(now) } else { key.expires_at };
        change.put(ApiKey { revoked_at: Some(now), expires_at, ..key });
    }
    count
}

/// Whether the key is the login that a caller's external tokens share.
pub(crate) fn is_shared_login(key: &ApiKey) -> bool {
    key.login.as_ref().is_some_and(|login| !login.roles.is_empty())
}

/// Ends the principal's console sessions and external tokens, which have no record to revoke.
pub(super) fn cut_off(change: &mut Change<'_>, whose: PersonRef<'_>) {
    let now = change.now().max(change.entry.observed_at);
    cut_off_at(change, whose, now);
}

pub(super) fn cut_off_at(change: &mut Change<'_>, whose: PersonRef<'_>, at: TimestampMs) {
    person::update_subject(change, whose, |one| one.sessions_ended_at = one.sessions_ended_at.max(Some(at)));
}

/// Ends the sessions without a record on request.
pub(crate) fn log_out(change: &mut Change<'_>, (tenant, id): PersonRef<'_>) -> Result<Report, Rejection> {
    let supported = change.state.feature_level() >= limits::release_35::SUCCESSION;
    ensure(supported, "command", "needs feature level 27: run `ctl cluster upgrade finish`")?;
    principal::find(change.state, tenant, id)?;
    cut_off(change, (tenant, id));
    change.policy_changed(Some(tenant));
    Ok(Report::changed(None, None))
}

/// Keeps the external tokens of a login that is being revoked from starting another.
pub(crate) fn follow_logout(change: &mut Change<'_>, key: &ApiKey) {
    if is_shared_login(key) {
        cut_off(change, (&key.tenant, &key.principal));
    }
}

/// Ends the sessions and the invitation of a disabled principal. Returns the number of revoked keys.
pub(crate) fn end_sessions(change: &mut Change<'_>, person: PersonRef<'_>) -> usize {
    cut_off(change, person);
    end_invitation(change, person);
    lease::note_disabled(change, person);
    upstream_login::forget_of(change, person.0, person.1);
    end_keys(change, person, |key| key.provider().is_some() || key.run_as.is_some())
}

pub(super) fn end_invitation(change: &mut Change<'_>, (tenant, id): PersonRef<'_>) {
    let old = change.state.credential(tenant, id);
    if !old.invitation.is_empty() {
        let version = old.version.saturating_add(1);
        change.put(Credential { invitation: String::new(), open_invitation: None, version, ..old });
    }
}

/// Ends the logins from before a suspension. They last until now, so that their callers learn why they are refused.
pub(crate) fn resume_tenant(change: &mut Change<'_>, tenant: &TenantId) {
    if !is_supported(change.state) {
        return;
    }
    let suspended_at = change.state.tenants.get(tenant).map_or(change.now(), |old| old.value.updated_at);
    for id in &principal_ids(change.state, tenant) {
        cut_off_at(change, (tenant, id), suspended_at);
        end_keys(change, (tenant, id), |key| key.login.is_some() || key.run_as.is_some());
    }
}

pub(super) fn principal_ids(state: &State, tenant: &TenantId) -> Vec<PrincipalId> {
    state.principals_of(tenant).map(|one| one.id.clone()).collect()
}

/// Records that the id has lost its holder, whose data ends.
pub(crate) fn vacate(change: &mut Change<'_>, (tenant, id): PersonRef<'_>) {
    crate::homes::remove_of_owner(change, &(tenant.clone(), id.clone()));
    void_certificates(change, (tenant, id));
}

/// The state cannot revoke client certificates, so it refuses those from before this time.
fn void_certificates(change: &mut Change<'_>, (tenant, id): PersonRef<'_>) {
    let key = (tenant.clone(), id.clone());
    let known = change.state.subjects.get(&key).cloned().unwrap_or_default();
    let vacated_at = Some(change.now().max(change.entry.observed_at));
    change.put_subject(key, Subject { vacated_at, login_groups: Vec::new(), ..known });
}

/// Gives a new principal its own accounts if the id had a holder. Those who create themselves again keep their usage.
pub(crate) fn count_new_holder(change: &mut Change<'_>, (tenant, id): PersonRef<'_>) {
    if change.state.feature_level() >= limits::release_35::SUCCESSION
        && change.state.vacated_at(tenant, id).is_some()
        && (&change.actor().tenant, &change.actor().principal) != (tenant, id)
    {
        person::update_subject(change, (tenant, id), |one| {
            one.earlier_holders = one.earlier_holders.saturating_add(1);
        });
    }
}

/// Ends every credential that is neither a key nor a certificate.
fn end_credentials(change: &mut Change<'_>, (tenant, id): PersonRef<'_>) {
    change.remove::<Credential>(&(tenant.clone(), id.into()));
    upstream_login::forget_of(change, tenant, id);
    run_as::revoke_held_by(change, tenant, id);
}

/// Empties the record of a person whom the directory has deleted. Returns the deleted grants.
pub(super) fn depart(change: &mut Change<'_>, (tenant, id): PersonRef<'_>) -> Vec<String> {
    cut_off(change, (tenant, id));
    end_credentials(change, (tenant, id));
    vacate(change, (tenant, id));
    lease::remove_of(change, (tenant, id));
    let grants: Vec<GrantId> = change.state.lookup.grants_of(tenant, id).cloned().collect();
    grants.iter().for_each(|grant| change.remove::<Grant>(&(tenant.clone(), grant.clone())));
    grants.iter().map(ToString::to_string).collect()
}

/// Hands a prepared record to the person whom a provider names. Only an address connects the two, so whoever holds the
/// record's credentials may be somebody else. INVARIANT: P10
pub(super) fn adopt(change: &mut Change<'_>, person: PersonRef<'_>, report: Report) -> Report {
    if !is_supported(change.state) || has_every_right(change.state, person) {
        return report;
    }
    end_credentials(change, person);
    if lease::is_supported(change.state) {
        void_certificates(change, person);
    } else {
        vacate(change, person);
    }
    let keys = end_keys(change, person, |_| true);
    report.detail("keys_revoked_by_adoption", keys.to_string())
}

/// Such a person gains nothing from a directory, and may hold the tenant's only administrator key.
fn has_every_right(state: &State, (tenant, id): PersonRef<'_>) -> bool {
    let ids = state.lookup.grants_of(tenant, id);
    ids.filter_map(|id| state.grants.get(&(tenant.clone(), id.clone()))).map(|one| &one.value).any(|grant| {
        grant.role.as_str() == "admin"
            && grant.is_in_force(state.log_time)
            && grant.expires_at.is_none()
            && grant.projects.is_empty()
            && grant.conditions == Constraints::default()
    }) && !state.is_asked_second_factor(tenant, id)
}
