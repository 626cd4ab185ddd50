//! Webhooks: addresses that receive events. Each has a singleton job of its own, which is created and deleted with it.

use std::net::IpAddr;

use only1mcp_domain::audit::Severity;
use only1mcp_domain::ids::{TenantId, WebhookId};
use only1mcp_domain::model::{Disabled, JobId, OldKey, Permission, Webhook};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::State;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{limits, redact};

use crate::audit::Report;
use crate::change::Change;
use crate::describe::without_query;
use crate::json::Object;
use crate::kinds::tenant::{ensure_open, not_found};
use crate::records::{Kind, SecretFields};
use crate::singleton_job;
use crate::stops::Switches;
use crate::validate::{Check, at_most, description, distinct, ensure, revision, text, url};

const BY_HAND: &str = "an administrator disabled it";

/// Write options for the webhook's signing key.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Secret {
    /// Keep the stored key, whatever the record contains, so that two changes at once cannot restore an old key.
    pub(crate) keep: bool,
    /// How long replaced keys still sign, at most.
    pub(crate) overlap_ms: Option<u64>,
}

impl Default for Secret {
    fn default() -> Self {
        Self { keep: false, overlap_ms: Some(limits::WEBHOOK_OVERLAP_MS_DEFAULT) }
    }
}

impl Kind for Webhook {
    const PERMISSION: Permission = Permission::CostBudgetSet;
    const SECRETS: SecretFields<Self> = Some(Self::secret_fields);

    type Options = Secret;

    fn since_level(&self) -> u32 {
        if self.key_reference.is_empty() { 0 } else { limits::release_35::INFRASTRUCTURE }
    }

    fn switches(&mut self) -> Switches<'_> {
        // Nobody has stopped one that its receiver refused.
        let is_refused = self.disabled.as_ref().is_some_and(|disabled| disabled.why != BY_HAND);
        if is_refused { Switches::default() } else { Switches::of(&mut self.enabled) }
    }

    fn describe(&self, level: u32) -> String {
        let redacted = level >= limits::release_17::REDACTED_ADDRESSES;
        let url = if redacted { redact::address(&self.url) } else { without_query(&self.url) };
        Object::new()
            .text("id", &self.id)
            .text("url", url)
            .texts("events", self.events.iter().map(|event| event.text()))
            .flag("enabled", self.enabled)
            .text("description", &self.description)
            .bounded()
    }

    fn redacted_changes(&self, old: &Self) -> Vec<(&'static str, bool)> {
        vec![("url", self.url != old.url), ("secret", self.key != old.key)]
    }

    fn check_place(&self, state: &State, secret: &Secret) -> Check {
        ensure_open(state, &self.tenant)?;
        let Some(ms) = secret.overlap_ms else { return Ok(()) };
        ensure_supported(state)?;
        ensure(ms <= limits::WEBHOOK_OVERLAP_MS_MAX, "overlap_ms", "is more than 30 days")
    }

    fn check(&self, _state: &State, old: Option<&Self>, secret: &Secret) -> Check {
        check_fields(self)?;
        if secret.keep && old.is_none() {
            return Err(not_found("webhook", self.id.as_str()));
        }
        Ok(())
    }

    /// Creator and time of creation stay, and keys that still sign.
    fn accept(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        secret: &Secret,
    ) -> Result<Self, Rejection> {
        let now = change.now();
        let mut new = Self { old_keys: Vec::new(), disabled: None, ..self.clone() };
        if let Some(old) = old {
            let replaced = !secret.keep && old.key != new.key;
            new.old_keys = old_keys(old, replaced, secret.overlap_ms, now);
            let count = new.old_keys.len();
            at_most(count, limits::WEBHOOK_OLD_SECRETS_MAX, "old secrets of one webhook that still count")?;
            if secret.keep {
                new.key = old.key.clone();
                new.key_reference.clone_from(&old.key_reference);
            }
            new.created_at = old.created_at;
            new.created_by.clone_from(&old.created_by);
        }
        if !new.enabled && ensure_supported(change.state).is_ok() {
            let before = old.and_then(|old| old.disabled.clone());
            new.disabled = before.or_else(|| Some(Disabled { since: now, why: BY_HAND.to_owned() }));
        }
        Ok(new)
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        secret: &Secret,
        report: Report,
    ) -> Result<Report, Rejection> {
        if old.is_none() {
            // Delivery starts with the next event.
            singleton_job::create(change, job_of(self), change.state.chain.index);
        }
        let key_changed = old.is_none_or(|old| old.key != self.key);
        let report = report.detail("key", if key_changed { "new" } else { "kept" });
        Ok(match secret.overlap_ms {
            Some(ms) => report.detail("overlap_ms", ms.to_string()),
            None => report,
        })
    }

    /// Events that were not delivered yet are not sent anymore.
    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        change.remove_job(&job_of(self));
        report
    }

    /// No decision depends on webhooks.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}

