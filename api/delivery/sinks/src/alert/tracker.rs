//! Tracks the instances of one alert: when each fires and resolves, and which notification is due. All times are log
//! time.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Alert, AlertInstance, AlertSource, AlertStep};
use only1mcp_domain::time::HOUR_MS;

use super::rule::{self, Fields};
use crate::runner::Shared;

/// The subject of the overflow instance, which represents all instances above the limit. It is not a valid tenant id.
const OTHERS: &str = "(others)";
/// Maximum number of events kept for groups that are below the threshold.
const RECENT_MAX: usize = 100_000;

/// Alert instances, keyed by subject.
pub(super) struct InstanceTracker {
    pub(super) alert: Alert,
    pub(super) open: BTreeMap<String, AlertInstance>,
    pub(super) instances_max: usize,
    /// Instances that differ from their replicated copy.
    pub(super) changed: BTreeSet<String>,
    /// Time, subject and count of the events in the window, oldest first, and the total per subject.
    recent: VecDeque<(u64, String, u64)>,
    sums: BTreeMap<String, u64>,
    /// Measurements that exceed their threshold or are unknown, and since when.
    beyond: BTreeMap<String, u64>,
    /// Firing times of the instances of the last hour.
    raised_ms: Vec<u64>,
}

impl InstanceTracker {
    pub(super) fn new(alert: Alert, stored: Vec<&AlertInstance>) -> Self {
        let instances_max = alert.instances_max(limits::FEATURE_LEVEL_MAX);
        let raised_ms = stored
            .iter()
            .filter(|instance| instance.notices > 0)
            .map(|instance| instance.opened_at_ms)
            .collect();
        let open = stored.into_iter().map(|instance| (instance.subject.clone(), instance.clone())).collect();
        let (changed, recent, sums, beyond) = Default::default();
        Self {
            alert: rule::with_defaults(alert),
            open,
            instances_max,
            changed,
            recent,
            sums,
            beyond,
            raised_ms,
        }
    }

    fn is_once(&self) -> bool {
        self.alert.watch() == AlertSource::FirstUse
    }

    /// Adds an event to its group's window. Returns the group, the event's count, and the sum.
    pub(super) fn count(&mut self, shared: &Shared, event: &AuditEvent) -> (String, u64, u64) {
        let (subject, at_ms) = (
            rule::subject(&self.alert, &|name| shared.group_value(&event.tenant, event.field(name))),
            event.log_time.0,
        );
        // One event can aggregate many refusals.
        let count =
            event.detail("count").and_then(|count| count.parse::<u32>().ok()).unwrap_or(1).max(1).into();
        if self.alert.threshold == 1 || self.open.contains_key(&subject) {
            return (subject, count, count);
        }
        while self.recent.len() >= RECENT_MAX
            || self.recent.front().is_some_and(|(then_ms, ..)| then_ms + self.alert.window_ms <= at_ms)
        {
            let Some((_, old, count)) = self.recent.pop_front() else { break };
            let left = self.sums.remove(&old).unwrap_or(0).saturating_sub(count);
            self.sums.extend((left > 0).then_some((old, left)));
        }
        self.recent.push_back((at_ms, subject.clone(), count));
        let sum = *self.sums.entry(subject.clone()).and_modify(|sum| *sum += count).or_insert(count);
        (subject, count, sum)
    }

    pub(super) fn observe(&mut self, shared: &Shared, event: &AuditEvent, index: u64) {
        let ((subject, count, sum), at_ms) = (self.count(shared, event), event.log_time.0);
        // Otherwise every call would update a record.
        let rest_ms = if self.is_once() { self.alert.window_ms / 16 } else { 0 };
        match self.open.get_mut(&subject) {
            Some(instance) if at_ms >= instance.last_at_ms + rest_ms => {
                (instance.count, instance.last_at_ms) = (instance.count.saturating_add(count), at_ms);
                self.changed.insert(subject);
            }
            Some(_) => {}
            None if at_ms < self.alert.created_at_ms => self
                .begin(AlertInstance { is_silent: true, ..AlertInstance::new(&self.alert, &subject, at_ms) }),
            None if sum >= self.alert.threshold.into() => self.begin(AlertInstance {
                count: sum,
                ..self.instance(&subject, &|name| event.field(name), index, at_ms)
            }),
            None => {}
        }
    }

