//! `SummarizeCalls`: adds up the summaries of a period and of the one before it.

use std::cmp::Reverse;
use std::ops::Range;
use std::time::Duration;

use only1mcp_domain::activity::AuditReadKind;
use only1mcp_domain::limits::PAGE_ROWS_MAX;
use only1mcp_domain::time::{HOUR_MS, MINUTE_MS};
use only1mcp_proto::admin as pb;
use only1mcp_reports::ReportingCalendar;
use only1mcp_traffic::{Counts, PeriodSum, Table, Timeline};

use super::port::traffic;
use crate::audit::read_record::record_read;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::progress::{self, Backlog, STALL_TIMEOUT, Stage};

const DAYS_MAX: u64 = 30;
const TOP_DEFAULT: usize = 10;
/// Summarizing one day can take this long on a busy node.
const DAY_TIMEOUT: Duration = Duration::from_mins(5);

/// A caller who asked for progress waits for missing hours, as long as they become fewer.
pub(crate) async fn summarize(
    core: &Core,
    call: &AdminCall,
    message: pb::SummarizeCallsRequest,
) -> Result<pb::SummarizeCallsResponse, AdminError> {
    let mut response = Box::pin(add_up(core, call, &message, true)).await?;
    let (progress, mut backlog) = (progress::Progress::current(), Backlog::new());
    let mut lacking = u64::MAX;
    while response.missing_hours > 0 && progress.until().is_some() {
        let before = std::mem::replace(&mut lacking, core.ports.cluster.segments_lacking());
        if lacking < before {
            backlog.keep_alive();
        }
        let kinds = core.ports.derived.status().kinds;
        let is_working = kinds.iter().any(|kind| kind.name == "call_summaries" && kind.failure.is_none());
        let stall = if is_working && lacking == 0 { DAY_TIMEOUT } else { STALL_TIMEOUT };
        if backlog.wait(Stage::Summaries, response.missing_hours.into(), stall).await.is_err() {
            break;
        }
        let call = AdminCall { deadline: crate::statements::step_deadline(), ..call.clone() };
        response = Box::pin(add_up(core, &call, &message, false)).await?;
    }
    Ok(response)
}

async fn add_up(
    core: &Core,
    call: &AdminCall,
    message: &pb::SummarizeCallsRequest,
    is_first: bool,
) -> Result<pb::SummarizeCallsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let days = u64::from(message.days.max(1));
    if days > DAYS_MAX {
        return Err(AdminError::invalid("days", format!("at most {DAYS_MAX}")));
    }
    let calendar =
        ReportingCalendar::new(&message.zone, 0).map_err(|error| AdminError::invalid("zone", error))?;
    let top_max = match message.top_max as usize {
        0 => TOP_DEFAULT,
        top_max @ ..=PAGE_ROWS_MAX => top_max,
        _ => return Err(AdminError::invalid("top_max", format!("at most {PAGE_ROWS_MAX}"))),
    };
    if is_first {
        let asked = format!("call summary days={days}");
        record_read(core, call, AuditReadKind::Query, (tenant.clone(), false), asked, 0)?;
    }
    if view.state.purge_of(&tenant).is_some() {
        return Ok(pb::SummarizeCallsResponse { read: core.read_info(&view), ..Default::default() });
    }

    let PeriodSum { period_ms, sum, previous_ms, stored, missing_hours } =
        traffic(&core.ports).add_up(&view.state, &tenant, days).await;
    Ok(pb::SummarizeCallsResponse {
        read: core.read_info(&view),
        steps: steps(&sum.timeline, &period_ms, days, &calendar),
        period: Some(figures(&sum.timeline, period_ms)),
        previous: previous_ms.map(|period_ms| figures(&stored.previous, period_ms)),
        active_principals: sum.principals.rows.len() as u64,
        lists_truncated: [&sum.tools, &sum.principals, &sum.upstreams].iter().any(|table| table.is_truncated),
        tools: ranked(sum.tools, top_max),
        principals: ranked(sum.principals, top_max),
        upstreams: ranked(sum.upstreams, usize::MAX),
        reasons: ranked(sum.reasons, usize::MAX),
        missing_hours: u32::try_from(missing_hours).unwrap_or(u32::MAX),
    })
}

fn counts(Counts { calls, refusals, errors }: Counts) -> Option<pb::CallCounts> {
    Some(pb::CallCounts { calls, refusals, errors })
}

fn figures(timeline: &Timeline, period_ms: Range<u64>) -> pb::CallFigures {
    let (sums, latency) = timeline.during(&period_ms);
    pb::CallFigures {
        from_ms: period_ms.start,
        to_ms: period_ms.end,
        counts: counts(sums),
        latency_p50_ms: latency.percentile_ms(50),
        latency_p95_ms: latency.percentile_ms(95),
    }
}

fn steps(
    timeline: &Timeline,
    period_ms: &Range<u64>,
    days: u64,
    calendar: &ReportingCalendar,
) -> Vec<pb::CallFigures> {
    // Every zone's offset is a multiple of this.
    const QUARTER_MS: u64 = 15 * MINUTE_MS;
    let begins_step = |ms: &u64| match days {
        ..=1 => ms.is_multiple_of(HOUR_MS),
        2..=7 if ["06:00", "12:00", "18:00"].contains(&calendar.format(*ms, "%H:%M").as_str()) => true,
        _ => calendar.is_day_start(*ms),
    };
    let quarters = period_ms.start / QUARTER_MS + 1..period_ms.end.div_ceil(QUARTER_MS);
    let ends = quarters.map(|quarter| quarter * QUARTER_MS).filter(begins_step).chain([period_ms.end]);
    let mut start = period_ms.start;
    ends.map(|end| figures(timeline, std::mem::replace(&mut start, end)..end)).collect()
}

fn ranked(table: Table, rows_max: usize) -> Vec<pb::NamedCallCounts> {
    let mut rows = Vec::from_iter(table.rows);
    let rank = |row: &Counts| Reverse((row.calls, row.refusals + row.errors));
    rows.sort_unstable_by(|(a_name, a), (b_name, b)| (rank(a), a_name).cmp(&(rank(b), b_name)));
    rows.into_iter()
        .take(rows_max)
        .map(|(name, row)| pb::NamedCallCounts { name, counts: counts(row) })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_follow_the_days_of_the_zone() {
        let period = ReportingCalendar::UTC.parse("2026-10-24..=2026-10-26", 0).unwrap();
        let hours = |zone| {
            let calendar = ReportingCalendar::new(zone, 0).unwrap();
            let steps = steps(&Timeline::default(), &(period.from_ms..period.to_ms), 30, &calendar);
            steps.iter().map(|step| (step.to_ms - step.from_ms) / HOUR_MS).collect::<Vec<_>>()
        };
        assert_eq!(hours(""), [24, 24, 24]);
        assert_eq!(hours("Europe/Berlin"), [22, 25, 24, 1]);
    }
}
