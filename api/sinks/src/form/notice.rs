//! Reads the notification of an alert from its event.

use only1mcp_domain::audit::{AuditEvent, EventOutcome, Severity, event_digest};
use only1mcp_domain::model::AlertStep;

use super::{Json as _, cut, parsed};

pub(crate) struct Notice {
    pub(crate) step: AlertStep,
    pub(crate) severity: Severity,
    /// Stable across the notifications of one alert instance; changes when the instance fires again.
    pub(crate) key: String,
    pub(crate) title: String,
    pub(crate) text: String,
    pub(crate) sinks: Vec<String>,
    pub(crate) at_ms: u64,
}

impl Notice {
    pub(crate) fn of(event: &AuditEvent) -> Option<Self> {
        let step = AlertStep::parse(event.action.strip_prefix("alert.")?)
            .filter(|_| event.outcome == EventOutcome::Success)?;
        let payload = parsed(event.after_state.as_ref()?);
        let instance = ["tenant", "item", "details.opened_at_ms", "details.subject"]
            .map(|name| event.field(name))
            .join(" ");
        let lead = match step {
            AlertStep::Raise => "",
            AlertStep::Repeat => "Still: ",
            AlertStep::Resolve => "Over: ",
        };
        Some(Self {
            step,
            severity: event.severity,
            key: format!("only1mcp-{}", cut(&event_digest(instance.as_bytes()).to_string(), 32)),
            title: format!("{lead}{}", event.field("details.title")),
            text: payload.text("/text").to_owned(),
            sinks: payload.list("/sinks").iter().map(|id| id.text("").to_owned()).collect(),
            at_ms: event.log_time.0,
        })
    }
}
