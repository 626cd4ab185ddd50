//! A tenant's own and shared providers, and its aliases.

use maud::{Markup, html};
use only1mcp_client::PAGE_SIZE;
use only1mcp_client::models::{Provider, model_health};
use only1mcp_design::{Card, Empty, Table, Tone, badge, format, icon, icons};
use only1mcp_domain::decide::split_item;
use only1mcp_domain::model::TargetRank;
use only1mcp_proto::admin as pb;
use pb::list_model_aliases_response::Entry;

use super::provider::{badges, summary};
use super::table::health;
use super::{add, models_table, path};
use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::reply::Outcome;
use crate::widgets::{PAGE_PARAM, panel};

const PAGE_PROVIDERS: u32 = 10;
/// The models that are shown of each provider. Its own page has all.
const PREVIEW_ROWS: usize = 8;

pub(super) async fn show(ctx: &Context) -> Outcome {
    let request = pb::ListUpstreamsRequest {
        tenant: ctx.tenant.clone(),
        model_providers_only: true,
        page_size: PAGE_PROVIDERS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    // Aliases name the providers of other pages too.
    let of_all = pb::ListUpstreamsRequest {
        all_nodes: true,
        page_size: PAGE_SIZE,
        page_token: String::new(),
        ..request.clone()
    };
    let (all, list) = (ctx.admin.list_all(of_all).await?, ctx.admin.call_once(request).await?);
    let add = |class| ctx.link_button(add::PATH, class, html! { (icon(icons::LuPlus)) "Add model provider" });
    let spend = ctx.link("costs", &[("request_type", "model"), ("by", "model")]);
    let mut page = Page::new("Model providers")
        .description(
            "The model APIs behind the gateway, under the same roles, budgets and audit trail as tools.",
        )
        .action(html! { @if let Some(url) = spend { a.button href=(url) { "Model spend" } } })
        .action(add("primary"));
    for upstream in list.records.iter().filter_map(|record| record.upstream.as_ref()) {
        let mut provider = Box::pin(ctx.admin.model_provider(&ctx.tenant, &upstream.id)).await?;
        provider.nodes = nodes_of(&all, &upstream.id).to_vec();
        page = page.add(card(ctx, &provider));
    }
    if list.records.is_empty() {
        let text = "Add OpenAI, Anthropic, Bedrock, Vertex AI, Azure or a server of your own. Callers never see its key.";
        page = page.add(panel(Empty::new(icons::LuBrain, "No model providers yet", text).action(add(""))));
    }
    page = page.add(ctx.pagination("", &list.next_page_token));
    let entries = ctx.admin.model_aliases(&ctx.tenant).await?;
    if !(entries.is_empty() && list.records.is_empty()) {
        page = page.add(aliases(ctx, &entries, &all));
    }
    page.reply()
}

fn nodes_of<'a>(all: &'a [pb::UpstreamRecord], id: &str) -> &'a [pb::NodeUpstreamHealth] {
    let record = all.iter().find(|record| record.upstream.as_ref().is_some_and(|upstream| upstream.id == id));
    record.map(|record| record.nodes.as_slice()).unwrap_or_default()
}

fn card(ctx: &Context, provider: &Provider) -> Card {
    let (id, rows) = (&provider.upstream.id, provider.rows());
    let shown = rows.get(..PREVIEW_ROWS).unwrap_or(&rows);
    Card::new(id)
        .note(&summary(provider))
        .action(badges(ctx, provider))
        .action(html! { a.button.small href=(ctx.url(&path(id))) aria-label={ "Open " (id) } { "Open" } })
        .flush(models_table(ctx, id, shown))
        .flush(html! {
            @if shown.len() < rows.len() {
                div.pagination { (ctx.anchor(&path(id), format!("All {} models", format::count(rows.len())))) }
            }
        })
}

fn aliases(ctx: &Context, entries: &[Entry], all: &[pb::UpstreamRecord]) -> Card {
    let mut table = Table::new("Model aliases").column("Alias").column("Models");
    entries.iter().filter_map(|entry| alias_row(ctx, entry, all)).for_each(|row| table.push(row));
    let empty = Empty::new(
        icons::LuShuffle,
        "No aliases",
        "An alias is one name for models that share traffic, and for their fallbacks.",
    );
    Card::new("Aliases")
        .note("The lowest priority with a healthy model gets the traffic, and shares it by weight.")
        .action(ctx.advanced("model_alias", ""))
        .flush(ctx.list(table.empty(empty)).nouns("alias", "aliases"))
}

fn alias_row(ctx: &Context, entry: &Entry, all: &[pb::UpstreamRecord]) -> Option<[Markup; 2]> {
    let alias = entry.alias.as_ref()?;
    Some([
        html! {
            @if alias.tenant == ctx.tenant {
                (ctx.anchor(&format!("records/model_alias/{}", segment(&alias.id)), &alias.id))
            } @else { (alias.id) " " (badge(Tone::Neutral, "Shared")) }
            bdi.subtext.clamp { (alias.description) }
        },
        html! {
            @for (target, rank) in alias.targets.iter().zip(TargetRank::of(&alias.targets, &alias.weights, &alias.priorities)) {
                div {
                    code { (target) } " "
                    span.muted { "priority " (rank.priority) @if alias.weights.contains_key(target) { ", weight " (rank.weight) } } " "
                    @if entry.unknown_targets.contains(target) { (badge(Tone::Warning, "Not declared")) }
                    @else if let Some((status, detail)) = split_item(target).and_then(|(id, name)| model_health(nodes_of(all, id), name)) {
                        (health(Some(&status), &detail))
                    }
                }
            }
        },
    ])
}
