//! API keys and join tokens, as they are stored. Their secrets are shown once and never stored.

use std::collections::BTreeMap;

use crate::ids::{ApiKeyId, Digest, GrantId, PrincipalId, ProjectId, RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::Lifetime;
use crate::model::{Glob, Issuer, KeptRights, KeyTerms, KindGroup, KindInfo, Login, ReplayImpact, Run};
use crate::records::{CountBound, Keyed, Record, sum, texts};
use crate::time::TimestampMs;

/// An API key without its secret. `mac` is the HMAC-SHA3-256 of the secret under the cluster's key-hash key. The
/// proposer computes it; `apply` and lookups only compare it.
#[derive(Clone, PartialEq, Eq)]
pub struct ApiKey {
    pub id: ApiKeyId,
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub mac: Digest,
    pub label: String,
    pub created_at: TimestampMs,
    pub expires_at: Option<TimestampMs>,
    /// The log time from which the key is refused. Rotation sets it in the future, so that both keys work for a while.
    pub revoked_at: Option<TimestampMs>,
    /// Empty: every project of the principal.
    pub projects: Vec<ProjectId>,
    /// Empty: every tool that the roles allow.
    pub tools: Vec<Glob>,
    /// Log time of the latest recorded use, to the minute.
    pub last_used_at: Option<TimestampMs>,
    /// The key this one replaces.
    pub rotated_from: Option<ApiKeyId>,
    /// The tokens that authenticate as this key. Such a key has no secret.
    pub token: Option<Box<TokenRule>>,
    /// Set if the key is a login. It has no secret either.
    pub login: Option<Box<Login>>,
    /// Set if another user impersonates the owner with this key.
    pub run_as: Option<Box<RunAs>>,
    /// Set if the owner created the key under the tenant's login policy. Such a key only calls tools.
    pub self_service: Option<Box<SelfService>>,
    pub terms: Option<Box<KeyTerms>>,
}

/// How the owner was authenticated when it created a self-service key. Set by `apply`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SelfService {
    /// By a login at this provider. The key is valid only while the provider is enabled.
    pub provider: Option<RecordId>,
    /// By this key. The new key ends no later than it.
    pub parent: Option<ApiKeyId>,
    /// Set if the key is a run. Its parent may then be a login or another run.
    pub run: Option<Box<Run>>,
}

impl ApiKey {
    /// Returns a key that never expires, and has all rights of its owner.
    pub fn new(
        id: ApiKeyId,
        tenant: TenantId,
        principal: PrincipalId,
        mac: Digest,
        now: TimestampMs,
    ) -> Self {
        Self {
            id,
            tenant,
            principal,
            mac,
            label: String::new(),
            created_at: now,
            expires_at: None,
            revoked_at: None,
            projects: Vec::new(),
            tools: Vec::new(),
            last_used_at: None,
            rotated_from: None,
            token: None,
            login: None,
            run_as: None,
            self_service: None,
            terms: None,
        }
    }

    /// When a login, run or run-as key expires unless it is used again; `None` for other keys and revoked ones.
    pub fn ends_at(&self) -> Option<TimestampMs> {
        if self.revoked_at.is_some() {
            return None;
        }
        let Some(login) = &self.login else {
            return self.expires_at.filter(|_| self.run_as.is_some() || self.run().is_some());
        };
        let used_at =
            self.last_used_at.map_or(self.created_at, |at| at.plus_ms(limits::KEY_USE_PRECISION_MS));
        let idle_ms = if login.waits { limits::LOGIN_STEPS_MS } else { login.idle_ms };
        (idle_ms > 0).then(|| used_at.plus_ms(idle_ms)).into_iter().chain(self.expires_at).min()
    }

    /// Whether the key only calls tools, and so administers and approves nothing.
    pub fn is_for_tools_only(&self) -> bool {
        !self.tools.is_empty() || self.self_service.is_some()
    }

    /// Whether the key was made with fewer rights than its owner has, as for a program.
    pub fn is_scoped(&self) -> bool {
        self.is_for_tools_only() || !self.projects.is_empty() || !self.only_roles().is_empty()
    }

