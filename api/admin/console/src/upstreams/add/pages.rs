//! The form for the text, and the servers that were found in it.

use maud::{Markup, html};
use only1mcp_client::import::{Pasted, masked_address};
use only1mcp_design::{Card, Field, Tone, callout, icon, icons};
use only1mcp_text::visible;

use super::candidate::{Candidate, LISTED_FIELD, Test, is_operator};
use super::steps::{ACTION_FIELD, ADD, ADD_ANYWAY, SOURCE_FIELD};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::page::Page;
use crate::rejection::Rejection;
use crate::task::slug;
use crate::text::capitalized;
use crate::upstreams::trial;
use crate::widgets::PAGE_ROWS;

const NEEDS_OPERATOR: &str =
    "A local process (stdio) runs on the gateway's nodes, so only an operator can add one.";

fn frame(ctx: &Context, description: &str, content: Markup) -> Page {
    Page::new("Add an upstream")
        .description(description)
        .add(html! { div.narrow { (ctx.post_form(&ctx.path, content)) } })
}

pub(super) fn source(ctx: &Context, problem: &str) -> Page {
    let text = Field::text_area(SOURCE_FIELD, "URL or mcp.json", 8)
        .placeholder("https://mcp.example.com/mcp")
        .hint("Paste a URL, or the configuration from a README, Claude, Cursor or VS Code. You are asked for missing tokens.");
    let name = Field::text("name", "Name")
        .hint("Optional, for a single upstream. By default it is taken from the text.");
    let fields = html! {
        div data-precheck=(ctx.here_with(&[(FRAGMENT_PARAM, "check")])) { (text.code().sensitive().required().focus(true).error(problem)) }
        (name.value(ctx.form.get("name")))
    };
    let content = html! {
        (Card::new("").body(fields))
        div.actions {
            button.button.primary { (icon(icons::LuPlugZap)) "Test connection" }
            (ctx.link_button("upstreams", "", "Cancel"))
        }
        p.muted {
            @if is_operator(ctx) { "The test runs pasted commands on this node, in a sandbox." } @else { (NEEDS_OPERATOR) }
            " Replicas, OAuth clients and other settings are under " (ctx.anchor("records/upstream", "Advanced")) "."
        }
    };
    frame(ctx, "Connect an MCP server, and see its tools before you save it.", content)
}

