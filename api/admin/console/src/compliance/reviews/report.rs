//! A campaign's report, as a page or, with the parameter `format`, as a file.

use axum::body::Body;
use maud::html;
use only1mcp_design::{Card, Empty, Stat, Table, Tone, badge, callout, format, icon, icons, stats};
use only1mcp_domain::model::ReviewOutcome;
use only1mcp_proto::admin as pb;
use only1mcp_reviews::{is_conclusive, outcome_label, remedy};
use only1mcp_text::visible;

use super::{PATH, TITLE, path_of};
use crate::context::Context;
use crate::page::Page;
use crate::reply::{Outcome, Reply};
use crate::widgets::ctl_command;

/// Each with its media type.
const FORMATS: [(&str, &str); 3] =
    [("pdf", "application/pdf"), ("html", "text/html; charset=utf-8"), ("csv", "text/csv; charset=utf-8")];

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (id, wanted) = (ctx.params.get("id"), ctx.query.get("format"));
    let request = pb::ReportCampaignRequest {
        tenant: ctx.tenant.clone(),
        campaign: id.to_owned(),
        format: wanted.to_owned(),
    };
    let (report, file) = Box::pin(ctx.admin.campaign_report(request, |_| ())).await?;
    if let Some((extension, content_type)) = FORMATS.into_iter().find(|(name, _)| *name == wanted) {
        return Ok(Reply::Download {
            file_name: format!("{id}.{extension}"),
            content_type,
            body: Body::from(file),
        });
    }
    let campaign = report.campaign.clone().unwrap_or_default();
    let count = |outcome: ReviewOutcome| campaign.outcomes.get(outcome.name()).copied().unwrap_or(0);
    let outcomes = ReviewOutcome::ALL.iter().copied().filter(|outcome| count(*outcome) > 0);
    let figures = outcomes.map(|outcome| Stat::new(outcome_label(outcome), format::count(count(outcome))));
    let tone = match (report.used_grants, is_conclusive(&report)) {
        (0, true) => Tone::Success,
        (0, false) => Tone::Warning,
        _ => Tone::Danger,
    };
    let downloads = html! {
        @for (name, _) in FORMATS {
            a.button href=(ctx.here_with(&[("format", name)])) download { (icon(icons::LuDownload)) (name.to_uppercase()) }
        }
    };
    Page::new(if campaign.closed_at_ms > 0 { "Closing report" } else { "Interim report" })
        .parent(TITLE, ctx.url(PATH))
        .parent(&campaign.title, ctx.url(&path_of(id)))
        .description("The files list every grant with its use and its outcome.")
        .action(downloads)
        .add(callout(tone, html! { (report.finding) @for gap in &report.gaps { " " (gap) } }))
        .add(stats(std::iter::once(Stat::new("Grants", format::count(campaign.grants))).chain(figures)))
        .add(revoked_card(ctx, &report))
        .add(ctl_command(&["compliance", "review", "report", id, "--tenant", &ctx.tenant]))
        .reply()
}

fn revoked_card(ctx: &Context, report: &pb::CampaignReport) -> Card {
    let mut table = Table::new("Revoked grants")
        .column("Holder")
        .column("Role")
        .column("Revoked")
        .number("Calls afterward")
        .column("Follow-up")
        .empty(Empty::new(icons::LuUserCheck, "No revocations", "This campaign has revoked no grant."));
    for item in &report.revoked {
        let by = if item.reviewer.is_empty() {
            "Not reviewed by the deadline"
        } else {
            item.reviewer_name.as_str()
        };
        table.push([
            html! { bdi title=(item.principal) { (visible(&item.principal_name)) } },
            html! { (item.role) },
            html! {
                (ctx.anchor(&format!("audit/events/{}", item.audit_index), format::time(item.decided_at_ms)))
                span.subtext { bdi { (visible(by)) } }
                @if !item.reason.is_empty() { span.subtext { (visible(&item.reason)) } }
            },
            html! { (format::count(item.calls_after)) },
            html! {
                @if item.used_again { (badge(Tone::Danger, "Restored and used")) " " }
                @if item.holds_role_now { (badge(Tone::Warning, "Holds this role now")) " " }
                (remedy(item))
            },
        ]);
    }
    Card::new("Revoked grants").note("Up to 1,000, those that need attention first.").flush(table)
}
