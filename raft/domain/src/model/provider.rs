//! Identity providers, and the roles that their groups map to.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::lookup::of_tenant;
use crate::model::{Group, KindGroup, KindInfo, Protocol, ReplayImpact, Tenant};
use crate::records::references::{Reference, to_principals, to_roles};
use crate::records::{CountBound, Record, sum, texts};
use crate::state::State;

/// An identity provider. `provider_fields.rs` lists the fields of each type.
#[derive(Clone, PartialEq, Eq)]
pub struct Provider {
    pub tenant: TenantId,
    pub id: RecordId,
    /// The label of its login button; empty: the id.
    pub title: String,
    pub issuer: String,
    pub client_id: String,
    /// Secret; empty for a client that has none.
    pub client_secret: String,
    /// Scopes requested in addition to `openid`.
    pub scopes: Vec<String>,
    /// The address at which browsers reach the gateway, without a path.
    pub address: String,
    /// The claim that lists a user's groups; empty: `groups`.
    pub groups_claim: String,
    /// The role that each group gives. `*` represents everybody.
    pub roles: BTreeMap<String, String>,
    /// A user with a verified email address in these domains claims the principal that was created with that address.
    pub mail_domains: Vec<String>,
    /// Users without a principal are refused instead of being created.
    pub known_people_only: bool,
    pub enabled: bool,
    /// How long a login lasts at most; 0: eight hours.
    pub session_ms: u64,
    /// The idle timeout of a login; 0: only `session_ms` applies.
    pub idle_ms: u64,
    /// The name of a [`Protocol`]; empty: `oidc`.
    pub r#type: String,
    /// The name of a `Preset`; may be empty.
    pub preset: String,
    /// What the provider calls `subject`, `email`, `name` and `groups`. Other names become attributes of the user.
    pub attribute_mapping: BTreeMap<String, String>,
    /// The project that each group gives.
    pub projects: BTreeMap<String, String>,
    /// Trust its email addresses even if it does not mark them as verified.
    pub mail_is_verified: bool,
    /// Values of `acr`, `amr` or the SAML context that represent a second factor.
    pub mfa_contexts: Vec<String>,
    /// The service account whose keys may provision its users by SCIM.
    pub scim_principal: String,
    /// SAML: the address of its metadata.
    pub metadata_url: String,
    /// SAML: the metadata itself.
    pub metadata: String,
    /// SAML: the gateway's entity id.
    pub entity_id: String,
    /// OAuth 2: the authorization endpoint.
    pub authorize_url: String,
    pub token_url: String,
    pub userinfo_url: String,
    /// LDAP: `ldaps://HOST`, or `ldap://HOST` for StartTLS.
    pub server: String,
    /// LDAP: the CA certificate in PEM, if it is not in the system trust store.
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
    pub service_key: String,
    /// SAML: accept logins that start at the provider.
    pub idp_initiated: bool,
    /// The space-separated patterns of the items that each scope of an identity assertion allows; `*` is for every
    /// assertion. Empty: scopes are ignored.
    pub scope_tools: BTreeMap<String, String>,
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
    /// An enabled provider with default settings.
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
            scope_tools: BTreeMap::new(),
        }
    }

    /// Returns the patterns of the items that a scope allows.
    pub fn tools_of_scope(&self, scope: &str) -> impl Iterator<Item = &str> + use<'_> {
        self.scope_tools.get(scope).into_iter().flat_map(|patterns| patterns.split_whitespace())
    }

    pub fn session_ms(&self) -> u64 {
        if self.session_ms == 0 { limits::LOGIN_MS_DEFAULT } else { self.session_ms }
    }

    /// The addresses of the gateway for which its users get tokens here.
    pub fn resources(&self, tenant: &Tenant) -> Vec<String> {
        let host = self.address.split_once("://").map(|(_, host)| host);
        let by_domain = tenant.custom_domain.as_deref().filter(|domain| host == Some(domain));
        let by_domain = by_domain.map(|_| format!("{}/mcp", self.address));
        std::iter::once(format!("{}/mcp", self.own_issuer())).chain(by_domain).collect()
    }

    /// The issuer of the tokens that its users get here.
    pub fn own_issuer(&self) -> String {
        format!("{}/t/{}", self.address, self.tenant)
    }

    /// Whether a changed mapping can give roles to earlier logins. An external token starts a login with its new roles.
    pub fn extends_logins(&self, state: &State) -> bool {
        state.feature_level() >= limits::release_35::GROUP_ROLES
            && self.enabled
            && self.protocol() != Protocol::Tokens
    }

    /// The roles that these groups give. A role may have been deleted since it was named.
    pub fn roles_of(&self, state: &State, groups: &[String]) -> BTreeSet<RoleId> {
        let keys = state.mapping_keys(self, groups);
        let mapped = keys.iter().filter_map(|key| RoleId::new(self.roles.get(key)?).ok());
        let names = groups.iter().map(String::as_str).chain([Group::EVERYBODY]);
        let records = names.flat_map(|name| state.groups_reported(self, name));
        let roles = mapped.chain(records.filter_map(|group| group.role.clone()));
        roles.filter(|role| crate::lookup::role(state, &self.tenant, role).is_some()).collect()
    }

    /// Stands for a group in a subject's row, into which the names might not fit. Persisted.
    pub fn group_fingerprint(&self, group: &str) -> u64 {
        Self::fingerprint_at(&self.id, group)
    }

    pub(crate) fn fingerprint_at(provider: &RecordId, group: &str) -> u64 {
        let digest = crate::hash::Sha3::digest(format!("{provider} {group}"));
        u64::from_be_bytes(digest.0.first_chunk().copied().unwrap_or_default())
    }

    /// Returns the names of the groups that it maps to a role or project.
    pub fn mapped_names(&self) -> impl Iterator<Item = &String> {
        self.roles.keys().chain(self.projects.keys())
    }

    pub fn maps_group(&self, name: &str) -> bool {
        self.roles.contains_key(name) || self.projects.contains_key(name)
    }

    /// Whether some group gives the project.
    pub fn maps_project(&self, project: &str) -> bool {
        self.projects.values().any(|mapped| mapped == project)
    }
}

