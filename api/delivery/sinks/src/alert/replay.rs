//! Runs an alert over a past period of the trail, and reports when it would have fired. It changes nothing.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_cluster::{Firing, Replayed};
use only1mcp_domain::State;
use only1mcp_domain::ids::ApiKeyId;
use only1mcp_domain::model::Alert;
use tokio::time::{Duration, Instant, sleep};

use super::intrusion::{IntrusionWatch, Signal, would_revoke};
use super::tracker::InstanceTracker;
use super::{events, rule};
use crate::batch::{Item, last_before};
use crate::runner::Shared;
use crate::selection::Selection;
use crate::worker::POLL_INTERVAL;

/// The firings that are listed. Further ones are only counted.
const LISTED_MAX: usize = 200;
/// The replay stops early when this many instances fire at once, or this many keys have fired.
const TRACKED_MAX: usize = 100_000;
/// Failed reads in a row. An archived segment is readable once it is downloaded.
const ATTEMPTS_MAX: u32 = 10;

struct Replay {
    /// Has the alert with its defaults, and the window of an alert on events.
    tracker: InstanceTracker,
    /// For each firing instance, the time of its last event, and its place in the list.
    open: BTreeMap<String, (u64, usize)>,
    /// The keys that have fired. Each would be revoked only once.
    judged: BTreeSet<ApiKeyId>,
    report: Replayed,
}

/// Evaluates `alert` as if it had been enabled at `from_ms`, for at most `time_max`.
pub(crate) async fn replay(
    shared: &Shared,
    alert: &Alert,
    from_ms: u64,
    time_max: Duration,
) -> Result<Replayed, String> {
    let (port, until) = (&*shared.port, Instant::now() + time_max);
    let state = port.state();
    let tracker = InstanceTracker::new(Alert { created_at_ms: from_ms, ..alert.clone() }, Vec::new());
    let mut intrusions = IntrusionWatch::new(&tracker.alert, Vec::new());
    let selection = Selection::of_alert(alert);
    let mut replay =
        Replay { tracker, open: BTreeMap::new(), judged: BTreeSet::new(), report: Replayed::default() };
    let (head, start_ms) =
        (state.chain.index.0, intrusions.as_ref().map_or(from_ms, |watch| watch.start_ms()));
    let (mut position, mut attempts) = (last_before(port, start_ms, head).await?, 0);
    while position < head && Instant::now() < until && replay.has_room() {
        let read =
            events::read(shared, alert.watch(), &selection, intrusions.as_deref(), (position, head)).await;
        let batch = match read {
            Ok(batch) => batch,
            Err(why) if attempts >= ATTEMPTS_MAX => return Err(why),
            Err(_) => {
                attempts += 1;
                sleep(POLL_INTERVAL).await;
                continue;
            }
        };
        for item in &batch.items {
            replay.report.reached_ms = item.event.log_time.0;
            match &mut intrusions {
                None => replay.count(shared, item),
                Some(watch) => {
                    if let Some(signal) = watch.observe(&state, shared.node.personal(), item) {
                        replay.signal(shared, &state, item, &signal);
                    }
                }
            }
        }
        (position, attempts) = (batch.to, 0);
    }
    let mut report = replay.report;
    report.unreadable = intrusions.map_or(0, |mut watch| watch.take_unreadable());
    report.is_complete = position >= head;
    if report.is_complete {
        report.reached_ms = state.log_time.0;
    }
    Ok(report)
}

impl Replay {
    fn has_room(&mut self) -> bool {
        if self.open.len() >= TRACKED_MAX {
            let (now_ms, window_ms) = (self.report.reached_ms, self.tracker.alert.window_ms);
            self.open.retain(|_, (last_ms, _)| *last_ms + window_ms > now_ms);
        }
        self.open.len() < TRACKED_MAX && self.judged.len() < TRACKED_MAX
    }

    fn count(&mut self, shared: &Shared, item: &Item) {
        let (event, at_ms) = (&item.event, item.event.log_time.0);
        let (subject, count, sum) = self.tracker.count(shared, event);
        if self.extend(&subject, at_ms, count) || sum < self.tracker.alert.threshold.into() {
            return;
        }
        let event = shared.decrypted(event);
        let mut instance =
            rule::instance(&self.tracker.alert, &|name| event.field(name), item.sealed.index.0, at_ms);
        instance.count = sum;
        let firing = Firing {
            principal: event.actor.id.clone(),
            evidence: instance.counted(&instance.title),
            count: sum,
            ..firing_at(item)
        };
        self.begin(subject, firing);
    }

    fn signal(&mut self, shared: &Shared, state: &State, item: &Item, signal: &Signal) {
        let subject = rule::subject(&self.tracker.alert, &|name| {
            shared.group_value(&item.event.tenant, signal.field(&item.event, name))
        });
        if self.extend(&subject, item.event.log_time.0, 1) {
            return;
        }
        let key = signal.key();
        let revokes_key = key.as_ref().is_some_and(|key| {
            self.judged.insert(key.clone()) && would_revoke(state, &self.tracker.alert, &item.event, key)
        });
        self.report.keys_revoked += u64::from(revokes_key);
        let firing = Firing {
            principal: signal.actor.id.clone(),
            key: key.map(|key| key.to_string()).unwrap_or_default(),
            evidence: rule::plain(&shared.node.personal().reveal(
                state,
                &item.event.tenant,
                &signal.evidence,
            )),
            count: 1,
            revokes_key,
            ..firing_at(item)
        };
        self.begin(subject, firing);
    }

    /// Adds to the subject's instance. Returns false if none is firing.
    fn extend(&mut self, subject: &str, at_ms: u64, count: u64) -> bool {
        let window_ms = self.tracker.alert.window_ms;
        let open = self.open.get_mut(subject).filter(|(last_ms, _)| at_ms < *last_ms + window_ms);
        let Some((last_ms, place)) = open else { return false };
        *last_ms = at_ms;
        if let Some(firing) = self.report.firings.get_mut(*place) {
            firing.count = firing.count.saturating_add(count);
        }
        true
    }

    fn begin(&mut self, subject: String, firing: Firing) {
        let firings = &mut self.report.firings;
        self.open.insert(subject, (firing.at_ms, firings.len()));
        self.report.total += 1;
        if firings.len() < LISTED_MAX {
            firings.push(firing);
        }
    }
}

fn firing_at(item: &Item) -> Firing {
    let (index, at_ms) = (item.sealed.index.0, item.event.log_time.0);
    Firing { index, at_ms, tenant: item.event.tenant.to_string(), ..Firing::default() }
}
