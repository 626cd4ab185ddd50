//! The table of a provider's models.

use maud::{Markup, html};
use only1mcp_client::models::ModelRow;
use only1mcp_design::{Empty, Table, Tone, badge, format, icons};
use only1mcp_proto::admin::prices_methods::PUT_PRICE;
use only1mcp_text::visible;

use crate::context::Context;
use crate::upstreams::tone_and_label;

/// A limit; 0 is unknown.
pub(crate) fn tokens(max: u64) -> Markup {
    html! { @if max == 0 { span.muted { "Unknown" } } @else { (format::count(max)) } }
}

pub(crate) fn models_table(ctx: &Context, provider: &str, rows: &[ModelRow]) -> Table {
    let mut table = Table::new(&format!("Models of {provider}"))
        .column("Model")
        .column("Health")
        .column("Price per million tokens")
        .number("Context window")
        .number("Output limit")
        .actions();
    for row in rows {
        let item = [("tool", row.model.as_str())];
        let links = [
            ("Set price", new_price(ctx, row, &super::path(provider))),
            ("Spend", ctx.link("costs", &item)),
            ("Access", ctx.link("access", &item)),
        ];
        table.push([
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
                @for (text, url) in links {
                    @if let Some(url) = url { a.button.small href=(url) aria-label={ (text) ": " (row.model) } { (text) } " " }
                }
            },
        ]);
    }
    table.empty(Empty::new(icons::LuBrain, "No models yet", "Only declared models can be called."))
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

/// Returns the URL of the form for a missing price, in which only the amounts are left to enter.
fn new_price(ctx: &Context, row: &ModelRow, back: &str) -> Option<String> {
    let (provider, model) =
        row.priced_as.split_once('/').filter(|_| row.price.is_none() && ctx.may(&PUT_PRICE))?;
    let fields = [
        ("id", row.model.as_str()),
        ("subject", "model"),
        ("subject.model.provider", provider),
        ("subject.model.model", model),
        ("lines.0.meter", "uncached_input"),
        ("lines.0.unit", "1000000"),
        ("lines.1.meter", "output"),
        ("lines.1.unit", "1000000"),
        ("return", back),
    ];
    ctx.link("new/price", &fields)
}
