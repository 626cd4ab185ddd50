//! The successor of a key. Rotation needs no permission, so it must neither prolong nor multiply a key.

use only1mcp_domain::command::Actor;
use only1mcp_domain::model::{ApiKey, KeyTerms, Permission};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;

use super::credentials;
use super::entitlement::Entitlement;
use super::rights::Steps;
use super::terms::{is_within, lower};
use crate::change::Change;
use crate::escalation::entitlement::checks_delegation;
use crate::escalation::issuer::key_of;
use crate::records::fits_row;
use crate::validate::{Check, ensure, invalid};

/// Whether another credential of its owner would give its holder more: further rights, or more time.
pub(super) fn is_limited(key: &ApiKey) -> bool {
    key.is_scoped() || key.issuer().is_some() || key.renewable_until().is_some()
}

/// Returns the latest expiry that `actor` can give a successor of `old` that is created at `now`.
pub fn successor_expiry_max(
    state: &State,
    actor: &Actor,
    old: &ApiKey,
    now: TimestampMs,
) -> Option<TimestampMs> {
    let renews_itself = checks_delegation(state) && actor.key.as_ref() == Some(&old.id);
    let as_before = old.lifetime_ms().filter(|_| renews_itself || !manages(state, actor, old));
    lower(as_before.map(|ms| now.plus_ms(ms)), old.renewable_until())
}

/// The duration of the actor's API key, if `new` is for the same principal. A login stands for its user, and has none.
pub(super) fn own_lifetime_ms_max(state: &State, actor: &Actor, new: &ApiKey) -> Option<u64> {
    let used =
        key_of(state, actor).filter(|used| used.login.is_none() && used.renewable_until().is_none())?;
    let is_own = (&used.tenant, &used.principal) == (&new.tenant, &new.principal);
    used.lifetime_ms().filter(|_| is_own && checks_delegation(state))
}

/// Whether the actor could as well create a new key. Somebody else's key is rotated only with that permission.
fn manages(state: &State, actor: &Actor, key: &ApiKey) -> bool {
    let steps = Steps::default();
    let is_limited = key_of(state, actor).is_some_and(is_limited);
    let entitled = Entitlement::of_request(state, actor, &key.tenant, &steps);
    (&actor.tenant, &actor.principal) != (&key.tenant, &key.principal)
        || (!is_limited && entitled.is_ok_and(|entitled| entitled.allows(&Permission::UserModify)))
}

/// Checks a successor. Returns it with its terms, and the earlier successors that it replaces.
pub(crate) fn succeed(
    change: &Change<'_>,
    old: &ApiKey,
    new: ApiKey,
) -> Result<(ApiKey, Vec<ApiKey>), Rejection> {
    let (state, actor) = (&*change.state, change.actor());
    // The proposer's estimate of log time can be slightly ahead.
    let expiry_max = successor_expiry_max(state, actor, old, change.now().max(new.created_at));
    ensure(is_within(new.expires_at, expiry_max), "ttl", "is longer than the old key allows")?;
    let replaced = replaceable_successors(change, old)?;
    let mut terms = old.terms.as_deref().cloned().unwrap_or_default();
    if crate::stops::is_supported(state) {
        terms.renewable_until = lower(terms.renewable_until, new.renewable_until());
        ensure(
            is_within(new.expires_at, terms.renewable_until),
            "ttl",
            "must end no later than renewable_until",
        )?;
    }
    let mut new = ApiKey { terms: terms.boxed(), ..new };
    if manages(state, actor, old) {
        new = credentials::issue_key(change, &new)?;
    } else {
        check_own(change, old)?;
    }
    let terms = new.terms.as_deref().cloned().unwrap_or_default();
    new.terms = KeyTerms { rotated_by: actor.key.clone(), ..terms }.boxed();
    fits_row(&new).map(|()| (new, replaced))
}

/// A caller who lost the response rotates the old key again. Anybody else who holds the old key must not get a successor.
fn replaceable_successors(change: &Change<'_>, old: &ApiKey) -> Result<Vec<ApiKey>, Rejection> {
    if old.revoked_at.is_none() {
        return Ok(Vec::new());
    }
    let keys = change.state.keys_of(&old.tenant, &old.principal);
    let live: Vec<&ApiKey> = keys
        .filter(|key| key.rotated_from.as_ref() == Some(&old.id) && change.state.may_be_valid(key))
        .collect();
    ensure(!live.is_empty(), "old", "was already rotated, and its successor has ended: use the newest key")?;
    let is_replaceable = |key: &ApiKey| {
        let rotated_by = key.terms.as_ref().and_then(|terms| terms.rotated_by.as_ref());
        key.last_used_at.is_none() && key.revoked_at.is_none() && rotated_by == change.actor().key.as_ref()
    };
    match live.iter().find(|key| !is_replaceable(key)) {
        Some(key) => Err(invalid("old", format!("was already rotated: rotate its successor {}", key.id))),
        None => Ok(live.into_iter().cloned().collect()),
    }
}

/// Checks a rotation by the owner without `UserModify`.
fn check_own(change: &Change<'_>, old: &ApiKey) -> Check {
    ensure(old.check(change.now()).is_ok(), "old", "has expired: ask an administrator for a new key")?;
    let Some(used) = key_of(change.state, change.actor()).filter(|used| used.id != old.id) else {
        return Ok(());
    };
    let is_as_strong = used.revoked_at.is_none()
        && is_within(old.lifetime_ms(), used.lifetime_ms())
        && is_within(old.renewable_until(), used.renewable_until())
        && used.issuer().is_none_or(|issuer| old.issuer() == Some(issuer));
    if change.state.can_create_keys(used) && (used.login.is_some() || is_as_strong) {
        return Ok(());
    }
    let permission = "UserModify, a login, or a key that lasts as long as the one to rotate".to_owned();
    Err(Rejection::Forbidden { permission })
}