pub(super) fn servers(ctx: &Context, pasted: &Pasted, all: &[Candidate<'_>], rejection: &Rejection) -> Page {
    let has_failure = all.iter().any(|one| one.is_selected() && one.is_complete() && !one.has_passed());
    let content = html! {
        (ctx.carry(SOURCE_FIELD, ctx.form.raw(SOURCE_FIELD)))
        input type="hidden" name=(LISTED_FIELD) value="true";
        (rejection.callout)
        // These fields belong to the text, which no draft has.
        div.stack data-no-draft { @for one in all { (card(one, all.len() == 1)) } }
        @if !pasted.skipped.is_empty() {
            (callout(Tone::Warning, html! { strong { "These upstreams cannot be added" } (places(&pasted.skipped)) }))
        }
        @if !pasted.ignored.is_empty() { details { summary { "Settings that are not imported" } (places(&pasted.ignored)) } }
        div.actions {
            @if !all.iter().all(Candidate::needs_operator) {
                button.button.primary name=(ACTION_FIELD) value=(ADD) { @if all.len() == 1 { "Add upstream" } @else { "Add upstreams" } }
                button.button { (icon(icons::LuPlugZap)) "Test again" }
            }
            @if has_failure { button.button name=(ACTION_FIELD) value=(ADD_ANYWAY) { "Add without a test" } }
            (ctx.link_button(&ctx.path, "", "Start over"))
        }
    };
    frame(ctx, "Nothing is saved yet. What you change here is tested before it is added.", content)
        .status(rejection.status)
}

fn places(all: &[(String, String)]) -> Markup {
    let shown = PAGE_ROWS as usize;
    html! {
        ul.bullets {
            @for (place, why) in all.iter().take(shown) { li { code { (visible(place)) } ": " (visible(why)) } }
            @if all.len() > shown { li { "and " (all.len() - shown) " more" } }
        }
    }
}

fn card(one: &Candidate<'_>, is_alone: bool) -> Card {
    let (ctx, server, title) = (one.ctx, one.server, visible(&one.name));
    let target =
        if one.entered("url").is_empty() { server.target() } else { masked_address(one.entered("url")) };
    let target = html! { p.server-target { code { (visible(&target)) } } };
    if one.needs_operator() {
        return Card::new(&title).body(html! { (target) (callout(Tone::Warning, NEEDS_OPERATOR)) });
    }
    let naming = html! {
        @if one.id != slug(&one.name, "server") { "Another upstream has this name. " }
        "The names of its tools begin with " code { (one.id) "__" } "."
    };
    let content = html! {
        (target)
        @if server.is_disabled() { (callout(Tone::Info, "It is disabled in the pasted file. If you add it, it is enabled.")) }
        @if !server.lost_restrictions().is_empty() {
            (callout(Tone::Warning, html! {
                "These settings are not imported, so the upstream may allow more than before: "
                (crate::upstreams::settings::names(server.lost_restrictions().iter()))
            }))
        }
        (result(one))
        @if one.has_passed() { (ctx.carry(&one.field("passed"), &one.fingerprint())) }
        @for (number, question) in server.questions.iter().enumerate() {
            (ctx.secret_field(&one.field(&format!("value{number}")), &capitalized(&visible(question.trim_start_matches("the input ")))))
        }
        (Field::text(&one.field("name"), "Name").value(&one.name).rich_hint(naming).error(error(one, "name")))
        @if !server.is_process() { (connection(one)) }
    };
    let choice = html! {
        @if is_alone && one.is_selected() { input type="hidden" name=(one.field("add")) value="true"; }
        @else { (Field::checkbox(&one.field("add"), &format!("Add {}", one.id), one.is_selected())) }
    };
    Card::new(&title).action(choice).body(content)
}

fn error<'c>(one: &'c Candidate<'_>, field: &str) -> &'c str {
    if let Test::Rejected(rejection) = &one.test { rejection.error(field) } else { "" }
}

fn result(one: &Candidate<'_>) -> Markup {
    let field = |path: &str, label: &str| match path {
        "headers" | "oauth" | "tls.certificate_authority" => {
            html! { a href={ "#" (one.field(path)) } { (label) } }
        }
        _ => html! { (label) " under " (one.ctx.anchor("records/upstream", "Advanced")) },
    };
    match &one.test {
        Test::NotRun if one.has_passed() => callout(Tone::Success, "It has passed the test."),
        Test::NotRun => html! { p.muted { "Not tested." } },
        Test::MissingValues => {
            callout(Tone::Warning, "Not tested yet. Enter the values that the pasted text leaves open.")
        }
        Test::Rejected(rejection) => rejection.callout.clone(),
        Test::AsksForLogin => callout(
            Tone::Info,
            "The upstream responds and asks for a login. Each person sees its tools after logging in to it.",
        ),
        Test::Done(result) => trial::report(one.ctx, &one.id, result, &field),
    }
}

fn connection(one: &Candidate<'_>) -> Markup {
    let has_failed = matches!(one.test, Test::Done(_) | Test::Rejected(_)) && !one.has_passed();
    let token = one
        .ctx
        .secret_field(&one.field("token"), "Token")
        .hint("An API key or token that all callers share.");
    let header = Field::text(&one.field("header"), "Header")
        .placeholder("Authorization")
        .hint("Only if the upstream expects another one.");
    let address =
        Field::text(&one.field("address"), "Gateway URL").hint("Where browsers return to after the login.");
    let url = Field::text(&one.field("url"), "Corrected URL").hint("Leave it empty to keep the one above.");
    let authority = Field::text_area(&one.field("ca"), "Certificate authority", 2)
        .hint("In PEM, if the upstream's certificate is from a private CA.");
    html! {
        details open[has_failed || one.has_login()] {
            summary { "Authentication and connection" }
            div.stack {
                div.fields id=(one.field("headers")) {
                    (token.error(error(one, "token")))
                    (header.value(one.entered("header")).error(error(one, "header")))
                }
                div.stack.server-login id=(one.field("oauth")) {
                    (Field::checkbox(&one.field("login"), "Each person logs in with OAuth", one.has_login()))
                    (address.value(one.address()))
                }
                (url.sensitive().error(error(one, "url")))
                (one.ctx.carry(&one.field("url"), one.entered("url")))
                div id=(one.field("tls.certificate_authority")) { (authority.code().value(one.entered("ca")).error(error(one, "ca"))) }
            }
        }
    }
}
