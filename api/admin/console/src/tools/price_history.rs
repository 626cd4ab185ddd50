//! The prices of a tenant, and the history of one tool's or model's.

use maud::{Markup, html};
use only1mcp_design::{Empty, Field, Table, Tone, badge, callout, format, icons};
use only1mcp_domain::price::Meter;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;
use pb::list_prices_request::Subject;
use rust_decimal::Decimal;

use super::prices::{money, set_price_link};
use super::survey;
use crate::context::Context;
use crate::error::ConsoleError;
use crate::list::WINDOW_ROWS;
use crate::page::Page;
use crate::reply::Outcome;
use crate::text::{as_sentence, capitalized};
use crate::widgets::{PAGE_PARAM, panel};

pub(super) const PATH: &str = "prices";

fn meter_name(code: &str) -> String {
    capitalized(&code.replace("uncached_", "").replace('_', " "))
}

/// Those of tokens are for a million.
fn rate(price: &pb::Price, line: &pb::PriceLine) -> String {
    let (unit, amount) = (line.unit.max(1), line.price.parse::<Decimal>().ok());
    let per_million = amount.filter(|_| Meter::parse(&line.meter).is_some_and(Meter::is_token));
    let per_million =
        per_million.and_then(|amount| amount.checked_mul(1_000_000.into())?.checked_div(unit.into()));
    let text = match per_million {
        Some(amount) => format!("{} per 1M", money(&price.currency, &amount.normalize().to_string())),
        None if unit == 1 => money(&price.currency, &line.price),
        None => format!("{} per {}", money(&price.currency, &line.price), format::count(unit)),
    };
    if line.tier_from == 0 {
        text
    } else {
        format!("{text}, after {} in a month", format::count(line.tier_from))
    }
}

pub(super) fn rates(price: &pb::Price) -> Markup {
    html! {
        @for line in &price.lines { div.nowrap { (meter_name(&line.meter)) " " (rate(price, line)) } }
        @for meter in &price.free { div { (meter_name(meter)) " free" } }
        @if !price.variants.is_empty() { span.subtext { "Other rates apply to some requests" } }
    }
}

/// Returns what the prices of a tool or model name.
async fn subject(ctx: &Context, item: &str) -> Result<Subject, ConsoleError> {
    let request = pb::SurveyToolsRequest {
        kind: "model".to_owned(),
        names: vec![item.to_owned()],
        ..Default::default()
    };
    let may_look = ctx.may(&pb::tools_methods::SURVEY_TOOLS);
    let declared =
        if may_look { survey(ctx, request).await?.tools.pop().and_then(|row| row.model) } else { None };
    let named = item.split_once('/').filter(|_| !item.contains("__"));
    let named = named
        .map(|(provider, model)| pb::ModelName { provider: provider.to_owned(), model: model.to_owned() });
    Ok(declared.or(named).map_or_else(|| Subject::Tool(item.to_owned()), Subject::Model))
}

fn row(ctx: &Context, record: &pb::PriceRecord, price: &pb::Price) -> [Markup; 5] {
    let name = match &price.subject {
        Some(pb::price::Subject::Model(model)) => format!("{}/{}", model.provider, model.model),
        Some(pb::price::Subject::Tools(pattern)) => pattern.clone(),
        None => String::new(),
    };
    let (tone, status) = match record.status.as_str() {
        "applies" => (Tone::Success, "In force".to_owned()),
        other => (if other == "scheduled" { Tone::Info } else { Tone::Neutral }, capitalized(other)),
    };
    let time = |ms: Option<u64>| html! { @if let Some(ms) = ms.filter(|ms| *ms > 0) { (format::time(ms)) } };
    [
        html! {
            a href=(ctx.url_with(PATH, &[("item", &name)])) { bdi { (visible(&name)) } }
            @if price.imported { span.subtext { "Imported" } }
            @if price.tenant != ctx.tenant { span.subtext { "Set for all tenants" } }
        },
        rates(price),
        time(price.valid_from_ms),
        time(price.valid_until_ms),
        html! { (badge(tone, &status)) span.subtext { (capitalized(&record.reason)) } },
    ]
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let item = ctx.query.get("item");
    let request = pb::ListPricesRequest {
        tenant: ctx.tenant.clone(),
        page_size: WINDOW_ROWS,
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        history: !item.is_empty(),
        subject: if item.is_empty() { None } else { Some(subject(ctx, item).await?) },
        ..Default::default()
    };
    let found = ctx.admin.call_once(request).await?;
    let empty =
        Empty::new(icons::LuTag, "No prices", "Without a price, calls are missing from costs and budgets.");
    let columns = ["For", "Price", "From", "Until", "Status"];
    let mut table = columns.into_iter().fold(Table::new("Prices"), Table::column).empty(empty);
    for record in &found.records {
        record.price.iter().for_each(|price| table.push(row(ctx, record, price)));
    }
    let page = match item {
        "" => Page::new("Prices").description("What tools and models cost. Open one to see its history."),
        item => Page::new(&format!("Prices of {}", visible(item)))
            .parent("Prices", ctx.url(PATH))
            .description("Each call keeps the price that was in force when it was made."),
    };
    let is_one = item.contains("__") && !item.contains('*');
    page.action(ctx.advanced("price", ""))
        .action(if is_one {
            set_price_link(ctx, item)
        } else {
            ctx.link_button("tools", "primary", "Set prices")
        })
        .add(html! { @for warning in &found.warnings { (callout(Tone::Warning, as_sentence(&visible(warning)))) } })
        .add(ctx.filters(
            Field::input("search", "item", "Tool or model").value(item).placeholder("Its full name"),
        ))
        .add(panel(ctx.list(table).nouns("price", "prices").next(&found.next_page_token)))
        .reply()
}
