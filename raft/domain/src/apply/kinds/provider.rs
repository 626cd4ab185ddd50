//! Identity providers: who knows a company's people, and which roles its groups give them here.

mod protocol;

use std::collections::BTreeMap;
use std::fmt;

pub use self::protocol::{Preset, Protocol};
use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::kinds::role;
use crate::apply::people::provision;
use crate::apply::records::{Kind, sum, texts};
use crate::apply::validate::{Check, distinct, domain, ensure, filled, invalid, list, safe_url, text};
use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Permission, Tenant};
use crate::outcome::Rejection;
use crate::state::State;

/// Where people log in. `protocol.rs` says which fields each type has.
#[derive(Clone, PartialEq, Eq)]
pub struct Provider {
    pub tenant: TenantId,
    pub id: RecordId,
    /// What people read on its button; empty: the id.
    pub title: String,
    pub issuer: String,
    pub client_id: String,
    /// Secret; empty for a client that has none.
    pub client_secret: String,
    /// What is asked for beside `openid`.
    pub scopes: Vec<String>,
    /// The address at which browsers reach the gateway, without a path.
    pub address: String,
    /// The claim that lists a person's groups; empty: `groups`.
    pub groups_claim: String,
    /// The role that each group gives. `*` stands for everybody.
    pub roles: BTreeMap<String, String>,
    /// Whoever has a verified address of these domains is the person who was given roles under it.
    pub mail_domains: Vec<String>,
    /// People who have no record yet are refused, not given one.
    pub known_people_only: bool,
    pub enabled: bool,
    /// How long a login lasts at most; 0: eight hours.
    pub session_ms: u64,
    /// A login ends when its client has not been used for so long; 0: only by `session_ms`.
    pub idle_ms: u64,
    /// The name of a [`Protocol`]; empty: `oidc`. This field and those after it need feature level 11.
    pub r#type: String,
    /// The name of a [`Preset`]; may be empty.
    pub preset: String,
    /// What the provider calls `subject`, `email`, `name` and `groups`. Other names become attributes of the person.
    pub attribute_mapping: BTreeMap<String, String>,
    /// The project that each group gives.
    pub projects: BTreeMap<String, String>,
    /// Its mail addresses count although it does not say that it verified them.
    pub mail_is_verified: bool,
    /// Values of `acr`, `amr` or the SAML context that stand for a second factor.
    pub mfa_contexts: Vec<String>,
    /// The service account whose keys may provision its people by SCIM.
    pub scim_principal: String,
    /// SAML: the address of its metadata.
    pub metadata_url: String,
    /// SAML: the metadata itself.
    pub metadata: String,
    /// SAML: what it calls the gateway.
    pub entity_id: String,
    /// OAuth 2: where people are sent.
    pub authorize_url: String,
    pub token_url: String,
    pub userinfo_url: String,
    /// LDAP: `ldaps://HOST`, or `ldap://HOST` for StartTLS.
    pub server: String,
    /// LDAP: who signed the server's certificate, in PEM, if the system does not know.
    pub certificate_authority: String,
    pub bind_dn: String,
    /// Never shown.
    pub bind_password: String,
    pub search_base: String,
    /// With `{username}`.
    pub search_filter: String,
    pub group_search_base: String,
    /// With `{dn}` or `{username}`.
    pub group_search_filter: String,
    /// Tokens: what their `aud` must name.
    pub audience: String,
    /// SAML: an RSA private key and its certificate in PEM, for encrypted assertions and signed requests. Never shown.
    /// This field and the next need feature level 18.
    pub service_key: String,
    /// SAML: accept logins that start at the provider.
    pub idp_initiated: bool,
}

impl fmt::Debug for Provider {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Provider")
            .field("tenant", &self.tenant)
            .field("id", &self.id)
            .field("issuer", &self.issuer)
            .finish_non_exhaustive()
    }
}

impl Provider {
    /// An enabled provider of which nothing else is said yet.
    pub fn new(tenant: TenantId, id: RecordId) -> Self {
        Self {
            tenant,
            id,
            title: String::new(),
            issuer: String::new(),
            client_id: String::new(),
            client_secret: String::new(),
            scopes: Vec::new(),
            address: String::new(),
            groups_claim: String::new(),
            roles: BTreeMap::new(),
            mail_domains: Vec::new(),
            known_people_only: false,
            enabled: true,
            session_ms: 0,
            idle_ms: 0,
            r#type: String::new(),
            preset: String::new(),
            attribute_mapping: BTreeMap::new(),
            projects: BTreeMap::new(),
            mail_is_verified: false,
            mfa_contexts: Vec::new(),
            scim_principal: String::new(),
            metadata_url: String::new(),
            metadata: String::new(),
            entity_id: String::new(),
            authorize_url: String::new(),
            token_url: String::new(),
            userinfo_url: String::new(),
            server: String::new(),
            certificate_authority: String::new(),
            bind_dn: String::new(),
            bind_password: String::new(),
            search_base: String::new(),
            search_filter: String::new(),
            group_search_base: String::new(),
            group_search_filter: String::new(),
            audience: String::new(),
            service_key: String::new(),
            idp_initiated: false,
        }
    }

