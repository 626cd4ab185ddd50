//! A campaign's report as a document and as CSV.

use only1mcp_documents::{Document, Table};
use only1mcp_domain::model::ReviewOutcome;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::csv_line;
use only1mcp_text::time::{UTC_MINUTE, utc};

use crate::tally::{Report, is_revoked};
use crate::text::{last_use, outcome_label, remedy, unused_permissions};

pub fn document(report: &Report) -> Document {
    let summary = &report.summary;
    let campaign = summary.campaign.clone().unwrap_or_default();
    let mut document = Document::new(format!("Access review: {}", campaign.title));
    document.subtitle(format!("Campaign {} of tenant {}", campaign.id, campaign.tenant));
    document.facts(terms(summary, &campaign));

    document.heading("Outcomes");
    let mut outcomes = Table::new(["Outcome", "Grants"]);
    for outcome in ReviewOutcome::ALL {
        let count = campaign.outcomes.get(outcome.name()).copied().unwrap_or(0);
        outcomes.row([outcome_label(*outcome).to_owned(), count.to_string()]);
    }
    outcomes.row(["Frozen in total".to_owned(), campaign.grants.to_string()]);
    document.table(outcomes);

    document.heading("Use after revocation");
    document.paragraph(summary.finding.as_str());
    if !summary.gaps.is_empty() {
        document.list(summary.gaps.iter().map(String::as_str));
    }
    document.facts([
        ("Calls allowed afterward", summary.calls_after.to_string()),
        ("Calls in flight, result withheld", summary.calls_withheld.to_string()),
    ]);
    document.table(revoked_table(report));

    document.heading("All grants");
    document.table(grants_table(report));
    document.note(
        "Use is shown as it was at each outcome. It covers calls, administrative changes and reads of the audit trail, \
         but not lists and other reads. Calls in the seal mode journaled are missing if their node lost its disk. \
         `only1mcp ctl audit prove --index N` proves any event that this report names.",
    );
    document
}

fn terms(summary: &pb::CampaignReport, campaign: &m::ReviewCampaign) -> Vec<(&'static str, String)> {
    let holders = match campaign.principal_kind.as_str() {
        "person" => "people",
        "service" => "service accounts",
        _ => "people and service accounts",
    };
    let roles = if campaign.roles.is_empty() { "All roles".to_owned() } else { campaign.roles.join(", ") };
    let closed = match campaign.closed_at_ms {
        0 => "Not yet: this is an interim report".to_owned(),
        at_ms if campaign.ends_at_ms < campaign.deadline_ms => {
            format!("{}, early, by an administrator", utc(at_ms, UTC_MINUTE))
        }
        at_ms => utc(at_ms, UTC_MINUTE),
    };
    let silence = if campaign.revoke_unreviewed { "Revoked" } else { "Not revoked" };
    let last_index = if campaign.last_index == 0 { summary.checked_to_index } else { campaign.last_index };
    vec![
        ("Scope", format!("{roles}, for {holders}")),
        ("Frozen", format!("{}, at revision {}", utc(campaign.opened_at_ms, UTC_MINUTE), campaign.revision)),
        ("Deadline", utc(campaign.deadline_ms, UTC_MINUTE)),
        ("Closed", closed),
        ("Unreviewed at the deadline", silence.to_owned()),
        ("Audit events", format!("{} to {last_index}", campaign.first_index)),
        ("Report by", format!("{}, {}", summary.author, utc(summary.created_at_ms, UTC_MINUTE))),
    ]
}

/// Joins the lines of a cell that are not empty.
fn lines(lines: &[&str]) -> String {
    lines.iter().copied().filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

/// People choose their names, so the id follows.
fn holder(item: &pb::ReviewItem) -> String {
    let name = if item.principal_name == item.principal { "" } else { item.principal_name.as_str() };
    lines(&[name, &item.principal, if item.principal_kind == "service" { "(service)" } else { "" }])
}

fn decided_at(item: &pb::ReviewItem, pattern: &str) -> String {
    if item.outcome.is_empty() { String::new() } else { utc(item.decided_at_ms, pattern) }
}

fn outcome_event(item: &pb::ReviewItem) -> String {
    if item.outcome.is_empty() { String::new() } else { item.audit_index.to_string() }
}

fn revoked_table(report: &Report) -> Table {
    let mut table = Table::new(["Holder", "Role", "Revoked", "Event", "Calls afterward", "Follow-up"]);
    for item in report.items.iter().filter(|item| is_revoked(item)) {
        let again = if item.holds_role_now { "Holds this role now." } else { "" };
        table.row([
            holder(item),
            item.role.clone(),
            lines(&[&utc(item.decided_at_ms, UTC_MINUTE), &item.reviewer_name]),
            item.audit_index.to_string(),
            item.calls_after.to_string(),
            lines(&[if item.used_again { "Was restored and used." } else { "" }, again, &remedy(item)]),
        ]);
    }
    table
}

fn grants_table(report: &Report) -> Table {
    let mut table = Table::new(["Holder", "Role", "Granted", "Last use", "Never used", "Outcome", "Event"]);
    for item in &report.items {
        let usage = item.usage.clone().unwrap_or_default();
        let outcome = ReviewOutcome::parse(&item.outcome).map_or("Pending", outcome_label);
        table.row([
            holder(item),
            item.role.clone(),
            lines(&[&utc(item.granted_at_ms, "%F"), &item.granted_by_name]),
            last_use(&usage),
            unused_permissions(&usage).join("\n"),
            lines(&[outcome, &item.reviewer_name, &decided_at(item, "%F"), &item.reason]),
            outcome_event(item),
        ]);
    }
    table
}

/// Returns a header and one line for each grant.
pub fn csv(report: &Report) -> String {
    let campaign = report.summary.campaign.as_ref().map_or("", |campaign| campaign.id.as_str());
    let mut text = "campaign,grant,principal,name,kind,role,granted_by,granted_at,managed_by,last_use,\
        unused_permissions,outcome,reviewer,reason,decided_at,audit_index,calls_after_revocation,holds_role_now\n"
        .to_owned();
    for item in &report.items {
        let usage = item.usage.clone().unwrap_or_default();
        let if_revoked = |value: String| if is_revoked(item) { value } else { String::new() };
        let cells: [&str; 18] = [
            campaign,
            &item.grant,
            &item.principal,
            &item.principal_name,
            &item.principal_kind,
            &item.role,
            &item.granted_by,
            &utc(item.granted_at_ms, "%FT%TZ"),
            &item.managed_by,
            &last_use(&usage),
            &unused_permissions(&usage).join(", "),
            if item.outcome.is_empty() { "pending" } else { &item.outcome },
            &item.reviewer,
            &item.reason,
            &decided_at(item, "%FT%TZ"),
            &outcome_event(item),
            &if_revoked(item.calls_after.to_string()),
            &if_revoked(item.holds_role_now.to_string()),
        ];
        text.push_str(&csv_line(cells));
    }
    text
}
