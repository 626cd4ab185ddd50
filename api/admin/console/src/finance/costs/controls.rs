//! What the cost pages have in common: their tabs, the choice of the period, and the list of filters.

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_design::{Field, format, icon, icons, tabs};
use only1mcp_proto::admin as pb;

use super::period::{CUSTOM, PRESETS, Period, THIS_MONTH, month_of};
use super::scope::Scope;
use super::{OVERVIEW, RECORDS, REPAIR};
use crate::context::Context;
use crate::finance::money::total_text;
use crate::names::Names;
use crate::page::Page;
use crate::reply::Outcome;
use crate::time::{covered_days, fiscal_periods};

/// The months before the last one that the list of periods offers.
const EARLIER_MONTHS: usize = 11;

/// Returns a page with the tabs. Their links keep the scope.
pub(crate) fn page(ctx: &Context, scope: Option<&Scope>) -> Page {
    let url = |path: &str| scope.map_or_else(|| ctx.url(path), |scope| scope.url(ctx, path, &[]));
    let views =
        [("Overview", url(OVERVIEW), ctx.path == OVERVIEW), ("Records", url(RECORDS), ctx.path == RECORDS)];
    let repair = ctx.link(REPAIR, &[]).map(|_| ("Corrections", url(REPAIR), ctx.path == REPAIR));
    let views = views.into_iter().chain(repair);
    let description = "What calls cost, in US dollars. Select a figure to see what it consists of.";
    Page::new("Costs").description(description).add(tabs("Views of costs", views))
}

/// The page for a request whose period is invalid. `error` says why.
pub(super) fn invalid_period(ctx: &Context, error: &str) -> Outcome {
    let scope = Scope::filtered_as(ctx, Period::since(ctx, ctx.now_ms, None));
    page(ctx, None).status(StatusCode::BAD_REQUEST).add(form(ctx, &scope, error, Markup::default())).reply()
}

/// The form with the period and `more` fields, and below it the filters.
pub(super) async fn controls(ctx: &Context, scope: &Scope, more: Markup) -> Markup {
    let people = scope.filter.iter().filter_map(|(dimension, key)| dimension.person(key));
    let names = Names::load(ctx, people.map(str::to_owned).collect()).await;
    let chip = |text: String, rest: Scope| {
        let kept = ["by", "tag", "unpriced", "repair"].map(|name| (name, ctx.query.get(name)));
        html! {
            a.cost-filter href=(rest.url(ctx, &ctx.path, &kept)) aria-label={ "Remove filter " (text) } {
                bdi { (text) } (icon(icons::LuX))
            }
        }
    };
    html! {
        (form(ctx, scope, "", more))
        p.muted { (covered_days(ctx, &scope.period.text)) }
        @if !scope.filter_params().is_empty() {
            div.actions role="group" aria-label="Filters" {
                @if !scope.budget.is_empty() { (chip(format!("Budget: {}", scope.budget), scope.on_budget(""))) }
                @for (dimension, value) in &scope.filter {
                    @let text = dimension.value_text(ctx, value, &names);
                    (chip(if value.is_empty() { text } else { format!("{}: {text}", dimension.label()) }, scope.without(dimension)))
                }
            }
        }
    }
}

fn form(ctx: &Context, scope: &Scope, error: &str, more: Markup) -> Markup {
    let (query, range) = (&ctx.query, scope.period.range);
    let chosen = if query.get("period").is_empty() { THIS_MONTH } else { query.get("period") };
    let mut options: Vec<(String, String)> = PRESETS
        .iter()
        .chain(fiscal_periods(ctx))
        .map(|&(value, text)| (value.to_owned(), text.to_owned()))
        .collect();
    let months = std::iter::successors(month_of(ctx, ctx.now_ms), |month| {
        month_of(ctx, month.from_ms.checked_sub(1)?)
    });
    let months = months
        .skip(2)
        .take(EARLIER_MONTHS)
        .map(|month| Period::between(&ctx.calendar, month.from_ms, month.to_ms));
    options.extend(months.map(|month| (month.text.clone(), month.label())));
    options.push((CUSTOM.to_owned(), "Custom range…".to_owned()));
    if error.is_empty() && options.iter().all(|(value, _)| value != chosen) {
        options.insert(0, (chosen.to_owned(), scope.period.label()));
    }
    let day = |name: &str, label: &str, ms: u64| {
        let value = if error.is_empty() { ctx.calendar.format(ms, "%F") } else { query.get(name).to_owned() };
        Field::input("date", name, label).value(&value)
    };
    let label = format!("Period ({})", ctx.calendar.zone_name());
    let is_custom = chosen == CUSTOM;
    ctx.filters(html! {
        (Field::select("period", &label, options).value(chosen).error(if is_custom { "" } else { error }))
        @if is_custom {
            (day("from", "First day", range.from_ms))
            (day("to", "Last day", range.to_ms - 1).error(error))
        }
        (more)
        @for (name, value) in scope.filter_params() { input type="hidden" name=(name) value=(value); }
    })
}

/// Says which records the sums of a report lack, if any.
pub(in crate::finance) fn omissions(report: &pb::ReportCostsResponse) -> Markup {
    html! {
        @if let Some(unrecorded) = &report.groups_unrecorded {
            p.muted {
                "Calls whose groups were not recorded are not included. They cost "
                (total_text(&unrecorded.cost, unrecorded.unpriced_calls)) " in all."
            }
        }
        (expiry_note(report.expired_before_ms))
    }
}

/// Says that sums lack records that have expired, if they do.
pub(super) fn expiry_note(expired_before_ms: u64) -> Markup {
    html! {
        @if expired_before_ms > 0 {
            p.muted { "Cost records from before " (format::date(expired_before_ms)) " have expired and are not included." }
        }
    }
}
