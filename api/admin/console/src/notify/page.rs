//! The task page: a destination, the alerts that it gets, and a test message before anything is saved.

use http::StatusCode;
use maud::html;
use only1mcp_design::{Card, Field, Tone, callout, icon, icons};
use only1mcp_proto::admin as pb;

use super::destination::{self, Destination};
use super::subscriptions::{Subscription, sinks};
use crate::context::Context;
use crate::page::Page;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::task::{Step, Task};

pub(super) async fn open(ctx: &Context) -> Outcome {
    let sinks = Box::pin(sinks(ctx)).await?;
    form(ctx, &sinks, &Box::pin(Subscription::all(ctx, &sinks)).await?, &Rejection::default())
}

fn is_ticked(ctx: &Context, one: &Subscription) -> bool {
    if ctx.form.iter().next().is_none() { one.is_suggested } else { !ctx.form.get(&one.field).is_empty() }
}

fn form(ctx: &Context, sinks: &[pb::SinkStatus], all: &[Subscription], rejection: &Rejection) -> Outcome {
    let choices = html! {
        div.fields { @for one in all { (Field::checkbox(&one.field, &one.label, is_ticked(ctx, one)).hint(&one.hint)) } }
    };
    let content = html! {
        (rejection.callout)
        (Card::new("Where to send").body(destination::fields(ctx, sinks, rejection)))
        (Card::new("What to send").body(choices))
        div.actions {
            button.button.primary { (icon(icons::LuSend)) "Send test message and save" }
            (ctx.link_button("alerts", "", "Cancel"))
        }
        p.muted { "Sinks for Jira, ServiceNow or a SIEM are under " (ctx.anchor("records/sink", "Advanced")) "." }
    };
    Page::new("Send alerts")
        .description("Get alerts and approval requests in chat, by email or on a pager.")
        .status(rejection.status)
        .add(html! { div.narrow { (ctx.post_form(&ctx.path, content)) } })
        .reply()
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let sinks = Box::pin(sinks(ctx)).await?;
    let all = Box::pin(Subscription::all(ctx, &sinks)).await?;
    let ticked: Vec<&Subscription> = all.iter().filter(|one| is_ticked(ctx, one)).collect();
    if ticked.is_empty() {
        let problem = callout(Tone::Danger, "Select at least one alert to send.");
        return form(ctx, &sinks, &all, &Rejection::above(StatusCode::BAD_REQUEST, problem));
    }
    let destination = Box::pin(Destination::read(ctx)).await?;
    if let Some(rejection) = Box::pin(destination.test(ctx)).await? {
        return form(ctx, &sinks, &all, &rejection);
    }
    let mut task = Task::new(ctx, "Send these alerts?");
    destination.add_to(&mut task);
    for one in ticked {
        Box::pin(one.add_to(ctx, &mut task, &destination.id)).await?;
    }
    match task.save(&[]).await? {
        Step::Saved(saved) => saved.redirect(
            ctx.url("alerts"),
            format!("The test message was delivered. The selected alerts now go to {}.", destination.id),
        ),
        Step::Confirm(page) => page.reply(),
        Step::Rejected(rejection) => form(ctx, &sinks, &all, &rejection),
    }
}
