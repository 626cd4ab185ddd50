//! An upstream's settings. The API returns no secrets, and shortens the address for those who may not change it.

use maud::{Markup, html};
use only1mcp_design::{Card, facts, format};
use only1mcp_proto::model::{self, SessionMode, transport::Kind};
use only1mcp_text::visible;

use super::detail::Subject;
use crate::visit::Visit;

fn names<'a>(names: impl Iterator<Item = &'a String>) -> Markup {
    html! { @for (index, name) in names.enumerate() { @if index > 0 { ", " } code { (visible(name)) } } }
}

fn transport(upstream: &model::Upstream) -> Vec<(&'static str, Markup)> {
    match upstream.transport.as_ref().and_then(|transport| transport.kind.as_ref()) {
        Some(Kind::Http(http)) => vec![
            ("Type", html! { @if upstream.openapi.is_empty() { "MCP over HTTP" } @else { "OpenAPI" } }),
            ("URL", html! { code { (visible(&http.url)) } }),
            ("Secret headers", names(upstream.headers.iter().map(|header| &header.name))),
        ],
        Some(Kind::Stdio(stdio)) => vec![
            ("Type", html! { "Process on each node" }),
            (
                "Command",
                html! { code { (visible(&stdio.command)) @for argument in &stdio.args { " " (visible(argument)) } } },
            ),
            ("Variables", names(stdio.env.iter().map(|variable| &variable.name))),
        ],
        None => Vec::new(),
    }
}

pub(super) fn card(visit: &Visit, subject: &Subject) -> Card {
    let upstream = &subject.upstream;
    let sessions = match upstream.session_mode() {
        SessionMode::SharedStateless => "One for all clients",
        SessionMode::PerSession | SessionMode::Unspecified if upstream.stateful => "One per client, stateful",
        SessionMode::PerSession | SessionMode::Unspecified => "One per client",
    };
    let oauth = upstream.oauth.as_ref().map(|oauth| match oauth.flow.as_str() {
        "login" => "Each person logs in",
        "token_exchange" => "Token exchange",
        _ => "Client credentials",
    });
    let common = [
        ("OAuth", html! { (oauth.unwrap_or_default()) }),
        ("Forwards", names(upstream.forward_headers.iter())),
        (
            "Identity in",
            html! { @if !upstream.identity_header.is_empty() { code { (upstream.identity_header) } } },
        ),
        ("Environment", html! { (upstream.environment) }),
        ("Sessions", html! { (sessions) }),
        ("Concurrency", html! { (format::count(upstream.concurrency_max)) " calls per node" }),
        ("Call timeout", html! { (format::duration(upstream.call_timeout_ms)) }),
        (
            "Idle timeout",
            html! { @if upstream.silence_timeout_ms > 0 { (format::duration(upstream.silence_timeout_ms)) } },
        ),
        (
            "Tool changes",
            html! { @if subject.record.pinned { "Need approval" } @else { "Take effect without review" } },
        ),
        ("Last changed", format::relative(upstream.updated_at_ms, visit.now_ms)),
    ];
    Card::new("Settings").body(facts(transport(upstream).into_iter().chain(common)))
}
