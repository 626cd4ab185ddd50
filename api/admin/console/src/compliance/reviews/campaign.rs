//! One campaign: its progress, and the form with which a reviewer keeps or revokes grants.

use maud::{Markup, html};
use only1mcp_design::{
    Card, Empty, Field, SELECTED_FIELD, Selection, Stat, Table, Tone, badge, callout, dialog, format, icons,
    stats,
};
use only1mcp_domain::model::ReviewOutcome;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_reviews::{remedy, unused_permissions};
use only1mcp_text::visible;
use pb::decide_grants_request::Verdict;

use super::{PATH, TITLE, path_of, status_badge};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::names::foreign_actor;
use crate::page::Page;
use crate::params::{Params, segment};
use crate::reply::{Outcome, Reply};
use crate::time::last_use_of;
use crate::widgets::{PAGE_PARAM, ctl_command};

const FILTERS: [&str; 3] = ["role", "unused", "mine"];

pub(super) async fn show(ctx: &Context) -> Outcome {
    page(ctx, &ctx.query, None).await?.reply()
}

/// `view` has the filters: it is the query, or the form that was rejected with `error`.
async fn page(ctx: &Context, view: &Params, error: Option<&ConsoleError>) -> Result<Page, ConsoleError> {
    let request = pb::ListReviewItemsRequest {
        consistency: None,
        tenant: ctx.tenant.clone(),
        campaign: ctx.params.get("id").to_owned(),
        only_mine: !view.get("mine").is_empty(),
        role: view.get("role").to_owned(),
        unused_days: view.get("unused").parse().unwrap_or(0),
        page_size: WINDOW_ROWS,
        page_token: view.get(PAGE_PARAM).to_owned(),
    };
    let found = ctx.admin.call_once(request).await?;
    let info = found.campaign.clone().unwrap_or_default();
    let campaign = info.campaign.clone().unwrap_or_default();
    let path = path_of(&campaign.id);
    let mut page = Page::new(&campaign.title)
        .parent(TITLE, ctx.url(PATH))
        .badge(status_badge(&info))
        .description(html! {
            "Grants as of " (format::date(campaign.opened_at_ms)) ". Deadline: " (format::time(campaign.deadline_ms)) "."
        })
        .action(ctx.link_button(&format!("{path}/report"), "", "Report"));
    if let Some(error) = error {
        page = page.status(error.status()).add(error.callout());
    }
    page = page.add(progress(&info, &campaign));
    if info.status != "open" {
        return Ok(page);
    }
    let effect = html! {
        p { "Pending grants stay, and are recorded as not reviewed. A campaign cannot be reopened." }
        (Field::text("reason", "Reason"))
    };
    page =
        page.action(ctx.confirm(&format!("{path}/close"), "", "Close early", "Close this campaign?", effect));
    if campaign.revoke_unreviewed {
        page = page.add(callout(Tone::Warning, "Grants that nobody reviews by the deadline are revoked."));
    }
    let periods =
        [("", "Any time"), ("30", "Not in 30 days"), ("90", "Not in 90 days"), ("365", "Not in a year")];
    let filters = ctx.filters(html! {
        (Field::text("role", "Role").value(view.get("role")))
        (Field::select("unused", "Used", periods).value(view.get("unused")))
        @if info.pending_for_caller > 0 { (Field::checkbox("mine", "Only for me", !view.get("mine").is_empty())) }
    });
    Ok(page
        .add(awaited(ctx, &found.awaited))
        .add(filters)
        .add(ctx.post_form(&path, form(ctx, view, &campaign, &found))))
}

fn awaited(ctx: &Context, reviewers: &[pb::AwaitedReviewer]) -> Markup {
    let mut table = Table::new("Reviewers").column("Reviewer").number("Undecided grants");
    for reviewer in reviewers {
        let name = match reviewer.principal.as_str() {
            "" => {
                html! { (badge(Tone::Warning, "Nobody")) span.subtext { "Add a reviewer to the review. People cannot review their own grants." } }
            }
            id => ctx.anchor(&format!("people/{}", segment(id)), html! { bdi { (visible(&reviewer.name)) } }),
        };
        table.push([name, html! { (format::count(reviewer.pending)) }]);
    }
    let card = Card::new("Waiting for").note("Any one of a grant's reviewers can decide on it.");
    html! { @if !reviewers.is_empty() { (card.flush(ctx.list(table).named("reviewers"))) } }
}

fn progress(info: &pb::CampaignInfo, campaign: &m::ReviewCampaign) -> Markup {
    let count = |outcome: ReviewOutcome| campaign.outcomes.get(outcome.name()).copied().unwrap_or(0);
    let figures = match info.status.as_str() {
        "open" => [("Waiting for you", info.pending_for_caller), ("Pending in total", info.pending)],
        _ => [("Grants", campaign.grants), ("Not reviewed", count(ReviewOutcome::NotReviewed))],
    };
    let revoked = count(ReviewOutcome::Revoked) + count(ReviewOutcome::AutoRevoked);
    let all = figures.into_iter().chain([("Kept", count(ReviewOutcome::Kept)), ("Revoked", revoked)]);
    stats(all.map(|(label, number)| Stat::new(label, format::count(number))))
}

