//! One identity provider: the result of a test login, the roles of its groups, and its URLs.

use maud::{Markup, html};
use only1mcp_design::{Card, Tone, badge, callout, facts};
use only1mcp_proto::model as m;
use only1mcp_text::visible;

use super::group_roles::Roles;
use super::providers::{load, path, title, type_name};
use super::{addresses, mapping, test_login};
use crate::page::Page;
use crate::params::segment;
use crate::rejection::Rejection;
use crate::reply::Outcome;
use crate::visit::Visit;

pub(super) fn status(provider: &m::Provider) -> Markup {
    if provider.enabled { badge(Tone::Success, "Enabled") } else { badge(Tone::Neutral, "Disabled") }
}

pub(super) fn edit_button(visit: &Visit, id: &str, class: &str) -> Markup {
    let url = visit.link(&format!("records/provider/{}/edit", segment(id)), &[("return", &path(id))]);
    html! { @if let Some(url) = url { a class={ "button " (class) } href=(url) { "Edit settings" } } }
}

pub(super) fn settings(visit: &Visit, provider: &m::Provider) -> Card {
    let known = facts([
        ("Type", html! { (type_name(provider)) }),
        ("Issuer", html! { (visible(&provider.issuer)) }),
        ("Metadata", html! { (visible(&provider.metadata_url)) }),
        ("Client ID", html! { (visible(&provider.client_id)) }),
        ("Scopes", html! { (visible(&provider.scopes.join(" "))) }),
        ("Email domains", html! { (provider.mail_domains.join(", ")) }),
    ]);
    Card::new("Settings")
        .action(visit.link_button(
            &format!("records/provider/{}", segment(&provider.id)),
            "small",
            "Full record",
        ))
        .body(html! { (known) (addresses::urls(visit, provider)) })
}

pub(super) async fn show(visit: &Visit) -> Outcome {
    Box::pin(page(visit, &Rejection::default())).await
}

pub(super) async fn page(visit: &Visit, rejection: &Rejection) -> Outcome {
    let (provider, _) = load(visit).await?;
    let roles = Roles::load(visit).await?;
    let report = test_login::report(visit, &provider);
    let result = match &report {
        Some(report) => Box::pin(test_login::result(visit, &provider, &roles, report)).await?,
        None if test_login::encrypted_report(visit).is_empty() => Markup::default(),
        None => callout(
            Tone::Warning,
            "This test has expired, or was started in another session. Test the login again.",
        ),
    };
    let reported = report.map(|report| report.groups).unwrap_or_default();
    let content = html! {
        div.with-aside {
            div.stack { (result) (mapping::card(visit, &provider, &roles, &reported, rejection)) }
            (settings(visit, &provider))
        }
    };
    Page::new(&title(&provider))
        .status(rejection.status)
        .parent("Single sign-on", visit.url("sso"))
        .badge(status(&provider))
        .action(edit_button(visit, &provider.id, ""))
        .action(test_login::button(visit, &provider, ""))
        .add(&rejection.callout)
        .add(content)
        .reply()
}
