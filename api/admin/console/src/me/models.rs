//! The models that the caller may use, and the settings of a client for one of them.

use maud::{Markup, html};
use only1::connect::{Model, ModelClient};
use only1mcp_design::{Card, Empty, Field, Table, code_block, icons, tabs};
use only1mcp_proto::admin as pb;

use super::connect::{address, endpoints};
use crate::context::Context;
use crate::models::tokens;
use crate::outlook;
use crate::page::Page;
use crate::reply::Outcome;
use crate::text::capitalized;
use crate::widgets::{ctl_command, panel};

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::ListOwnModelsRequest::default();
    let response = ctx.admin.call_once(request).await?;
    let known = Model::all_of(&only1mcp_connect::to_json("ListOwnModelsResponse", &response)?);
    let models = response.models;
    let page = Page::new("My models")
        .description(
            "The models that your roles give you through the gateway, with the same key as your tools.",
        )
        .action(ctx.link_button("me/access", "", "Request access"));
    let Some(chosen) = models.iter().find(|one| one.name == ctx.query.get("model")).or(models.first()) else {
        let text = "Models appear here when one of your roles allows them.";
        return page.add(panel(Empty::new(icons::LuBrain, "You have no models yet", text))).reply();
    };
    let (address, warning) = address(ctx, &endpoints(ctx).await?.address);
    let search = Field::input("search", "q", "Search").placeholder("Name").value(ctx.query.get("q"));
    page.add(ctx.filters(search))
        .add(list(ctx, &models))
        .add(warning)
        .add(settings(ctx, chosen, &known, &address))
        .reply()
}

fn list(ctx: &Context, models: &[pb::OwnModel]) -> Card {
    let query = ctx.query.get("q").to_lowercase();
    let found: Vec<_> = models.iter().filter(|one| one.name.to_lowercase().contains(&query)).collect();
    let mut table = Table::new("Models")
        .column("Model")
        .column("APIs")
        .number("Context window")
        .number("Output limit")
        .column("Access");
    for model in found {
        table.push([
            html! {
                a href={ (ctx.here_with(&[("model", &model.name)])) "#connect" } { (model.name) }
                bdi.subtext.clamp {
                    @if model.targets.is_empty() { (capitalized(&model.description)) } @else { "Alias of " (model.targets.join(", then ")) }
                }
            },
            html! { (model.apis.join(", ")) },
            tokens(model.context_tokens_max),
            tokens(model.output_tokens_max),
            outlook::cell(&model.outlook.clone().unwrap_or_default()),
        ]);
    }
    let empty = Empty::new(
        icons::LuSearchX,
        "No model matches",
        "Models that your roles do not allow are not listed.",
    );
    panel(ctx.list(table.empty(empty)).nouns("model", "models"))
}

/// Offers only the clients that speak one of the model's APIs.
fn settings(ctx: &Context, model: &pb::OwnModel, all: &[Model], address: &str) -> Markup {
    let clients: Vec<_> = ModelClient::ALL.into_iter().filter(|client| client.can_use(&model.apis)).collect();
    let chosen = clients.iter().find(|client| client.id() == ctx.query.get("client"));
    let Some(&client) = chosen.or(clients.first()) else { return Markup::default() };
    let tab = |one: &ModelClient| {
        (one.title(), ctx.here_with(&[("client", one.id())]) + "#connect", *one == client)
    };
    let name = all.iter().map(|one| one.name.as_str()).find(|name| *name == model.name);
    let block = client.block(address, name, all);
    let card = Card::new(&format!("Connect to {}", model.name)).body(html! {
        (tabs("Client", clients.iter().map(tab)))
        p { (client.advice(name, all)) }
        (code_block(&format!("Settings of {}", client.title()), &block))
        p.muted { "You can find and create keys under " (ctx.anchor("me/keys", "My keys")) "." }
        (ctl_command(&["connect", client.id(), "--model", &model.name, "--address", address]))
    });
    html! { div id="connect" { (card) } }
}
