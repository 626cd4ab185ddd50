//! Evaluates one alert while this node holds its singleton job. Instances, notification and cursor are committed
//! together, so another node can take over without losing or duplicating a notification. After an uncertain outcome the
//! watcher restarts from the state.

use std::convert::Infallible;
use std::sync::Arc;

use only1mcp_domain::State;
use only1mcp_domain::audit::{AuditEvent, EventKind};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{AuditIndex, RecordId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertInstance, AlertSource, AlertStep};
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Duration, Instant, sleep};

use super::spikes::{self, SpikeFinder};
use super::tracker::InstanceTracker;
use super::{approvals, measurements};
use crate::batch::{Batch, last_before};
use crate::form::Notice;
use crate::runner::Shared;
use crate::selection::Selection;
use crate::worker::{POLL_INTERVAL, REPORT_INTERVAL, SKIP_MIN};

/// How long count changes may stay uncommitted.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// Each round visits every instance, and a first-use alert can have millions.
const PAUSE_PER_INSTANCE: Duration = Duration::from_micros(10);
/// Chosen so that the changes of one batch, plus as many earlier ones, fit in one entry.
const EVENTS_MAX: usize = limits::LIST_MAX / 2 - 1;

struct Watcher<'w> {
    shared: &'w Arc<Shared>,
    fence: u64,
    selection: Selection,
    tracker: InstanceTracker,
    spikes: SpikeFinder,
    /// The last event that the tracker has seen, and the last one committed to the log.
    position: u64,
    cursor: u64,
    saved_at: Instant,
}

/// Runs until it is aborted.
pub(crate) async fn watch(shared: Arc<Shared>, alert: Alert, fence: u64) {
    loop {
        let state = shared.port.state();
        let Some(cursor) = state.singleton_jobs.get(&alert.job()).map(|job| job.cursor.0) else { return };
        let (selection, tracker) = (
            Selection::new(&alert.tenant, &alert.tenants, &alert.filter),
            InstanceTracker::new(alert.clone(), state.alert_instances_of(&alert), state.feature_level()),
        );
        drop(state);
        let Err(why) = Watcher {
            shared: &shared,
            fence,
            selection,
            tracker,
            spikes: SpikeFinder::default(),
            position: cursor,
            cursor,
            saved_at: Instant::now(),
        }
        .run()
        .await;
        tracing::warn!(job = %alert.job(), why, "restarting alert evaluation from its cursor");
        sleep(POLL_INTERVAL).await;
    }
}

