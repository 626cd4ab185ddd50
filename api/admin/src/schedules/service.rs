//! The Schedules service: last and next runs, and manual runs.

use only1mcp_cluster::Period;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{AnyRecord, Delivery, RunRequest, Schedule, Sender, SinkType};
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec::write_plain;
use only1mcp_proto::model::plain_record::Kind;
use only1mcp_reports::Calendar;

use super::authority::{call_of, refusal};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

fn find<'v>(view: &'v View, tenant: &TenantId, id: &str) -> Result<&'v Schedule, AdminError> {
    let id: RecordId = wire::id("schedule", id)?;
    let found = view.state.plain.schedules.get(&(tenant.clone(), id.clone()));
    found.map(|found| &found.value).ok_or_else(|| AdminError::not_found_in("schedule", (tenant, &id)))
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListSchedulesRequest,
) -> Result<pb::ListSchedulesResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let schedules: Vec<&Schedule> = if message.schedule.is_empty() {
        let all = view.state.plain.schedules.values().map(|record| &record.value);
        all.filter(|schedule| schedule.tenant == tenant).collect()
    } else {
        vec![find(&view, &tenant, &message.schedule)?]
    };
    let schedules = schedules.into_iter().map(|schedule| status(core, &view, schedule)).collect();
    Ok(pb::ListSchedulesResponse { read: core.read_info(&view), schedules })
}

fn status(core: &Core, view: &View, schedule: &Schedule) -> pb::ScheduleStatus {
    let state = &view.state;
    let progress = state.plain.schedule_states.get(&(schedule.tenant.clone(), schedule.id.clone()));
    let deliveries: &[Delivery] = progress.map_or(&[], |progress| &progress.value.deliveries);
    let next = Calendar::of(schedule).ok().filter(|_| schedule.enabled).and_then(|calendar| {
        let runs =
            deliveries.iter().filter_map(|delivery| calendar.next(delivery.since_ms, delivery.until_ms));
        runs.min_by_key(|run| run.due_ms)
    });
    let mut status = pb::ScheduleStatus {
        node: state.singleton_jobs.get(&schedule.job()).and_then(|job| job.node).map_or(0, |node| node.0),
        next_run_at_ms: next.map_or(0, |run| run.due_ms),
        next_from_ms: next.map_or(0, |run| run.period.from_ms),
        next_to_ms: next.map_or(0, |run| run.period.to_ms),
        problem: problem(core, view, schedule).unwrap_or_default(),
        ..Default::default()
    };
    let records: [Option<AnyRecord>; 2] =
        [Some(schedule.clone().into()), progress.map(|progress| progress.value.clone().into())];
    for record in records.iter().flatten() {
        match write_plain(record).and_then(|plain| plain.kind) {
            Some(Kind::Schedule(message)) => status.schedule = Some(message),
            Some(Kind::ScheduleState(message)) => status.state = Some(message),
            _ => {}
        }
    }
    status
}

/// Returns why a run would fail now, as far as that is known without trying.
fn problem(core: &Core, view: &View, schedule: &Schedule) -> Option<String> {
    let of_sink = |id: &String| {
        let sink = &view.state.sink(&schedule.tenant, id)?.value;
        if !sink.enabled {
            return Some(format!("the sink {id} is disabled"));
        }
        let lacks_sender =
            sink.kind() == SinkType::Mail && view.state.sender(&schedule.tenant, Sender::MAIL).is_none();
        lacks_sender.then(|| format!("the sink {id} needs a sender with the id `mail` in this tenant"))
    };
    let call = call_of(schedule, pb::schedules_methods::RUN_SCHEDULE.name).ok()?;
    refusal(core, &call, view, schedule).or_else(|| schedule.sinks.iter().find_map(of_sink))
}

pub(crate) async fn run(
    core: &Core,
    call: &AdminCall,
    message: pb::RunScheduleRequest,
) -> Result<pb::RunScheduleResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let write = core.write(call, &message, tenant.clone(), |draft, view| {
        let schedule = find(view, &tenant, &message.schedule)?;
        let calendar = Calendar::of(schedule).map_err(|problem| AdminError::invalid("zone", problem))?;
        let period = match (message.from_ms, message.to_ms) {
            (0, 0) => calendar.last_period(draft.now.0),
            (from_ms, to_ms) if from_ms < to_ms => calendar.requested(Period { from_ms, to_ms }, draft.now.0),
            _ => return Err(AdminError::invalid("to_ms", "is not after from_ms")),
        };
        let period = period.ok_or_else(|| AdminError::invalid("to_ms", "is outside the calendar"))?;
        if schedule.layout == Schedule::CLOUDABILITY
            && !schedule.is_month_to_date()
            && !calendar.is_month(period)
        {
            return Err(AdminError::invalid(
                "period",
                "must be one month, because Cloudability replaces whole months",
            ));
        }
        let Period { from_ms, to_ms } = period;
        Ok(Command::RequestRun(RunRequest {
            tenant: tenant.clone(),
            schedule: schedule.id.clone(),
            from_ms,
            to_ms,
        }))
    });
    Ok(pb::RunScheduleResponse { result: write.await? })
}
