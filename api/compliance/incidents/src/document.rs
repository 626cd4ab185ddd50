//! The report as a document, for people who have no access to the gateway.

use only1mcp_documents::{Document, Table};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use pb::incident_report::Tally;

use crate::summary::{summary, time_if_set};

const METHOD: &str = "Data subjects are counted by the keyed hashes of their ids, which calls of declared data leave in the \
    audit trail. A person who appears in two data classes counts in each. This report is evidence; whether the incident \
    must be reported is a legal decision.";
const PROOFS: &str = "This document is not signed. Each timeline entry names its first audit event, which \
    `only1mcp audit verify` checks against a signed checkpoint, without a server.";

pub fn document(incident: Option<&m::Incident>, report: &pb::IncidentReport) -> Document {
    let mut document = Document::new(if incident.is_some() { "Incident report" } else { "Investigation" });
    let tenant = report.scope.as_ref().map_or("", |scope| scope.tenant.as_str());
    document.subtitle(format!("Tenant {tenant}, as of {}", time_if_set(report.as_of_ms)));
    document.facts(summary(incident, report));
    document.note(METHOD);
    if !report.gaps.is_empty() {
        document.heading("Known gaps");
        document.list(report.gaps.iter().map(String::as_str));
    }
    document.heading("Tools");
    document.table(tallies("Tool", &report.items));
    document.heading("Callers");
    document.table(tallies("Principal", &report.callers));
    document.heading("Timeline");
    let mut timeline = Table::new(["Time", "Actor", "Action", "Item", "Outcome", "Count", "Event"]);
    for entry in &report.timeline {
        let (first, last) = (time_if_set(entry.first_at_ms), time_if_set(entry.last_at_ms));
        timeline.row([
            if first == last { first } else { format!("{first} to {last}") },
            entry.actor.clone(),
            entry.action.clone(),
            entry.item.clone(),
            entry.outcome.clone(),
            entry.count.to_string(),
            entry.first_index.to_string(),
        ]);
    }
    document.table(timeline);
    document.note(PROOFS);
    document
}

fn tallies(heading: &str, tallies: &[Tally]) -> Table {
    let mut table = Table::new([heading, "Data classes", "Calls", "Refused", "Bytes returned"]);
    for tally in tallies {
        let counts = [tally.calls, tally.refusals, tally.result_bytes].map(|count| count.to_string());
        table.row([tally.name.clone(), tally.data_classes.join(", ")].into_iter().chain(counts));
    }
    table
}
