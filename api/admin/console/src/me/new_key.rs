//! Creates a self-service key, and shows its secret once.

use maud::{Markup, html};
use only1::connect::{Endpoint, McpClient};
use only1mcp_design::{Card, Empty, Field, Tone, callout, code_block, format, icons};
use only1mcp_domain::time::HOUR_MS;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::connect;
use super::keys::{obstacle, own_keys};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::{ctl_command, panel};

const TITLE: &str = "Create a key";
/// The lifetimes to choose from, as far as the policy allows them.
const LIFETIMES: [(u64, &str); 5] =
    [(1, "1 hour"), (24, "1 day"), (7 * 24, "7 days"), (30 * 24, "30 days"), (90 * 24, "90 days")];

pub(super) async fn show(ctx: &Context) -> Outcome {
    form(ctx, None).await?.reply()
}

async fn form(ctx: &Context, error: Option<ConsoleError>) -> Result<Page, ConsoleError> {
    let own = own_keys(ctx).await?;
    let page = Page::new(TITLE)
        .parent("My keys", ctx.url("me/keys"))
        .status(error.as_ref().map(ConsoleError::status).unwrap_or_default());
    if let Some(text) = obstacle(&own) {
        let back = ctx.link_button("me/keys", "", "Back to my keys");
        return Ok(page.add(panel(Empty::new(icons::LuLock, "You cannot create a key", &text).action(back))));
    }
    let message = error.as_ref().map(ToString::to_string).unwrap_or_default();
    let problem = |field: &str, subject: &str| {
        let problem = message.strip_prefix(field).and_then(|rest| rest.strip_prefix(": "));
        problem.map(|problem| format!("{subject} {problem}.")).unwrap_or_default()
    };
    let problems =
        [problem("label", "The name"), problem("ttl", "The lifetime"), problem("tools", "Invalid pattern:")];
    let other_error = error.filter(|_| problems.iter().all(String::is_empty));
    let [label_problem, ttl_problem, tools_problem] = &problems;
    let shorter = LIFETIMES.into_iter().filter(|(hours, _)| hours * HOUR_MS < own.ttl_ms_max);
    let longest = (String::new(), format!("{} (the maximum)", format::duration(own.ttl_ms_max)));
    let lifetimes = shorter.map(|(hours, text)| (hours.to_string(), text.to_owned())).chain([longest]);
    let value = |name: &str| ctx.form.get(name);
    let fields = html! {
        @if let Some(error) = &other_error { (error.callout()) }
        (Field::text("label", "Name").required().value(value("label")).error(label_problem)
            .hint("Where you use the key, such as “Laptop” or “Nightly report”. It appears in the audit trail."))
        (Field::select("hours", "Expires after", lifetimes).value(value("hours")).error(ttl_problem))
        (Field::text("tools", "Limit to tools").code().value(value("tools")).error(tools_problem)
            .hint("Optional. Names or patterns such as github__*, separated by commas. Leave it empty for all your tools."))
        div.actions { button.button.primary { "Create key" } (ctx.link_button("me/keys", "", "Cancel")) }
        (ctl_command(&["key", "create", "--label", "Laptop"]))
    };
    Ok(page
        .description(
            "The key calls tools in your name. It cannot administer, approve, or count as a second factor.",
        )
        .add(html! { div.narrow { (Card::new("").body(ctx.post_form("me/keys/new", fields))) } }))
}

pub(super) async fn create(ctx: &Context) -> Outcome {
    // Nothing may fail between the key's creation and its display.
    let known = connect::endpoints(ctx).await?;
    let hours: u64 = match ctx.form.get("hours") {
        "" => 0,
        text => text
            .parse()
            .map_err(|_| ConsoleError::Invalid("Choose one of the offered lifetimes.".to_owned()))?,
    };
    let patterns = ctx.form.get("tools").split(',').map(str::trim).filter(|pattern| !pattern.is_empty());
    let request = pb::CreateOwnKeyRequest {
        options: Some(pb::WriteOptions { wait: true, ..ctx.write_options() }),
        label: ctx.form.get("label").to_owned(),
        ttl_ms: hours.saturating_mul(HOUR_MS),
        projects: Vec::new(),
        tools: patterns.map(str::to_owned).collect(),
    };
    match ctx.admin.call(request).await {
        Ok(created) => shown_once(ctx, &created, &known.address).reply(),
        Err(status) if only1mcp_client::error_code(&status) == "SECRET_NOT_RECOVERABLE" => {
            let text = "A key is shown only once. If you did not copy it, revoke it and create another.";
            let state = Empty::new(icons::LuKeyRound, "This key was already created", text);
            Page::new(TITLE)
                .parent("My keys", ctx.url("me/keys"))
                .add(panel(state.action(ctx.link_button("me/keys", "", "Back to my keys"))))
                .reply()
        }
        Err(status) => form(ctx, Some(status.into())).await?.reply(),
    }
}

fn shown_once(ctx: &Context, created: &pb::CreateKeyResponse, configured_address: &str) -> Page {
    let (address, warning) = connect::address(ctx, configured_address);
    let endpoint = Endpoint { address: &address, login_tenant: None, server: None };
    let key = Card::new(&visible(ctx.form.get("label"))).body(html! {
        (callout(Tone::Warning, "Copy the key now. It is not stored and cannot be shown again."))
        (code_block("Your new key", &created.key))
        @if let Some(at) = created.expires_at_ms { p.muted { "It expires on " (format::text(at, "%b %-d, %Y at %H:%M %Z")) "." } }
    });
    let clients: Markup = html! {
        (warning)
        @for client in McpClient::ALL {
            details name="client" open[client == McpClient::ClaudeCode] {
                summary { (client.title()) }
                div.stack { (connect::instructions(client, &endpoint)) }
            }
        }
    };
    Page::new("Your new key").parent("My keys", ctx.url("me/keys")).add(html! {
        div.stack.narrow {
            (key)
            (Card::new("Connect a client").body(clients))
            div.actions { (ctx.link_button("me/keys", "primary", "Done")) }
        }
    })
}
