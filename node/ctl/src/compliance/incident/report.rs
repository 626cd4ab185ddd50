//! Prints incidents and their reports.

use only1mcp_client::incident::unheld;
use only1mcp_domain::model;
use only1mcp_incidents::{Deadline, summary};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::Incident;
use only1mcp_tls::host::HostClock;
use pb::incident_report::{DataClass, Entry, Tally};
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::output::{Column, line, new_table, printable};
use crate::parse::time_text;

/// The rows of a table in the terminal. The other formats have all.
const TALLIES_SHOWN: usize = 50;
const TIMELINE: [Column<'static>; 8] = [
    ("FROM", "first_at"),
    ("UNTIL", "last_at"),
    ("ACTOR", "actor"),
    ("ACTION", "action"),
    ("ITEM", "item"),
    ("OUTCOME", "outcome"),
    ("COUNT", "count"),
    ("EVENT", "first_index"),
];

fn time(ms: u64) -> Option<String> {
    (ms > 0).then(|| time_text(ms))
}

fn incident_json(incident: &Incident, now_ms: u64) -> Value {
    json!({
        "id": incident.id, "title": incident.title, "description": incident.description,
        "status": if incident.closed_at_ms == 0 { "open" } else { "closed" },
        "aware_at": time(incident.aware_at_ms),
        "deadline": time(model::Incident::deadline_ms(incident.aware_at_ms)),
        "notification": Deadline::of(incident, now_ms).text(),
        "notified_at": time(incident.notified_at_ms), "closed_at": time(incident.closed_at_ms),
        "resolution": incident.resolution, "legal_holds": incident.legal_holds, "sinks": incident.sinks,
    })
}

fn tally_json(tally: &Tally) -> Value {
    json!({
        "name": tally.name, "data_classes": tally.data_classes, "calls": tally.calls, "refusals": tally.refusals,
        "result_bytes": tally.result_bytes,
    })
}

fn entry_json(entry: &Entry) -> Value {
    json!({
        "first_at": time(entry.first_at_ms), "last_at": time(entry.last_at_ms), "actor": entry.actor,
        "api_key": entry.api_key, "action": entry.action, "item": entry.item, "outcome": entry.outcome,
        "count": entry.count, "first_index": entry.first_index, "last_index": entry.last_index,
    })
}

pub(super) fn to_json(incident: Option<&Incident>, report: &pb::IncidentReport) -> Value {
    let scope = report.scope.clone().unwrap_or_default();
    let count = |count: u64, is_incomplete: bool| (count > 0 || !is_incomplete).then_some(count);
    let class = |class: &DataClass| {
        json!({
            "name": class.name, "calls": class.calls, "subjects": count(class.subjects, class.subjects_incomplete),
            "subjects_incomplete": class.subjects_incomplete, "unattributed_calls": class.unattributed_calls,
        })
    };
    let classes: Vec<Value> = report.data_classes.iter().map(class).collect();
    let items: Vec<Value> = report.items.iter().map(tally_json).collect();
    let callers: Vec<Value> = report.callers.iter().map(tally_json).collect();
    let timeline: Vec<Value> = report.timeline.iter().map(entry_json).collect();
    let incident = incident.map(|incident| incident_json(incident, report.as_of_ms));
    let scope = json!({
        "tenant": scope.tenant, "api_key": scope.api_key, "principal": scope.principal, "upstream": scope.upstream,
        "since": time(scope.since_ms), "until": time(scope.until_ms),
    });
    json!({
        "incident": incident, "scope": scope, "as_of": time(report.as_of_ms), "calls": report.calls,
        "refusals": report.refusals, "result_bytes": report.result_bytes,
        "data_subjects": count(report.data_subjects, report.data_subjects_incomplete),
        "data_subjects_incomplete": report.data_subjects_incomplete,
        "data_classes": classes, "items": items, "callers": callers, "timeline": timeline, "gaps": report.gaps,
        "first_index": report.first_index, "last_index": report.last_index,
        "checkpoint_size": report.checkpoint_size, "key_is_valid": report.key_is_valid,
    })
}

pub(super) fn list(session: &Session, incidents: &[Incident]) -> anyhow::Result<()> {
    let columns = [
        ("ID", "id"),
        ("TITLE", "title"),
        ("STATUS", "status"),
        ("DEADLINE", "deadline"),
        ("NOTIFICATION", "notification"),
    ];
    let now_ms = HostClock.now_ms();
    session.printer.list(&columns, incidents.iter().map(|incident| incident_json(incident, now_ms)).collect())
}

/// As CSV, the report is its timeline.
pub(super) async fn print(
    session: &Session,
    incident: Option<&Incident>,
    report: &pb::IncidentReport,
) -> anyhow::Result<()> {
    let timeline = || report.timeline.iter().map(entry_json).collect::<Vec<Value>>();
    let scope = report.scope.clone().unwrap_or_default();
    if session.printer.is_csv() {
        session.printer.list(&TIMELINE, timeline())?;
    } else if session.printer.is_table() {
        let mut facts = new_table();
        for (label, value) in summary(incident, report) {
            facts.add_row([label.to_owned(), printable(&value)]);
        }
        line(&facts.to_string())?;
        print_tallies(session, &scope.tenant, "TOOL", &report.items).await?;
        print_tallies(session, &scope.tenant, "PRINCIPAL", &report.callers).await?;
        line("")?;
        session.printer.list(&TIMELINE, timeline())?;
    } else {
        session.printer.record(&to_json(incident, report))?;
    }
    report.gaps.iter().for_each(|gap| eprintln!("note: {}", printable(gap)));
    if report.key_is_valid {
        let (key, tenant) = (printable(&scope.api_key), printable(&scope.tenant));
        eprintln!(
            "warning: the key is still valid: `ctl key revoke {key} --tenant {tenant} --wait` revokes it"
        );
    }
    let unheld = incident.map(|incident| unheld(incident, report)).unwrap_or_default();
    if !unheld.is_empty() {
        eprintln!(
            "warning: not held by this incident: {}; see `update --hold`",
            printable(&unheld.join(", "))
        );
    }
    Ok(())
}

async fn print_tallies(
    session: &Session,
    tenant: &str,
    heading: &str,
    tallies: &[Tally],
) -> anyhow::Result<()> {
    if tallies.is_empty() {
        return Ok(());
    }
    let columns = [
        (heading, "name"),
        ("DATA CLASSES", "data_classes"),
        ("CALLS", "calls"),
        ("REFUSED", "refusals"),
        ("BYTES RETURNED", "result_bytes"),
    ];
    line("")?;
    let rows = tallies.iter().take(TALLIES_SHOWN).map(tally_json).collect();
    session.list_with_names(tenant, &columns, rows).await?;
    match tallies.len().saturating_sub(TALLIES_SHOWN) {
        0 => Ok(()),
        more => line(&format!("and {more} more: --output json lists all")),
    }
}
