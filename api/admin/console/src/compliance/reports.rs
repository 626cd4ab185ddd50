//! The tenant's frameworks with their controls, and their reports. A report runs only when its form is submitted.

use std::collections::BTreeMap;

use http::StatusCode;
use maud::{Markup, html};
use only1mcp_client::{FrameworkReport, QueryRows};
use only1mcp_design::{Card, Empty, Field, Table, Tone, badge, code_block, facts, format, icon, icons};
use only1mcp_domain::limits::SQL_TIME_MS_MAX;
use only1mcp_domain::model::Framework;
use only1mcp_proto::admin as pb;
use only1mcp_text::visible;

use crate::context::Context;
use crate::error::ConsoleError;
use crate::finance::{PARAMETER_PREFIX, parameters_in, result_card, result_csv};
use crate::page::Page;
use crate::params::{Params, segment};
use crate::reply::Outcome;
use crate::route::Route;
use crate::text::capitalized;
use crate::widgets::{ctl_command, panel};

const PATH: &str = "compliance/reports";

pub(super) fn routes() -> Vec<Route> {
    let routes = [
        Route::get(PATH, |ctx| Box::pin(list(ctx))),
        Route::get("compliance/reports/{id}", |ctx| Box::pin(show(ctx))),
        Route::post("compliance/reports/{id}", |ctx| Box::pin(run(ctx))).shows_progress(true),
        Route::post("compliance/reports/{id}/csv", |ctx| Box::pin(download(ctx))),
    ];
    routes.into_iter().map(|route| route.guard(may_read)).collect()
}

fn may_read(ctx: &Context, _: &Params) -> bool {
    ctx.kinds.iter().any(|kind| kind.name == "framework" && kind.may_read)
}

fn path_of(report: &FrameworkReport) -> String {
    format!("{PATH}/{}", segment(&report.id))
}

async fn list(ctx: &Context) -> Outcome {
    let frameworks = ctx.admin.frameworks(&ctx.tenant).await?;
    let reports = ctx.admin.framework_reports(&frameworks, None).await?;
    let text =
        "Apply a file such as compliance-reports.yaml, or add schedules and saved queries to a framework.";
    let table = Table::new("Reports").column("Report").column("Framework").column("Frequency");
    let mut table =
        table.column("Next delivery").empty(Empty::new(icons::LuFileText, "No reports yet", text));
    for report in &reports {
        table.push([
            ctx.anchor(&path_of(report), &report.id),
            html! { (report.framework) },
            html! { (capitalized(&report.frequency.replace('_', " "))) },
            next_delivery(report),
        ]);
    }
    let page = Page::new("Reports")
        .description("The SQL reports and the controls of this tenant's compliance frameworks.")
        .action(ctx.advanced("framework", ""))
        .add(panel(ctx.list(table).nouns("report", "reports")));
    frameworks.iter().fold(page, |page, framework| page.add(framework_card(ctx, framework))).reply()
}

fn next_delivery(report: &FrameworkReport) -> Markup {
    html! {
        @if !report.problem.is_empty() {
            (badge(Tone::Warning, "Not delivered")) span.subtext { (capitalized(&report.problem)) }
        } @else if report.next_run_at_ms > 0 {
            (format::time(report.next_run_at_ms)) span.subtext { (report.sinks.join(", ")) }
        } @else { span.muted { "Not planned" } }
    }
}

fn framework_card(ctx: &Context, framework: &Framework) -> Card {
    let sections = framework.report_sections.join(" · ");
    let settings = [
        ("Standard", framework.standard()),
        ("Auditor", framework.auditor.as_str()),
        ("Reporting frequency", framework.reporting_frequency.as_str()),
        ("Report sections", sections.as_str()),
    ];
    let settings = facts(settings.map(|(name, text)| (name, html! { (visible(text)) })));
    let bullets = |items: &[String]| {
        html! { @if !items.is_empty() { ul { @for item in items { li { (visible(item)) } } } } }
    };
    let table = Table::new(&format!("Controls of {}", framework.id)).column("Control").column("Description");
    let mut table = table.column("Implementation").column("Evidence");
    for control in &framework.controls {
        table.push([
            html! { (visible(&control.label())) span.subtext { (visible(&control.category)) } },
            html! { (visible(&control.description)) },
            bullets(&control.implementation),
            bullets(&control.evidence),
        ]);
    }
    Card::new(framework.id.as_str())
        .action(ctx.advanced("framework", framework.id.as_str()))
        .flush(html! { div.card-body { (settings) } @if !framework.controls.is_empty() { (table) } })
}

