//! The declared models of a model provider.

use maud::html;
use only1mcp_design::{Card, Empty, Table, Tone, badge, format, icons};
use only1mcp_proto::model;
use only1mcp_text::visible;

pub(super) fn card(upstream: &model::Upstream, provider: &model::ModelProvider) -> Card {
    let mut table = Table::new("Models").column("Model").number("Context tokens").number("Output tokens");
    let tokens =
        |max: u64| html! { @if max == 0 { span.muted { "Unknown" } } @else { (format::count(max)) } };
    for model in &provider.models {
        table.push([
            html! {
                code { (upstream.id) "__" (model.name) }
                @if upstream.disabled_tools.contains(&model.name) { " " (badge(Tone::Neutral, "Disabled")) }
                bdi.subtext { (visible(&model.id)) }
            },
            tokens(model.context_tokens_max),
            tokens(model.output_tokens_max),
        ]);
    }
    let empty = Empty::new(icons::LuServer, "No models yet", "Only declared models can be called.");
    Card::new("Models").flush(table.empty(empty))
}
