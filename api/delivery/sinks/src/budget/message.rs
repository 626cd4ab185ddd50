//! Builds the message that a webhook receives about an audit event. Everything in it comes from the event, so a
//! repetition is identical.

use only1mcp_domain::State;
use only1mcp_domain::audit::{AuditEvent, ChainedEvent};
use only1mcp_domain::ledger::Level;
use only1mcp_domain::model::{Measure, Webhook, WebhookEvent};
use only1mcp_domain::money::PicoUsd;
use only1mcp_index::{Probe, Selector};
use only1mcp_text::time::rfc3339;
use serde_json::{Value, json};

use crate::attempt::Outgoing;
use crate::batch::Item;
use crate::sign::signed;

/// Covers every event that [`wants`] accepts.
pub(crate) fn probe(webhook: &Webhook) -> Probe {
    Selector::tenants([&webhook.tenant]).field("action", "budget.*").field("resource_kind", "account").into()
}

pub(crate) fn wants(webhook: &Webhook, event: &AuditEvent) -> bool {
    event.tenant == webhook.tenant && classify(event).is_some_and(|(kind, _)| webhook.events.contains(&kind))
}

/// `None` if the event is not about a budget.
pub(crate) fn request(
    state: &State,
    webhook: &Webhook,
    Item { sealed, event }: &Item,
    now_ms: u64,
) -> Option<Outgoing> {
    let (kind, level) = classify(event)?;
    // An index is not unique: it is reused after a restore and in other clusters.
    let id = sealed.hash.to_string();
    Some(signed(
        &webhook.url,
        webhook.signing_keys(state.log_time),
        &id,
        &body(&id, sealed, event, kind, level),
        now_ms,
    ))
}

/// Returns the kind of webhook event that an audit event is, and the budget level that was reached.
fn classify(event: &AuditEvent) -> Option<(WebhookEvent, Option<Level>)> {
    let change = event.action.strip_prefix("budget.").filter(|_| event.resource.kind == "account")?;
    if change == "overrun" {
        return Some((WebhookEvent::Overrun, None));
    }
    let level = Level::ALL.into_iter().find(|level| level.text() == change)?;
    Some((WebhookEvent::BudgetLevel, Some(level)))
}

fn body(
    id: &str,
    sealed: &ChainedEvent,
    event: &AuditEvent,
    kind: WebhookEvent,
    level: Option<Level>,
) -> Value {
    let detail = |name: &str| event.detail(name);
    let number = |name: &str| detail(name).and_then(|text| text.parse::<u64>().ok());
    let measure = detail("measure");
    let amount = |name: &str| detail(name).map(|text| amount(measure, text));
    json!({
        "id": id,
        "type": event.action,
        "at": rfc3339(event.log_time.0),
        // The same time under the name that the Standard Webhooks specification recommends.
        "timestamp": rfc3339(event.log_time.0),
        "tenant": event.tenant.as_str(),
        "kind": kind.text(),
        "level": level.map(Level::text),
        "percent": level.map(Level::percent),
        "limit": detail("account_limit"),
        "subject": detail("account_subject"),
        "measure": measure,
        "posted": amount("posted"),
        "amount": amount("limit"),
        "overrun": amount("beyond_the_hold"),
        "unknown_fields": detail("unknown_fields").map(|names| names.split(' ').collect::<Vec<_>>()),
        "service_tier": detail("service_tier"),
        "period_start": number("period_start_ms").and_then(rfc3339),
        "period_end": number("period_end_ms").and_then(rfc3339),
        "call": event.call.map(|call| call.to_string()),
        "audit_index": sealed.index.0,
        "event_hash": sealed.hash.to_string(),
    })
}

/// Formats an amount as exact decimal text, in USD for costs and as a whole number for other measures.
fn amount(measure: Option<&str>, text: &str) -> String {
    match text.parse() {
        Ok(pico) if measure == Some(Measure::Cost.text()) => PicoUsd(pico).to_string(),
        _ => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn amounts_are_exact_in_their_measures_unit() {
        assert_eq!(amount(Some("cost"), "12500000000001"), "12.500000000001");
        assert_eq!(amount(Some("calls"), "12500000000001"), "12500000000001");
        assert_eq!(amount(None, "7"), "7");
    }

    #[test]
    fn time_beyond_the_calendar_is_none() {
        assert_eq!(rfc3339(1_800_000_000_000).as_deref(), Some("2027-01-15T08:00:00Z"));
        assert_eq!(rfc3339(u64::MAX), None);
    }
}
