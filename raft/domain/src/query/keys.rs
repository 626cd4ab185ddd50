//! A principal's keys, and the terms on which it may create more.

use crate::ids::{ApiKeyId, PrincipalId, TenantId};
use crate::limits;
use crate::model::{ApiKey, Issuer, PrincipalKind, Protocol, SelfService};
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
                run: None,
            },
        })
    }

    /// A short-lived token of another issuer must not become a long-lived secret.
    pub fn can_create_keys(&self, used: &ApiKey) -> bool {
        let is_interactive = used.login.as_ref().is_none_or(|login| {
            let provider = self.plain.providers.get(&(used.tenant.clone(), login.provider.clone()));
            !login.waits && provider.is_some_and(|provider| provider.value.protocol() != Protocol::Tokens)
        });
        let passes_on_limits = self.feature_level() >= limits::RELEASE_36;
        is_interactive
            && !used.is_scoped()
            && (passes_on_limits || used.withheld_grants().is_empty())
            && used.run_as.is_none()
            && used.token.is_none()
    }

    /// Returns who has seen the key although it is a person's: an impersonator, or an issuer who is no permanent
    /// administrator. Such a key has roles, but reaches nothing that is the person's own. INVARIANT: P10
    pub fn other_holder<'k>(&self, key: &'k ApiKey) -> Option<(&'k TenantId, &'k PrincipalId)> {
        let is_person = |_: &&Issuer| {
            let owner = self.principals.get(&(key.tenant.clone(), key.principal.clone()));
            owner.is_none_or(|owner| owner.value.kind == PrincipalKind::Person)
        };
        let impersonator = key.run_as.as_deref().map(|by| (&by.tenant, &by.principal));
        impersonator.or_else(|| key.issuer().filter(is_person).map(|by| (&by.tenant, &by.principal)))
    }

    /// Whether calls with the key may use its owner's identity and accounts at upstreams.
    pub fn calls_as_owner(&self, id: &ApiKeyId) -> bool {
        self.api_keys.get(id).is_some_and(|key| self.other_holder(&key.value).is_none())
    }

    /// Whether the key may enter and replace its owner's accounts at upstreams.
    pub fn connects_accounts(&self, key: &ApiKey) -> bool {
        self.other_holder(key).is_none() && !key.is_for_tools_only()
    }

    /// Whether the key reaches its owner's data and other credentials. A scoped one is in the hands of a program.
    pub fn is_owner(&self, key: &ApiKey) -> bool {
        self.other_holder(key).is_none() && !key.is_scoped()
    }

    /// Returns the valid keys that have replaced this one, directly or not.
    pub fn successors<'s>(&'s self, old: &'s ApiKey) -> impl Iterator<Item = &'s ApiKey> {
        let line = move |key: &'s ApiKey| -> Vec<&'s ApiKey> {
            let earlier = |one: &&'s ApiKey| Some(&self.api_keys.get(one.rotated_from.as_ref()?)?.value);
            std::iter::successors(Some(key), earlier).take(self.api_keys.len()).collect()
        };
        let is_successor = move |key: &&'s ApiKey| {
            let own = line(key);
            // Keys in between may have been deleted to make room.
            let is_cut = own.last().is_some_and(|oldest| {
                oldest.rotated_from.is_some()
                    && oldest.first_id() == old.first_id()
                    && oldest.created_at >= old.created_at
            });
            (is_cut || own.iter().any(|one| one.id == old.id)) && line(old).iter().all(|one| one.id != key.id)
        };
        self.keys_of(&old.tenant, &old.principal).filter(|key| self.may_be_valid(key)).filter(is_successor)
    }

    /// A principal's keys and logins, including expired and revoked ones.
    pub fn keys_of<'s>(
        &'s self,
        tenant: &'s TenantId,
        owner: &'s PrincipalId,
    ) -> impl Iterator<Item = &'s ApiKey> {
        self.lookup.keys_of(tenant, owner).filter_map(|id| self.api_keys.get(id)).map(|record| &record.value)
    }
}
