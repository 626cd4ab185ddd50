//! Runs one task for each singleton job assigned to this node, until the job is reassigned.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_cluster::{ReportPort, Supervisor, Tasks, idle};
use only1mcp_domain::model::{Alert, AnyRecord, JobId, Schedule, Sink, Webhook};
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::state::State;
use only1mcp_outbound::Outbound;
use tokio::task::AbortHandle;
use tokio::time::{Duration, sleep};

use crate::attempt::CONNECT_TIMEOUT;
use crate::budget::{RequestSlots, TenantEvents};
use crate::metrics::{Metrics, MetricsSnapshot};
use crate::ports::{JobPort, NodePort};
use crate::receiver::Connector;
use crate::selection::is_closed;
use crate::worker::{Target, Worker};

/// Debounces job reconciliation, so that a busy node is not woken for every entry.
const GATHER_PAUSE: Duration = Duration::from_millis(50);

/// The values that all tasks share.
pub(crate) struct Shared {
    pub(crate) port: Arc<dyn JobPort>,
    /// For budget webhooks. Each sink has its own client.
    pub(crate) http: Outbound,
    pub(crate) tenant_events: TenantEvents,
    pub(crate) metrics: Metrics,
    pub(crate) sink_metrics: Metrics,
    pub(crate) node: Arc<dyn NodePort>,
    pub(crate) request_slots: RequestSlots,
}

/// Runs this node's deliveries and alerts. Clones share everything.
#[derive(Clone)]
pub struct Runner {
    pub(crate) shared: Arc<Shared>,
    /// Not part of `shared`, because it holds a runner itself.
    reports: Option<Arc<dyn ReportPort>>,
    supervisor: Supervisor,
}

impl std::fmt::Debug for Runner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Runner").finish_non_exhaustive()
    }
}

/// A running task, with the assignment and the record that it was started for. It is aborted when either changes.
struct RunningTask {
    fence: u64,
    revision: u64,
    /// A referenced secret changes without a new revision.
    with_secrets: Option<AnyRecord>,
    task: AbortHandle,
}

impl Runner {
    /// The caller must already receive the effects of applied entries, to pass them to [`Runner::note`]. Otherwise some
    /// could be missed.
    pub fn new(port: Arc<dyn JobPort>, node: Arc<dyn NodePort>) -> Self {
        let http = Outbound::new(CONNECT_TIMEOUT, node.authorities());
        let tenant_events = TenantEvents::new(port.state().last_applied);
        let (metrics, sink_metrics, request_slots) = Default::default();
        Self {
            shared: Arc::new(Shared {
                port,
                http,
                tenant_events,
                metrics,
                sink_metrics,
                node,
                request_slots,
            }),
            reports: None,
            supervisor: Supervisor::default(),
        }
    }

    /// Returns a runner whose [`Runner::run`] also runs schedules.
    pub fn with_reports(self, reports: Arc<dyn ReportPort>) -> Self {
        Self { reports: Some(reports), ..self }
    }

    pub fn with_supervisor(self, supervisor: Supervisor) -> Self {
        Self { supervisor, ..self }
    }

    /// Reports an entry that this node applied.
    pub fn note(&self, log_index: u64, effects: &[Effect]) {
        self.shared.tenant_events.note(log_index, effects);
    }

    /// Reports that some effects were missed, or that a snapshot replaced the state.
    pub fn handle_missed_notes(&self) {
        self.shared.tenant_events.missed(self.shared.port.state().last_applied);
    }

    pub fn metrics(&self) -> MetricsSnapshot {
        self.shared.metrics.snapshot(self.shared.port.state().chain.index.0)
    }

    pub fn sink_metrics(&self) -> MetricsSnapshot {
        self.shared.sink_metrics.snapshot(self.shared.port.state().chain.index.0)
    }

    /// Runs until the future is dropped or the state machine stops.
    pub async fn run(self) {
        let (mut applied, mut tasks, mut running) =
            (self.shared.port.applied(), Tasks::new(&self.supervisor), BTreeMap::new());
        let mut followed = None;
        loop {
            applied.borrow_and_update();
            let state = self.shared.port.state();
            let is_unchanged =
                followed.as_ref().is_some_and(|(jobs, webhooks, sinks, alerts, schedules, tenants)| {
                    state.singleton_jobs.ptr_eq(jobs)
                        && state.webhooks.ptr_eq(webhooks)
                        && state.plain.sinks.ptr_eq(sinks)
                        && state.plain.alerts.ptr_eq(alerts)
                        && state.plain.schedules.ptr_eq(schedules)
                        && state.tenants.ptr_eq(tenants)
                });
            if !is_unchanged {
                self.follow(&state, &mut tasks, &mut running);
                followed = Some((
                    state.singleton_jobs.clone(),
                    state.webhooks.clone(),
                    state.plain.sinks.clone(),
                    state.plain.alerts.clone(),
                    state.plain.schedules.clone(),
                    state.tenants.clone(),
                ));
            }
            drop(state);
            tasks.reap();
            if idle(applied.changed()).await.is_err() {
                return;
            }
            sleep(GATHER_PAUSE).await;
        }
    }

