//! One dashboard. Its page has only the frames; the script loads the widgets, two at a time.

use std::collections::BTreeSet;

use maud::{Markup, html};
use only1mcp_dashboards::{
    CostSource, DashboardView, QueryResult, Row, WidgetView, heading, parameter_names,
};
use only1mcp_design::{Field, icon, icons};
use only1mcp_domain::model::{Dashboard, Widget};

use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::costs::{Dimension, Period, Scope};
use crate::finance::sql::{self, PARAMETER_PREFIX};
use crate::page::Page;
use crate::params::{segment, with_query};
use crate::reply::{Outcome, Reply};
use crate::time::covered_days;
use crate::widgets::{ctl_command, deferred};

/// Returns `period_start` and `period_end`, if the request names a period.
fn period_bounds(ctx: &Context) -> Vec<(String, String)> {
    let range = ctx.calendar.parse(ctx.query.get("period"), ctx.now_ms);
    range.map(|range| range.query_parameters().to_vec()).unwrap_or_default()
}

/// Returns the dashboard, and its view with the parameters of the request.
async fn load(ctx: &Context) -> Result<(Dashboard, DashboardView), ConsoleError> {
    let dashboard = ctx.admin.dashboard(&ctx.tenant, ctx.params.raw("id")).await?;
    let mut given = sql::parameters_in(&ctx.query);
    given.retain(|_, value| !value.is_empty());
    given.extend(period_bounds(ctx));
    let view = DashboardView::new(&dashboard, &given, ctx.now_ms);
    Ok((dashboard, view))
}

/// Returns `url` with the parameters of the request.
fn with_parameters(ctx: &Context, url: &str, more: &[(&str, &str)]) -> String {
    let given = ctx.query.iter().filter(|(name, _)| name.starts_with(PARAMETER_PREFIX));
    let bounds: Vec<_> = period_bounds(ctx)
        .into_iter()
        .map(|(name, value)| (format!("{PARAMETER_PREFIX}{name}"), value))
        .collect();
    let given = given.filter(|(name, _)| bounds.iter().all(|(bound, _)| bound != name));
    let set = bounds.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let mut all: Vec<(&str, &str)> = more.to_vec();
    all.extend(given.chain(set));
    with_query(url, all)
}

fn query_url(ctx: &Context, dashboard: &Dashboard, widget: &Widget) -> String {
    with_parameters(ctx, &ctx.url("sql"), &[("dashboard", dashboard.id.as_str()), ("widget", &widget.id)])
}

pub(super) async fn page(ctx: &Context) -> Outcome {
    let (dashboard, view) = load(ctx).await?;
    let id = segment(dashboard.id.as_str());
    let names: BTreeSet<String> =
        dashboard.widgets.iter().flat_map(|widget| parameter_names(&widget.query)).collect();
    let value = |name: &String| view.params.get(name).map_or("", String::as_str);
    let has_period = names.contains("period_start") && names.contains("period_end");
    let (period, bounds) = (ctx.query.get("period"), period_bounds(ctx));
    let error = if bounds.is_empty() && !period.is_empty() {
        "Enter a period such as last-month or 2026-Q3."
    } else {
        ""
    };
    let open = names.iter().filter(|name| bounds.iter().all(|(bound, _)| bound != *name));
    let fields = html! {
        @if has_period { (Field::text("period", "Period").value(period).placeholder("last-quarter").error(error)) }
        @for name in open { (Field::text(&format!("{PARAMETER_PREFIX}{name}"), &heading(name)).value(value(name))) }
    };
    let frame = |widget: &Widget| {
        let shown = WidgetView::new(widget, Ok(QueryResult::default()));
        let url = ctx.url(&format!("dashboards/{id}/widgets/{}", segment(&widget.id)));
        let label = format!("Open the query of {}", shown.title);
        shown.frame(&html! {
            a.icon-button href=(query_url(ctx, &dashboard, widget)) aria-label=(label) title="Open the query" {
                (icon(icons::LuCode))
            }
            (deferred(&shown.title, &with_parameters(ctx, &url, &[])))
        })
    };
    let params: Vec<String> = names
        .iter()
        .filter(|name| !value(name).is_empty())
        .map(|name| format!("--param={name}={}", value(name)))
        .collect();
    let command = ["dashboard", "show", dashboard.id.as_str(), "--tenant", ctx.tenant.as_str()];
    let command: Vec<&str> = command.into_iter().chain(params.iter().map(String::as_str)).collect();
    let is_built_in =
        only1mcp_dashboards::built_in(&ctx.tenant, dashboard.id.as_str()).as_ref() == Some(&dashboard);
    let edit = if is_built_in { Markup::default() } else { ctx.advanced("dashboard", dashboard.id.as_str()) };
    Page::new(&view.title)
        .parent("Dashboards", ctx.url("dashboards"))
        .description("Select a value to see what it consists of. Queries count days and months in UTC.")
        .action(edit)
        .add(html! { @if !names.is_empty() { (ctx.filters(fields)) } })
        .add(html! { @if has_period && !bounds.is_empty() { p.muted { (covered_days(ctx, period)) } } })
        .add(html! { div.dashboard { div.widgets data-queue { @for widget in &dashboard.widgets { (frame(widget)) } } } })
        .add(ctl_command(&command))
        .reply()
}

pub(super) async fn widget(ctx: &Context) -> Outcome {
    let (dashboard, view) = load(ctx).await?;
    let widget = dashboard.widgets.iter().find(|widget| widget.id == ctx.params.raw("widget"));
    let widget = widget.ok_or(ConsoleError::NotFound)?;
    if let Some(name) =
        parameter_names(&widget.query).into_iter().find(|name| !view.params.contains_key(name))
    {
        return Ok(Reply::Fragment(html! { p.empty { "Enter a value for " (heading(&name)) " above." } }));
    }
    if let Some(table) = sql::forbidden_table(ctx, &widget.query).await? {
        return Ok(Reply::Fragment(
            html! { p.empty { "Your roles do not allow reading the table " (table) "." } },
        ));
    }
    let shown = Box::pin(ctx.admin.run_widget(&view, widget)).await;
    let source = CostSource::of(&widget.query, &view.params, ctx.now_ms);
    let records_url = |row: &Row| {
        let rows = source.as_ref()?.rows(row)?;
        let mut scope = Scope::new(Period::since(ctx, rows.from_ms, rows.to_ms));
        for (name, value) in &rows.filter {
            scope = scope.with(Dimension::parse(name)?, value);
        }
        Some(scope.records_url(ctx))
    };
    let url_of =
        |row: Option<&Row>| row.and_then(records_url).unwrap_or_else(|| query_url(ctx, &dashboard, widget));
    Ok(Reply::Fragment(shown.linked_figure(&url_of)))
}