    pub(super) fn session_ms(&self) -> u64 {
        if self.session_ms == 0 { limits::LOGIN_MS_DEFAULT } else { self.session_ms }
    }

    /// The claim that lists a person's groups.
    fn groups_claim(&self) -> &str {
        if self.groups_claim.is_empty() { "groups" } else { &self.groups_claim }
    }

    /// The addresses of the gateway for which its people get tokens here.
    pub fn resources(&self, tenant: &Tenant) -> Vec<String> {
        let host = self.address.split_once("://").map(|(_, host)| host);
        let by_domain = tenant.custom_domain.as_deref().filter(|domain| host == Some(domain));
        let by_domain = by_domain.map(|_| format!("{}/mcp", self.address));
        std::iter::once(format!("{}/mcp", self.own_issuer())).chain(by_domain).collect()
    }

    /// The issuer of the tokens that its people get here.
    pub fn own_issuer(&self) -> String {
        format!("{}/t/{}", self.address, self.tenant)
    }
}

impl State {
    /// Returns the enabled identity providers of a tenant, in the order of their ids.
    pub fn login_providers<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Provider> {
        of_tenant(&self.plain.providers, tenant).filter(|provider| provider.enabled)
    }

    /// Returns those of them at which people log in by a browser.
    pub fn browser_providers<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Provider> {
        self.login_providers(tenant).filter(|provider| provider.protocol() != Protocol::Tokens)
    }
}

impl Kind for Provider {
    const NAME: &'static str = "provider";
    /// Whoever chooses the provider can be anybody.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const BOUND: (usize, &'static str) =
        (limits::PROVIDERS_PER_TENANT_MAX, "identity providers in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_TOKENS;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn since_level(&self) -> u32 {
        if !self.service_key.is_empty() || self.idp_initiated {
            return limits::FEATURE_LEVEL_INTEROP;
        }
        if self.newer_fields().is_empty() { Self::SINCE_LEVEL } else { limits::FEATURE_LEVEL_PEOPLE }
    }

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.issuer, &self.client_id]),
            texts([&self.client_secret, &self.address, &self.groups_claim]),
            texts(self.scopes.iter().chain(&self.mail_domains)),
            texts(self.roles.iter().flat_map(|(group, role)| [group, role])),
            self.newer_bytes(),
        ])
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new()
            .text("id", &self.id)
            .text("issuer", &self.issuer)
            .text("client_id", &self.client_id)
            .texts("scopes", &self.scopes)
            .text("address", &self.address)
            .text("groups_claim", self.groups_claim())
            .texts("roles", self.roles.iter().map(|(group, role)| format!("{group}={role}")))
            .texts("mail_domains", &self.mail_domains)
            .flag("known_people_only", self.known_people_only)
            .flag("enabled", self.enabled)
            .number("session_ms", self.session_ms())
            .number("idle_ms", self.idle_ms);
        self.describe_newer(object).bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        self.check_protocol(state)?;
        text("client_secret", &self.client_secret, limits::URL_BYTES_MAX)?;
        if self.protocol() != Protocol::Tokens || !self.address.is_empty() {
            safe_url("address", &self.address)?;
        }
        let host = self.address.split_once("://").map(|(_, host)| host).unwrap_or_default();
        ensure(!host.contains(['/', '?']), "address", "has a path: give scheme and host alone")?;
        list("scopes", self.scopes.len())?;
        for scope in &self.scopes {
            filled("scopes", scope, limits::NAME_BYTES_MAX)?;
            ensure(!scope.contains(' '), "scopes", "has a space: list each scope by itself")?;
        }
        text("groups_claim", &self.groups_claim, limits::NAME_BYTES_MAX)?;
        list("roles", self.roles.len())?;
        for (group, id) in &self.roles {
            filled("roles", group, limits::LABEL_BYTES_MAX)?;
            let id = RoleId::new(id).map_err(|error| invalid("roles", error.to_string()))?;
            role::known(state, &self.tenant, &id)?;
        }
        list("mail_domains", self.mail_domains.len())?;
        distinct("mail_domains", &self.mail_domains)?;
        self.mail_domains.iter().try_for_each(|name| domain("mail_domains", name))?;
        let lasts = (limits::LOGIN_MS_MIN..=limits::LOGIN_MS_MAX).contains(&self.session_ms());
        ensure(lasts, "session", "is not between 15 minutes and 30 days")?;
        ensure(self.idle_ms <= limits::LOGIN_MS_MAX, "idle", "is more than 30 days")
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if let Some(old) = old.filter(|old| (&old.roles, &old.projects) != (&self.roles, &self.projects)) {
            provision::map_again(change, old, self)?;
        }
        Ok(report)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        provision::forget(change, self);
        report
    }
}