fn job_of(webhook: &Webhook) -> JobId {
    JobId::Webhook { tenant: webhook.tenant.clone(), webhook: webhook.id.clone() }
}

fn ensure_supported(state: &State) -> Check {
    let level = state.feature_level() >= limits::release_17::STANDARD_WEBHOOKS;
    ensure(level, "feature_level", "is below 8, which this needs")
}

/// Returns the old keys that still sign deliveries beside the current one.
fn old_keys(old: &Webhook, replaced: bool, overlap_ms: Option<u64>, now: TimestampMs) -> Vec<OldKey> {
    let until = |known: TimestampMs| overlap_ms.map_or(known, |ms| known.min(now.plus_ms(ms)));
    let before = old.old_keys.iter().map(|old| OldKey { until: until(old.until), ..old.clone() });
    let last = OldKey { key: old.key.clone(), until: now.plus_ms(overlap_ms.unwrap_or(0)) };
    before.chain(replaced.then_some(last)).filter(|old| old.until > now).collect()
}

/// Disables a webhook that its receiver refuses. Its cursor is kept: once enabled again, it continues with the event
/// that was refused.
pub(crate) fn disable(
    change: &mut Change<'_>,
    (tenant, id): (&TenantId, &WebhookId),
    fence: u64,
    seen: u64,
    why: &str,
) -> Result<Report, Rejection> {
    ensure_supported(change.state)?;
    singleton_job::ensure_holder(
        change,
        &JobId::Webhook { tenant: tenant.clone(), webhook: id.clone() },
        fence,
    )?;
    let old = change.state.webhooks.get(&(tenant.clone(), id.clone())).cloned();
    let old = old.ok_or_else(|| not_found("webhook", id.as_str()))?;
    revision(Some(seen), old.revision)?;
    text("why", why, limits::JOB_ERROR_BYTES_MAX)?;
    let disabled = Some(Disabled { since: change.now(), why: why.to_owned() });
    let webhook = Webhook { enabled: false, disabled, ..old.value.clone() };
    let level = change.state.feature_level();
    let before = old.value.describe(level);
    let report = Report::changed(Some(before), Some(webhook.describe(level)))
        .detail("why", why)
        .severity(Severity::Warning);
    change.put(webhook);
    Ok(report)
}

fn check_fields(webhook: &Webhook) -> Check {
    url("url", &webhook.url)?;
    let plain = webhook.url.strip_prefix("http://").map(host);
    let safe = plain.is_none_or(is_loopback);
    ensure(safe, "url", "is http to another host: what is sent must be under TLS, use https")?;
    ensure(!webhook.events.is_empty(), "events", "names none: it would never be told anything")?;
    distinct("events", &webhook.events)?;
    description(&webhook.description)
}

/// Returns the host of an address whose scheme was removed.
fn host(rest: &str) -> &str {
    let authority = rest.split(['/', '?']).next().unwrap_or_default();
    match authority.strip_prefix('[') {
        Some(six) => six.split(']').next().unwrap_or_default(),
        None => authority.split(':').next().unwrap_or_default(),
    }
}

fn is_loopback(host: &str) -> bool {
    host.eq_ignore_ascii_case("localhost") || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn loopback_hosts_are_recognised() {
        for own in ["localhost", "LOCALHOST:80/x", "127.0.0.1", "127.9.9.9:1/?x", "[::1]:8080/hook", "[::1]"]
        {
            assert!(is_loopback(host(own)), "{own}");
        }
        for other in
            ["localhost.example.com", "10.0.0.1", "127.0.0.1.example.com", "[::2]", "example.com:80", ""]
        {
            assert!(!is_loopback(host(other)), "{other}");
        }
    }
}
