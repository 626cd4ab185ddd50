//! The table of a provider's models.

use maud::{Markup, html};
use only1mcp_client::models::ModelRow;
use only1mcp_design::{Empty, Selection, Table, Tone, badge, format, icons};
use only1mcp_text::visible;

use crate::context::Context;
use crate::list::List;
use crate::tools::{controls, set_price_link};
use crate::upstreams::tone_and_label;

/// A limit; 0 is unknown.
pub(crate) fn tokens(max: u64) -> Markup {
    html! { @if max == 0 { span.muted { "Unknown" } } @else { (format::count(max)) } }
}

pub(crate) fn models_table<'c>(ctx: &'c Context, provider: &str, rows: &[ModelRow]) -> List<'c> {
    let mut table = Table::new(&format!("Models of {provider}"))
        .column("Model")
        .column("Health")
        .column("Price per million tokens")
        .number("Context window")
        .number("Output limit")
        .actions();
    for row in rows {
        let spend = ctx.link("costs", &[("tool", &row.model)]);
        table.push_selectable(Selection { value: &row.model, label: &row.model, is_checked: false }, [
            html! {
                code { (row.model) }
                @if !row.enabled { " " (badge(Tone::Neutral, "Disabled")) }
                @if row.model != format!("{provider}__{}", row.id) { bdi.subtext { (visible(&row.id)) } }
            },
            health(row.health.as_deref(), row.health_detail.as_deref().unwrap_or_default()),
            price(row),
            tokens(row.context_tokens_max.unwrap_or_default()),
            tokens(row.output_tokens_max.unwrap_or_default()),
            html! {
                (set_price_link(ctx, &row.model)) " "
                @if let Some(url) = spend { a.button.small href=(url) aria-label={ "Spend: " (row.model) } { "Spend" } }
            },
        ]);
    }
    let table =
        table.empty(Empty::new(icons::LuBrain, "No models yet", "Only declared models can be called."));
    ctx.list(table).named(provider).nouns("model", "models").bulk("tools", controls(ctx, false))
}

pub(super) fn health(status: Option<&str>, detail: &str) -> Markup {
    let (tone, label) = status.map_or((Tone::Neutral, "Unknown"), tone_and_label);
    html! { (badge(tone, label)) @if !detail.is_empty() { bdi.subtext { (visible(detail)) } } }
}

fn price(row: &ModelRow) -> Markup {
    if row.price.is_none() {
        return badge(Tone::Warning, "Unpriced");
    }
    let Some(currency) = &row.currency else { return html! { span.muted { "Priced" } } };
    let rate = |rate: Option<&str>| match rate {
        None => "unpriced".to_owned(),
        Some("0") => "free".to_owned(),
        Some(rate) => format!("{rate}\u{a0}{currency}"),
    };
    html! {
        "Input\u{a0}" (rate(row.input_rate.as_deref())) ", output\u{a0}" (rate(row.output_rate.as_deref()))
        @if row.rates_vary { span.subtext { "Other rates apply to some requests" } }
    }
}
