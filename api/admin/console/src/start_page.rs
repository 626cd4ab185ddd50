//! Points to the tenant's page for developers, which the public port serves.

use maud::{Markup, html};
use only1mcp_design::copyable;

use crate::context::Context;

/// Has a placeholder for the host if no address of the gateway is known.
pub(crate) fn url(ctx: &Context) -> String {
    let configured = ctx.logins.public_address(&ctx.tenant);
    let origin = configured.or_else(|| ctx.gateway_origin.clone()).or_else(|| ctx.port.http_origin());
    format!("{}/t/{}/start", origin.as_deref().unwrap_or("https://GATEWAY"), ctx.tenant)
}

pub(crate) fn pointer(ctx: &Context) -> Markup {
    html! { p.muted { "The page for developers sets up a computer's agents in three commands: " (copyable(&url(ctx))) } }
}
