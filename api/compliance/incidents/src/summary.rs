//! The facts of an incident in words, as the terminal, the console and the document show them.

use only1mcp_domain::model::Incident;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::time;

/// Where an incident stands against the deadline for notifying the supervisory authority. Units: milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Deadline {
    Left(u64),
    Overdue(u64),
    NotifiedInTime,
    NotifiedLate(u64),
    ClosedWithoutNotification,
}

impl Deadline {
    pub fn of(incident: &m::Incident, now_ms: u64) -> Self {
        let deadline_ms = Incident::deadline_ms(incident.aware_at_ms);
        match incident.notified_at_ms {
            0 if incident.closed_at_ms > 0 => Self::ClosedWithoutNotification,
            0 if now_ms <= deadline_ms => Self::Left(deadline_ms - now_ms),
            0 => Self::Overdue(now_ms - deadline_ms),
            at_ms if at_ms <= deadline_ms => Self::NotifiedInTime,
            at_ms => Self::NotifiedLate(at_ms - deadline_ms),
        }
    }

    pub fn text(self) -> String {
        let span = |ms: u64| format!("{} h {} min", ms / 3_600_000, ms / 60_000 % 60);
        match self {
            Self::Left(ms) => format!("{} left", span(ms)),
            Self::Overdue(ms) => format!("overdue by {}", span(ms)),
            Self::NotifiedInTime => "notified in time".to_owned(),
            Self::NotifiedLate(ms) => format!("notified {} late", span(ms)),
            Self::ClosedWithoutNotification => "closed without a notification".to_owned(),
        }
    }
}

/// Returns `2026-03-01 14:05:09 UTC`, or an empty text for 0.
pub fn time_if_set(ms: u64) -> String {
    if ms == 0 { String::new() } else { time::utc(ms, time::UTC_SECOND) }
}

/// Returns the period that the report covers.
pub fn period_text(report: &pb::IncidentReport) -> String {
    let (since_ms, until_ms) = report.scope.as_ref().map_or((0, 0), |scope| (scope.since_ms, scope.until_ms));
    let since = if since_ms == 0 { "the start of the audit trail".to_owned() } else { time_if_set(since_ms) };
    let until_ms = if until_ms == 0 { report.as_of_ms } else { until_ms.min(report.as_of_ms) };
    format!("{since} to {}", time_if_set(until_ms))
}

/// Returns a number of data subjects, which is a lower bound if it `is_incomplete`.
pub fn count_text(count: u64, is_incomplete: bool) -> String {
    match (count, is_incomplete) {
        (0, true) => "unknown".to_owned(),
        (_, true) => format!("at least {count}"),
        (_, false) => count.to_string(),
    }
}

/// Returns the number of data subjects in each class.
pub fn subjects_text(report: &pb::IncidentReport) -> String {
    let of_class = |class: &pb::incident_report::DataClass| {
        format!("{} in {}", count_text(class.subjects, class.subjects_incomplete), class.name)
    };
    match report.data_classes.as_slice() {
        [] if report.data_subjects_incomplete => "unknown".to_owned(),
        [] => "none on record".to_owned(),
        classes => classes.iter().map(of_class).collect::<Vec<_>>().join(", "),
    }
}

/// Returns labels with their values. Those without a value are left out.
pub fn summary(incident: Option<&m::Incident>, report: &pb::IncidentReport) -> Vec<(&'static str, String)> {
    let mut facts = Vec::new();
    if let Some(incident) = incident {
        let deadline = time_if_set(Incident::deadline_ms(incident.aware_at_ms));
        let holds = match (incident.legal_holds.as_slice(), incident.closed_at_ms) {
            ([], _) => "none".to_owned(),
            ([only], 0) => only.clone(),
            (all, 0) => format!("{} principals", all.len()),
            _ => "lifted".to_owned(),
        };
        facts.extend([
            ("Incident", incident.id.clone()),
            ("Title", incident.title.clone()),
            ("Description", incident.description.clone()),
            ("Aware since", time_if_set(incident.aware_at_ms)),
            ("72-hour deadline", format!("{deadline}, {}", Deadline::of(incident, report.as_of_ms).text())),
            ("Authority notified", time_if_set(incident.notified_at_ms)),
            ("Closed", time_if_set(incident.closed_at_ms)),
            ("Resolution", incident.resolution.clone()),
            ("Legal hold", holds),
            ("Tickets", incident.sinks.join(", ")),
        ]);
    }
    let scope = report.scope.clone().unwrap_or_default();
    let events = match (report.first_index, report.checkpoint_size) {
        (0, _) => "none".to_owned(),
        (first, 0) => format!("from {first} to {}", report.last_index),
        (first, size) => {
            format!("from {first} to {}, under the signed checkpoint of {size}", report.last_index)
        }
    };
    facts.extend([
        ("Scope", Incident::scope_text(&scope.api_key, &scope.principal, &scope.upstream)),
        ("Period", period_text(report)),
        ("Calls", format!("{} admitted, {} refused", report.calls, report.refusals)),
        ("Bytes returned", report.result_bytes.to_string()),
        ("Data subjects", subjects_text(report)),
        ("Audit events", events),
    ]);
    facts.retain(|(_, value)| !value.is_empty());
    facts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadline_is_72_hours_after_awareness() {
        let text = |notified_h: u64, closed_h: u64, now_h: u64| {
            let [aware_at_ms, notified_at_ms, closed_at_ms, now_ms] =
                [10, notified_h, closed_h, now_h].map(|hours| hours * 3_600_000);
            let incident = m::Incident { aware_at_ms, notified_at_ms, closed_at_ms, ..Default::default() };
            Deadline::of(&incident, now_ms).text()
        };
        assert_eq!(text(0, 0, 11), "71 h 0 min left");
        assert_eq!(text(0, 0, 83), "overdue by 1 h 0 min");
        assert_eq!(text(82, 0, 90), "notified in time");
        assert_eq!(text(84, 85, 90), "notified 2 h 0 min late");
        assert_eq!(text(0, 20, 90), "closed without a notification");
    }
}
