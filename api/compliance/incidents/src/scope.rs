//! Decides which audit events belong to an incident.

use only1mcp_domain::audit::{AuditEvent, EventActor};
use only1mcp_domain::decide::split_item;
use only1mcp_domain::limits;
use only1mcp_index::{Probe, Selector};
use only1mcp_proto::admin as pb;

const ALERT_ACTION: &str = "alert.raise";

pub struct Scope {
    pub(crate) asked: pb::IncidentScope,
    /// The scope's principal, or else the owner of its key. Empty if neither is known.
    person: String,
}

impl Scope {
    /// `asked` must name its tenant. `key_owner` is known if the key is still on record.
    pub fn new(asked: pb::IncidentScope, key_owner: Option<&str>) -> Self {
        let person =
            if asked.principal.is_empty() { key_owner.unwrap_or_default() } else { &asked.principal };
        Self { person: person.to_owned(), asked }
    }

    /// Covers the events of the scope, the related ones, and the outcomes of its calls. The trail has an index of
    /// actors, but none of keys or upstreams.
    pub fn probe(&self) -> Probe {
        let pb::IncidentScope { tenant, api_key, upstream, since_ms, .. } = &self.asked;
        let all = || Selector::tenants([tenant]);
        let actor = Some(self.person.as_str()).filter(|id| !id.is_empty());
        let mut selectors =
            vec![all().actor_and_item(actor, None, true), all().field("action", ALERT_ACTION)];
        for id in [api_key, &self.person, upstream].into_iter().filter(|id| !id.is_empty()) {
            selectors.push(all().actor_and_item(None, Some(id.as_str()), false));
        }
        Probe::any_of(selectors).during(*since_ms, self.outcomes_until_ms())
    }

    pub(crate) fn until_ms(&self) -> u64 {
        if self.asked.until_ms == 0 { u64::MAX } else { self.asked.until_ms }
    }

    /// A call that was admitted within the period may end after it.
    pub(crate) fn outcomes_until_ms(&self) -> u64 {
        self.until_ms().saturating_add(limits::CALL_TIMEOUT_MS_MAX)
    }

    pub(crate) fn is_in_period(&self, event: &AuditEvent) -> bool {
        (self.asked.since_ms..self.until_ms()).contains(&event.log_time.0)
    }

    /// Whether the event matches all of key, principal and upstream. What a principal does as somebody else counts for
    /// both of them.
    pub(crate) fn is_own(&self, event: &AuditEvent) -> bool {
        let pb::IncidentScope { tenant, api_key, principal, upstream, .. } = &self.asked;
        let is_principal = |actor: &EventActor| actor.tenant == *tenant && actor.id == *principal;
        (api_key.is_empty() || key_of(event) == api_key.as_str())
            && (principal.is_empty()
                || std::iter::once(&event.actor).chain(&event.impersonator).any(is_principal))
            && (upstream.is_empty() || upstream_of(event) == Some(upstream.as_str()))
    }

    /// Whether the event is about the key, the person or the upstream, such as a revocation or an alert.
    pub(crate) fn is_related(&self, event: &AuditEvent) -> bool {
        let pb::IncidentScope { api_key, upstream, .. } = &self.asked;
        let named = [("api_key", api_key), ("principal", &self.person), ("upstream", upstream)];
        let mut named = named.into_iter().filter(|(_, id)| !id.is_empty());
        if event.action != ALERT_ACTION {
            return named.any(|(kind, id)| event.resource.kind == kind && event.resource.id == *id);
        }
        // The subject of an alert instance is its tenant, and the values of the fields that it is grouped by.
        let subject = event.detail("subject").unwrap_or_default();
        named.any(|(_, id)| {
            subject.split(' ').skip(1).any(|word| word.trim_start_matches("key:") == id.as_str())
        })
    }

    pub(crate) fn name_of(&self, actor: &EventActor) -> String {
        let EventActor { tenant, id, .. } = actor;
        if *tenant == self.asked.tenant { id.clone() } else { format!("{tenant}/{id}") }
    }
}

/// Returns the id of the actor's key, or an empty text.
pub(crate) fn key_of(event: &AuditEvent) -> &str {
    event.actor.via.strip_prefix("key:").unwrap_or_default()
}

/// A refusal names only the item, which begins with its upstream.
fn upstream_of(event: &AuditEvent) -> Option<&str> {
    event.detail("upstream").or_else(|| match event.resource.kind.as_str() {
        "tool" | "prompt" | "resource" | "model" => {
            split_item(&event.resource.id).map(|(upstream, _)| upstream)
        }
        _ => None,
    })
}