fn form(
    ctx: &Context,
    view: &Params,
    campaign: &m::ReviewCampaign,
    found: &pb::ListReviewItemsResponse,
) -> Markup {
    let empty = Empty::new(
        icons::LuCircleCheck,
        "Nothing to review",
        "No matching grant is waiting for your review.",
    );
    let mut table = Table::new("Pending grants")
        .column("Holder")
        .column("Role")
        .column("Granted by")
        .column("Last use")
        .column("Never used")
        .empty(empty);
    for item in &found.items {
        let is_checked = view.iter().any(|field| field == (SELECTED_FIELD, item.grant.as_str()));
        let label = format!("{} of {}", item.role, item.principal_name);
        if item.may_decide {
            table
                .push_selectable(Selection { value: &item.grant, label: &label, is_checked }, row(ctx, item));
        } else {
            table.push(row(ctx, item));
        }
    }
    let decides = found.items.iter().any(|item| item.may_decide);
    let command = ["compliance", "review", "pending", campaign.id.as_str(), "--tenant", ctx.tenant.as_str()];
    let mut card = Card::new("Pending grants")
        .flush(ctx.list(table).nouns("grant", "grants").next(&found.next_page_token));
    if decides {
        card = card.body(decision_controls(view));
    }
    html! {
        // The first button is the one that Enter presses. A decision must be chosen.
        button disabled hidden { "Choose a decision" }
        @for name in FILTERS { input type="hidden" name=(name) value=(view.get(name)); }
        (card)
        (ctl_command(&command))
    }
}

fn decision_controls(view: &Params) -> Markup {
    const DIALOG: &str = "confirm-revoke";
    let confirmation = html! {
        div.stack {
            p { "Their holders lose this access at once. Only an administrator can grant it again." }
            div.actions {
                button.button type="button" command="close" commandfor=(DIALOG) { "Cancel" }
                button.button.primary.danger name="decision" value="revoke" { "Revoke" }
            }
        }
    };
    html! {
        (Field::text("reason", "Comment").value(view.get("reason")).hint("Optional. The audit trail keeps it. Decisions are final."))
        div.actions {
            button.button.danger type="button" command="show-modal" commandfor=(DIALOG) { "Revoke selected" }
            button.button.primary name="decision" value="keep" { "Keep selected" }
        }
        (dialog(DIALOG, "Revoke the selected grants?", confirmation))
    }
}

fn row(ctx: &Context, item: &pb::ReviewItem) -> [Markup; 5] {
    let usage = item.usage.clone().unwrap_or_default();
    [
        html! {
            bdi { (visible(&item.principal_name)) }
            @if item.principal_kind == "service" { " " (badge(Tone::Neutral, "Service")) }
            @if !item.has_reviewer { " " (badge(Tone::Warning, "No reviewer")) }
            @if item.principal != item.principal_name { span.subtext { (item.principal) } }
            @if !item.team.is_empty() { span.subtext { "Team " (visible(&item.team)) } }
        },
        html! {
            (item.role)
            @for note in [item.role_description.clone(), remedy(item)] {
                @if !note.is_empty() { span.subtext { (note) } }
            }
            @if item.role_in_rules { span.subtext { "A rule names this role, so it may matter without being used." } }
        },
        html! { bdi { (visible(&foreign_actor(&item.granted_by_name))) } span.subtext { (format::date(item.granted_at_ms)) } },
        last_use_of(&usage, ctx.now_ms),
        html! { @for permission in unused_permissions(&usage) { span.subtext { (visible(&permission)) } } },
    ]
}

pub(super) async fn decide(ctx: &Context) -> Outcome {
    match Box::pin(send_decision(ctx)).await {
        Ok(notice) => {
            let filters = FILTERS.map(|name| (name, ctx.form.get(name)));
            Reply::redirect(ctx.url_with(&ctx.path, &filters), notice)
        }
        Err(error) => Box::pin(page(ctx, &ctx.form, Some(&error))).await?.reply(),
    }
}

/// Returns the confirmation.
async fn send_decision(ctx: &Context) -> Result<String, ConsoleError> {
    let selected = ctx.form.iter().filter(|(name, _)| *name == SELECTED_FIELD);
    let grants: Vec<String> = selected.map(|(_, id)| id.to_owned()).collect();
    let (verdict, verb) = match ctx.form.get("decision") {
        "keep" if !grants.is_empty() => (Verdict::Keep, "kept"),
        "revoke" if !grants.is_empty() => (Verdict::Revoke, "revoked"),
        _ => {
            return Err(ConsoleError::Invalid(
                "Select at least one grant, and then keep or revoke it.".to_owned(),
            ));
        }
    };
    let mut notice = format!("You {verb} {}.", format::quantity(grants.len() as u64, "grant", "grants"));
    let request = pb::DecideGrantsRequest {
        options: Some(pb::WriteOptions { wait: verdict == Verdict::Revoke, ..ctx.write_options() }),
        tenant: ctx.tenant.clone(),
        campaign: ctx.params.get("id").to_owned(),
        verdict: verdict.into(),
        grants,
        reason: ctx.form.get("reason").to_owned(),
    };
    if !ctx.admin.call(request).await?.managed.is_empty() {
        notice.push_str(" Roles from an identity provider or a file return unless an administrator removes them there too.");
    }
    Ok(notice)
}

pub(super) async fn close(ctx: &Context) -> Outcome {
    let request = pb::CloseCampaignRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        campaign: ctx.params.get("id").to_owned(),
        reason: ctx.form.get("reason").to_owned(),
    };
    ctx.admin.call(request.clone()).await?;
    Reply::redirect(ctx.url(&path_of(&request.campaign)), "The campaign has ended.")
}
