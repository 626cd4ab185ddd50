//! Creates an API key for an account, and shows its secret once.

use maud::html;
use only1mcp_design::{Card, Field, Tone, callout, code_block, format};
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;

use super::person;
use crate::context::Context;
use crate::names::Names;
use crate::page::Page;
use crate::params::Params;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::widgets::ctl_command;

/// In days. The first is the default.
const LIFETIMES: [(&str, &str); 5] =
    [("90", "90 days"), ("7", "7 days"), ("30", "30 days"), ("365", "1 year"), ("0", "Never")];

const FINAL_DATES: [(&str, &str); 5] =
    [("0", "Never"), ("7", "7 days"), ("30", "30 days"), ("90", "90 days"), ("365", "1 year")];

/// Returns the items of a field that lists them with commas.
pub(super) fn comma_list(form: &Params, field: &str) -> Vec<String> {
    form.get(field).split(',').map(str::trim).filter(|item| !item.is_empty()).map(str::to_owned).collect()
}

async fn frame(ctx: &Context, title: &str) -> Page {
    let id = ctx.params.get("id");
    let names = Names::load(ctx, [id.to_owned()].into()).await;
    let name = only1mcp_text::visible(names.text(id));
    let description =
        html! { "Whoever has this key acts as " strong { bdi { (name) } } ", with the same roles." };
    person::child_page(ctx, (id, &name), title).description(description)
}

async fn form(ctx: &Context, rejection: &Rejection) -> Outcome {
    let (id, value) = (ctx.params.get("id"), |name| ctx.form.get(name));
    let fields = html! {
        (rejection.callout)
        (Field::text("label", "Name").value(value("label")).error(rejection.error("label")).required()
            .hint("Where the key is used, such as “CI pipeline”."))
        (Field::select("days", "Expires after", LIFETIMES).value(value("days")).error(rejection.error("days")))
        (Field::select("final_days", "Rotation ends after", FINAL_DATES).value(value("final_days")).error(rejection.error("final_days"))
            .hint("A key can replace itself by one with the same lifetime. No replacement lasts beyond this."))
        (Field::text("tools", "Limit to tools").value(value("tools")).error(rejection.error("tools")).code()
            .hint("Optional. Names or patterns such as github__*, separated by commas. Such a key cannot administer."))
        div.actions { button.button.primary { "Create key" } (ctx.link_button(&person::path(id), "", "Cancel")) }
        (ctl_command(&["key", "create", "--tenant", &ctx.tenant, "--principal", id, "--ttl", "90d"]))
    };
    let card = Card::new("").body(ctx.post_form(&format!("{}/new-key", person::path(id)), fields));
    frame(ctx, "Create an API key")
        .await
        .status(rejection.status)
        .add(html! { div.narrow { (card) } })
        .reply()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    form(ctx, &Rejection::default()).await
}

pub(super) async fn submit(ctx: &Context) -> Outcome {
    let Ok(days) = ctx.form.get("days").parse::<u16>() else {
        return form(ctx, &Rejection::at("days", "Choose one of the lifetimes.")).await;
    };
    let Ok(final_days) =
        Some(ctx.form.get("final_days")).filter(|days| !days.is_empty()).map_or(Ok(0), str::parse::<u16>)
    else {
        return form(ctx, &Rejection::at("final_days", "Choose one of the durations.")).await;
    };
    let id = ctx.params.get("id");
    let request = pb::CreateKeyRequest {
        // The key is valid on every node by the time it is shown.
        options: Some(pb::WriteOptions { wait: true, ..ctx.write_options() }),
        tenant: ctx.tenant.clone(),
        principal: id.to_owned(),
        label: ctx.form.get("label").to_owned(),
        ttl_ms: u64::from(days) * DAY_MS,
        renewable_for_ms: u64::from(final_days) * DAY_MS,
        tools: comma_list(&ctx.form, "tools"),
        ..Default::default()
    };
    let created = match ctx.admin.call(request).await {
        Ok(created) => created,
        Err(status) => {
            return form(ctx, &Rejection::of(status, &[("label", "label"), ("tools", "tools")])?).await;
        }
    };
    let card = Card::new("").body(html! {
        (callout(Tone::Warning, "Copy the key now. It is not stored and cannot be shown again."))
        (code_block("The new key", &created.key))
        @if let Some(result) = &created.result { (crate::task::warnings(&result.warnings)) }
        @if let Some(at) = created.expires_at_ms { p.muted { "It expires on " (format::text(at, "%b %-d, %Y at %H:%M %Z")) "." } }
        div.actions { (ctx.link_button(&person::path(id), "primary", "Done")) }
    });
    frame(ctx, "API key created").await.add(html! { div.narrow { (card) } }).reply()
}