    /// The title and the text keep the erasable texts for which `subject` has pseudonyms.
    fn instance(&self, subject: &str, fields: Fields<'_>, index: u64, at_ms: u64) -> AlertInstance {
        let AlertInstance { title, text, .. } = rule::instance(&self.alert, fields, index, at_ms);
        AlertInstance { title, text, ..AlertInstance::new(&self.alert, subject, at_ms) }
    }

    /// Records a sign of intrusion. The first one of a subject fires its instance.
    pub(super) fn signal(&mut self, subject: String, fields: Fields<'_>, index: u64, at_ms: u64) {
        match self.open.get_mut(&subject) {
            Some(instance) => {
                (instance.count, instance.last_at_ms) = (instance.count.saturating_add(1), at_ms);
                self.changed.insert(subject);
            }
            None => self.begin(AlertInstance { count: 1, ..self.instance(&subject, fields, index, at_ms) }),
        }
    }

    /// Records the measurements that currently exceed their threshold. One without a value keeps its previous state.
    pub(super) fn measure(&mut self, measurements: Vec<(AlertInstance, Option<u64>)>, now_ms: u64) {
        let grace_ms = if self.alert.watch() == AlertSource::NodeLost { self.alert.window_ms } else { 0 };
        let before = std::mem::take(&mut self.beyond);
        for (found, value) in measurements {
            let since_ms = before.get(&found.subject).copied().unwrap_or(now_ms);
            self.beyond.insert(found.subject.clone(), since_ms);
            match (self.open.get_mut(&found.subject), value) {
                (Some(instance), Some(count)) if instance.count != count => {
                    (instance.count, instance.last_at_ms) = (count, now_ms);
                    self.changed.insert(found.subject);
                }
                (None, Some(count)) if since_ms + grace_ms <= now_ms => {
                    self.begin(AlertInstance { count, ..found })
                }
                _ => {}
            }
        }
    }

    /// Records the subjects of all unresolved approvals.
    pub(super) fn keep_open(&mut self, subjects: Vec<String>) {
        self.beyond = subjects.into_iter().map(|subject| (subject, 0)).collect();
    }

    /// Puts the outcome at the start of an instance's remaining notifications.
    pub(super) fn conclude(&mut self, subject: &str, outcome: &str) {
        let Some(instance) = self.open.get_mut(subject) else { return };
        let text = format!("{}\n{}", rule::plain(outcome).trim_end(), instance.text);
        rule::cut(&text, limits::ALERT_TEXT_BYTES_MAX).clone_into(&mut instance.text);
        self.changed.insert(subject.to_owned());
    }

    pub(super) fn begin(&mut self, instance: AlertInstance) {
        if self.open.len() < self.instances_max {
            self.changed.insert(instance.subject.clone());
            self.open.insert(instance.subject.clone(), instance);
        } else if !instance.is_silent {
            self.add_to_others(instance.opened_at_ms);
        }
    }

    fn add_to_others(&mut self, at_ms: u64) {
        let Alert { tenant, id, .. } = &self.alert;
        let others = self.open.entry(OTHERS.to_owned()).or_insert_with(|| AlertInstance {
            title: format!("{id}: {{count}} more instances"),
            text: format!(
                "They are not notified individually.\nonly1mcp ctl alert show {id} --tenant {tenant}"
            ),
            ..AlertInstance::new(&self.alert, OTHERS, at_ms)
        });
        (others.count, others.last_at_ms) = (others.count.saturating_add(1), at_ms);
        self.changed.insert(OTHERS.to_owned());
    }

