//! The status of checks and controls, and the outside evidence.

use maud::{Markup, html};
use only1mcp_design::{Card, Empty, Stat, Table, Tone, badge, callout, format, icons, stats, tabs};
use only1mcp_domain::model::CheckStatus;
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::controls_methods::GET_CONTROL_STATUS;

use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::route::Route;
use crate::widgets::ctl_command;

const PATH: &str = "compliance";
const FRAMEWORK_PARAM: &str = "framework";

pub(super) fn routes() -> Vec<Route> {
    vec![Route::get(PATH, |ctx| Box::pin(show(ctx))).needs(&GET_CONTROL_STATUS)]
}

async fn show(ctx: &Context) -> Outcome {
    let framework = ctx.query.get(FRAMEWORK_PARAM);
    let request = pb::GetControlStatusRequest {
        consistency: ctx.admin.consistency(),
        tenant: ctx.tenant.clone(),
        framework: framework.to_owned(),
    };
    let status = ctx.admin.call_once(request).await?;
    let standards = status.standards.iter().map(|one| (one.name.as_str(), one.id.as_str()));
    let links = [("Your frameworks", "")].into_iter().chain(standards);
    let links = links.map(|(name, id)| (name, ctx.url_with(PATH, &[(FRAMEWORK_PARAM, id)]), id == framework));
    let mut page = Page::new("Controls")
        .description(&status.notice)
        .action(ctx.advanced("evidence_document", ""))
        .add(tabs("Standards", links));
    if !status.monitored {
        let text = html! {
            "Changes of status are not recorded, because this tenant has no framework. "
            (ctx.advanced("framework", ""))
        };
        page = page.add(callout(Tone::Warning, text));
    }
    page = page.add(figures(&status)).add(checks(ctx, &status));
    for standard in &status.standards {
        page = page.add(controls(&status, standard));
    }
    page.add(evidence(ctx, &status))
        .add(ctl_command(&["compliance", "status", "--tenant", &ctx.tenant]))
        .reply()
}

fn status_badge(status: &str) -> Markup {
    match CheckStatus::parse(status) {
        Some(CheckStatus::Met) => badge(Tone::Success, "Met"),
        Some(CheckStatus::NotMet) => badge(Tone::Danger, "Not met"),
        Some(CheckStatus::Outside) => badge(Tone::Neutral, "Outside the gateway"),
        Some(CheckStatus::Unknown) | None => badge(Tone::Warning, "Unknown"),
    }
}

fn figures(status: &pb::GetControlStatusResponse) -> Markup {
    let figure = |label: &str, wanted: CheckStatus| {
        let count = status.controls.iter().filter(|control| control.status == wanted.name()).count();
        Stat::new(label, format::count(count))
    };
    let figures = [
        figure("Controls met", CheckStatus::Met),
        figure("Controls not met", CheckStatus::NotMet),
        figure("Unknown", CheckStatus::Unknown),
        figure("Outside the gateway", CheckStatus::Outside),
    ];
    html! { @if !status.controls.is_empty() { (stats(figures)) } }
}

fn checks(ctx: &Context, status: &pb::GetControlStatusResponse) -> Card {
    let mut table =
        Table::new("Checks").column("Check").column("Status").column("Finding and remedy").column("Since");
    let mut checks: Vec<&pb::ControlCheck> = status.checks.iter().collect();
    checks.sort_by_key(|check| {
        [CheckStatus::NotMet, CheckStatus::Unknown].map(|first| check.status != first.name())
    });
    for check in checks {
        table.push([
            html! { (check.title) },
            status_badge(&check.status),
            html! { (check.finding) @if !check.remedy.is_empty() { span.subtext { (crate::advice::render(ctx, &check.remedy)) } } },
            html! { @if check.since_ms > 0 { (format::relative(check.since_ms, ctx.now_ms)) } @else { span.muted { "Not recorded" } } },
        ]);
    }
    Card::new("Checks")
        .note("They ran for this page, against the current configuration.")
        .flush(ctx.list(table).nouns("check", "checks").unpaged())
}

/// Returns nothing for a standard that is not shown.
fn controls(status: &pb::GetControlStatusResponse, standard: &pb::ComplianceStandard) -> Markup {
    let own: Vec<&pb::ControlStatus> =
        status.controls.iter().filter(|control| control.framework == standard.id).collect();
    let mut table =
        Table::new(&standard.name).column("Control").column("Status").column("Checks").column("Evidence");
    for control in &own {
        let checks = status.checks.iter().filter(|check| control.checks.contains(&check.id));
        table.push([
            html! {
                strong { (control.id) } " " (control.title)
                @if !control.also_known_as.is_empty() { span.subtext { "Your number: " (control.also_known_as.join(", ")) } }
            },
            status_badge(&control.status),
            html! {
                @for (position, check) in checks.enumerate() {
                    @if position > 0 { ", " }
                    @if check.status == CheckStatus::NotMet.name() { strong { (check.title) " (not met)" } }
                    @else if check.status == CheckStatus::Met.name() { (check.title) }
                    @else { (check.title) " (" (check.status) ")" }
                }
            },
            html! { span.muted { (control.evidence) } },
        ]);
    }
    html! { @if !own.is_empty() { (Card::new(&standard.name).flush(table)) } }
}

/// A reference stays text, because it may be any URL.
fn evidence(ctx: &Context, status: &pb::GetControlStatusResponse) -> Card {
    let text = "Attach a penetration test or a vendor's certificate by its reference and hash.";
    let table = Table::new("Outside evidence")
        .column("Document")
        .column("Controls")
        .column("Reference")
        .column("Expires");
    let mut table = table.empty(Empty::new(icons::LuFileCheck, "No outside evidence", text));
    for document in &status.evidence {
        let path = format!("records/evidence_document/{}", segment(&document.id));
        table.push([
            html! { (ctx.anchor(&path, &document.title)) span.subtext { (document.issuer) } },
            html! { (document.controls.join(", ")) },
            html! { (document.reference) },
            html! {
                (format::date(document.expires_at_ms))
                @if document.expires_at_ms <= ctx.now_ms { " " (badge(Tone::Danger, "Expired")) }
            },
        ]);
    }
    Card::new("Outside evidence").flush(ctx.list(table).nouns("item", "items").named("evidence"))
}
