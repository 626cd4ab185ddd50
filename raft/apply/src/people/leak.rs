//! Revokes a leaked key with all that a thief could have produced with it. INVARIANT: P4

use only1mcp_domain::audit::Severity;
use only1mcp_domain::ids::{ApiKeyId, TenantId};
use only1mcp_domain::model::{Alert, ApiKey, Credential, KeySpared, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Keyed as _;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::authority::{Required, check_needed};
use crate::change::Change;
use crate::escalation::entitlement::follows_holders;
use crate::kinds::{api_key, upstream_login};
use crate::people::ending;
use crate::validate::ensure;

pub(crate) fn revoke(
    change: &mut Change<'_>,
    tenant: &TenantId,
    id: &ApiKeyId,
    since: TimestampMs,
) -> Result<Report, Rejection> {
    ensure(
        follows_holders(change.state),
        "command",
        "needs feature level 36: run `ctl cluster upgrade finish`",
    )?;
    let (state, actor) = (change.state.clone(), change.actor());
    let products = state.products(id, since, actor.key.as_ref().filter(|used| *used != id));
    // Deleting its owner deletes a key, but not what it has produced.
    let is_deleted = !state.api_keys.contains_key(id) && products.owners().iter().any(|(of, _)| of == tenant);
    let leaked = (!is_deleted).then(|| api_key::owned(change, tenant, id)).transpose()?;
    let others = products.owners().into_iter().filter(|owner| {
        leaked.as_ref().is_none_or(|leaked| (&owner.0, &owner.1) != (tenant, &leaked.principal))
    });
    for (tenant, _) in others {
        check_needed(&state, &Required::within(&tenant, Permission::UserModify), actor)?;
    }
    let report = if is_deleted { Report::changed(None, None) } else { api_key::revoke(change, tenant, id)? };
    let mut report = report.severity(Severity::Warning);
    report = end_keys(
        change,
        products.keys.iter().copied(),
        report.detail("leaked_since_ms", since.0.to_string()),
    );
    // A thief may have replaced the owner's accounts at upstreams with their own.
    for key in products.keys.iter().copied().chain(&leaked).filter(|key| state.connects_accounts(key)) {
        upstream_login::forget_of(change, &key.tenant, &key.principal);
    }
    for account in &products.accounts {
        change.remove::<Credential>(&account.key());
    }
    for account in &products.invited {
        ending::end_invitation(change, (&account.tenant, &(&account.id).into()));
    }
    let people: Vec<&str> =
        products.accounts.iter().chain(&products.invited).map(|one| one.id.as_str()).collect();
    Ok(report.detail("ended_invitations", people.join(" ")))
}

/// Revokes the successors and other keys of its owner that a key has produced. An alert does no more, because it may be
/// wrong, and so it also spares the last administrator's key.
pub(crate) fn end_own_products(
    change: &mut Change<'_>,
    alert: &Alert,
    key: &ApiKey,
    report: Report,
) -> Report {
    let (state, mut after) = (change.state.clone(), change.state.clone());
    let mut keys = state.products(&key.id, TimestampMs(0), None).keys;
    keys.retain(|one| {
        let ends = (&one.tenant, &one.principal) == (&key.tenant, &key.principal)
            && after.revocable_key(alert, &one.id).err() != Some(KeySpared::LastAdministrator);
        if ends {
            after.unset::<ApiKey>(&one.id);
        }
        ends
    });
    end_keys(change, keys.into_iter(), report)
}

fn end_keys<'k>(change: &mut Change<'_>, keys: impl Iterator<Item = &'k ApiKey>, report: Report) -> Report {
    let mut ids = Vec::new();
    for key in keys {
        change.put(ApiKey { revoked_at: Some(change.now()), ..key.clone() });
        change.policy_changed(Some(&key.tenant));
        ids.push(key.id.as_str());
    }
    report.detail("produced_keys", ids.join(" ")).detail("produced_key_count", ids.len().to_string())
}
