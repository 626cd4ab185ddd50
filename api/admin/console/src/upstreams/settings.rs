//! An upstream's settings. The API returns no secrets, and shortens the address for those who may not change it.

use maud::{Markup, html};
use only1mcp_client::import::{masked_address, masked_command};
use only1mcp_design::{Card, code_block, facts, format};
use only1mcp_proto::model::{self, SessionMode, transport::Kind};
use only1mcp_text::visible;

use super::detail::Subject;
use crate::context::Context;

pub(super) fn names<'a>(names: impl Iterator<Item = &'a String>) -> Markup {
    html! { @for (index, name) in names.enumerate() { @if index > 0 { ", " } code { (visible(name)) } } }
}

/// Returns the URL or the command, and the other settings of the transport.
fn transport(upstream: &model::Upstream) -> (Markup, Vec<(&'static str, Markup)>) {
    match upstream.transport.as_ref().and_then(|transport| transport.kind.as_ref()) {
        Some(Kind::Http(http)) => {
            let kind = match &upstream.models {
                Some(provider) => format!("Model provider ({})", provider.preset),
                None if upstream.openapi.is_empty() => "MCP over HTTP".to_owned(),
                None => "OpenAPI".to_owned(),
            };
            let headers = names(upstream.headers.iter().map(|header| &header.name));
            (
                code_block("URL", &visible(&masked_address(&http.url))),
                vec![("Type", html! { (kind) }), ("Secret headers", headers)],
            )
        }
        Some(Kind::Stdio(stdio)) => {
            let variables = names(stdio.env.iter().map(|variable| &variable.name));
            (
                code_block("Command", &visible(&masked_command(&stdio.command, &stdio.args))),
                vec![("Type", html! { "Process on each node" }), ("Variables", variables)],
            )
        }
        None => Default::default(),
    }
}

fn tls_summary(tls: &model::UpstreamTls) -> String {
    let parts = [
        (!tls.certificate_authority.is_empty()).then_some("Own CA"),
        (!tls.pins.is_empty()).then_some("Pinned certificate"),
        (!tls.client_certificate.is_empty()).then_some("Client certificate"),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(", ")
}

pub(super) fn card(ctx: &Context, subject: &Subject) -> Card {
    let upstream = &subject.upstream;
    let sessions = match upstream.session_mode() {
        _ if upstream.models.is_some() => "",
        SessionMode::SharedStateless => "One for all clients",
        SessionMode::PerSession | SessionMode::Unspecified if upstream.stateful => "One per client, stateful",
        SessionMode::PerSession | SessionMode::Unspecified => "One per client",
    };
    let oauth = upstream.oauth.as_ref().map(|oauth| match oauth.flow.as_str() {
        "login" => "Each person logs in",
        "personal_key" => "None: each person enters an API key",
        "token_exchange" => "Token exchange",
        _ => "Client credentials",
    });
    let common = [
        ("OAuth", html! { (oauth.unwrap_or_default()) }),
        ("Further URLs", names(upstream.replicas.iter())),
        ("TLS", html! { (upstream.tls.as_deref().map(tls_summary).unwrap_or_default()) }),
        ("Forwards", names(upstream.forward_headers.iter())),
        (
            "Identity in",
            html! { @if !upstream.identity_header.is_empty() { code { (upstream.identity_header) } } },
        ),
        ("Environment", html! { (upstream.environment) }),
        ("Sessions", html! { (sessions) }),
        (
            "Concurrency",
            html! { (format::count(upstream.concurrency_max)) " calls per node" @if !upstream.replicas.is_empty() { " and replica" } },
        ),
        ("Call timeout", html! { (format::duration(upstream.call_timeout_ms)) }),
        (
            "Idle timeout",
            html! { @if upstream.silence_timeout_ms > 0 { (format::duration(upstream.silence_timeout_ms)) } },
        ),
        (
            "Tool changes",
            html! { @if subject.record.pinned { "Need approval" } @else if upstream.models.is_none() { "Take effect without review" } },
        ),
        ("Last changed", format::relative(upstream.updated_at_ms, ctx.now_ms)),
    ];
    let (address, own) = transport(upstream);
    Card::new("Settings").body(html! { (address) (facts(own.into_iter().chain(common))) })
}
