//! The configuration to copy into an MCP client.

use maud::{Markup, html};
use only1::connect::{Endpoint, McpClient, origin};
use only1mcp_design::{Card, Field, Tone, callout, code_block, copyable, facts};
use only1mcp_proto::admin as pb;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::reply::Outcome;
use crate::text::with_code;
use crate::widgets::ctl_command;

/// Stands for the gateway's address where none is known.
const PLACEHOLDER: &str = "https://GATEWAY";

pub(super) async fn endpoints(ctx: &Context) -> Result<pb::GetOwnEndpointsResponse, ConsoleError> {
    Ok(ctx.admin.call(pb::GetOwnEndpointsRequest::default()).await?)
}

/// Returns the address for clients, and a warning if none is known.
pub(super) fn address(ctx: &Context, configured: &str) -> (String, Markup) {
    if let Ok(address) = origin(configured) {
        return (address, Markup::default());
    }
    match ctx.gateway_origin.as_deref().map(origin) {
        Some(Ok(address)) => (address, Markup::default()),
        Some(Err(_)) | None => {
            let warning = html! {
                "No public address is configured. Replace " code { (PLACEHOLDER) }
                " with the gateway's address, which an administrator can give you."
            };
            (PLACEHOLDER.to_owned(), callout(Tone::Warning, warning))
        }
    }
}

/// The instructions for one client.
pub(super) fn instructions(client: McpClient, endpoint: &Endpoint<'_>) -> Markup {
    let advice = client.advice(endpoint.login_tenant.is_some());
    html! {
        p { (with_code(&advice)) }
        (code_block(&format!("Configuration of {}", client.title()), &client.block(endpoint)))
    }
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let known = endpoints(ctx).await?;
    let client = McpClient::parse(ctx.query.get("client")).unwrap_or(McpClient::ClaudeCode);
    let can_log_in = !known.login_address.is_empty();
    let login = can_log_in && ctx.query.get("auth") != "key";
    let server =
        known.virtual_servers.iter().map(|one| one.id.as_str()).find(|id| *id == ctx.query.get("server"));
    let (address, warning) = address(ctx, if login { &known.login_address } else { &known.address });
    let endpoint = Endpoint { address: &address, login_tenant: login.then_some(ctx.tenant.as_str()), server };

    let servers = known.virtual_servers.iter().map(|one| {
        (one.id.as_str(), if one.title.is_empty() { one.id.as_str() } else { one.title.as_str() })
    });
    let choices = html! {
        (Field::select("client", "Client", McpClient::ALL.map(|one| (one.id(), one.title()))).value(client.id()))
        @if can_log_in {
            (Field::select("auth", "Authentication", [("", "Log in with a browser"), ("key", "API key")]).value(ctx.query.get("auth")))
        }
        @if !known.virtual_servers.is_empty() {
            (Field::select("server", "Tools", [("", "All my tools")].into_iter().chain(servers)).value(server.unwrap_or_default()))
        }
    };
    let mut arguments = vec!["connect", client.id(), "--address", &address];
    arguments.extend(endpoint.login_tenant.into_iter().flat_map(|tenant| ["--tenant", tenant, "--login"]));
    arguments.extend(server.into_iter().flat_map(|id| ["--server", id]));
    let setup = Card::new(client.title()).body(html! {
        (instructions(client, &endpoint))
        @if !login { p.muted { "You can find and create keys under " (ctx.anchor("me/keys", "My keys")) "." } }
        (ctl_command(&arguments))
    });
    let authentication = match login {
        true => html! { "OAuth; the client opens a browser" },
        false => html! { code { "Authorization: Bearer YOUR-KEY" } },
    };
    let other = Card::new("Any other client").body(facts([
        ("URL", copyable(&endpoint.url())),
        ("Transport", html! { "Streamable HTTP" }),
        ("Authentication", authentication),
    ]));
    Page::new("Connect a client")
        .description("Give your editor or agent the tools that your roles allow.")
        .add(crate::start_page::pointer(ctx))
        .add(ctx.filters(choices))
        .add(html! { div.stack.narrow { (warning) (setup) (other) } })
        .reply()
}
