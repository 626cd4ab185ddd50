//! The list of incidents, with their deadlines.

use maud::{Markup, html};
use only1mcp_design::{Empty, Table, Tone, badge, format, icons};
use only1mcp_domain::model;
use only1mcp_incidents::Deadline;
use only1mcp_proto::model::Incident;
use only1mcp_text::visible;

use super::{INVESTIGATION, LIST};
use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::text::capitalized;
use crate::widgets::{ctl_command, panel};

pub(super) fn path_of(id: &str) -> String {
    format!("{LIST}/{}", segment(id))
}

pub(super) fn status_badge(incident: &Incident) -> Markup {
    if incident.closed_at_ms == 0 { badge(Tone::Warning, "Open") } else { badge(Tone::Neutral, "Closed") }
}

pub(super) fn deadline_badge(incident: &Incident, now_ms: u64) -> Markup {
    let deadline = Deadline::of(incident, now_ms);
    let tone = match deadline {
        Deadline::Left(_) | Deadline::NotifiedLate(_) => Tone::Warning,
        Deadline::Overdue(_) => Tone::Danger,
        Deadline::NotifiedInTime => Tone::Success,
        Deadline::ClosedWithoutNotification => Tone::Neutral,
    };
    badge(tone, &capitalized(&deadline.text()))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let advice =
        "Investigate a key, a person, an upstream or a period, and open an incident from the result.";
    let mut table = Table::new("Incidents")
        .column("Incident")
        .column("Scope")
        .column("Status")
        .column("Deadline")
        .column("Notification")
        .empty(Empty::new(icons::LuSiren, "No incidents", advice));
    for incident in ctx.admin.list_incidents(&ctx.tenant).await? {
        let scope = model::Incident::scope_text(&incident.api_key, &incident.principal, &incident.upstream);
        table.push([
            ctx.anchor(&path_of(&incident.id), html! { bdi { (visible(&incident.title)) } }),
            html! { (capitalized(&scope)) },
            status_badge(&incident),
            format::time(model::Incident::deadline_ms(incident.aware_at_ms)),
            deadline_badge(&incident, ctx.now_ms),
        ]);
    }
    Page::new("Incidents")
        .description(
            "Open incidents, and those closed in the last 30 days. Older ones are in the audit trail.",
        )
        .action(ctx.link_button(INVESTIGATION, "primary", "Investigate"))
        .add(panel(ctx.list(table).nouns("incident", "incidents")))
        .add(ctl_command(&["compliance", "incident", "list", "--tenant", &ctx.tenant]))
        .reply()
}
