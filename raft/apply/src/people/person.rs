//! User operations shared by logins, credentials and SCIM.

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Principal, PrincipalKind, Subject};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::kinds::principal;
use crate::kinds::tenant::ensure_open;
use crate::people::ending;
use crate::records::{self, WriteConditions, WriteMode};
use crate::validate::{Check, ensure};

pub(super) fn ensure_supported(state: &State, tenant: &TenantId) -> Check {
    let supported = state.feature_level() >= limits::release_17::PEOPLE;
    ensure(supported, "command", "needs feature level 11: run `ctl cluster upgrade finish`")?;
    ensure_open(state, tenant)
}

pub(super) fn find<'s>(
    state: &'s State,
    tenant: &TenantId,
    id: &PrincipalId,
) -> Result<&'s Principal, Rejection> {
    let found = &principal::find(state, tenant, id)?.value;
    ensure(found.kind == PrincipalKind::Person, "principal", "is a service account").map(|()| found)
}

/// Takes the name, email address and attributes from `reported`. Fields that an administrator set are kept.
pub(super) fn update_profile(
    change: &mut Change<'_>,
    tenant: &TenantId,
    reported: &Principal,
    enabled: Option<bool>,
) -> Result<Report, Rejection> {
    let old = find(change.state, tenant, &reported.id)?;
    let (projects, enabled) = (old.projects.clone(), enabled.unwrap_or(old.enabled));
    let new = Principal { tenant: tenant.clone(), projects, enabled, ..reported.clone() };
    records::put(change, &new, WriteConditions { must: WriteMode::Change, if_revision: None }, &())
}

/// Changes the fields of a subject that release 35 adds. Does nothing before it.
pub(crate) fn update_subject(
    change: &mut Change<'_>,
    (tenant, id): (&TenantId, &PrincipalId),
    update: impl FnOnce(&mut Subject),
) {
    if change.state.feature_level() < limits::release_35::DELEGATION {
        return;
    }
    let key = (tenant.clone(), id.clone());
    let old = change.state.subjects.get(&key).cloned().unwrap_or_default();
    let mut new = old.clone();
    update(&mut new);
    if new != old {
        change.put_subject(key, new);
    }
}

/// Revokes those of a user's keys and logins that `ends` chooses, and lists them in the report. INVARIANT: P4
pub(super) fn revoke(
    change: &mut Change<'_>,
    (tenant, person): (&TenantId, &PrincipalId),
    ends: impl Fn(&ApiKey) -> bool,
    report: Report,
) -> Report {
    let now = change.now();
    let keys = change.state.keys_of(tenant, person).filter(|key| change.state.may_be_valid(key) && ends(key));
    let keys: Vec<ApiKey> = keys.cloned().collect();
    let ids: Vec<String> = keys.iter().map(|key| key.id.to_string()).collect();
    keys.iter().for_each(|key| ending::follow_logout(change, key));
    keys.into_iter().for_each(|key| change.put(ApiKey { revoked_at: Some(now), ..key }));
    change.policy_changed(Some(tenant));
    report.detail("revoked_keys", ids.join(" "))
}
