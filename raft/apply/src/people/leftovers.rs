//! Runs when a cluster reaches release 35: ends what earlier ones kept of disabled and deleted providers and people.

use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Grant, Protocol};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::query::holdings::has_administrator;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::standing::is_provider_enabled;

use crate::audit::Report;
use crate::change::Change;
use crate::people::ending;
use crate::people::groups::{self, GroupSource, grantor};
use crate::validate::ensure;

/// Errors: no operator would be left.
pub(crate) fn end_all(
    change: &mut Change<'_>,
    level_before: u32,
    report: Report,
) -> Result<Report, Rejection> {
    if level_before < limits::release_35::DELEGATION
        && change.state.feature_level() >= limits::release_35::DELEGATION
    {
        cut_off_sessions(change);
    }
    if level_before >= limits::release_35::AUTHORITY || !ending::is_supported(change.state) {
        return Ok(report);
    }
    let before = change.state.clone();
    for grant in before.grants.values().filter(|grant| grant.value.is_from_group()) {
        settle_grant(change, &grant.value);
    }
    let mut keys = 0;
    for (key, record) in &before.principals {
        let person = (&key.0, &key.1);
        keys += ending::end_keys(change, person, |key| !is_provider_enabled(&before.plain.providers, key));
        if !before.login_providers(&key.0).any(|provider| provider.protocol() == Protocol::Password) {
            ending::end_invitation(change, person);
        }
        if !record.value.enabled {
            keys += ending::end_sessions(change, person);
        }
        if before.has_departed_for_good(key) {
            ending::depart(change, person);
        }
    }
    for ((tenant, id), subject) in &before.subjects {
        if subject.erased.is_none() && !before.principals.contains_key(&(tenant.clone(), id.clone())) {
            ending::vacate(change, (tenant, id));
        }
    }
    ensure(
        has_administrator(change.state) || !has_administrator(&before),
        "feature_level",
        "would end the last operator's role, which no enabled provider maps: grant admin directly first",
    )?;
    change.policy_changed(None);
    let grants = before.grants.len().saturating_sub(change.state.grants.len());
    Ok(report.detail("revoked_key_count", keys.to_string()).detail("deleted_grant_count", grants.to_string()))
}

/// Ends the console sessions and external tokens that are refused now, but would work again later.
fn cut_off_sessions(change: &mut Change<'_>) {
    let before = change.state.clone();
    for ((tenant, id), record) in &before.principals {
        let is_paused = of_tenant(&before.plain.providers, tenant).any(|one| {
            !one.enabled && one.protocol() == Protocol::Tokens && before.has_logged_in_at(one, id)
        });
        let logins = before.keys_of(tenant, id).filter(|key| ending::is_shared_login(key));
        let logouts = logins.filter(|key| key.revoked_at < key.expires_at).filter_map(|key| key.revoked_at);
        if is_paused || !record.value.enabled {
            ending::cut_off(change, (tenant, id));
        } else if let Some(at) = logouts.max() {
            ending::cut_off_at(change, (tenant, id), at);
        }
    }
}

/// Deletes a grant that its provider no longer gives. One that an applied export made manual returns to its provider.
fn settle_grant(change: &mut Change<'_>, grant: &Grant) {
    let source =
        if grant.id.as_str().starts_with("scim-") { GroupSource::ByScim } else { GroupSource::AtLogin };
    let (state, person) = (&*change.state, &grant.principal);
    let owner = of_tenant(&state.plain.providers, &grant.tenant)
        .find(|one| groups::grant_id(one, person, &grant.role, source).is_ok_and(|id| id == grant.id));
    let giver = owner.filter(|owner| match source {
        GroupSource::AtLogin => owner.enabled && owner.roles.values().any(|role| role == grant.role.as_str()),
        GroupSource::ByScim => groups::current_scim_groups(state, owner, person)
            .is_some_and(|names| owner.roles_of(state, &names).contains(&grant.role)),
    });
    match giver.map(|giver| grantor(giver, source)) {
        None => change.remove::<Grant>(&grant.key()),
        Some(created_by) if created_by != grant.created_by => {
            change.put(Grant { created_by, ..grant.clone() })
        }
        Some(_) => {}
    }
}
