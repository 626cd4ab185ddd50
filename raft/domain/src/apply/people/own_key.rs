//! Self-service keys, which users create for themselves within the tenant's login policy.
//!
//! Such a key gives its holder nothing that the credential behind it lacked. It only calls tools, never counts as a
//! second factor, creates and rotates no key, and always expires.

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::validate::{at_most, ensure, key_label};
use crate::limits;
use crate::model::{ApiKey, PrincipalKind, Protocol, SelfService};
use crate::outcome::Rejection;
use crate::standing::CallerId;
use crate::state::State;
use crate::time::TimestampMs;

/// What the tenant's policy allows one caller.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OwnKeyTerms {
    pub keys_max: u32,
    /// The caller's self-service keys that are valid.
    pub keys_valid: usize,
    /// The latest expiry of a key that is created now.
    pub expires_at_max: TimestampMs,
    pub origin: SelfService,
}

/// Why a caller cannot create self-service keys.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OwnKeyRefusal {
    Disabled,
    NotAPerson,
    Credential,
}

impl OwnKeyRefusal {
    pub fn code(self) -> &'static str {
        match self {
            Self::Disabled => "disabled",
            Self::NotAPerson => "not_a_person",
            Self::Credential => "credential",
        }
    }
}

impl From<OwnKeyRefusal> for Rejection {
    fn from(refusal: OwnKeyRefusal) -> Self {
        let permission = match refusal {
            OwnKeyRefusal::Disabled => "UserModify, or own_keys_max in the tenant's login policy",
            OwnKeyRefusal::NotAPerson => "UserModify, because only people create their own keys",
            OwnKeyRefusal::Credential => "of a login, or of an unrestricted key from an administrator",
        };
        Self::Forbidden { permission: permission.to_owned() }
    }
}

impl State {
    /// Returns the terms on which a valid caller can create a self-service key at `now`.
    pub fn own_key_terms(
        &self,
        caller: CallerId<'_>,
        now: TimestampMs,
    ) -> Result<OwnKeyTerms, OwnKeyRefusal> {
        let CallerId { tenant, principal, key } = caller;
        let policy = self.login_policy(tenant).filter(|policy| policy.own_keys_max > 0);
        let keys_max = policy.ok_or(OwnKeyRefusal::Disabled)?.own_keys_max;
        let owner = self.principals.get(&(tenant.clone(), principal.clone()));
        if owner.is_none_or(|owner| owner.value.kind != PrincipalKind::Person) {
            return Err(OwnKeyRefusal::NotAPerson);
        }
        let used = key.and_then(|id| self.api_keys.get(id)).map(|record| &record.value);
        let used = used.filter(|used| self.can_create_keys(used)).ok_or(OwnKeyRefusal::Credential)?;
        let lifetime_ms = self.login_setting(tenant, |policy| policy.own_key_lifetime_ms);
        let by_policy = now.plus_ms(lifetime_ms.unwrap_or(limits::OWN_KEY_MS_DEFAULT));
        let parent = used.login.is_none().then_some(used);
        let parent_ends = parent.into_iter().flat_map(|key| key.expires_at.into_iter().chain(key.revoked_at));
        let own = self.keys_of(tenant, principal).filter(|key| key.self_service.is_some());
        Ok(OwnKeyTerms {
            keys_max,
            keys_valid: own.filter(|key| key.check(now).is_ok()).count(),
            expires_at_max: parent_ends.fold(by_policy, Ord::min),
            origin: SelfService {
                provider: used.provider().cloned(),
                parent: parent.map(|key| key.id.clone()),
            },
        })
    }

    /// A short-lived token of another issuer must not become a long-lived secret.
    pub(in crate::apply) fn can_create_keys(&self, used: &ApiKey) -> bool {
        let is_interactive = used.login.as_ref().is_none_or(|login| {
            let provider = self.plain.providers.get(&(used.tenant.clone(), login.provider.clone()));
            !login.waits && provider.is_some_and(|provider| provider.value.protocol() != Protocol::Tokens)
        });
        is_interactive && !used.is_scoped() && used.run_as.is_none() && used.token.is_none()
    }
}

/// Checks a new self-service key against the policy, and returns it with its origin.
pub(in crate::apply) fn accept(change: &Change<'_>, key: &ApiKey) -> Result<ApiKey, Rejection> {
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
pub(in crate::apply) fn end_with_parent(change: &mut Change<'_>, parent: &ApiKey, report: Report) -> Report {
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
