//! The report of a pack, for people. It presents evidence, and draws no conclusion about compliance.

use only1mcp_controls::{Check, NOTICE};
use only1mcp_documents::{Document, Table};
use only1mcp_domain::audit::AuditEvent;
use only1mcp_text::grouped;
use only1mcp_text::time::utc_text;

use crate::collect::REPORT_ROWS_MAX;
use crate::contents::{Contents, lapse_text, status_text};
use crate::manifest::{Manifest, TableSource};

pub(crate) fn document(contents: &Contents) -> Document {
    let manifest = &contents.manifest;
    let mut document = Document::new(format!("{} evidence, {}", contents.framework_name(), manifest.period));
    document.subtitle(format!("Tenant {}", manifest.tenant));
    introduction(&mut document, contents);
    overview(&mut document, contents);
    lapses(&mut document, contents);
    document.heading("Known gaps");
    document.list(manifest.gaps.iter().map(|gap| gap.description.as_str()));
    checks(&mut document, contents);
    controls(&mut document, contents);
    outside_evidence(&mut document, contents);
    reviews(&mut document, &contents.summary.reviews);
    incidents(&mut document, &contents.summary.incidents);
    tables(&mut document, manifest);
    verification(&mut document);
    document
}

/// Adds the facts that have a value.
fn facts<'l>(document: &mut Document, facts: impl IntoIterator<Item = (&'l str, String)>) {
    document.facts(facts.into_iter().filter(|(_, value)| !value.is_empty()));
}

fn count(number: u64) -> String {
    grouped(&number.to_string())
}

fn introduction(document: &mut Document, contents: &Contents) {
    let manifest = &contents.manifest;
    let events = match (manifest.first_index, manifest.last_index) {
        (first, last) if first <= last => format!("{first} to {last}"),
        _ => "None".to_owned(),
    };
    let mut all = vec![
        ("Covered days", manifest.days_text()),
        ("Covered time", format!("{} to {}", utc_text(manifest.from_ms), utc_text(manifest.until_ms()))),
        ("Exported", format!("{} by {}", utc_text(manifest.created_ms), manifest.author)),
        ("Audit indexes", events),
    ];
    for framework in &contents.frameworks {
        all.push(("Auditor", framework.auditor.clone()));
        all.push(("Reporting frequency", framework.reporting_frequency.clone()));
        all.push(("Sections of the auditor's report", framework.report_sections.join("; ")));
    }
    facts(document, all);
    document.paragraph(
        "This pack holds evidence from the Only1MCP gateway. It is not an opinion or a certification, and it says nothing about \
         systems and processes outside the gateway.",
    );
    document.paragraph(NOTICE);
}

fn overview(document: &mut Document, contents: &Contents) {
    let mut table = Table::new(["Control", "Title", "Status at export", "Lapses"]);
    for control in &contents.status.controls {
        let lapses = contents.lapse_count_text(&control.id);
        table.row([
            control.id.as_str(),
            control.title.as_str(),
            status_text(&control.status),
            lapses.as_str(),
        ]);
    }
    document.heading("Controls");
    document.table(table);
    document.note(
        "A lapse is a time in the period in which a check was not met. A time in which a control was not checked, or had \
         nothing to examine, is no evidence that it held. Those times are under Known gaps.",
    );
}

fn lapses(document: &mut Document, contents: &Contents) {
    let mut table = Table::new(["Check", "Controls", "Not met from", "Finding", "Event"]);
    let all = contents.summary.timeline.lapses.iter().map(|lapse| (lapse, contents.controls_of(lapse)));
    let own: Vec<_> = all.filter(|(_, controls)| !controls.is_empty()).collect();
    for (lapse, controls) in own.iter().take(REPORT_ROWS_MAX) {
        let check = contents.check_title(&lapse.check).to_owned();
        table.row([
            check,
            controls.join(", "),
            lapse_text(lapse),
            lapse.finding.clone(),
            lapse.first_index.to_string(),
        ]);
    }
    document.heading("Lapses in the period");
    document.table(table);
    note_if_full(document, own.len(), "events-controls");
}

fn note_if_full(document: &mut Document, rows: usize, table: &str) {
    if rows >= REPORT_ROWS_MAX {
        document.note(format!("These are the first {REPORT_ROWS_MAX}. {table}.csv has all."));
    }
}

fn checks(document: &mut Document, contents: &Contents) {
    let mut table = Table::new(["Check", "At start", "At export", "Finding at export"]);
    for check in &contents.status.checks {
        let at_start = contents.summary.timeline.at_start.get(&check.id);
        let at_start = at_start.map_or("Not checked", |status| status_text(status.name()));
        let is_remedy_due = check.status != "outside" && !check.remedy.is_empty();
        let finding = if is_remedy_due {
            format!("{}\nRemedy: {}", check.finding, check.remedy)
        } else {
            check.finding.clone()
        };
        table.row([check.title.as_str(), at_start, status_text(&check.status), finding.as_str()]);
    }
    document.heading("Checks");
    document.table(table);
    document.subheading("What the checks do not cover");
    let built_in = contents.status.checks.iter().filter_map(|check| Check::parse(&check.id));
    facts(document, built_in.map(|check| (check.title(), check.definition().not_covered.to_owned())));
}

