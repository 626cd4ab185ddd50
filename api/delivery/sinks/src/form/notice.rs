//! Reads the notification of an alert or an incident from its event.

use only1mcp_domain::audit::{AuditEvent, EventOutcome, Severity, event_digest};
use only1mcp_domain::model::{AlertStep, Incident, IncidentStep};

use super::{Json as _, cut, dated, parsed};

pub(crate) struct Notice {
    pub(crate) step: AlertStep,
    pub(crate) severity: Severity,
    /// Stable across the notifications of one alert instance or incident; changes when the instance fires again.
    pub(crate) key: String,
    pub(crate) title: String,
    pub(crate) text: String,
    pub(crate) sinks: Vec<String>,
    pub(crate) at_ms: u64,
}

impl Notice {
    /// The actions of the events that can be notifications, as a pattern.
    pub(crate) const ACTIONS: &'static str = "alert.*|incident.put";

    /// Splits the title of a concluded approval into its outcome and the rest.
    pub(crate) fn split_outcome(title: &str) -> Option<(&str, &str)> {
        let outcomes = ["Approved", "Denied", "Expired", "Withdrawn", "Ended"];
        title.split_once(": ").filter(|(outcome, _)| outcomes.contains(outcome))
    }

    pub(crate) fn of(event: &AuditEvent) -> Option<Self> {
        if event.action == Incident::ACTION { Self::of_incident(event) } else { Self::of_alert(event) }
    }

    pub(crate) fn of_alert(event: &AuditEvent) -> Option<Self> {
        let step = AlertStep::parse(event.action.strip_prefix("alert.")?)
            .filter(|_| event.outcome == EventOutcome::Success)?;
        let payload = parsed(event.after_state.as_ref()?);
        let instance = ["tenant", "item", "details.opened_at_ms", "details.subject"]
            .map(|name| event.field(name))
            .join(" ");
        let lead = match step {
            AlertStep::Raise => "",
            AlertStep::Repeat => "Still: ",
            AlertStep::Resolve if Self::split_outcome(&event.field("details.title")).is_some() => "",
            AlertStep::Resolve => "Resolved: ",
        };
        Some(Self {
            step,
            severity: event.severity,
            key: key(&instance),
            title: format!("{lead}{}", event.field("details.title")),
            text: payload.text("/text").to_owned(),
            sinks: payload.list("/sinks").iter().map(|id| id.text("").to_owned()).collect(),
            at_ms: event.log_time.0,
        })
    }

    /// The event of a rejected write has no step.
    fn of_incident(event: &AuditEvent) -> Option<Self> {
        let (step, lead) = match IncidentStep::parse(event.detail("step")?)? {
            IncidentStep::Open => (AlertStep::Raise, "Incident"),
            IncidentStep::Update => (AlertStep::Repeat, "Incident update"),
            IncidentStep::Close => (AlertStep::Resolve, "Incident closed"),
            IncidentStep::Amend => return None,
        };
        let (tenant, id) = (&event.tenant, &event.resource.id);
        let mut lines = vec![format!("Scope: {}", event.field("details.scope"))];
        for (label, detail) in [
            ("From", "since_ms"),
            ("Until", "until_ms"),
            ("Aware since", "aware_at_ms"),
            ("72-hour deadline", "deadline_ms"),
            ("Authority notified", "notified_at_ms"),
        ] {
            let at_ms = event.detail(detail).and_then(|text| text.parse::<u64>().ok());
            lines.extend(at_ms.map(|at_ms| format!("{label}: {}", dated(at_ms, "%Y-%m-%d %H:%M UTC"))));
        }
        lines.extend(event.detail("resolution").map(|resolution| format!("Resolution: {resolution}")));
        lines.push(format!("only1mcp ctl compliance incident show {id} --tenant {tenant}"));
        Some(Self {
            step,
            severity: event.severity,
            key: key(&format!("{tenant} {id} incident {}", event.field("details.created_at_ms"))),
            title: format!("{lead}: {}", event.field("details.title")),
            text: lines.join("\n"),
            sinks: event.field("details.sinks").split_whitespace().map(str::to_owned).collect(),
            at_ms: event.log_time.0,
        })
    }
}

fn key(identity: &str) -> String {
    format!("only1mcp-{}", cut(&event_digest(identity.as_bytes()).to_string(), 32))
}