    fn is_over(&self, instance: &AlertInstance, now_ms: u64) -> bool {
        let has_rested = instance.last_at_ms + self.alert.window_ms <= now_ms;
        match instance.subject.as_str() {
            OTHERS if self.is_once() => {
                instance.last_at_ms + HOUR_MS <= now_ms && instance.count == instance.told_count
            }
            OTHERS => {
                has_rested
                    && !self.open.values().any(|instance| instance.is_silent)
                    && self.open.len() < self.instances_max
            }
            _ if self.alert.watch().reads_events() => has_rested,
            subject => !self.beyond.contains_key(subject),
        }
    }

    /// Drops instances that resolve silently, and suppresses instances while the hourly notification limit is reached.
    pub(super) fn tidy(&mut self, now_ms: u64) {
        self.raised_ms.retain(|at_ms| at_ms + HOUR_MS > now_ms);
        let gone = self.open.values().filter(|instance| {
            let is_done = self.is_once() && instance.notices > 0 && instance.subject != OTHERS;
            // Do not request a decision that was already made.
            let is_late = self.alert.watch() == AlertSource::Approval && instance.notices == 0;
            (instance.is_silent || is_done || is_late) && self.is_over(instance, now_ms)
        });
        for subject in gone.map(|instance| instance.subject.clone()).collect::<Vec<_>>() {
            self.open.remove(&subject);
            self.changed.insert(subject);
        }
        let (capacity, is_once) =
            ((self.alert.notices_max as usize).saturating_sub(self.raised_ms.len()), self.is_once());
        let unnotified =
            self.open.values_mut().filter(|instance| instance.notices == 0 && instance.subject != OTHERS);
        let mut unnotified: Vec<_> = unnotified.filter(|instance| !(is_once && instance.is_silent)).collect();
        unnotified.sort_by_key(|instance| (instance.is_silent, instance.opened_at_ms));
        let mut silenced = 0;
        for (_, instance) in unnotified
            .into_iter()
            .enumerate()
            .filter(|(place, instance)| instance.is_silent != (*place >= capacity))
        {
            instance.is_silent = !instance.is_silent;
            silenced += usize::from(instance.is_silent);
            if is_once {
                instance.text.clear();
            }
            self.changed.insert(instance.subject.clone());
        }
        (0..silenced).for_each(|_| self.add_to_others(now_ms));
    }

    /// Returns the next notification that is due.
    pub(super) fn notice(&mut self, now_ms: u64) -> Option<(AlertStep, AlertInstance)> {
        let step_of = |instance: &AlertInstance| match instance.notices {
            _ if instance.is_silent => None,
            0 => Some(AlertStep::Raise),
            _ if self.is_once() && instance.subject != OTHERS => None,
            _ if self.is_over(instance, now_ms) => Some(AlertStep::Resolve),
            _ => (instance.count != instance.told_count
                && instance.told_at_ms.saturating_add(self.alert.repeat_ms) <= now_ms)
                .then_some(AlertStep::Repeat),
        };
        let due = self.open.values().filter_map(|instance| Some((step_of(instance)?, instance)));
        let (step, instance) =
            due.min_by_key(|(_, instance)| (instance.subject == OTHERS, instance.opened_at_ms))?;
        let notified = AlertInstance {
            notices: instance.notices.saturating_add(1),
            told_at_ms: now_ms,
            told_count: instance.count,
            ..instance.clone()
        };
        self.raised_ms.extend((step == AlertStep::Raise && notified.subject != OTHERS).then_some(now_ms));
        if step == AlertStep::Resolve {
            self.open.remove(&notified.subject)
        } else {
            self.open.insert(notified.subject.clone(), notified.clone())
        };
        self.changed.remove(&notified.subject);
        Some((step, notified))
    }
}
