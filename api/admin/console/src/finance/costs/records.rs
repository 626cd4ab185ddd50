//! The cost records behind a total, each with a link to the story of its call.

use futures_util::future::try_join;
use maud::{Markup, html};
use only1mcp_dashboards::{MoneyColumn, heading};
use only1mcp_design::{Card, Empty, Field, Table, Tone, badge, format, icon, icons, zone};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use super::controls::{controls, invalid_period, omissions, page};
use super::overview::no_costs;
use super::period::Period;
use super::scope::{Scope, report};
use crate::context::{Context, FRAGMENT_PARAM};
use crate::error::ConsoleError;
use crate::finance::money::{amount, is_unknown, pico, with_caveat};
use crate::list::{SORT_PARAM, WINDOW_ROWS};
use crate::names::Names;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::widgets::{PAGE_PARAM, deferred, panel};

pub(super) fn is_unpriced_only(ctx: &Context) -> bool {
    !ctx.query.get("unpriced").is_empty()
}

pub(super) async fn show(ctx: &Context) -> Outcome {
    let scope = match Period::of_request(ctx) {
        Ok(period) => Scope::filtered_as(ctx, period),
        Err(error) => return invalid_period(ctx, &error),
    };
    if ctx.is_fragment() {
        return Ok(Reply::Fragment(Box::pin(content(ctx, &scope)).await?));
    }
    // Records that match a filter may be far apart.
    let content = match scope.filter_params().is_empty() && !is_unpriced_only(ctx) {
        true => Box::pin(content(ctx, &scope)).await?,
        false => deferred("cost records", &ctx.here_with(&[(FRAGMENT_PARAM, "records")])),
    };
    let unpriced = html! { (Field::checkbox("unpriced", "Only unpriced calls", is_unpriced_only(ctx))) };
    let controls = controls(ctx, &scope, unpriced).await;
    page(ctx, Some(&scope)).add(controls).add(content).reply()
}

async fn list(ctx: &Context, scope: &Scope) -> Result<pb::ListCostRecordsResponse, ConsoleError> {
    let request = pb::ListCostRecordsRequest {
        tenant: ctx.tenant.clone(),
        from_ms: scope.period.range.from_ms,
        to_ms: scope.period.range.to_ms,
        filter: scope.conditions(),
        limit: scope.limit(),
        unpriced_only: is_unpriced_only(ctx),
        page_size: if ctx.query.get(SORT_PARAM).is_empty() { ctx.page_rows() } else { WINDOW_ROWS },
        page_token: ctx.query.get(PAGE_PARAM).to_owned(),
        ..Default::default()
    };
    Ok(ctx.admin.call(request).await?)
}

async fn content(ctx: &Context, scope: &Scope) -> Result<Markup, ConsoleError> {
    let sums = scope.request(ctx, &pb::CostDimension::Unspecified.into(), 1);
    let (sums, listed) = try_join(report(ctx, sums), list(ctx, scope)).await?;
    let total = sums.total.clone().unwrap_or_default();
    let exact = |usd: &str| MoneyColumn::exact([usd]).text(usd);
    let (count, unpriced) = (format::quantity(total.records, "record", "records"), total.unpriced_calls);
    let title = match (is_unpriced_only(ctx), total.records) {
        (_, 0) => return Ok(html! { (panel(no_costs(ctx, scope))) (omissions(&sums)) }),
        (true, _) if unpriced == 0 => {
            let text = "All usage in this selection had a price.";
            return Ok(html! { (panel(Empty::new(icons::LuCircleCheck, "No unpriced calls", text))) });
        }
        (true, _) => format::quantity(unpriced, "unpriced call", "unpriced calls"),
        (false, _) if is_unknown(&total.cost, unpriced) => format!("{count}, unpriced"),
        (false, _) => format!("{} in {count}", exact(&total.cost)),
    };
    let on_page =
        PicoUsd(listed.records.iter().fold(0_i128, |sum, one| sum.saturating_add(pico(&one.cost).0)));
    let has_sum = on_page != PicoUsd::ZERO && listed.records.len() <= ctx.page_rows() as usize;
    let note = if has_sum { format!("{} on this page", exact(&on_page.to_string())) } else { String::new() };
    let count_of_list = if ctx.query.get("unpriced").is_empty() { total.records } else { unpriced };
    let url = scope.url(ctx, "costs/records.csv", &[("unpriced", ctx.query.get("unpriced"))]);
    let table = table(ctx, &listed.records).await;
    let card = Card::new(&title)
        .note(&with_caveat(
            &format!("{} ({})", scope.period.label(), ctx.calendar.zone_name()),
            &total.shares,
        ))
        .action(html! { a.button.small href=(url) { (icon(icons::LuDownload)) "Download CSV" } })
        .flush(
            ctx.list(table)
                .nouns("record", "records")
                .total(Some(count_of_list))
                .note(&note)
                .next(&listed.next_page_token),
        );
    Ok(html! { (card) (omissions(&sums)) })
}

