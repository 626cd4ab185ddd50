//! Checks a provider's settings, sends the administrator through a test login, and shows its report.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, callout, facts, format};
use only1mcp_login::{TestReport, Tester};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::detail;
use super::providers::{is_single_sign_on, load, path, product, title};
use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::task;
use crate::text::as_sentence;

/// The parameter that holds an encrypted report.
pub(crate) const REPORT_PARAM: &str = "test";

pub(super) fn button(ctx: &Context, provider: &m::Provider, class: &str) -> Markup {
    let label = if is_single_sign_on(provider) { "Test login" } else { "Test" };
    html! { @if provider.r#type != "password" { (ctx.link_button(&format!("{}/test", path(&provider.id)), class, label)) } }
}

fn session(ctx: &Context) -> String {
    format!("{} {} {}", ctx.caller.tenant, ctx.caller.principal, ctx.session.csrf_token())
}

pub(super) async fn begin(ctx: &Context) -> Outcome {
    let (provider, _) = load(ctx).await?;
    // This call also authorizes the test login.
    let request = pb::TryProviderRequest { tenant: ctx.tenant.clone(), provider: provider.id.clone() };
    let checked = ctx.admin.call_once(request).await?;
    let back = ctx.url(&path(&provider.id));
    let tester = Tester { tenant: &ctx.tenant, provider: &provider.id, session: &session(ctx) };
    let url = ctx.logins.test_url(tester, &provider.address, format!("{}{back}", ctx.origin));
    let url = url.filter(|_| provider.enabled && is_single_sign_on(&provider));
    let content = html! {
        @if checked.problems.is_empty() {
            p { "The settings have passed the checks." }
            (task::warnings(&checked.warnings))
            @if let Some(url) = &url {
                // The content security policy forbids a form's redirect to another site.
                @if checked.warnings.is_empty() { meta http-equiv="refresh" content={ "0; url=" (url) }; }
                div.actions { a.button.primary href=(url) { "Continue to the login" } }
            }
        } @else {
            (callout(Tone::Danger, html! {
                strong { "Logins would fail" }
                ul { @for problem in &checked.problems { li { (as_sentence(&visible(problem))) } } }
            }))
            (task::warnings(&checked.warnings))
            div.actions {
                (detail::edit_button(ctx, &provider, "primary"))
                a.button href=(ctx.url(&ctx.path)) { "Test again" }
                @if let Some(url) = &url { a.button href=(url) { "Try the login anyway" } }
            }
        }
    };
    Page::new("Test login")
        .parent("Single sign-on", ctx.url("sso"))
        .parent(&title(&provider), back)
        .add(html! { div.with-aside { (Card::new("").body(content)) (detail::settings(ctx, &provider)) } })
        .reply()
}

pub(super) fn report(ctx: &Context, provider: &m::Provider) -> Option<TestReport> {
    let tester = Tester { tenant: &ctx.tenant, provider: &provider.id, session: &session(ctx) };
    ctx.logins.test_report(tester, ctx.query.get(REPORT_PARAM))
}

pub(super) fn result(ctx: &Context, provider: &m::Provider, report: &TestReport) -> Markup {
    let is_admitted = report.problem.is_empty();
    let found = facts([
        (
            "Person",
            html! { bdi { (visible(&report.name)) } span.subtext { "Subject: " (visible(&report.subject)) } },
        ),
        (
            "Email",
            html! {
                (visible(&report.email))
                @if report.email.is_empty() { "No verified address" span.subtext { "Invitations cannot be matched without one." } }
            },
        ),
        ("Second factor", html! { @if report.second_factor { "Reported" } @else { "Not reported" } }),
        (
            "Groups",
            html! {
                @for (position, group) in report.groups.iter().enumerate() { @if position > 0 { ", " } bdi { (visible(group)) } }
                @if report.groups_omitted > 0 {
                    span.subtext { (format::count(report.groups_omitted)) " more are too many to show." }
                } @else if report.groups.is_empty() {
                    "None" @if provider.r#type != "ldap" { span.subtext { (product(provider).groups) } }
                }
            },
        ),
        (
            "In the gateway",
            html! {
                @if let Some(id) = &report.principal { (ctx.anchor(&format!("people/{}", segment(id)), "Exists already")) }
                @else if is_admitted { "Created at their first real login" }
            },
        ),
    ]);
    let card = Card::new(if is_admitted { "Test login succeeded" } else { "Test login failed" })
        .note("A test logs nobody in, and stores nothing.")
        .body(html! {
            @if !is_admitted { (callout(Tone::Danger, as_sentence(&visible(&report.problem)))) }
            @if !report.subject.is_empty() { (found) }
        });
    html! { (card) }
}
