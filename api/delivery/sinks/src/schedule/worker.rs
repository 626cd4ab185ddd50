//! The task of one schedule. Each sink has a replicated cursor over periods, so runs that were missed during downtime
//! are delivered in order, and a failing or slow sink does not hold up the others.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::StreamExt as _;
use futures_util::stream::FuturesUnordered;
use only1mcp_cluster::{Period, ReportFailure, ReportPort};
use only1mcp_domain::command::Command;
use only1mcp_domain::model::{Delivery, RunResult, Schedule, ScheduleState};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::{State, limits};
use only1mcp_reports::Calendar;
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::sync::oneshot;
use tokio::time::{Duration, Instant, sleep, timeout, timeout_at};

use super::attempt::{Attempt, Delivered};
use crate::backoff::pause;
use crate::form::{cut, or};
use crate::receiver::{Connector, RunContext};
use crate::runner::Shared;

/// The shortest and the longest time between two checks for due runs.
const CHECK_INTERVAL_MIN: Duration = Duration::from_millis(200);
const CHECK_INTERVAL_MAX: Duration = Duration::from_mins(1);
/// A retry produces the report again, so it waits this many times as long as that of a sink: up to half an hour.
const PAUSE_FACTOR: u32 = 6;
/// How long the sinks of a run wait for the slowest, so that they can share the next report too.
const SLOWEST_SINK_WAIT: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, PartialEq, Eq)]
struct Work {
    due_ms: u64,
    period: Period,
    /// The log index of the request for a manual run; 0 for a scheduled one.
    request: u64,
}

/// What this task knows of a sink beyond the replicated state, which can lag behind its own proposals.
#[derive(Default)]
struct Local {
    until_ms: u64,
    request: u64,
    failures: u32,
    /// The log time of the next retry, unless the sink's revision has changed.
    retry_at_ms: u64,
    revision: u64,
    /// Kept after a failure, because it knows which recipients already have the mail.
    link: Option<Arc<Connector>>,
}

struct Worker<'w> {
    shared: &'w Arc<Shared>,
    schedule: &'w Schedule,
    calendar: &'w Calendar,
    /// The unfinished attempt of each sink. A sink has at most one, which bounds the channels.
    running: BTreeMap<String, Work>,
    attempts: UnboundedSender<Attempt<'w>>,
    results: UnboundedSender<(String, Delivered)>,
    finished: UnboundedReceiver<(String, Delivered)>,
    fence: u64,
    local: BTreeMap<String, Local>,
}

/// Runs until it is aborted, which happens when the schedule or its assignment changes.
pub(crate) async fn run(shared: Arc<Shared>, reports: Arc<dyn ReportPort>, schedule: Schedule, fence: u64) {
    let calendar = match Calendar::of(&schedule) {
        Ok(calendar) => calendar,
        Err(error) => {
            return tracing::error!(job = %schedule.job(), error, "a schedule cannot run on this node");
        }
    };
    let ((attempts, mut queued), (results, finished)) = (unbounded_channel(), unbounded_channel());
    let (shared, schedule, calendar) = (&shared, &schedule, &calendar);
    let (running, local) = Default::default();
    let worker = Worker { shared, schedule, calendar, running, attempts, results, finished, fence, local };
    let (mut planning, mut delivering) = (Box::pin(worker.follow()), FuturesUnordered::new());
    loop {
        tokio::select! {
            () = &mut planning => return,
            Some(attempt) = queued.recv() => delivering.push(attempt.make(&*shared.port, &*reports)),
            Some(()) = delivering.next() => {}
        }
    }
}

