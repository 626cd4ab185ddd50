//! The login policy of a tenant: how long logins and tokens last, who needs a second factor, and how the pages look.

use std::collections::BTreeMap;
use std::fmt;

use crate::apply::json::Object;
use crate::apply::kinds::{Protocol, Provider, role};
use crate::apply::records::{Kind, sum, texts};
use crate::apply::validate::{Check, distinct, document, ensure, invalid, list, safe_url};
use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Method, Permission};
use crate::state::State;

/// A number that is 0 has its default.
#[derive(Clone, PartialEq, Eq)]
pub struct LoginPolicy {
    pub tenant: TenantId,
    pub id: RecordId,
    /// Secret. An RSA key in PEM signs the tenant's tokens; any other text goes into the keys that do.
    pub jwt_secret: String,
    pub access_token_ms: u64,
    /// How long a refresh token may lie unused.
    pub refresh_token_ms: u64,
    /// These two hold for providers that say nothing of it.
    pub session_ms: u64,
    pub idle_ms: u64,
    pub administrator_idle_ms: u64,
    /// Roles that count only with a second factor.
    pub mfa_roles: Vec<String>,
    /// The second factors that people can set up here.
    pub mfa_methods: Vec<String>,
    pub backup_codes: u32,
    /// Of the pages, as `#1f5fbf`.
    pub colour: String,
    /// Metadata documents of clients by their addresses, for nodes that cannot fetch them.
    pub client_documents: BTreeMap<String, String>,
}

impl fmt::Debug for LoginPolicy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LoginPolicy({} of {})", self.id, self.tenant)
    }
}

impl LoginPolicy {
    /// A policy that changes nothing.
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
        }
    }
}

impl State {
    pub fn login_policy<'s>(&'s self, tenant: &'s TenantId) -> Option<&'s LoginPolicy> {
        of_tenant(&self.plain.login_policies, tenant).next()
    }

    /// Returns a number of the tenant's policy, if it says one.
    pub fn login_setting(&self, tenant: &TenantId, field: fn(&LoginPolicy) -> u64) -> Option<u64> {
        self.login_policy(tenant).map(field).filter(|value| *value > 0)
    }

    /// How long a login at the provider lasts at most.
    pub fn session_ms(&self, provider: &Provider) -> u64 {
        let common = self.login_setting(&provider.tenant, |policy| policy.session_ms);
        common.filter(|_| provider.session_ms == 0).unwrap_or_else(|| provider.session_ms())
    }

    /// Whether the tenant's policy asks a second factor of the role.
    pub fn policy_asks_second_factor(&self, tenant: &TenantId, role: &RoleId) -> bool {
        self.login_policy(tenant).is_some_and(|policy| policy.mfa_roles.iter().any(|id| id == role.as_str()))
    }

    /// The second factors that the provider's people can have here. Those of a company's provider have none unless
    /// the tenant says so, because whoever sets up the first one shows no more than the provider asked for.
    pub fn second_factors(&self, provider: &Provider) -> Vec<Method> {
        let named =
            self.login_policy(&provider.tenant).map(|policy| &*policy.mfa_methods).unwrap_or_default();
        let all = named.is_empty() && provider.protocol() == Protocol::Password;
        let counts = |method: &Method| all || named.iter().any(|name| name == method.name());
        Method::FACTORS.into_iter().filter(counts).collect()
    }
}

impl Kind for LoginPolicy {
    const NAME: &'static str = "login_policy";
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: (usize, &'static str) = (1, "login policies in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_PEOPLE;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.jwt_secret, &self.colour]),
            texts(self.mfa_roles.iter().chain(&self.mfa_methods)),
            texts(self.client_documents.iter().flat_map(|(address, text)| [address, text])),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .flag("has_jwt_secret", !self.jwt_secret.is_empty())
            .number("access_token_ms", self.access_token_ms)
            .number("refresh_token_ms", self.refresh_token_ms)
            .number("session_ms", self.session_ms)
            .number("idle_ms", self.idle_ms)
            .number("administrator_idle_ms", self.administrator_idle_ms)
            .texts("mfa_roles", &self.mfa_roles)
            .texts("mfa_methods", &self.mfa_methods)
            .number("backup_codes", self.backup_codes)
            .text("colour", &self.colour)
            .texts("client_documents", self.client_documents.keys())
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        use limits::{ACCESS_TOKEN_MS_MAX, ACCESS_TOKEN_MS_MIN, LOGIN_MS_MAX, LOGIN_MS_MIN};
        document("jwt_secret", &self.jwt_secret)?;
        let any = (ACCESS_TOKEN_MS_MIN..=LOGIN_MS_MAX, "a minute and 30 days");
        for (field, value, (range, words)) in [
            (
                "access_token",
                self.access_token_ms,
                (ACCESS_TOKEN_MS_MIN..=ACCESS_TOKEN_MS_MAX, "a minute and an hour"),
            ),
            ("session", self.session_ms, (LOGIN_MS_MIN..=LOGIN_MS_MAX, "15 minutes and 30 days")),
            ("refresh_token", self.refresh_token_ms, any.clone()),
            ("idle", self.idle_ms, any.clone()),
            ("administrator_idle", self.administrator_idle_ms, any),
        ] {
            ensure(value == 0 || range.contains(&value), field, &format!("is not between {words}"))?;
        }
        list("mfa_roles", self.mfa_roles.len())?;
        for id in &self.mfa_roles {
            let id = RoleId::new(id).map_err(|error| invalid("mfa_roles", error.to_string()))?;
            role::known(state, &self.tenant, &id)?;
        }
        distinct("mfa_methods", &self.mfa_methods)?;
        let is_factor = |name: &String| Method::FACTORS.iter().any(|method| method.name() == name);
        ensure(
            self.mfa_methods.iter().all(is_factor),
            "mfa_methods",
            "holds another than totp, webauthn and sms",
        )?;
        ensure(self.backup_codes <= limits::BACKUP_CODES_MAX, "backup_codes", "are more than 20")?;
        let digits = self.colour.strip_prefix('#').filter(|digits| digits.len() == 6);
        let is_colour = digits.is_some_and(|digits| digits.chars().all(|c| c.is_ascii_hexdigit()));
        ensure(self.colour.is_empty() || is_colour, "colour", "is not written as '#1f5fbf'")?;
        list("client_documents", self.client_documents.len())?;
        self.client_documents.keys().try_for_each(|address| safe_url("client_documents", address))
    }
}
