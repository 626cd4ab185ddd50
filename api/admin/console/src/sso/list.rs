//! The tenant's identity providers, and the products to add one from.

use maud::html;
use only1mcp_design::{Card, Empty, Table, icons};

use super::presets::PRODUCTS;
use super::providers::{path, providers, title, type_name};
use super::{detail, test_login};
use crate::context::Context;
use crate::page::Page;
use crate::reply::Outcome;
use crate::widgets::panel;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let all = providers(ctx).await?;
    let empty = Empty::new(icons::LuLogIn, "No identity provider", "An administrator can add one here.");
    let mut table = Table::new("Identity providers")
        .column("Name")
        .column("Type")
        .column("Status")
        .actions()
        .empty(empty);
    for (provider, _) in &all {
        table.push([
            ctx.anchor(&path(&provider.id), html! { bdi { (title(provider)) } }),
            html! { (type_name(provider)) },
            detail::status(provider),
            test_login::button(ctx, provider, "small"),
        ]);
    }
    let may_add = ctx.link("sso/-/new", &[]).is_some();
    let products = html! {
        div.sso-products {
            @for product in &PRODUCTS {
                div {
                    a href=(ctx.url_with("sso/-/new", &[("preset", product.key)])) { (product.name) }
                    span.subtext { (product.summary) }
                }
            }
        }
        p.muted { "LDAP, plain OAuth 2 and access tokens are set up under " (ctx.anchor("records/provider", "Advanced")) "." }
    };
    Page::new("Single sign-on")
        .description("People log in with their company account, and their groups give them roles.")
        .add(html! {
            @if !all.is_empty() || !may_add { (panel(ctx.list(table).nouns("provider", "providers"))) }
            @if may_add { (Card::new("Add an identity provider").body(products)) }
        })
        .reply()
}
