//! Prints the status of schedules. Tables show times in the schedule's zone, and structured output in UTC.

use only1mcp_domain::model::AnyRecord;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use only1mcp_reports::{Calendar, Period};
use only1mcp_text::time;
use serde_json::{Value, json};

use crate::client::session::Session;
use crate::cost::period::zone;
use crate::output::line;
use crate::parse::time_text;

pub(super) fn period_text(schedule: &m::Schedule, from_ms: u64, to_ms: u64) -> String {
    let plain = m::PlainRecord { kind: Some(m::plain_record::Kind::Schedule(schedule.clone())) };
    let calendar = match AnyRecord::try_from(plain) {
        Ok(AnyRecord::Schedule(schedule)) => Calendar::of(&schedule).ok(),
        _ => None,
    };
    let label = calendar.map(|calendar| calendar.label(Period { from_ms, to_ms }).replace('_', " to "));
    label.unwrap_or_else(|| format!("{} to {}", time_text(from_ms), time_text(to_ms)))
}

fn local_time(schedule: &m::Schedule, ms: u64) -> String {
    let local = zone(&schedule.zone).ok().and_then(|zone| time::in_zone(ms, &zone, "%F %H:%M %Z"));
    local.unwrap_or_else(|| time_text(ms))
}

pub(super) fn next_run_text(status: &pb::ScheduleStatus) -> String {
    let schedule = status.schedule.clone().unwrap_or_default();
    if status.next_run_at_ms == 0 {
        return "none".to_owned();
    }
    let period = period_text(&schedule, status.next_from_ms, status.next_to_ms);
    format!("{}, for {period}", local_time(&schedule, status.next_run_at_ms))
}

fn to_json(session: &Session, status: &pb::ScheduleStatus) -> Value {
    let schedule = status.schedule.clone().unwrap_or_default();
    let deliveries = status.state.as_ref().map_or(&[][..], |state| &state.deliveries);
    let time = |ms: u64| {
        (ms > 0).then(|| if session.printer.is_table() { local_time(&schedule, ms) } else { time_text(ms) })
    };
    let period = |from_ms: u64, to_ms: u64| (to_ms > 0).then(|| period_text(&schedule, from_ms, to_ms));
    let error = deliveries.iter().find(|one| !one.last_error.is_empty()).map(|one| match one.sink.as_str() {
        "" => one.last_error.clone(),
        sink => format!("{sink}: {}", one.last_error),
    });
    let sinks = deliveries.iter().map(|one| {
        json!({
            "sink": one.sink, "last_run": time(one.last_run_at_ms), "last_period": period(one.last_from_ms, one.last_to_ms),
            "last_success": time(one.last_success_at_ms), "failed_attempts": one.attempts, "last_error": one.last_error,
        })
    });
    let prefix = if schedule.run_as_tenant.is_empty() {
        String::new()
    } else {
        format!("{}/", schedule.run_as_tenant)
    };
    json!({
        "id": schedule.id,
        "enabled": schedule.enabled,
        "report": schedule.report,
        "frequency": schedule.frequency,
        "zone": if schedule.zone.is_empty() { "UTC" } else { &schedule.zone },
        "run_as": format!("{prefix}{}", schedule.run_as),
        "sinks": schedule.sinks,
        "node": (status.node > 0).then_some(status.node),
        "last_run": time(deliveries.iter().map(|one| one.last_run_at_ms).max().unwrap_or(0)),
        "last_error": error.unwrap_or_default(),
        "next_run": time(status.next_run_at_ms),
        "next_period": period(status.next_from_ms, status.next_to_ms),
        "problem": status.problem,
        "deliveries": sinks.collect::<Vec<_>>(),
    })
}

pub(super) fn list(session: &Session, statuses: &[pb::ScheduleStatus]) -> anyhow::Result<()> {
    let columns = [
        ("ID", "id"),
        ("REPORT", "report"),
        ("FREQUENCY", "frequency"),
        ("ENABLED", "enabled"),
        ("SINKS", "sinks"),
        ("LAST RUN", "last_run"),
        ("NEXT RUN", "next_run"),
        ("LAST ERROR", "last_error"),
    ];
    session.printer.list(&columns, statuses.iter().map(|status| to_json(session, status)).collect())
}

pub(super) fn show(session: &Session, status: &pb::ScheduleStatus) -> anyhow::Result<()> {
    let mut record = to_json(session, status);
    if !session.printer.is_table() {
        return session.printer.record(&record);
    }
    let deliveries = record.as_object_mut().and_then(|fields| fields.remove("deliveries"));
    session.printer.record(&record)?;
    line("")?;
    let columns = [
        ("SINK", "sink"),
        ("LAST RUN", "last_run"),
        ("PERIOD", "last_period"),
        ("LAST SUCCESS", "last_success"),
        ("FAILED ATTEMPTS", "failed_attempts"),
        ("LAST ERROR", "last_error"),
    ];
    session.printer.list(&columns, deliveries.and_then(|list| list.as_array().cloned()).unwrap_or_default())
}
