//! The page of one provider: its models, and what is left to do before the first call.

use maud::{Markup, html};
use only1mcp_client::models::{Provider, SyncOptions, Synced};
use only1mcp_design::{Tone, badge, callout, format};
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::{add, import, models_table};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::params::segment;
use crate::rejection::Rejection;
use crate::reply::{Outcome, Reply};
use crate::text::{as_sentence, with_code};
use crate::upstreams;
use crate::widgets::{ctl_command, panel};

pub(crate) fn path(id: &str) -> String {
    format!("models/{}", segment(id))
}

pub(super) async fn load(ctx: &Context) -> Result<Box<Provider>, ConsoleError> {
    Ok(Box::new(Box::pin(ctx.admin.model_provider_with_health(&ctx.tenant, ctx.params.get("id"))).await?))
}

pub(super) fn unpriced(provider: &Provider) -> u64 {
    provider.rows().iter().filter(|row| row.price.is_none()).count() as u64
}

pub(super) fn summary(provider: &Provider) -> String {
    let kind = format!("{}. APIs: {}.", add::preset_title(provider.preset()), provider.apis().join(", "));
    match provider.upstream.description.as_str() {
        "" => kind,
        text => format!("{} {kind}", as_sentence(&visible(text))),
    }
}

pub(super) fn badges(ctx: &Context, provider: &Provider) -> Markup {
    let unpriced = unpriced(provider);
    html! {
        @if !provider.upstream.enabled { (badge(Tone::Neutral, "Disabled")) }
        @if provider.upstream.tenant != ctx.tenant { (badge(Tone::Neutral, "Shared")) }
        @if unpriced > 0 { (badge(Tone::Warning, &format!("{unpriced} unpriced"))) }
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    page(ctx, &*load(ctx).await?, Markup::default(), &Rejection::default())
}

/// `rejection` is that of the form for prices.
pub(super) fn page(ctx: &Context, provider: &Provider, notice: Markup, rejection: &Rejection) -> Outcome {
    let id = provider.upstream.id.as_str();
    let effect = html! {
        p { "This tests the model provider and declares every model that it lists. Whoever may use all its models can use the new ones at once." }
        (ctl_command(&["model", "provider", "sync", id, "--all", "--tenant", &ctx.tenant]))
    };
    let buttons = html! {
        @if let Some(url) = ctx.link("costs", &[("upstream", id), ("by", "model")]) { a.button href=(url) { "Spend" } }
        @if provider.may_change && provider.upstream.tenant == ctx.tenant {
            (ctx.confirm(&path(id), "", "Discover models", &format!("Discover the models of {id}?"), effect))
            (upstreams::token_button(ctx, &provider.upstream))
        }
        (ctx.link_button(&upstreams::path(id), "", "Settings"))
        @if let Some(url) = ctx.link("tools", &[("upstream", id)]) { a.button href=(url) { "Who has access" } }
    };
    Page::new(id)
        .status(rejection.status)
        .parent("Model providers", ctx.url("models"))
        .badge(badges(ctx, provider))
        .description(summary(provider))
        .action(buttons)
        .add(notice)
        .add(import::card(ctx, provider, rejection))
        .add(panel(models_table(ctx, id, &provider.rows())))
        .reply()
}

pub(super) async fn discover(ctx: &Context) -> Outcome {
    let synced = sync(ctx, ctx.params.get("id"), true).await?;
    match failure(&synced) {
        Some(problem) => page(ctx, &synced.provider, callout(Tone::Danger, problem), &Rejection::default()),
        None => report_success(ctx, &synced),
    }
}

/// Tests a provider. Its listed models are declared with `all`, or if it has none.
pub(super) async fn sync(ctx: &Context, id: &str, all: bool) -> Result<Box<Synced>, ConsoleError> {
    let options = SyncOptions { all, ..SyncOptions::default() };
    let write = || Some(ctx.write_options());
    Ok(Box::new(Box::pin(ctx.admin.sync_model_provider(&ctx.tenant, id, &options, write)).await?))
}

pub(super) fn failure(synced: &Synced) -> Option<Markup> {
    let pb::TryUpstreamResponse { error, advice, .. } = synced.test.as_ref().filter(|test| !test.works)?;
    Some(html! {
        strong { "The test failed. " } "The model provider " (crate::advice::plain(&visible(error))) ". " (with_code(&as_sentence(&crate::advice::plain(advice))))
    })
}

pub(super) fn report_success(ctx: &Context, Synced { provider, written, .. }: &Synced) -> Outcome {
    let (id, count) = (&provider.upstream.id, provider.declared().len() as u64);
    let (models, priced) =
        (format::quantity(count, "model", "models"), count.saturating_sub(unpriced(provider)));
    Reply::written(
        written.clone(),
        ctx.url(&path(id)),
        format!("The connection works. {id} has {models}, {priced} with a price."),
    )
}
