//! One identity provider: the result of a test login, the roles of its groups, and its URLs.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, badge, callout, facts};
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::group_roles::Roles;
use super::providers::{load, path, title, type_name};
use super::{addresses, mapping, test_login};
use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::rejection::Rejection;
use crate::reply::Outcome;

pub(super) fn status(provider: &m::Provider) -> Markup {
    if provider.enabled { badge(Tone::Success, "Enabled") } else { badge(Tone::Neutral, "Disabled") }
}

pub(super) fn edit_button(ctx: &Context, id: &str, class: &str) -> Markup {
    let url = ctx.link(&format!("records/provider/{}/edit", segment(id)), &[("return", &path(id))]);
    html! { @if let Some(url) = url { a class={ "button " (class) } href=(url) { "Edit settings" } } }
}

pub(super) fn settings(ctx: &Context, provider: &m::Provider) -> Card {
    let known = facts([
        ("Type", html! { (type_name(provider)) }),
        ("Issuer", html! { (visible(&provider.issuer)) }),
        ("Metadata", html! { (visible(&provider.metadata_url)) }),
        ("Client ID", html! { (visible(&provider.client_id)) }),
        ("Scopes", html! { (visible(&provider.scopes.join(" "))) }),
        ("Email domains", html! { (provider.mail_domains.join(", ")) }),
    ]);
    Card::new("Settings")
        .action(ctx.link_button(
            &format!("records/provider/{}", segment(&provider.id)),
            "small",
            "Full record",
        ))
        .body(html! { (known) (addresses::urls(ctx, provider)) })
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    Box::pin(page(ctx, &Rejection::default())).await
}

pub(super) async fn page(ctx: &Context, rejection: &Rejection) -> Outcome {
    let (provider, _) = load(ctx).await?;
    let roles = Roles::load(ctx).await?;
    let report = test_login::report(ctx, &provider);
    let result = match &report {
        Some(report) => Box::pin(test_login::result(ctx, &provider, &roles, report)).await?,
        None if test_login::encrypted_report(ctx).is_empty() => Markup::default(),
        None => callout(
            Tone::Warning,
            "This test has expired, or was started in another session. Test the login again.",
        ),
    };
    let reported = report.map(|report| report.groups).unwrap_or_default();
    let content = html! {
        div.with-aside {
            div.stack { (result) (mapping::card(ctx, &provider, &roles, &reported, rejection)) }
            (settings(ctx, &provider))
        }
    };
    Page::new(&title(&provider))
        .status(rejection.status)
        .parent("Single sign-on", ctx.url("sso"))
        .badge(status(&provider))
        .action(edit_button(ctx, &provider.id, ""))
        .action(test_login::button(ctx, &provider, ""))
        .add(&rejection.callout)
        .add(content)
        .reply()
}
