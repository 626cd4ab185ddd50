//! One identity provider: the result of a test login, its groups, and its URLs.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_design::{Card, Table, Tone, badge, callout, facts};
use only1mcp_proto::{admin as pb, model as m};
use only1mcp_text::visible;

use super::providers::{load, path, title, type_name};
use super::{addresses, test_login};
use crate::context::Context;
use crate::error::ConsoleError;
use crate::page::Page;
use crate::people::group_link;
use crate::reply::Outcome;
use crate::tools::GroupChoices;

pub(super) fn status(provider: &m::Provider) -> Markup {
    if provider.enabled { badge(Tone::Success, "Enabled") } else { badge(Tone::Neutral, "Disabled") }
}

/// Only the types that can be added here have a form of their own.
pub(super) fn edit_button(ctx: &Context, provider: &m::Provider, class: &str) -> Markup {
    match provider.r#type.as_str() {
        "" | "oidc" | "saml" => {
            ctx.link_button(&format!("{}/settings", path(&provider.id)), class, "Edit settings")
        }
        _ => ctx.advanced("provider", &provider.id),
    }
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
        .action(ctx.advanced("provider", &provider.id))
        .body(html! { (known) (addresses::urls(ctx, provider)) })
}

/// `reported` are the groups of a test login.
async fn groups(ctx: &Context, provider: &m::Provider, reported: &[String]) -> Result<Card, ConsoleError> {
    let mut known = GroupChoices::load(ctx).await?.groups;
    known.retain(|group| group.provider == provider.id && !group.roles.is_empty());
    let mut seen = BTreeSet::new();
    let names = reported.iter().chain(known.iter().map(|group| &group.name)).map(String::as_str).chain(["*"]);
    let mut table = Table::new("Groups").column("Group").column("Status");
    for name in names.filter(|name| seen.insert(*name)) {
        let id = known.iter().find(|group| group.name == name).map(|group| group.id.clone());
        let status = match id {
            Some(_) => badge(Tone::Success, "Set up"),
            None => html! { span.muted { "Not set up" } },
        };
        let group = pb::ProviderGroup {
            provider: provider.id.clone(),
            name: name.to_owned(),
            id: id.unwrap_or_default(),
        };
        table.push([group_link(ctx, &group), status]);
    }
    Ok(Card::new("Groups")
        .note("Open a group to choose its tools, models and budget. A test login lists the groups of one person.")
        .action(ctx.link_button("groups", "small", "Add a group"))
        .flush(ctx.list(table).nouns("group", "groups")))
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let (provider, _) = load(ctx).await?;
    let report = test_login::report(ctx, &provider);
    let result = match &report {
        Some(report) => test_login::result(ctx, &provider, report),
        None if ctx.query.get(test_login::REPORT_PARAM).is_empty() => Markup::default(),
        None => callout(
            Tone::Warning,
            "This test has expired, or was started in another session. Test the login again.",
        ),
    };
    let reported = report.map(|report| report.groups).unwrap_or_default();
    let groups = Box::pin(groups(ctx, &provider, &reported)).await?;
    let content = html! {
        div.with-aside {
            div.stack { (result) (groups) }
            (settings(ctx, &provider))
        }
    };
    Page::new(&title(&provider))
        .parent("Single sign-on", ctx.url("sso"))
        .badge(status(&provider))
        .action(edit_button(ctx, &provider, ""))
        .action(test_login::button(ctx, &provider, ""))
        .add(content)
        .reply()
}