async fn find(ctx: &Context) -> Result<FrameworkReport, ConsoleError> {
    let frameworks = ctx.admin.frameworks(&ctx.tenant).await?;
    let reports = ctx.admin.framework_reports(&frameworks, Some(ctx.params.raw("id"))).await?;
    reports.into_iter().next().ok_or(ConsoleError::NotFound)
}

/// Returns the parameters that the form has values for.
fn entered(ctx: &Context) -> BTreeMap<String, String> {
    parameters_in(&ctx.form).into_iter().filter(|(_, value)| !value.is_empty()).collect()
}

fn page(ctx: &Context, report: &FrameworkReport) -> Page {
    let (path, entered) = (path_of(report), entered(ctx));
    let value = |name: &String| entered.get(name).or_else(|| report.defaults.get(name)).cloned();
    let values: Vec<(String, String)> = report
        .parameter_names()
        .into_iter()
        .map(|name| (name.clone(), value(&name).unwrap_or_default()))
        .collect();
    let form = html! {
        (code_block("SQL", &report.query))
        @if !values.is_empty() {
            div.fields {
                @for (name, value) in &values {
                    (Field::text(&format!("{PARAMETER_PREFIX}{name}"), &format!("${name}")).required().value(value))
                }
            }
        }
        div.actions {
            button.button.primary { (icon(icons::LuPlay)) "Run" }
            button.button formaction=(ctx.url(&format!("{path}/csv"))) data-download {
                (icon(icons::LuDownload)) "Download CSV"
            }
        }
    };
    let options: Vec<String> = values.iter().map(|(name, value)| format!("--param={name}={value}")).collect();
    let mut command =
        vec!["compliance", "report", "run", report.id.as_str(), "--tenant", ctx.tenant.as_str()];
    command.extend(options.iter().map(String::as_str));
    Page::new(&report.id)
        .parent("Reports", ctx.url(PATH))
        .description("The query runs with your permissions, and each run is an audit event.")
        .add(Card::new("").body(html! { (ctx.post_form(&path, form)) (ctl_command(&command)) }))
}

async fn start(
    ctx: &Context,
    report: &FrameworkReport,
    time_limit_ms: u64,
) -> Result<Box<QueryRows>, ConsoleError> {
    let parameters = report.parameters(&entered(ctx)).map_err(ConsoleError::Invalid)?;
    let (tenant, query) = (ctx.tenant.clone(), report.query.clone());
    let request = tonic::Request::new(pb::RunQueryRequest { tenant, query, parameters, time_limit_ms });
    Ok(Box::new(Box::pin(ctx.admin.query(request)).await?))
}

fn failed(ctx: &Context, report: &FrameworkReport, error: &ConsoleError) -> Outcome {
    let status = if error.status().is_server_error() { error.status() } else { StatusCode::BAD_REQUEST };
    page(ctx, report).add(error.callout()).status(status).reply()
}

async fn show(ctx: &Context) -> Outcome {
    page(ctx, &Box::pin(find(ctx)).await?).reply()
}

async fn run(ctx: &Context) -> Outcome {
    let report = Box::pin(find(ctx)).await?;
    let result = async { result_card(start(ctx, &report, 0).await?).await };
    match Box::pin(result).await {
        Ok(card) => page(ctx, &report).add(card).reply(),
        Err(error) => failed(ctx, &report, &error),
    }
}

async fn download(ctx: &Context) -> Outcome {
    let report = Box::pin(find(ctx)).await?;
    let begun = async { result_csv(start(ctx, &report, SQL_TIME_MS_MAX).await?, &report.id).await };
    Box::pin(begun).await.or_else(|error| failed(ctx, &report, &error))
}