impl Worker<'_> {
    async fn follow(mut self) {
        let mut applied = self.shared.port.applied();
        loop {
            applied.borrow_and_update();
            let state = self.shared.port.state();
            let (now_ms, planned) = (state.log_time.0, self.plan(&state));
            drop(state);
            let due = planned.iter().filter(|(ready_ms, ..)| *ready_ms <= now_ms).map(|(_, work, _)| *work);
            let first = due.min_by_key(|work| (work.request == 0, work.due_ms));
            if let Some(work) = first.filter(|_| self.shared.port.is_fresh()) {
                let sinks =
                    planned.into_iter().filter(|(ready_ms, other, _)| *other == work && *ready_ms <= now_ms);
                let sinks: Vec<String> = sinks.map(|(.., sink)| sink).collect();
                self.execute(work, sinks).await;
                continue;
            }
            let wait_ms = planned.iter().map(|(ready_ms, ..)| ready_ms.saturating_sub(now_ms)).min();
            let wait = wait_ms.map_or(CHECK_INTERVAL_MAX, Duration::from_millis).min(CHECK_INTERVAL_MAX);
            tokio::select! {
                Some((sink, delivered)) = self.finished.recv() => self.record(sink, delivered).await,
                changed = timeout(wait, applied.changed()) => if let Ok(Err(_)) = changed {
                    return;
                },
            }
            sleep(CHECK_INTERVAL_MIN).await;
        }
    }

    /// Returns the next run of each sink, with the log time from which it may be attempted.
    fn plan(&self, state: &State) -> Vec<(u64, Work, String)> {
        let key = (self.schedule.tenant.clone(), self.schedule.id.clone());
        let Some(progress) = state.plain.schedule_states.get(&key) else { return Vec::new() };
        let next = |delivery: &Delivery| {
            let (ready_ms, work) = self.next(state, &progress.value, delivery)?;
            Some((ready_ms, work, delivery.sink.clone()))
        };
        let idle =
            progress.value.deliveries.iter().filter(|delivery| !self.running.contains_key(&delivery.sink));
        idle.filter_map(next).collect()
    }

    fn next(&self, state: &State, progress: &ScheduleState, delivery: &Delivery) -> Option<(u64, Work)> {
        let unknown = Local::default();
        let local = self.local.get(&delivery.sink).unwrap_or(&unknown);
        if delivery.request.max(local.request) < progress.request {
            let period = Period { from_ms: progress.request_from_ms, to_ms: progress.request_to_ms };
            return Some((0, Work { due_ms: progress.requested_at_ms, period, request: progress.request }));
        }
        let run = self.calendar.next(delivery.since_ms, delivery.until_ms.max(local.until_ms));
        let run = run.filter(|_| self.schedule.enabled)?;
        let revision = state.sink(&self.schedule.tenant, &delivery.sink).map_or(0, |sink| sink.revision);
        let retry_at_ms = if revision == local.revision { local.retry_at_ms } else { 0 };
        Some((run.due_ms.max(retry_at_ms), Work { due_ms: run.due_ms, period: run.period, request: 0 }))
    }

    async fn execute(&mut self, work: Work, sinks: Vec<String>) {
        let mut ready = Vec::new();
        for sink in sinks {
            self.running.insert(sink.clone(), work);
            match self.connect(&sink) {
                Ok(()) => ready.push(sink),
                Err(failure) => self.record(sink, Err(failure)).await,
            }
        }
        if ready.is_empty() {
            return;
        }
        let links = ready.iter().filter_map(|sink| self.local.get(sink)?.link.clone()).collect();
        let (Work { due_ms, period, request }, (produced, production)) = (work, oneshot::channel());
        let run = RunContext { schedule: self.schedule, calendar: self.calendar, period, due_ms, request };
        let _ = self.attempts.send(Attempt { run, links, produced, results: self.results.clone() });
        // A schedule produces one report at a time.
        let _ = production.await;
        let deadline = Instant::now() + SLOWEST_SINK_WAIT;
        while ready.iter().any(|sink| self.running.contains_key(sink))
            && let Ok(Some((sink, delivered))) = timeout_at(deadline, self.finished.recv()).await
        {
            self.record(sink, delivered).await;
        }
    }

    /// Prepares the connector of a sink. The empty name of a schedule without sinks needs none.
    fn connect(&mut self, id: &str) -> Result<(), ReportFailure> {
        if id.is_empty() {
            return Ok(());
        }
        let state = self.shared.port.state();
        let sink = state
            .sink(&self.schedule.tenant, id)
            .ok_or_else(|| ReportFailure::retryable("the sink is deleted"))?;
        let local = self.local.entry(id.to_owned()).or_default();
        if local.revision != sink.revision || local.link.as_ref().is_none_or(|link| link.sink != sink.value) {
            (local.revision, local.link) =
                (sink.revision, Some(Arc::new(Connector::new(self.shared, &sink.value))));
        }
        sink.value.ensure_resolved().map_err(ReportFailure::retryable)?;
        if sink.value.enabled { Ok(()) } else { Err(ReportFailure::retryable("the sink is disabled")) }
    }

    async fn record(&mut self, sink: String, delivered: Delivered) {
        let Some(work) = self.running.remove(&sink) else { return };
        let port = &*self.shared.port;
        let failure = delivered.err();
        let will_retry = work.request == 0 && failure.as_ref().is_some_and(|failure| !failure.is_permanent);
        let local = self.local.entry(sink.clone()).or_default();
        if will_retry {
            local.failures = local.failures.saturating_add(1);
            let pause = pause(local.failures, port.random()) * PAUSE_FACTOR;
            local.retry_at_ms = port.state().log_time.0.saturating_add(pause.as_secs() * 1_000);
        } else {
            // A manual run also ends the pause, because it usually follows a fix.
            let until_ms = if work.request == 0 { work.period.to_ms } else { local.until_ms };
            let link = local.link.take().filter(|_| work.request > 0 && local.failures > 0);
            *local = Local {
                until_ms,
                link,
                revision: local.revision,
                request: local.request.max(work.request),
                ..Local::default()
            };
        }
        let error = failure.map_or_else(String::new, |failure| {
            tracing::warn!(job = %self.schedule.job(), sink, error = failure.message, will_retry, "a report was not delivered");
            let message = failure.message.replace(char::is_control, " ");
            or(cut(&message, limits::JOB_ERROR_BYTES_MAX), "the report failed").to_owned()
        });
        let result = RunResult {
            tenant: self.schedule.tenant.clone(),
            schedule: self.schedule.id.clone(),
            fence: self.fence,
            sink,
            request: work.request,
            from_ms: work.period.from_ms,
            to_ms: work.period.to_ms,
            error,
            will_retry,
        };
        // Only the proposal is repeated, never the delivery. A rejection means that the result is already recorded, or
        // that the job has moved and this task is about to be aborted.
        while port.propose(Command::RecordRun(Box::new(result.clone()))).await.is_err() {
            sleep(pause(1, port.random())).await;
        }
    }
}
