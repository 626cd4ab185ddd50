//! API keys and join tokens, as they are stored. Their secrets are shown once and never stored.

use std::collections::BTreeMap;

use crate::ids::{ApiKeyId, Digest, GrantId, PrincipalId, ProjectId, RecordId, RoleId, TenantId};
use crate::model::{Glob, Issuer, KeyTerms, Login};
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
    /// Feature level 25.
    pub terms: Option<Box<KeyTerms>>,
}

/// How the owner was authenticated when it created a self-service key. Set by `apply`.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct SelfService {
    /// By a login at this provider. The key is valid only while the provider is enabled.
    pub provider: Option<RecordId>,
    /// By this key. The new key ends no later than it.
    pub parent: Option<ApiKeyId>,
}

impl ApiKey {
    /// Whether the key only calls tools, and so administers and approves nothing.
    pub fn is_for_tools_only(&self) -> bool {
        !self.tools.is_empty() || self.self_service.is_some()
    }

    /// Whether the key has fewer rights than its owner. It must not reach the owner's other credentials.
    pub fn is_scoped(&self) -> bool {
        self.is_for_tools_only()
            || !self.projects.is_empty()
            || self.login.as_ref().is_some_and(|login| !login.roles.is_empty())
            || !self.withheld_grants().is_empty()
    }

    /// Whether one of the owner's grants counts for requests with this key.
    pub fn counts_grant(&self, grant: &GrantId, role: &RoleId) -> bool {
        self.login.as_ref().is_none_or(|login| login.roles.is_empty() || login.roles.contains(role))
            && !self.withheld_grants().contains(grant)
    }

    pub fn withheld_grants(&self) -> &[GrantId] {
        self.terms.as_ref().map(|terms| &*terms.withheld_grants).unwrap_or_default()
    }

    pub fn issuer(&self) -> Option<&Issuer> {
        self.terms.as_ref()?.issued_by.as_ref()
    }

    pub fn renewable_until(&self) -> Option<TimestampMs> {
        self.terms.as_ref()?.renewable_until
    }

    /// The identity provider on which the key depends: that of a login, or of the login that created it.
    pub fn provider(&self) -> Option<&RecordId> {
        let of_login = self.login.as_ref().map(|login| &login.provider);
        of_login.or_else(|| self.self_service.as_ref()?.provider.as_ref())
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
