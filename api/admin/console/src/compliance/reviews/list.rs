//! The list of campaigns, and the reviews that open them.

use maud::html;
use only1mcp_design::{Card, Empty, Table, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;

use super::{PATH, TITLE, path_of, status_badge};
use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::panel;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::ListCampaignsRequest { consistency: None, tenant: ctx.tenant.clone() };
    let found = ctx.admin.call_once(request).await?;
    let empty = Empty::new(
        icons::LuUserCheck,
        "No campaigns yet",
        "A campaign appears here when its review opens it.",
    );
    let mut table = Table::new("Campaigns")
        .column("Campaign")
        .column("Status")
        .column("Deadline")
        .number("Grants")
        .number("Pending")
        .number("For you")
        .actions()
        .empty(empty);
    for info in &found.campaigns {
        let Some(campaign) = &info.campaign else { continue };
        let path = path_of(&campaign.id);
        table.push([
            html! { (ctx.anchor(&path, &campaign.title)) span.subtext { (campaign.id) } },
            status_badge(info),
            format::relative(campaign.deadline_ms, ctx.now_ms),
            html! { (format::count(campaign.grants)) },
            html! { (format::count(info.pending)) },
            html! { (format::count(info.pending_for_caller)) },
            html! {
                @if info.pending_for_caller > 0 { (ctx.link_button(&path, "small", "Review")) }
                (ctx.link_button(&format!("{path}/report"), "small", "Report"))
            },
        ]);
    }
    let page = Page::new(TITLE)
        .description("Reviewers confirm or revoke each grant before a deadline.")
        .action(ctx.advanced("access_review", ""))
        .add(panel(ctx.list(table).nouns("campaign", "campaigns")));
    if found.reviews.is_empty() { page.reply() } else { page.add(reviews_card(ctx, &found.reviews)).reply() }
}

fn reviews_card(ctx: &Context, reviews: &[m::AccessReview]) -> Card {
    let mut table = Table::new("Reviews").column("Review").column("Roles").column("Next campaign").actions();
    for review in reviews {
        let name = if review.title.is_empty() { &review.id } else { &review.title };
        let effect = html! {
            input type="hidden" name="review" value=(review.id);
            p { "The current grants are frozen, and the reviewers can decide on them until the deadline." }
            @if review.revoke_unreviewed { p { "Grants that nobody reviews by then are revoked." } }
        };
        table.push([
            ctx.anchor(&format!("records/access_review/{}", segment(&review.id)), name),
            html! { @if review.roles.is_empty() { "All" } @else { (review.roles.join(", ")) } },
            html! { @if review.next_at_ms > 0 { (format::date(review.next_at_ms)) } @else { "On demand" } },
            ctx.confirm(PATH, "small", "Start now", &format!("Start a campaign of {name}?"), effect),
        ]);
    }
    Card::new("Reviews").flush(ctx.list(table).nouns("review", "reviews").named("reviews"))
}

pub(super) async fn start(ctx: &Context) -> Outcome {
    let request = pb::StartCampaignRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        review: ctx.form.get("review").to_owned(),
    };
    let campaign = ctx.admin.call(request).await?.campaign;
    let path = campaign.map_or_else(|| PATH.to_owned(), |campaign| path_of(&campaign.id));
    Reply::redirect(ctx.url(&path), "The campaign has opened.")
}
