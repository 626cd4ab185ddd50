//! Self-service keys, which users create for themselves within the tenant's login policy.
//!
//! Such a key gives its holder nothing that the credential behind it lacked. It only calls tools, never counts as a
//! second factor, creates and rotates no key, and always expires.

use only1mcp_domain::model::ApiKey;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::time::TimestampMs;

use crate::audit::Report;
use crate::change::Change;
use crate::validate::{at_most, ensure, key_label};

/// Checks a new self-service key against the policy, and returns it with its origin.
pub(crate) fn accept(change: &Change<'_>, key: &ApiKey) -> Result<ApiKey, Rejection> {
    let actor = change.actor();
    let is_owner = (&actor.tenant, &actor.principal) == (&key.tenant, &key.principal);
    ensure(is_owner, "principal", "is not the caller")?;
    ensure(
        key.has_secret() && key.run_as.is_none(),
        "self_service",
        "is only for a plain key with a secret",
    )?;
    let caller = CallerId { tenant: &actor.tenant, principal: &actor.principal, key: actor.key.as_ref() };
    // The proposer's estimate of log time can be slightly ahead.
    let terms = change.state.own_key_terms(caller, change.now().max(key.created_at))?;
    ensure(!key.label.trim().is_empty(), "label", "is empty")?;
    key_label(change.state, key.label.trim())?;
    ensure(
        key.expires_at.is_some_and(|at| at <= terms.expires_at_max),
        "ttl",
        "is longer than the login policy's own_key_lifetime, or than the key that you use remains valid",
    )?;
    at_most(terms.keys_valid + 1, terms.keys_max as usize, "self-service keys of one person")?;
    Ok(ApiKey { self_service: Some(Box::new(terms.origin)), ..key.clone() })
}

/// Revokes the keys that were created with `parent`, from the time at which it is revoked. INVARIANT: P4
pub(crate) fn end_with_parent(change: &mut Change<'_>, parent: &ApiKey, report: Report) -> Report {
    let Some(end) = parent.revoked_at else { return report };
    let is_child =
        |key: &ApiKey| key.self_service.as_ref().is_some_and(|own| own.parent.as_ref() == Some(&parent.id));
    let keys = change.state.keys_of(&parent.tenant, &parent.principal);
    let earliest_end = TimestampMs(end.0.saturating_sub(change.state.clock.reversible_ms));
    let outlives = |key: &ApiKey| key.check(earliest_end).is_ok() && key.revoked_at.is_none_or(|at| at > end);
    let children: Vec<ApiKey> = keys.filter(|key| is_child(key) && outlives(key)).cloned().collect();
    if children.is_empty() {
        return report;
    }
    let ids: Vec<String> = children.iter().map(|key| key.id.to_string()).collect();
    children.into_iter().for_each(|key| change.put(ApiKey { revoked_at: Some(end), ..key }));
    report.detail("revoked_keys", ids.join(" "))
}