fn controls(document: &mut Document, contents: &Contents) {
    document.heading("Controls in detail");
    for control in &contents.status.controls {
        let checks: Vec<&str> = control.checks.iter().map(|id| contents.check_title(id)).collect();
        let mut all = vec![
            ("Status at export", status_text(&control.status).to_owned()),
            ("Checks", checks.join("; ")),
            ("In the audit trail", control.evidence.clone()),
        ];
        let declared = contents.frameworks.iter().flat_map(|framework| &framework.controls);
        for own in declared.filter(|own| own.ids_in_standard().contains(&control.id)) {
            all.push(("Declared as", format!("{}: {}", own.label(), own.description)));
            all.push(("Declared implementation", own.implementation.join("; ")));
            all.push(("Declared evidence", own.evidence.join("; ")));
        }
        document.subheading(format!("{} {}", control.id, control.title));
        facts(document, all);
    }
}

fn outside_evidence(document: &mut Document, contents: &Contents) {
    document.heading("Evidence from outside the gateway");
    document.paragraph(match contents.status.evidence.len() {
        0 => "None.",
        _ => "The gateway stores the reference and the hash of each document, and has not seen its content.",
    });
    for evidence in &contents.status.evidence {
        document.subheading(if evidence.title.is_empty() { &evidence.id } else { &evidence.title });
        let all = [
            ("Controls", evidence.controls.join(", ")),
            ("Issuer", evidence.issuer.clone()),
            ("Reference", evidence.reference.clone()),
            ("SHA-256", evidence.sha256.clone()),
            ("Expires", utc_text(evidence.expires_at_ms)),
        ];
        facts(document, all);
    }
}

fn detail(event: &AuditEvent, name: &str) -> String {
    event.detail(name).unwrap_or_default().to_owned()
}

fn reviews(document: &mut Document, closings: &[AuditEvent]) {
    let mut table = Table::new(["Campaign", "Closed", "Grants", "Kept", "Revoked", "Not reviewed", "Other"]);
    for event in closings {
        let sum = |names: &[&str]| {
            count(names.iter().filter_map(|name| event.detail(name)?.parse::<u64>().ok()).sum())
        };
        let counts = [
            sum(&["grants"]),
            sum(&["kept"]),
            sum(&["revoked", "auto_revoked"]),
            sum(&["not_reviewed"]),
            sum(&["removed", "changed"]),
        ];
        table.row([event.resource.id.clone(), utc_text(event.log_time.0)].into_iter().chain(counts));
    }
    document.heading("Access reviews closed in the period");
    document.table(table);
    if !closings.is_empty() {
        document.note("Revoked includes grants that were revoked for lack of a review. Other: removed or changed meanwhile.");
    }
    note_if_full(document, closings.len(), "events-access-reviews");
}

fn incidents(document: &mut Document, steps: &[AuditEvent]) {
    let mut table = Table::new(["Incident", "Time", "Step", "Title", "Notified"]);
    for event in steps {
        let notified = detail(event, "notified_at_ms").parse::<u64>().map(utc_text).unwrap_or_default();
        table.row([
            event.resource.id.clone(),
            utc_text(event.log_time.0),
            detail(event, "step"),
            detail(event, "title"),
            notified,
        ]);
    }
    document.heading("Incidents in the period");
    document.table(table);
    note_if_full(document, steps.len(), "events-incidents");
}

fn tables(document: &mut Document, manifest: &Manifest) {
    let mut table = Table::new(["File", "Content", "Rows", "Audit indexes"]);
    for entry in &manifest.tables {
        let files = match entry.files.len() {
            0 | 1 => entry.files.concat(),
            parts => format!("{}*.csv ({parts} files)", entry.name),
        };
        let range = match (entry.source, entry.index_range) {
            (TableSource::Events, Some((first, last))) => format!("{first} to {last}"),
            (TableSource::Events, None) => String::new(),
            (TableSource::Records | TableSource::Report, _) => "As of the export".to_owned(),
        };
        table.row([files, entry.title.clone(), count(entry.rows), range]);
    }
    document.heading("Tables");
    document.table(table);
    document.note("manifest.json has the query of each table. An event can be in more than one table.");
}

fn verification(document: &mut Document) {
    document.heading("Verifying this pack");
    document.paragraph("Get the cluster's public keys from a source that you trust, not together with this pack. No server is needed.");
    document.facts([
        ("No file was changed", "only1mcp audit verify --pack DIRECTORY --keys keys.json"),
        ("No event is missing", "only1mcp audit verify --pack DIRECTORY --keys keys.json --file audit.jsonl"),
    ]);
    document.paragraph(
        "The second command also recomputes the event tables from an export of the audit trail, and finds any row that was \
         dropped, added or changed.",
    );
}
