//! The texts of a budget and of its forecast.

use maud::{Markup, html};
use only1mcp_dashboards::money_text;
use only1mcp_design::{Tone, badge, format, meter, sort_value};
use only1mcp_domain::time::DAY_MS;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{Dimension, Measure, PeriodKind};
use only1mcp_text::visible;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::money::share;
use crate::names::Names;

/// The most accounts that a forecast returns.
const FORECASTS_MAX: u32 = 1_000;

pub(super) async fn forecasts(
    ctx: &Context,
    request: pb::ForecastBudgetsRequest,
) -> Result<Vec<pb::BudgetForecast>, ConsoleError> {
    let request =
        pb::ForecastBudgetsRequest { tenant: ctx.tenant.clone(), accounts_max: FORECASTS_MAX, ..request };
    Ok(ctx.admin.call(request).await?.accounts)
}

/// A budget's name is stored as its description.
pub(super) fn name(budget: &pb::Budget) -> String {
    visible(if budget.description.is_empty() { &budget.id } else { &budget.description })
}

/// Budgets by the minute or hour have none.
pub(super) fn has_forecast(budget: &pb::Budget) -> bool {
    !matches!(budget.period(), PeriodKind::Minute | PeriodKind::Hour)
}

/// Returns an amount in the budget's unit.
pub(super) fn amount_text(budget: &pb::Budget, amount: &str) -> String {
    match budget.measure() {
        Measure::Tokens => format!("{} tokens", format::count(amount)),
        Measure::Calls => {
            format!("{} {}", format::count(amount), if amount == "1" { "call" } else { "calls" })
        }
        Measure::Cost | Measure::Unspecified => money_text(amount),
    }
}

/// Returns the label of what the budget counts separately, if it does.
pub(super) fn subject_label(budget: &pb::Budget) -> Option<&'static str> {
    Some(match budget.per() {
        Dimension::Unspecified => return None,
        Dimension::Principal => "Person",
        Dimension::Project => "Project",
        Dimension::Tool => "Tool",
        Dimension::Upstream => "Upstream",
        Dimension::Model => "Model",
        Dimension::CostCenter => "Cost center",
        Dimension::Group => "Group",
        Dimension::Team => "Team",
        Dimension::Key => "Key",
    })
}

pub(super) fn subject_text(budget: &pb::Budget, subject: &str, names: &Names) -> String {
    match subject_label(budget) {
        None => "All calls".to_owned(),
        Some(label) if subject.is_empty() => format!("No {}", label.to_lowercase()),
        Some(_) if budget.per() == Dimension::Principal => visible(names.text(subject)),
        Some(_) => visible(subject),
    }
}

/// Returns `per month`, or `per person and month`.
pub(super) fn period_text(budget: &pb::Budget) -> String {
    let period = budget.period().as_str_name().trim_start_matches("PERIOD_KIND_").to_lowercase();
    match (subject_label(budget).map(str::to_lowercase), budget.period()) {
        (None, PeriodKind::Total) => "in total".to_owned(),
        (None, _) => format!("per {period}"),
        (Some(subject), PeriodKind::Total) => format!("per {subject}, in total"),
        (Some(subject), _) => format!("per {subject} and {period}"),
    }
}

/// Returns which calls the budget counts.
pub(super) fn scope_text(budget: &pb::Budget, names: &Names) -> String {
    let scope = budget.scope.clone().unwrap_or_default();
    let principal = scope.principal.as_deref().map(|id| names.text(id).to_owned());
    let parts = [
        ("Person", principal),
        ("Group", scope.group),
        ("Team", scope.team),
        ("Key", scope.key),
        ("Cost center", scope.cost_center),
        ("Project", scope.project),
        ("Upstream", scope.upstream),
        ("Tools", scope.tools),
        ("Model", scope.model),
    ];
    let parts: Vec<String> = parts
        .into_iter()
        .filter_map(|(label, value)| Some(format!("{label}: {}", visible(&value?))))
        .collect();
    if parts.is_empty() { "All calls".to_owned() } else { parts.join(" · ") }
}

/// Returns whether the budget counts the usage from before it was created.
pub(super) fn start_text(budget: &pb::Budget) -> String {
    match (budget.count_earlier, budget.status.is_empty()) {
        (false, _) => format!("Counts since {}", format::text(budget.created_at_ms, "%b %-d, %Y")),
        (true, true) if budget.measure() == Measure::Tokens => {
            "Includes earlier metered or priced tokens".to_owned()
        }
        (true, true) => "Includes earlier usage".to_owned(),
        (true, false) => "Still counting earlier usage".to_owned(),
    }
}

pub(super) fn enforcement(budget: &pb::Budget) -> Markup {
    if budget.soft { badge(Tone::Neutral, "Reports only") } else { badge(Tone::Info, "Refuses calls") }
}

pub(super) fn use_meter(posted: &str, amount: &str) -> Markup {
    meter(
        "Share of the budget that is used",
        share(posted, amount, 100).unwrap_or(if amount == "0" { 100 } else { 0 }),
    )
}

/// Returns the amount that is expected by the end of the period, and its range.
pub(super) fn projection(budget: &pb::Budget, forecast: &pb::BudgetForecast) -> (String, String) {
    match &forecast.projection {
        None => ("–".to_owned(), String::new()),
        Some(pb::Projection { expected, low, high }) => {
            let range = (low != high)
                .then(|| format!("{} to {}", amount_text(budget, low), amount_text(budget, high)));
            (amount_text(budget, expected), range.unwrap_or_default())
        }
    }
}

pub(super) fn projection_cell(budget: &pb::Budget, forecast: &pb::BudgetForecast) -> Markup {
    let (expected, range) = projection(budget, forecast);
    html! { (expected) span.subtext { (range) } }
}

/// Returns when the account runs out, and how certain that is.
pub(super) fn runs_out(forecast: &pb::BudgetForecast, now_ms: u64) -> (Tone, String, String) {
    let date = |ms: u64| format::text(ms, if ms < now_ms + DAY_MS { "%b %-d, %H:%M" } else { "%b %-d, %Y" });
    let earliest = forecast.earliest_at_ms.map(date);
    match forecast.runs_out_at_ms.map(date) {
        _ if forecast.exhausted => (Tone::Danger, "Used up".to_owned(), String::new()),
        Some(expected) => {
            let note =
                earliest.filter(|earliest| *earliest != expected).map(|at| format!("{at} at the earliest"));
            (Tone::Warning, expected, note.unwrap_or_default())
        }
        None if forecast.method == "none" => (Tone::Neutral, "No forecast yet".to_owned(), String::new()),
        None => {
            let text =
                if forecast.period_end_ms.is_some() { "Not this period" } else { "Not within 5 years" };
            (
                Tone::Success,
                text.to_owned(),
                earliest.map(|at| format!("{at} at peak use")).unwrap_or_default(),
            )
        }
    }
}

pub(super) fn runs_out_cell(forecast: &pb::BudgetForecast, now_ms: u64) -> Markup {
    let (tone, text, note) = runs_out(forecast, now_ms);
    let at_ms = if forecast.exhausted { Some(0) } else { forecast.runs_out_at_ms };
    html! { (sort_value(at_ms.map(|ms| ms.to_string()).unwrap_or_default(), badge(tone, &text))) span.subtext { (note) } }
}
