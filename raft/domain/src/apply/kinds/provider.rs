//! Validation and event descriptions of identity providers.

mod protocol;

use crate::apply::audit::Report;
use crate::apply::change::Change;
use crate::apply::json::Object;
use crate::apply::kinds::role;
use crate::apply::people::{ending, provision, withdrawal};
use crate::apply::records::{CountBound, Kind, SecretFields, sum, texts};
use crate::apply::validate::{
    Check, distinct, domain, ensure, filled, invalid, list, long_list, safe_url, text,
};
use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Permission, Protocol, Provider, ReplayImpact};
use crate::outcome::Rejection;
use crate::secret_reference::HasSecrets as _;
use crate::state::State;

impl Provider {
    /// The claim that lists a user's groups.
    fn groups_claim(&self) -> &str {
        if self.groups_claim.is_empty() { "groups" } else { &self.groups_claim }
    }
}

impl Kind for Provider {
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
    /// Whoever configures the provider can impersonate any user.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);
    const BOUND: CountBound = (|_| limits::PROVIDERS_PER_TENANT_MAX, "identity providers in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_TOKENS;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn since_level(&self) -> u32 {
        if !self.scope_tools.is_empty() {
            return limits::FEATURE_LEVEL_INFRASTRUCTURE;
        }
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

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        vec![("client_secret", self.client_secret != old.client_secret)]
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
        long_list(state, "roles", self.roles.len())?;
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
        let is_final = ending::is_supported(change.state);
        let Some(old) = old else {
            if is_final {
                // Earlier feature levels kept the links of a deleted provider.
                withdrawal::end_links(change, self, None);
            }
            return Ok(report);
        };
        let report = withdrawal::follow_provider(change, old, Some(self), report);
        withdrawal::follow_scopes(change, old, self);
        if (&old.roles, &old.projects) != (&self.roles, &self.projects)
            || (is_final && old.provisions() != self.provisions())
        {
            provision::remap_groups(change, old, self)?;
        }
        Ok(report)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        provision::forget(change, self);
        withdrawal::follow_provider(change, self, None, report)
    }
}