    /// The only granted roles that count for the key. Empty: all.
    pub fn only_roles(&self) -> &[RoleId] {
        let of_login = self.login.as_ref().map(|login| &*login.roles);
        of_login.or_else(|| self.run().map(|run| &*run.roles)).unwrap_or_default()
    }

    /// Whether one of the owner's grants counts in full for requests with this key.
    pub fn counts_grant(&self, grant: &GrantId, role: &RoleId) -> bool {
        let roles = self.only_roles();
        (roles.is_empty() || roles.contains(role)) && !self.withheld_grants().contains(grant)
    }

    pub fn withheld_grants(&self) -> &[GrantId] {
        self.terms.as_ref().map(|terms| &*terms.withheld_grants).unwrap_or_default()
    }

    pub fn kept(&self) -> &[KeptRights] {
        self.terms.as_ref().map(|terms| &*terms.kept).unwrap_or_default()
    }

    /// The keys and logins whose requests led to this secret. Keys from before release 36 name only the last one.
    pub fn made_with(&self) -> impl Iterator<Item = &ApiKeyId> {
        let terms = self.terms.as_deref();
        let rotated_by = terms.and_then(|terms| terms.rotated_by.as_ref()).or(self.rotated_from.as_ref());
        let parent = self.self_service.as_ref().and_then(|own| own.parent.as_ref());
        terms.into_iter().flat_map(|terms| &terms.made_with).chain(rotated_by).chain(parent)
    }

    pub fn issuer(&self) -> Option<&Issuer> {
        self.terms.as_ref()?.issued_by.as_ref()
    }

    /// The id under which budgets count this key, its predecessors and its successors. `None` for a login, its runs, and a
    /// run-as key.
    pub fn first_id(&self) -> Option<&ApiKeyId> {
        let inherited = self.terms.as_ref().and_then(|terms| terms.first_key.as_ref());
        if self.run().is_some() {
            return inherited;
        }
        (self.login.is_none() && self.run_as.is_none()).then(|| inherited.unwrap_or(&self.id))
    }

    /// If somebody else has issued the key: the id that it shares with its successors and its runs.
    pub fn issued_id(&self) -> Option<&ApiKeyId> {
        self.issuer().map(|_| self.first_id().unwrap_or(&self.id))
    }

    pub fn renewable_until(&self) -> Option<TimestampMs> {
        self.terms.as_ref()?.renewable_until
    }

    /// The identity provider on which the key depends: that of a login, or of the login that created it.
    pub fn provider(&self) -> Option<&RecordId> {
        let of_login = self.login.as_ref().map(|login| &login.provider);
        of_login.or_else(|| self.self_service.as_ref()?.provider.as_ref())
    }

    /// The duration that the key was created with; `None` if it never expires.
    pub fn lifetime_ms(&self) -> Option<u64> {
        self.expires_at.map(|at| at.since_ms(self.created_at))
    }

    /// When the key expires or its revocation takes effect, whichever comes first.
    pub fn invalid_from(&self) -> Option<TimestampMs> {
        self.expires_at.into_iter().chain(self.revoked_at).min()
    }
}

impl crate::State {
    /// Returns [`ApiKey::first_id`] of one of the tenant's keys.
    pub fn first_key(&self, tenant: &TenantId, id: &ApiKeyId) -> Option<&ApiKeyId> {
        self.api_keys.get(id).filter(|key| key.value.tenant == *tenant)?.value.first_id()
    }
}

/// Who impersonates the user, and why.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct RunAs {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub reason: String,
}

/// Which tokens of another issuer prove a key, such as those of a Kubernetes service account or of a build.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenRule {
    /// The token's `iss`.
    pub issuer: String,
    /// What its `aud` must name.
    pub audience: String,
    /// What its other claims must match, by name. All must.
    pub claims: BTreeMap<String, Glob>,
    /// The issuer's public keys, as a JWK set. Empty: nodes fetch them from the issuer.
    pub jwks: String,
}

impl std::fmt::Debug for ApiKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("ApiKey")
            .field("id", &self.id)
            .field("principal", &self.principal)
            .finish_non_exhaustive()
    }
}

/// A token by which one node may join the cluster, once.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JoinToken {
    pub id: ApiKeyId,
    pub mac: Digest,
    pub created_at: TimestampMs,
    pub expires_at: TimestampMs,
}

