//! Validation and event descriptions of identity providers.

mod protocol;

use only1mcp_domain::ids::RoleId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, Protocol, Provider};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::provider::protocol::{check_protocol, describe_newer};
use crate::kinds::role;
use crate::people::groups::provisions;
use crate::people::{ending, group_records, provision, withdrawal};
use crate::records::{Kind, SecretFields};
use crate::stops::Switches;
use crate::validate::{Check, distinct, domain, ensure, filled, invalid, list, long_list, safe_url, text};

/// The claim that lists a user's groups.
fn groups_claim(provider: &Provider) -> &str {
    if provider.groups_claim.is_empty() { "groups" } else { &provider.groups_claim }
}

impl Kind for Provider {
    /// Whoever configures the provider can impersonate any user.
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);
    const SINCE_LEVEL: u32 = limits::release_17::TOKENS;

    type Options = ();

    fn since_level(&self) -> u32 {
        if !self.scope_tools.is_empty() {
            return limits::release_35::INFRASTRUCTURE;
        }
        if !self.service_key.is_empty() || self.idp_initiated {
            return limits::release_24::INTEROP;
        }
        if self.newer_fields().is_empty() { Self::SINCE_LEVEL } else { limits::release_17::PEOPLE }
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new()
            .text("id", &self.id)
            .text("issuer", &self.issuer)
            .text("client_id", &self.client_id)
            .texts("scopes", &self.scopes)
            .text("address", &self.address)
            .text("groups_claim", groups_claim(self))
            .texts("roles", self.roles.iter().map(|(group, role)| format!("{group}={role}")))
            .texts("mail_domains", &self.mail_domains)
            .flag("known_people_only", self.known_people_only)
            .flag("enabled", self.enabled)
            .number("session_ms", self.session_ms())
            .number("idle_ms", self.idle_ms);
        describe_newer(self, object).bounded()
    }

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        vec![("client_secret", self.client_secret != old.client_secret)]
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        check_protocol(self, state)?;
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
        let Some(old) = old else {
            if ending::is_supported(change.state) {
                // Earlier feature levels kept the links of a deleted provider.
                withdrawal::end_links(change, self, None);
            }
            return group_records::follow_mappings(change, None, self).map(|()| report);
        };
        crate::people::lease::follow_provider(change, old, Some(self));
        follow_change(change, old, self, report)
    }

    fn switches(&mut self) -> Switches<'_> {
        Switches::of(&mut self.enabled)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        provision::forget(change, self);
        group_records::follow_provider_deletion(change, self);
        crate::people::lease::follow_provider(change, self, None);
        withdrawal::follow_provider(change, self, None, report)
    }
}

/// Applies the side effects of a stored change of a provider.
pub(super) fn follow_change(
    change: &mut Change<'_>,
    old: &Provider,
    new: &Provider,
    report: Report,
) -> Result<Report, Rejection> {
    let report = withdrawal::follow_provider(change, old, Some(new), report);
    withdrawal::follow_scopes(change, old, new);
    let is_remapped = (&old.roles, &old.projects) != (&new.roles, &new.projects);
    if is_remapped || (ending::is_supported(change.state) && provisions(old) != provisions(new)) {
        provision::remap_groups(change, old, new)?;
    }
    if is_remapped {
        group_records::follow_mappings(change, Some(old), new)?;
    }
    Ok(report)
}
