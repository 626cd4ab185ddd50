//! Checks that incidents are assessed, and reported in time.

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::CheckStatus::{NotMet, Outside, Unknown};
use only1mcp_domain::model::Incident;

use super::text::is_blank;
use super::{Definition, Exception, Subject, names, when};

const DECIDE: &str = "Record the notification with `ctl compliance incident update ID --notified-at TIME`. If none \
                      is needed, say why with `ctl compliance incident close ID --resolution TEXT`.";

const OVERDUE: Exception = Exception {
    id: "overdue",
    status: NotMet,
    finding: "These incidents are neither notified nor closed after 72 hours: {}.",
    remedy: DECIDE,
    find: |subject| incidents(subject, |one| is_undecided(one) && is_late(one, subject.state.log_time.0)),
};
const RUNNING: Exception = Exception {
    id: "running",
    status: Unknown,
    finding: "The 72 hours of these incidents are still running: {}.",
    remedy: DECIDE,
    find: |subject| incidents(subject, is_undecided),
};
const UNEXPLAINED: Exception = Exception {
    id: "unexplained",
    status: NotMet,
    finding: "These incidents were closed without a notification or a resolution: {}.",
    remedy: "Add the `resolution` with `ctl edit incident ID`.",
    find: |subject| incidents(subject, |one| is_dismissed(one) && is_blank(&one.resolution)),
};
const NO_INCIDENT: Exception = Exception {
    id: "no_incident",
    status: Outside,
    finding: "No incident is on record, so nothing shows how one is handled.",
    remedy: "Record incidents and exercises with `ctl compliance incident open`.",
    find: |subject| when(incidents(subject, |_| true).is_none()),
};

pub(crate) const INCIDENTS: Definition = Definition {
    name: "incidents",
    title: "Incident assessment",
    claim: "Every incident on record was notified, or closed with a resolution.",
    not_covered: "Incidents that nobody has recorded or that were deleted, as closed ones are after 30 \
                  days, and the quality of your response.",
    exceptions: &[OVERDUE, UNEXPLAINED, RUNNING, NO_INCIDENT],
};

pub(crate) const BREACH_NOTIFICATION: Definition = Definition {
    name: "breach_notification",
    title: "Breach notification",
    claim: "Every incident on record was notified within 72 hours.",
    not_covered: "Incidents that nobody has recorded or that were deleted, and whether the recorded times \
                  are true.",
    exceptions: &[
        OVERDUE,
        Exception {
            id: "late",
            status: NotMet,
            finding: "These incidents were notified, or closed without a notification, after more than 72 \
                      hours: {}.",
            remedy: "Document the reasons for the delay, and close them. A closed incident counts for 30 \
                     days.",
            find: |subject| incidents(subject, Incident::was_late),
        },
        UNEXPLAINED,
        RUNNING,
        Exception {
            id: "not_notified",
            status: Outside,
            finding: "These incidents were closed without a notification, which is a legal decision: {}.",
            remedy: "Attach your assessment with `ctl compliance evidence set`.",
            find: |subject| incidents(subject, is_dismissed),
        },
        NO_INCIDENT,
    ],
};

fn incidents(subject: &Subject<'_>, applies: impl Fn(&Incident) -> bool) -> Option<String> {
    names(
        of_tenant(&subject.state.plain.incidents, subject.tenant)
            .filter(|one| applies(one))
            .map(|one| &one.id),
    )
}

fn is_undecided(incident: &Incident) -> bool {
    incident.is_open() && incident.notified_at_ms == 0
}

fn is_dismissed(incident: &Incident) -> bool {
    !incident.is_open() && incident.notified_at_ms == 0
}

fn is_late(incident: &Incident, at_ms: u64) -> bool {
    at_ms > Incident::deadline_ms(incident.aware_at_ms)
}