impl Keyed for ApiKey {
    type Key = ApiKeyId;

    fn key(&self) -> Self::Key {
        self.id.clone()
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }
}

impl Record for ApiKey {
    const INFO: KindInfo = KindInfo::new("api_key", "API key")
        .summary("The keys and logins of people and service accounts.")
        .listed(KindGroup::People, 20)
        .columns("principal created_at expires_at revoked_at")
        .read_only("A key is created for a person or service account, and can then be rotated or revoked.")
        .page("keys")
        .impact(ReplayImpact::Everything);
    /// The limit is per principal; see `check_capacity`.
    const BOUND: CountBound = (|_| usize::MAX, "api keys in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.id.as_str(), self.tenant.as_str(), self.principal.as_str(), &self.label]),
            texts(self.tools.iter().map(|glob| glob.as_str())),
            texts(&self.rotated_from),
            texts(&self.projects),
            self.token.as_ref().map_or(0, |rule| rule.size_bytes()),
            self.login.as_ref().map_or(0, |login| {
                sum([
                    texts([login.provider.as_str(), &login.client]),
                    login.provider_token.len(),
                    texts(&login.roles),
                    texts(&login.agent),
                ])
            }),
            self.run_as
                .as_ref()
                .map_or(0, |by| texts([by.tenant.as_str(), by.principal.as_str(), &by.reason])),
            self.self_service.as_ref().map_or(0, |own| sum([texts(&own.provider), texts(&own.parent)])),
            self.run().map_or(0, Run::size_bytes),
            self.terms.as_ref().map_or(0, |terms| terms.size_bytes()),
        ])
    }

    fn lifetime(&self) -> Option<Lifetime> {
        // A revoked login stays until it expires, because the caller's tokens could otherwise recreate it.
        let end =
            if self.login.is_some() { self.expires_at.or(self.revoked_at) } else { self.invalid_from() };
        // Runs are deleted much sooner than other records.
        let end = end.filter(|_| self.run().is_none())?;
        // Whoever presents a revoked key may have stolen it, so it stays known for as long as it would have worked.
        Some(if self.has_secret() && self.revoked_at.is_some() {
            Lifetime::Kept {
                end,
                kept_from_level: limits::FEATURE_LEVEL_DEFAULTS,
                kept_until: self.expires_at,
            }
        } else {
            Lifetime::Until(end)
        })
    }

    fn index(lookup: &mut crate::lookup::Lookup, old: Option<&Self>, new: Option<&Self>) {
        let place = |key: &Self| (key.tenant.clone(), key.principal.clone(), key.id.clone());
        let by_issuer = |key: &Self| {
            let issuer = key.token.as_ref()?.issuer.clone();
            Some((key.tenant.clone(), issuer, key.id.clone()))
        };
        let temporary = |key: &Self| {
            let issuer = key.renewable_until().and(key.issuer())?;
            Some((issuer.tenant.clone(), issuer.principal.clone(), key.id.clone()))
        };
        if let Some(old) = old {
            lookup.keys_of.remove(&place(old));
            super::run::index(lookup, old, false);
            temporary(old).map(|place| lookup.temporary_keys_by.remove(&place));
            old.ends_at().map(|at| lookup.keys_by_end.remove(&(at, old.id.clone())));
            lookup.run_as.remove(&old.id);
            by_issuer(old).map(|place| lookup.keys_by_issuer.remove(&place));
        }
        if let Some(new) = new {
            if new.run().is_none() {
                lookup.keys_of.insert(place(new));
            }
            super::run::index(lookup, new, true);
            temporary(new).map(|place| lookup.temporary_keys_by.insert(place));
            new.ends_at().map(|at| lookup.keys_by_end.insert((at, new.id.clone())));
            if new.run_as.is_some() && new.revoked_at.is_none() {
                lookup.run_as.insert(new.id.clone());
            }
            by_issuer(new).map(|place| lookup.keys_by_issuer.insert(place));
        }
    }
}

impl TokenRule {
    pub fn size_bytes(&self) -> usize {
        let claims = self.claims.iter().flat_map(|(name, pattern)| [name.as_str(), pattern.as_str()]);
        sum([texts([&self.issuer, &self.audience, &self.jwks]), texts(claims)])
    }
}
