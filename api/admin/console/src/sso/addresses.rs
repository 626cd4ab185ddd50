//! The gateway's address, and the URLs that an administrator enters at the identity provider.

use maud::{Markup, html};
use only1mcp_design::{Field, icon, icons};
use only1mcp_proto::model as m;

use crate::context::Context;
use crate::rejection::Rejection;

/// Returns where browsers reach the gateway; empty if that is unknown. A login page offers only the providers of its own
/// address, so that of the existing ones comes first.
pub(crate) fn default_address(ctx: &Context) -> String {
    let options = ctx.logins.options(&ctx.tenant);
    let of_provider = options.providers.into_iter().next().map(|provider| provider.address);
    let of_domain = options.custom_domain.map(|domain| format!("https://{domain}"));
    of_provider
        .or(of_domain)
        .or_else(|| ctx.gateway_origin.clone())
        .or_else(|| ctx.port.http_origin())
        .unwrap_or_default()
}

pub(crate) fn address_field() -> Field {
    Field::input("url", "address", "Gateway address")
        .placeholder("https://mcp.example.com")
        .hint("Where people's browsers reach the gateway.")
}

/// Returns the origin of the submitted address.
pub(crate) fn read_address(ctx: &Context) -> Result<String, Rejection> {
    let url =
        url::Url::parse(ctx.form.get("address")).ok().filter(|url| ["http", "https"].contains(&url.scheme()));
    url.map(|url| url.origin().ascii_serialization())
        .ok_or_else(|| Rejection::at("address", "Enter the gateway's URL, such as https://mcp.example.com."))
}

/// Empty for the types that redirect nobody. In a form, `sso.js` updates the URLs from the fields.
pub(super) fn urls(ctx: &Context, provider: &m::Provider) -> Markup {
    let address = if provider.address.is_empty() { "https://GATEWAY" } else { provider.address.as_str() };
    let id = if provider.id.is_empty() { "ID" } else { provider.id.as_str() };
    let own = |path: &str| format!("{{address}}/t/{}{path}", ctx.tenant);
    let row = |label: &str, template: String| {
        html! {
            div {
                p.field-label { (label) }
                div.sso-url {
                    code data-sso-url=(template) { (template.replace("{address}", address).replace("{id}", id)) }
                    button.icon-button type="button" data-copy aria-label={ "Copy " (label) } title="Copy" { (icon(icons::LuCopy)) }
                }
            }
        }
    };
    match provider.r#type.as_str() {
        "saml" => html! {
            (row("Assertion consumer service (ACS) URL", own("/login/{id}")))
            (row("Entity ID (audience)", if provider.entity_id.is_empty() { own("") } else { provider.entity_id.clone() }))
            (row("Gateway metadata, once saved", own("/saml/{id}")))
        },
        "" | "oidc" | "oauth2" => html! {
            (row("Redirect URI", own("/login/{id}")))
            @if provider.r#type != "oauth2" && !["github", "google"].contains(&provider.preset.as_str()) {
                details {
                    summary { "Logout URIs (optional)" }
                    div.stack { (row("After logout", own("/account"))) (row("Back-channel logout", own("/logout/{id}"))) }
                }
            }
        },
        _ => Markup::default(),
    }
}
