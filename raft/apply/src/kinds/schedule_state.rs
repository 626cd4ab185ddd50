//! Stores the progress of schedules. `apply` knows no calendar: the node that holds the job computes the periods.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Delivery, Frequency, JobId, Permission, RunRequest, RunResult, Schedule, ScheduleState,
};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::Record as _;
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::kinds::tenant::{ensure_open, not_found};
use crate::records::Kind;
use crate::singleton_job;
use crate::validate::{Check, ensure, invalid, text};

fn find(change: &Change<'_>, tenant: &TenantId, id: &RecordId) -> Result<ScheduleState, Rejection> {
    let found = change.state.plain.schedule_states.get(&(tenant.clone(), id.clone()));
    found.map(|found| found.value.clone()).ok_or_else(|| not_found(Schedule::NAME, id.as_str()))
}

/// Stores the state, and its worst failure in the job, from which metrics report it.
fn store(change: &mut Change<'_>, state: ScheduleState) {
    let id = JobId::Schedule { tenant: state.tenant.clone(), schedule: state.id.clone() };
    if let Some(mut job) = change.state.singleton_jobs.get(&id).cloned() {
        job.attempts = state.deliveries.iter().map(|delivery| delivery.attempts).max().unwrap_or(0);
        job.reported_at = change.now();
        change.put_job(id, job);
    }
    change.put(state);
}

/// Gives a created or changed schedule one delivery for each of its sinks.
pub(super) fn follow(change: &mut Change<'_>, schedule: &Schedule, old: Option<&Schedule>) {
    let mut state = find(change, &schedule.tenant, &schedule.id).unwrap_or_else(|_| ScheduleState {
        tenant: schedule.tenant.clone(),
        id: schedule.id.clone(),
        request: 0,
        requested_at_ms: 0,
        request_from_ms: 0,
        request_to_ms: 0,
        deliveries: Vec::new(),
    });
    let is_active = |schedule: &Schedule| schedule.enabled && schedule.frequency() != Frequency::OnDemand;
    // A schedule that was paused, or a sink that is added later, does not get the runs of the past.
    let has_new_start =
        schedule.start_at_ms > 0 && old.is_none_or(|old| old.start_at_ms != schedule.start_at_ms);
    let since_ms =
        if has_new_start { schedule.start_at_ms } else { schedule.start_at_ms.max(change.now().0) };
    let continues = old
        .is_some_and(|old| is_active(old) && is_active(schedule) && old.start_at_ms == schedule.start_at_ms);
    let mut sinks = schedule.sinks.clone();
    if sinks.is_empty() {
        sinks.push(String::new());
    }
    let deliveries =
        sinks.into_iter().map(|sink| match state.deliveries.iter().find(|known| known.sink == sink) {
            Some(known) if continues => known.clone(),
            Some(known) => {
                let until_ms = if has_new_start { 0 } else { known.until_ms };
                Delivery { since_ms, until_ms, attempts: 0, ..known.clone() }
            }
            None => Delivery { sink, since_ms, request: state.request, ..Delivery::default() },
        });
    state.deliveries = deliveries.collect();
    store(change, state);
}

pub(crate) fn request_run(change: &mut Change<'_>, request: &RunRequest) -> Result<Report, Rejection> {
    ensure_open(change.state, &request.tenant)?;
    let state = find(change, &request.tenant, &request.schedule)?;
    ensure(request.from_ms < request.to_ms, "to_ms", "is not after from_ms")?;
    let is_idle = state.deliveries.iter().all(|delivery| delivery.request == state.request);
    ensure(
        is_idle,
        Schedule::NAME,
        "is still working on the previous manual run: try again when that has finished",
    )?;
    let state = ScheduleState {
        request: change.log_index,
        requested_at_ms: change.now().0,
        request_from_ms: request.from_ms,
        request_to_ms: request.to_ms,
        ..state
    };
    store(change, state);
    Ok(with_period(Report::changed(None, None), request.from_ms, request.to_ms))
}

/// Records an attempt. A run completes once for each sink, however often its result is proposed.
pub(crate) fn record_result(change: &mut Change<'_>, result: &RunResult) -> Result<Report, Rejection> {
    let job = JobId::Schedule { tenant: result.tenant.clone(), schedule: result.schedule.clone() };
    singleton_job::ensure_holder(change, &job, result.fence)?;
    text("error", &result.error, limits::JOB_ERROR_BYTES_MAX)?;
    let mut state = find(change, &result.tenant, &result.schedule)?;
    let delivery = state.deliveries.iter_mut().find(|delivery| delivery.sink == result.sink);
    let delivery = delivery.ok_or_else(|| not_found("sink", &result.sink))?;
    let (now_ms, has_failed) = (change.now().0, !result.error.is_empty());
    let is_repeated = result.will_retry && delivery.attempts > 0 && delivery.last_error == result.error;
    if result.request > 0 {
        let is_pending = result.request == state.request && delivery.request < state.request;
        ensure(is_pending, "request", "is not the pending one")?;
        (delivery.request, delivery.request_error) = (result.request, result.error.clone());
    } else {
        ensure(result.to_ms > delivery.until_ms, "to_ms", "is in a period that is already complete")?;
        ensure(result.to_ms <= now_ms, "to_ms", "is in the future")?;
        if result.will_retry {
            delivery.attempts = delivery.attempts.saturating_add(1);
        } else {
            (delivery.until_ms, delivery.attempts) = (result.to_ms, 0);
        }
    }
    (delivery.last_run_at_ms, delivery.last_from_ms, delivery.last_to_ms) =
        (now_ms, result.from_ms, result.to_ms);
    delivery.last_error.clone_from(&result.error);
    if !has_failed {
        delivery.last_success_at_ms = now_ms;
    }
    store(change, state);
    if is_repeated {
        return Ok(Report::silent());
    }
    let report = with_period(Report::changed(None, None), result.from_ms, result.to_ms)
        .detail("sink", &*result.sink)
        .detail("trigger", if result.request > 0 { "manual" } else { "schedule" });
    if !has_failed {
        return Ok(report.severity(Severity::Info));
    }
    let reason = if result.will_retry { "will_retry" } else { "abandoned" };
    Ok(report.detail("error", &*result.error).failure(reason).severity(Severity::Warning))
}

fn with_period(report: Report, from_ms: u64, to_ms: u64) -> Report {
    report.detail("from_ms", from_ms.to_string()).detail("to_ms", to_ms.to_string())
}

impl Kind for ScheduleState {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_24::ANALYTICS;
    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new().text("id", &self.id).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        Err(invalid(Self::NAME, "is written by the runs of its schedule"))
    }

    fn check_unused(&self, _state: &State) -> Check {
        Err(invalid(Self::NAME, "is deleted with its schedule"))
    }
}