impl State {
    /// Returns the enabled identity providers of a tenant, in the order of their ids.
    pub fn login_providers<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Provider> {
        of_tenant(&self.plain.providers, tenant).filter(|provider| provider.enabled)
    }

    /// Returns the enabled providers that support browser login.
    pub fn browser_providers<'s>(&'s self, tenant: &'s TenantId) -> impl Iterator<Item = &'s Provider> {
        self.login_providers(tenant).filter(|provider| provider.protocol() != Protocol::Tokens)
    }
}

impl Record for Provider {
    const INFO: KindInfo = KindInfo::new("provider", "identity provider")
        .summary("Where people log in: OpenID Connect, SAML, LDAP or passwords.")
        .listed(KindGroup::People, 30)
        .columns("type issuer enabled")
        .main(
            "id title type preset issuer client_id client_secret authorize_url token_url userinfo_url \
             metadata_url metadata server bind_dn bind_password search_base search_filter audience address \
             enabled roles",
        )
        .presets("type=oidc")
        .on_delete("Its SCIM users and groups, and the grants that follow from them, are deleted with it.")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (|_| limits::PROVIDERS_PER_TENANT_MAX, "identity providers in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.title, &self.issuer, &self.client_id]),
            texts([&self.client_secret, &self.address, &self.groups_claim]),
            texts(self.scopes.iter().chain(&self.mail_domains)),
            texts(self.roles.iter().flat_map(|(group, role)| [group, role])),
            self.newer_bytes(),
        ])
    }

    fn references(&self) -> Vec<Reference> {
        let scim = Some(&self.scim_principal).filter(|id| !id.is_empty());
        [to_roles(&self.tenant, self.roles.values()), to_principals(&self.tenant, scim)].concat()
    }
}
