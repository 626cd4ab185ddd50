//! Evaluates one alert while this node holds its singleton job. Instances, notification and cursor are committed
//! together, so another node can take over without losing or duplicating a notification. After an uncertain outcome the
//! watcher restarts from the state.

mod intrusions;

use std::convert::Infallible;
use std::sync::Arc;

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{AuditIndex, RecordId};
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertInstance, AlertSource, AlertStep, KeyRevocation};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{State, limits};
use tokio::time::{Duration, Instant, sleep};

use super::events::{self, EVENTS_MAX};
use super::intrusion::{IntrusionWatch, Responder};
use super::spikes::{self, SpikeFinder};
use super::tracker::InstanceTracker;
use super::{approvals, measurements};
use crate::batch::{Batch, last_before};
use crate::runner::Shared;
use crate::selection::Selection;
use crate::worker::{POLL_INTERVAL, REPORT_INTERVAL, SKIP_MIN};

/// How long count changes may stay uncommitted.
const SAVE_INTERVAL: Duration = Duration::from_secs(5);
/// Each round visits every instance, and a first-use alert can have millions.
const PAUSE_PER_INSTANCE: Duration = Duration::from_micros(10);

struct Watcher<'w> {
    shared: &'w Arc<Shared>,
    fence: u64,
    selection: Selection,
    tracker: InstanceTracker,
    spikes: SpikeFinder,
    intrusions: Option<Box<IntrusionWatch>>,
    responder: Responder,
    pruned_at: TimestampMs,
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
            Selection::of_alert(&alert),
            InstanceTracker::new(alert.clone(), state.alert_instances_of(&alert)),
        );
        let intrusions = IntrusionWatch::new(&tracker.alert, state.baselines_of(&alert));
        drop(state);
        let Err(why) = Watcher {
            shared: &shared,
            fence,
            selection,
            tracker,
            spikes: SpikeFinder::default(),
            intrusions,
            responder: Responder::default(),
            pruned_at: TimestampMs(0),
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
        let source = self.tracker.alert.watch();
        events::read(self.shared, source, &self.selection, self.intrusions.as_deref(), range).await
    }

    /// Windows are not replicated, so they are rebuilt from the audit trail.
    async fn look_back(&mut self) -> Result<(), String> {
        if self.intrusions.is_some() {
            return Box::pin(self.resume_intrusion_watch()).await;
        }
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
                batch.items.iter().for_each(|item| drop(self.tracker.count(self.shared, &item.event)));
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
                    self.shared.node.personal(),
                    &mut self.tracker,
                    state,
                    &self.selection,
                    &item.event,
                    item.sealed.index.0,
                );
            }
            self.position = batch.to;
        }
        approvals::follow(self.shared.node.personal(), &mut self.tracker, state, &self.selection);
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
            if self.tracker.changed.len() >= EVENTS_MAX || self.are_baselines_due() {
                self.save(None, None).await?;
            }
            let batch = self.read((self.position, head)).await?;
            if self.intrusions.is_some() {
                Box::pin(self.look_for_intrusions(&batch)).await?;
            } else {
                batch
                    .items
                    .iter()
                    .for_each(|item| self.tracker.observe(self.shared, &item.event, item.sealed.index.0));
            }
            self.position = batch.to;
        }
        self.prune_baselines(now);
        self.tracker.tidy(now.0);
        let zones = self.shared.node.zones();
        let is_quiet = self
            .tracker
            .alert
            .quiet_hours
            .iter()
            .any(|window| zones.local(&window.zone, now).is_some_and(|local| window.holds(local)));
        while !is_quiet && let Some(notice) = self.tracker.notice(now.0) {
            self.save(Some(notice), None).await?;
        }
        let since = self.saved_at.elapsed();
        if (since >= SAVE_INTERVAL && !self.tracker.changed.is_empty())
            || (since >= REPORT_INTERVAL && self.position - self.cursor >= SKIP_MIN)
            || self.are_baselines_due()
        {
            self.save(None, None).await?;
        }
        Ok(())
    }

    fn has_changed_baselines(&self) -> bool {
        self.intrusions.as_ref().is_some_and(|watch| watch.has_changes())
    }

    /// Nearly every call changes a baseline, so they are committed less often than instances.
    fn are_baselines_due(&self) -> bool {
        self.has_changed_baselines() && self.saved_at.elapsed() >= REPORT_INTERVAL
    }

    /// If the changes span several entries, the first carries the revocation, the last one with instances the
    /// notification, and the very last the cursor. Baselines follow the instances, so that no event is learned without
    /// having fired.
    async fn save(
        &mut self,
        mut notice: Option<(AlertStep, AlertInstance)>,
        mut revocation: Option<KeyRevocation>,
    ) -> Result<(), String> {
        loop {
            let InstanceTracker { alert, open: all, changed, .. } = &mut self.tracker;
            let mut found = Box::new(AlertEvaluation::new(alert, self.fence, AuditIndex(self.cursor)));
            found.revocation = revocation.take();
            let mut text_bytes = 0;
            for subject in std::iter::from_fn(|| changed.pop_first()).take(limits::LIST_MAX) {
                match all.get(&subject) {
                    Some(instance) => {
                        text_bytes += instance.title.len() + instance.text.len();
                        found.open.push(instance.clone());
                    }
                    None => found.forgotten.push(RecordId::under(&alert.id, &subject)),
                }
                // Only erasable texts make instances this large.
                if text_bytes > limits::ENTRY_BYTES_MAX / 2 {
                    break;
                }
            }
            let has_all_instances = changed.is_empty();
            if has_all_instances {
                found.notice = notice.take();
                if let Some(watch) = &mut self.intrusions {
                    watch.take_changes(&mut found);
                }
            }
            let is_last = has_all_instances && !self.has_changed_baselines();
            if is_last {
                found.cursor = AuditIndex(self.position);
            }
            self.shared
                .port
                .propose(Command::ReportAlertEvaluation(found))
                .await?
                .map_err(|rejection| rejection.to_string())?;
            if is_last {
                (self.cursor, self.saved_at) = (self.position, Instant::now());
                return Ok(());
            }
        }
    }
}
