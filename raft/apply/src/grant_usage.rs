//! Records when each grant was last used, and which of its permissions. A call names its grant. Administrative changes
//! and reads of the audit trail do not, so they count for every grant of the caller that permits them.

use std::collections::BTreeSet;

use only1mcp_domain::activity::{Admission, AuditRead, AuditReadKind};
use only1mcp_domain::command::{Command, Entry, Via};
use only1mcp_domain::decide::ItemClass;
use only1mcp_domain::ids::{GrantId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::role;
use only1mcp_domain::model::{GrantActivity, GrantActivityRow, Permission};
use only1mcp_domain::query::grant_usage::{fingerprint, permissions_of};
use only1mcp_domain::query::holdings::grants;
use only1mcp_domain::row::{RowKey, RowValue};
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use crate::authority::{Required, required, required_for_change};
use crate::change::Change;
use crate::recheck::{executes, provider_tool_uses};

/// A grant's row is written at most once in this time, unless another of its permissions is used.
const PRECISION_MS: u64 = 3_600_000;

type GrantKey = (TenantId, GrantId);

/// Runs for every admitted call. Without provider tools it allocates nothing unless it writes. Only the first permission
/// that covers the call counts, so one that is redundant shows as unused.
pub(super) fn record_call(change: &mut Change<'_>, admission: &Admission) {
    record_use(change, admission, ItemClass::of_call(admission.kind));
    provider_tool_uses(admission).for_each(|tool| record_use(change, &tool, ItemClass::ProviderTool));
}

fn record_use(change: &mut Change<'_>, admission: &Admission, class: ItemClass) {
    let (state, tenant) = (&*change.state, &admission.caller.tenant);
    if state.grant_activity.since.is_none() {
        return;
    }
    let key = (tenant.clone(), admission.grant.clone());
    let deciding = admission.role_path.last().and_then(|id| role(state, tenant, id));
    let mut held = deciding.into_iter().flat_map(|role| &role.permissions);
    let used = held.find(|permission| executes(state, permission, admission, class));
    if let Some(activity) = after_use(state, &key, used.into_iter()) {
        put(change, key, activity);
    }
}

pub(super) fn record_read(change: &mut Change<'_>, read: &AuditRead) {
    let needed = match read.kind {
        AuditReadKind::Export | AuditReadKind::EvidencePack => Permission::AuditExport,
        AuditReadKind::CostReport | AuditReadKind::CostExport => Permission::CostView,
        AuditReadKind::Recording => Permission::RecordingView,
        _ => Permission::AuditView,
    };
    record_administration(change, (&read.caller.tenant, &read.caller.principal), &BTreeSet::from([needed]));
}

/// Returns the permissions that the entry's command needs. `state` is the state before it.
pub(super) fn needed_by(state: &State, entry: &Entry) -> BTreeSet<Permission> {
    let is_by_principal = matches!(entry.actor.via, Via::ApiKey | Via::ClientCertificate);
    if !is_by_principal || state.grant_activity.since.is_none() {
        return BTreeSet::new();
    }
    let needed: Vec<Required> = match &entry.command {
        Command::Change(changes) => {
            changes.list.iter().filter_map(|one| required_for_change(state, &one.write).ok()).collect()
        }
        command => vec![required(state, command, &entry.actor)],
    };
    let permission = |needed| match needed {
        Required::Permission { permission, .. } => vec![permission],
        Required::Either { permissions, .. } => permissions.into(),
        _ => Vec::new(),
    };
    needed.into_iter().flat_map(permission).collect()
}

/// Runs after every accepted entry, and begins the recording once the feature level allows it.
pub(super) fn record_command(change: &mut Change<'_>, needed: &BTreeSet<Permission>) {
    let is_supported = change.state.feature_level() >= limits::RELEASE_24;
    if is_supported && change.state.grant_activity.since.is_none() {
        let row = GrantActivityRow::Since(change.now());
        write(change, row);
    }
    let actor = change.actor();
    record_administration(change, (&actor.tenant, &actor.principal), needed);
}

fn record_administration(
    change: &mut Change<'_>,
    (tenant, principal): (&TenantId, &PrincipalId),
    needed: &BTreeSet<Permission>,
) {
    let state = &*change.state;
    if needed.is_empty() || state.grant_activity.since.is_none() {
        return;
    }
    let permits = |held: &Permission| match held {
        Permission::GlobalAdmin => true,
        Permission::GlobalRead => [Permission::GlobalRead, Permission::AuditView, Permission::CostView]
            .iter()
            .any(|included| needed.contains(included)),
        _ => needed.contains(held),
    };
    let mut updates = Vec::new();
    for grant in grants(state, tenant, principal, state.log_time) {
        let mut used = permissions_of(state, grant);
        used.retain(|held| permits(held));
        if !used.is_empty() {
            let key = (tenant.clone(), grant.id.clone());
            updates.extend(after_use(state, &key, used.into_iter()).map(|activity| (key, activity)));
        }
    }
    for (key, activity) in updates {
        put(change, key, activity);
    }
}

/// Returns the grant's activity after a use of these permissions; `None` if it stays as it is.
fn after_use<'p>(
    state: &State,
    key: &GrantKey,
    used: impl Iterator<Item = &'p Permission>,
) -> Option<GrantActivity> {
    let (never, now) = (GrantActivity::default(), state.log_time);
    let old = state.grant_activity.grants.get(key).unwrap_or(&never);
    let room = limits::USED_PERMISSIONS_MAX.saturating_sub(old.used_permissions.len());
    let is_new = |fingerprint: &u64| old.used_permissions.binary_search(fingerprint).is_err();
    let mut used_permissions: Vec<u64> = used.map(fingerprint).filter(is_new).take(room).collect();
    let is_recent = old.last_used_at.is_some_and(|at| at.0 / PRECISION_MS == now.0 / PRECISION_MS);
    if (is_recent && used_permissions.is_empty()) || !state.grants.contains_key(key) {
        return None;
    }
    used_permissions.extend(&old.used_permissions);
    used_permissions.sort_unstable();
    used_permissions.dedup();
    Some(GrantActivity { last_used_at: Some(now), used_permissions, reviewed_in: old.reviewed_in.clone() })
}

pub(super) fn put(change: &mut Change<'_>, (tenant, grant): GrantKey, activity: GrantActivity) {
    write(change, GrantActivityRow::Grant { tenant, grant, activity });
}

/// Dates all use no later than `latest`, to which log time has been set back.
pub(super) fn redate(change: &mut Change<'_>, latest: TimestampMs) {
    if change.state.grant_activity.since > Some(latest) {
        write(change, GrantActivityRow::Since(latest));
    }
    for (key, activity) in change.state.grant_activity.grants.clone() {
        if activity.last_used_at > Some(latest) {
            put(change, key, GrantActivity { last_used_at: Some(latest), ..activity });
        }
    }
}

fn write(change: &mut Change<'_>, row: GrantActivityRow) {
    change.write(RowValue::GrantActivity(row.clone()));
    change.state.grant_activity.set(row);
}

pub(super) fn forget(change: &mut Change<'_>, key: &GrantKey) {
    if change.state.grant_activity.grants.remove(key).is_some() {
        change.erase(RowKey::grant_activity(&key.0, &key.1));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Persisted: never edit an expected value.
    #[test]
    fn fingerprints_keep_their_stored_form() {
        let of = |text: &str| fingerprint(&Permission::parse(text).unwrap());
        assert_eq!((of("ToolAll"), of("ToolExecute(a__*)")), (0x41ef_fe7b_7d33_1342, 0x16b6_f449_a1ef_74ef));
    }
}