/// Returns the record of the call that a record is about.
fn call_of(record: &pb::CostRecord) -> &pb::CostRecord {
    record.corrected.as_deref().unwrap_or(record)
}

async fn table(ctx: &Context, records: &[pb::CostRecord]) -> Table {
    let people = records.iter().map(call_of).filter(|call| call.caller_tenant == ctx.tenant);
    let names =
        Names::load(ctx, people.flat_map(|call| [call.principal.clone(), call.agent.clone()]).collect())
            .await;
    let money = MoneyColumn::exact(records.iter().map(|record| record.cost.as_str()));
    let searching = "The search of this period is not finished. The next page continues it.";
    let mut table = Table::new("Cost records")
        .column("Posted")
        .column("Person")
        .column("Tool or model")
        .column("Project")
        .column("Cost center")
        .number("Tokens")
        .number("Cost")
        .empty(Empty::new(icons::LuSearch, "No records on this page", searching));
    for record in records {
        let call = call_of(record);
        let story = ctx.link(&format!("audit/calls/{}", segment(&call.call)), &[]);
        let time = zone::within(ctx.calendar.zone(), || format::time(record.at_ms));
        let is_tokens = |line: &&pb::CostLine| Meter::parse(&line.meter).is_some_and(Meter::is_token);
        let tokens =
            record.lines.iter().filter(is_tokens).fold(0_u64, |sum, line| sum.saturating_add(line.units));
        let person = match call.caller_tenant.as_str() {
            "" => Markup::default(),
            tenant if tenant == ctx.tenant => names.link(ctx, &call.principal),
            tenant => html! { (tenant) "/" (call.principal) },
        };
        table.push([
            html! { @if let Some(url) = story { a href=(url) data-panel { (time) } } @else { (time) } },
            html! {
                (person)
                @if !call.agent.is_empty() { span.subtext { "Through " bdi { (visible(names.text(&call.agent))) } } }
                @if let Some((_, id)) = call.agent_session.rsplit_once('/') { span.subtext { "Session " (id) } }
            },
            html! { (visible(&call.tool)) " " (remark(record)) span.subtext { (model_text(call)) } },
            html! { (call.project) },
            html! { (visible(&call.cost_center)) },
            html! { @if tokens > 0 { (format::count(tokens)) } },
            amount(&record.cost, record.unpriced.into(), &money.text(&record.cost)),
        ]);
    }
    table
}

/// Returns the model that answered, and how it was served.
fn model_text(call: &pb::CostRecord) -> String {
    let answered = if call.model_answered == call.model { "" } else { call.model_answered.as_str() };
    let parts: [&str; 5] = [&call.model, answered, &call.service_tier, &call.speed, &call.geography];
    visible(&parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" · "))
}

/// Marks a record whose cost is not simply the price of a call.
fn remark(record: &pb::CostRecord) -> Markup {
    match record.kind.as_str() {
        "correction" => badge(
            Tone::Info,
            &heading(if record.correction.is_empty() { "refund" } else { &record.correction }),
        ),
        "call" if is_unknown(&record.cost, record.unpriced.into()) => Markup::default(),
        "call" if record.unpriced => badge(Tone::Warning, "Partly unpriced"),
        "call" if record.at_hold => badge(Tone::Neutral, "Usage unknown, charged its maximum"),
        "call" if record.basis == "estimated" => badge(Tone::Neutral, "Estimated"),
        "call" => Markup::default(),
        kind => badge(Tone::Neutral, &heading(kind)),
    }
}
