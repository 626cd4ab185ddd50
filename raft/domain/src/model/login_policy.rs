//! A tenant's login policy: session and token lifetimes, MFA requirements, self-service keys and the look of the login pages.

use std::collections::BTreeMap;
use std::fmt;

use crate::ids::{RecordId, RoleId, TenantId};
use crate::lookup::of_tenant;
use crate::model::{KindGroup, KindInfo, Method, Protocol, Provider, ReplayImpact};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

/// A numeric field that is 0 takes its default.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginPolicy {
    pub tenant: TenantId,
    pub id: RecordId,
    /// Secret. An RSA key in PEM signs the tenant's tokens; any other text is mixed into the derived signing keys.
    pub jwt_secret: String,
    pub access_token_ms: u64,
    /// The idle timeout of a refresh token.
    pub refresh_token_ms: u64,
    /// This field and the next apply to providers that do not set their own.
    pub session_ms: u64,
    pub idle_ms: u64,
    pub administrator_idle_ms: u64,
    /// Roles that count only with a second factor.
    pub mfa_roles: Vec<String>,
    /// The second factors that users can set up here.
    pub mfa_methods: Vec<String>,
    pub backup_codes: u32,
    /// The color of the login pages, such as `#1f5fbf`.
    pub colour: String,
    /// Metadata documents of clients by their addresses, for nodes that cannot fetch them.
    pub client_documents: BTreeMap<String, String>,
    /// The logo of the login pages and the console, as a `data:` URL.
    pub logo: String,
    /// How many valid self-service keys each user can have; 0: none.
    pub own_keys_max: u32,
    /// The longest lifetime of a self-service key.
    pub own_key_lifetime_ms: u64,
    /// Nobody can start a run.
    pub runs_disabled: bool,
    /// Nobody can log in by the device authorization grant. Feature level 37.
    pub device_login_disabled: bool,
}

impl fmt::Debug for LoginPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LoginPolicy({} of {})", self.id, self.tenant)
    }
}

impl LoginPolicy {
    /// A policy with default settings.
    pub fn new(tenant: TenantId, id: RecordId) -> Self {
        Self {
            tenant,
            id,
            jwt_secret: String::new(),
            access_token_ms: 0,
            refresh_token_ms: 0,
            session_ms: 0,
            idle_ms: 0,
            administrator_idle_ms: 0,
            mfa_roles: Vec::new(),
            mfa_methods: Vec::new(),
            backup_codes: 0,
            colour: String::new(),
            client_documents: BTreeMap::new(),
            logo: String::new(),
            own_keys_max: 0,
            own_key_lifetime_ms: 0,
            runs_disabled: false,
            device_login_disabled: false,
        }
    }
}

impl State {
    pub fn login_policy<'s>(&'s self, tenant: &'s TenantId) -> Option<&'s LoginPolicy> {
        of_tenant(&self.plain.login_policies, tenant).next()
    }

    /// Returns a numeric setting of the tenant's policy, if it is set.
    pub fn login_setting(&self, tenant: &TenantId, field: fn(&LoginPolicy) -> u64) -> Option<u64> {
        self.login_policy(tenant).map(field).filter(|value| *value > 0)
    }

    /// How long a login at the provider lasts at most.
    pub fn session_ms(&self, provider: &Provider) -> u64 {
        let common = self.login_setting(&provider.tenant, |policy| policy.session_ms);
        common.filter(|_| provider.session_ms == 0).unwrap_or_else(|| provider.session_ms())
    }

    /// Whether the tenant's policy requires MFA for the role.
    pub fn policy_asks_second_factor(&self, tenant: &TenantId, role: &RoleId) -> bool {
        self.login_policy(tenant).is_some_and(|policy| policy.mfa_roles.iter().any(|id| id == role.as_str()))
    }

    /// The second factors that the provider's users can enroll here. Users of an external provider have none unless the
    /// tenant enables them, because enrolling the first one needs no more proof than the provider asked for.
    pub fn second_factors(&self, provider: &Provider) -> Vec<Method> {
        let named =
            self.login_policy(&provider.tenant).map(|policy| &*policy.mfa_methods).unwrap_or_default();
        let all = named.is_empty() && provider.protocol() == Protocol::Password;
        let counts = |method: &Method| all || named.iter().any(|name| name == method.name());
        Method::FACTORS.into_iter().filter(counts).collect()
    }
}

impl Record for LoginPolicy {
    const INFO: KindInfo = KindInfo::new("login_policy", "login policy")
        .summary("How long logins last, and who needs a second factor.")
        .listed(KindGroup::People, 40)
        .columns("session idle mfa_roles mfa_methods")
        .main("session idle administrator_idle colour mfa_roles mfa_methods")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (|_| 1, "login policies in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.jwt_secret, &self.colour]),
            if self.logo.is_empty() { 0 } else { texts([&self.logo]) },
            texts(self.mfa_roles.iter().chain(&self.mfa_methods)),
            texts(self.client_documents.iter().flat_map(|(address, text)| [address, text])),
        ])
    }
}