    /// Starts and aborts tasks, so that they match the singleton jobs and records of `state`.
    fn follow(&self, state: &State, tasks: &mut Tasks, running: &mut BTreeMap<JobId, RunningTask>) {
        let me = self.shared.port.node();
        let mut previous = std::mem::take(running);
        for (id, job) in state.singleton_jobs.iter().filter(|(_, job)| job.node == Some(me)) {
            let Some((revision, work)) = work_of(state, id) else { continue };
            let fence = job.assigned_at;
            let with_secrets = work.with_secrets();
            let old = previous.remove(id);
            if let Some(old) = old {
                if (old.fence, old.revision) == (fence, revision) && old.with_secrets == with_secrets {
                    running.insert(id.clone(), old);
                    continue;
                }
                old.task.abort();
            }
            let name = match work {
                Work::Budgets(_) => "webhook",
                Work::Sink(_) => "sink",
                Work::Schedule(_) => "schedule",
                Work::Alert(_) => "alert",
            };
            let task = tasks.until_done(name, (self.clone(), id.clone()), move |(runner, id)| {
                runner.resume(&id, fence, revision).unwrap_or_else(|| Box::pin(async {}))
            });
            running.insert(id.clone(), RunningTask { fence, revision, with_secrets, task });
        }
        previous.into_values().for_each(|old| old.task.abort());
    }

    /// Returns a job's work from its replicated cursor on; `None` if its assignment or record has changed since.
    fn resume(self, id: &JobId, fence: u64, revision: u64) -> Option<BoxFuture<'static, ()>> {
        let (shared, state) = (self.shared.clone(), self.shared.port.state());
        let job = state.singleton_jobs.get(id).filter(|job| job.assigned_at == fence)?;
        let (_, work) = work_of(&state, id).filter(|(current, _)| *current == revision)?;
        let target = match work {
            Work::Budgets(webhook) => Target::Budgets(Box::new(webhook.clone())),
            Work::Sink(sink) => Target::Sink(Arc::new(Connector::new(&shared, sink))),
            Work::Schedule(schedule) => {
                return Some(Box::pin(crate::schedule::run(shared, self.reports?, schedule.clone(), fence)));
            }
            Work::Alert(alert) => return Some(Box::pin(crate::alert::watch(shared, alert.clone(), fence))),
        };
        Some(Box::pin(Worker::new(shared, id.clone(), job, target, revision).run()))
    }
}

enum Work<'s> {
    Budgets(&'s Webhook),
    Sink(&'s Sink),
    Alert(&'s Alert),
    Schedule(&'s Schedule),
}

impl Work<'_> {
    fn with_secrets(&self) -> Option<AnyRecord> {
        match *self {
            Self::Budgets(webhook) => Some(webhook.clone().into()),
            Self::Sink(sink) => Some(sink.clone().into()),
            Self::Alert(_) | Self::Schedule(_) => None,
        }
    }
}

/// Returns the enabled record that a singleton job is done for, and its revision.
fn work_of<'s>(state: &'s State, id: &JobId) -> Option<(u64, Work<'s>)> {
    match id.clone() {
        JobId::Sink { tenant, .. } | JobId::Watch { tenant, .. } | JobId::Schedule { tenant, .. }
            if is_closed(state, &tenant) =>
        {
            None
        }
        JobId::Webhook { tenant, webhook } => {
            let found = state.webhooks.get(&(tenant, webhook))?;
            found.value.enabled.then_some((found.revision, Work::Budgets(&found.value)))
        }
        JobId::Sink { tenant, sink } => {
            let found = state.plain.sinks.get(&(tenant, sink))?;
            found.value.enabled.then_some((found.revision, Work::Sink(&found.value)))
        }
        JobId::Watch { tenant, alert } => {
            let found = state.plain.alerts.get(&(tenant, alert))?;
            found.value.enabled.then_some((found.revision, Work::Alert(&found.value)))
        }
        // A disabled schedule can still be run manually.
        JobId::Schedule { tenant, schedule } => {
            let found = state.plain.schedules.get(&(tenant, schedule))?;
            Some((found.revision, Work::Schedule(&found.value)))
        }
        JobId::Backup | JobId::Controls | JobId::Provider { .. } | JobId::Retention => None,
    }
}
