//! A tenant's report schedules with their last and next runs, and manual runs.

use maud::{Markup, html};
use only1mcp_design::{Empty, Table, Tone, badge, format, icons};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model::{Schedule, ScheduleState};

use super::findings::sentence;
use crate::context::Context;
use crate::page::Page;
use crate::params::segment;
use crate::reply::{Outcome, Reply};
use crate::time::relative_or_never;
use crate::widgets::{ctl_command, panel};

const PATH: &str = "sinks/schedules";

pub(super) async fn list(ctx: &Context) -> Outcome {
    let request = pb::ListSchedulesRequest {
        consistency: ctx.admin.consistency(),
        tenant: ctx.tenant.clone(),
        ..Default::default()
    };
    let statuses = ctx.admin.call_once(request).await?.schedules;
    let text = "Add a schedule to send a cost report, a dashboard or the result of a query every day, week or month.";
    let empty = Empty::new(icons::LuCalendarClock, "No schedules yet", text);
    let table =
        Table::new("Schedules").column("Schedule").column("Status").column("Frequency").column("Sinks");
    let mut table = table.column("Last run").column("Next run").actions().empty(empty);
    for status in statuses {
        let (schedule, progress) = (status.schedule.unwrap_or_default(), status.state.unwrap_or_default());
        let last_run_ms =
            progress.deliveries.iter().map(|delivery| delivery.last_run_at_ms).max().filter(|ms| *ms > 0);
        let title = if schedule.title.is_empty() { &schedule.id } else { &schedule.title };
        table.push([
            html! {
                (ctx.anchor(&format!("records/schedule/{}", segment(&schedule.id)), title))
                span.subtext { (report_text(&schedule.report)) }
            },
            state(&schedule, &progress, &status.problem),
            sentence(&schedule.frequency.replace('_', " ")),
            html! { @if schedule.sinks.is_empty() { span.muted { "None" } } @else { (schedule.sinks.join(", ")) } },
            relative_or_never(last_run_ms, ctx.now_ms),
            html! { @if status.next_run_at_ms > 0 { (format::time(status.next_run_at_ms)) } @else { span.muted { "Not planned" } } },
            run_button(ctx, &schedule.id),
        ]);
    }
    Page::new("Scheduled reports")
        .description("A schedule sends a report to a sink after each period.")
        .action(ctx.advanced("schedule", ""))
        .add(panel(ctx.list(table).nouns("schedule", "schedules")))
        .reply()
}

fn report_text(report: &str) -> &str {
    match report {
        "cost_report" => "Cost report",
        "cost_export" => "Cost export",
        "sql" => "SQL query",
        "dashboard" => "Dashboard",
        "statements" => "Statements",
        "tables" => "Parquet export",
        other => other,
    }
}

fn state(schedule: &Schedule, progress: &ScheduleState, problem: &str) -> Markup {
    let failed = progress.deliveries.iter().find(|delivery| !delivery.last_error.is_empty());
    let is_running = progress.deliveries.iter().any(|delivery| delivery.request < progress.request);
    let (tone, text, detail) = match failed {
        _ if is_running => (Tone::Info, "Running", String::new()),
        Some(failed) if failed.sink.is_empty() => (Tone::Danger, "Failed", failed.last_error.clone()),
        Some(failed) => (Tone::Danger, "Failed", format!("{}: {}", failed.sink, failed.last_error)),
        None if !schedule.enabled => (Tone::Neutral, "Disabled", String::new()),
        None if !problem.is_empty() => (Tone::Warning, "Will fail", problem.to_owned()),
        None => (Tone::Success, "Active", String::new()),
    };
    html! { (badge(tone, text)) @if !detail.is_empty() { span.subtext { (crate::advice::plain(&detail)) } } }
}

fn run_button(ctx: &Context, id: &str) -> Markup {
    let content = html! {
        p { "The report for the last complete period goes to the schedule's sinks. Scheduled runs are not affected." }
        (ctl_command(&["schedule", "run", id, "--tenant", &ctx.tenant]))
    };
    ctx.confirm(
        &format!("{PATH}/{}/run", segment(id)),
        "small",
        "Run now",
        &format!("Run {id} now?"),
        content,
    )
}

pub(super) async fn run(ctx: &Context) -> Outcome {
    let id = ctx.params.get("id");
    let request = pb::RunScheduleRequest {
        options: Some(ctx.write_options()),
        tenant: ctx.tenant.clone(),
        schedule: id.to_owned(),
        ..Default::default()
    };
    ctx.admin.call(request).await?;
    Reply::redirect(ctx.url(PATH), format!("A run of {id} has started. Reload this page to see its result."))
}