impl Watcher<'_> {
    async fn run(mut self) -> Result<Infallible, String> {
        let (port, alert) = (&*self.shared.port, self.tracker.alert.clone());
        self.look_back().await?;
        loop {
            let state = port.state();
            let (head, now, is_fresh) = (state.chain.index.0, state.log_time, port.is_fresh());
            self.tracker.instances_max = alert.instances_max(state.feature_level());
            if is_fresh && alert.watch().is_of_approvals() {
                self.look_at_approvals(&state).await?;
            }
            drop(state);
            if is_fresh {
                self.look(head, now).await?;
            }
            // Measurements are more expensive to collect.
            sleep(if alert.watch().reads_events() || alert.watch().is_of_approvals() {
                let instances = u32::try_from(self.tracker.open.len()).unwrap_or(u32::MAX);
                POLL_INTERVAL.max(PAUSE_PER_INSTANCE.saturating_mul(instances))
            } else if alert.watch().is_of_spikes() {
                spikes::INTERVAL
            } else {
                Duration::from_millis((alert.window_ms / 10).clamp(2_000, 60_000))
            })
            .await;
        }
    }

    async fn read(&self, range: (u64, u64)) -> Result<Batch, String> {
        let wants = |event: &AuditEvent| {
            let is_use = event.kind == EventKind::AccessGranted && event.resource.kind == "tool";
            // Alerting on alert notifications would loop forever.
            (is_use || self.tracker.alert.watch() == AlertSource::Events)
                && self.selection.holds(|name| event.field(name))
                && Notice::of(event).is_none()
        };
        let mut selector = self.selection.selector();
        if self.tracker.alert.watch() != AlertSource::Events {
            selector = selector.field("kind", EventKind::AccessGranted.name()).field("resource_kind", "tool");
        }
        Batch::read(&*self.shared.port, range, EVENTS_MAX, &selector.into(), wants).await
    }

    /// Windows are not replicated, so they are rebuilt from the audit trail.
    async fn look_back(&mut self) -> Result<(), String> {
        let (port, Alert { window_ms, created_at_ms, threshold, .. }) =
            (&*self.shared.port, self.tracker.alert.clone());
        if self.cursor == 0 {
            self.position =
                last_before(port, created_at_ms.saturating_sub(window_ms), port.state().chain.index.0)
                    .await?;
        } else if self.tracker.alert.watch() == AlertSource::Events && threshold > 1 {
            let Some(last) = Batch::read_first(port, (self.cursor - 1, self.cursor)).await?.items.pop()
            else {
                return Ok(());
            };
            let mut after = last_before(
                port,
                last.event.log_time.0.saturating_sub(window_ms).max(created_at_ms),
                self.cursor,
            )
            .await?;
            while after < self.cursor {
                let batch = self.read((after, self.cursor)).await?;
                batch.items.iter().for_each(|item| drop(self.tracker.count(&item.event)));
                after = batch.to;
            }
        }
        Ok(())
    }

    /// The state shows which approvals are resolved; the events up to that state give the outcome.
    async fn look_at_approvals(&mut self, state: &State) -> Result<(), String> {
        let head = state.chain.index.0;
        if self.tracker.alert.watch() == AlertSource::Approval && self.tracker.open.is_empty() {
            self.position = self.position.max(head);
        }
        while self.position < head {
            let wants = |event: &AuditEvent| {
                approvals::is_step(event) && self.selection.has_tenant(event.tenant.as_str())
            };
            let steps = self.selection.tenant_selector().field("action", "approval.*").into();
            let batch =
                Batch::read(&*self.shared.port, (self.position, head), EVENTS_MAX, &steps, wants).await?;
            for item in &batch.items {
                approvals::observe(
                    &mut self.tracker,
                    state,
                    &self.selection,
                    &item.event,
                    item.sealed.index.0,
                );
            }
            self.position = batch.to;
        }
        approvals::follow(&mut self.tracker, state, &self.selection);
        Ok(())
    }

    async fn look(&mut self, head: u64, now: TimestampMs) -> Result<(), String> {
        let watch = self.tracker.alert.watch();
        if !watch.reads_events() && !watch.is_of_approvals() {
            if watch.is_of_spikes() {
                let (node, state) = (&*self.shared.node, self.shared.port.state());
                let measuring = self.spikes.measure(node, &state, &self.tracker, &self.selection);
                let measurements = Box::pin(measuring).await;
                self.tracker.measure(measurements, now.0);
            } else if watch != AlertSource::Capacity || !self.shared.node.capacity().local().is_empty() {
                // Until this node has measured its limits, instances would resolve and then fire again.
                let measurements =
                    measurements::beyond(self.shared, &self.tracker.alert, &self.selection).await;
                self.tracker.measure(measurements, now.0);
            }
            self.position = head;
        }
        while self.position < head {
            if self.tracker.changed.len() >= EVENTS_MAX {
                self.save(None).await?;
            }
            let batch = self.read((self.position, head)).await?;
            batch.items.iter().for_each(|item| self.tracker.observe(&item.event, item.sealed.index.0));
            self.position = batch.to;
        }
        self.tracker.tidy(now.0);
        let zones = self.shared.node.zones();
        let is_quiet = self
            .tracker
            .alert
            .quiet_hours
            .iter()
            .any(|window| zones.local(&window.zone, now).is_some_and(|local| window.holds(local)));
        while !is_quiet && let Some(notice) = self.tracker.notice(now.0) {
            self.save(Some(notice)).await?;
        }
        let since = self.saved_at.elapsed();
        if (since >= SAVE_INTERVAL && !self.tracker.changed.is_empty())
            || (since >= REPORT_INTERVAL && self.position - self.cursor >= SKIP_MIN)
        {
            self.save(None).await?;
        }
        Ok(())
    }

    /// If the changes span several entries, the last one carries the notification and the cursor.
    async fn save(&mut self, mut notice: Option<(AlertStep, AlertInstance)>) -> Result<(), String> {
        let InstanceTracker { alert, open: all, changed, .. } = &mut self.tracker;
        loop {
            let (mut open, mut forgotten) = (Vec::new(), Vec::new());
            for subject in std::iter::from_fn(|| changed.pop_first()).take(limits::LIST_MAX) {
                match all.get(&subject) {
                    Some(instance) => open.push(instance.clone()),
                    None => forgotten.push(RecordId::under(&alert.id, &subject)),
                }
            }
            let is_last = changed.is_empty();
            let (cursor, notice) =
                (AuditIndex(if is_last { self.position } else { self.cursor }), notice.take_if(|_| is_last));
            let found = AlertEvaluation {
                tenant: alert.tenant.clone(),
                alert: alert.id.clone(),
                fence: self.fence,
                cursor,
                open,
                forgotten,
                notice,
            };
            self.shared
                .port
                .propose(Command::ReportAlertEvaluation(Box::new(found)))
                .await?
                .map_err(|rejection| rejection.to_string())?;
            if is_last {
                (self.cursor, self.saved_at) = (self.position, Instant::now());
                return Ok(());
            }
        }
    }
}
