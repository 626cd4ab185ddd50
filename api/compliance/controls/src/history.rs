//! Derives when checks were not met from the events of one tenant and period. It needs no earlier event, so a verifier can
//! repeat it on an export of that period.

use std::collections::BTreeMap;
use std::ops::Range;

use only1mcp_domain::audit::AuditEvent;
use only1mcp_domain::model::{CheckResult, CheckStatus};
use only1mcp_domain::time::DAY_MS;

/// A time in which one check was not met.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lapse {
    /// The name of a built-in check, or `evidence.ID`.
    pub check: String,
    /// The controls that did not hold, each as `STANDARD:ID`.
    pub controls: Vec<String>,
    /// Before the period if the check was not met at its start.
    pub from_ms: u64,
    /// `None` if the check was still not met at the period's end.
    pub to_ms: Option<u64>,
    /// The first finding that the period's events give.
    pub finding: String,
    /// The audit index of the period's first event that shows the lapse.
    pub first_index: u64,
    /// The audit index of the event that ended it.
    pub last_index: Option<u64>,
}

impl Lapse {
    /// Returns the ids of its controls within one standard.
    pub fn controls_of(&self, standard: &str) -> Vec<&str> {
        self.controls.iter().filter_map(|control| control.strip_prefix(standard)?.strip_prefix(':')).collect()
    }
}

/// What a period's events say about the checks.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Timeline {
    /// Ordered by their start.
    pub lapses: Vec<Lapse>,
    /// The times in which the checks did not run, so that nothing is known. Units: milliseconds of log time.
    pub unmonitored: Vec<Range<u64>>,
    /// The status at the period's start, of each check that ran then.
    pub at_start: BTreeMap<String, CheckStatus>,
    pub(crate) period: Range<u64>,
    /// For each check, the times from which it had a status, or none. Before the first, it had none.
    pub(crate) statuses: BTreeMap<String, BTreeMap<u64, Option<CheckStatus>>>,
}

/// Collects a [`Timeline`].
#[derive(Clone, Debug)]
pub struct History {
    timeline: Timeline,
    /// The lapses that have not ended, by check.
    open: BTreeMap<String, Lapse>,
    /// The status before each check's first change, or else before the first summary; `None` if it had none.
    first_statuses: BTreeMap<String, Option<CheckStatus>>,
    has_summary: bool,
    /// The time of the last event of the checks.
    last_event_ms: Option<u64>,
    /// Whether that event ended the monitoring.
    is_stopped: bool,
}

impl History {
    /// `to_ms` is exclusive. It must not be in the future, which would count as unmonitored.
    pub fn new(from_ms: u64, to_ms: u64) -> Self {
        Self {
            timeline: Timeline { period: from_ms..to_ms, ..Timeline::default() },
            open: BTreeMap::new(),
            first_statuses: BTreeMap::new(),
            has_summary: false,
            last_event_ms: None,
            is_stopped: false,
        }
    }

    /// Adds the tenant's next event. Events of other actions or times are ignored.
    pub fn push(&mut self, index: u64, event: &AuditEvent) {
        let at_ms = event.log_time.0;
        if !self.timeline.period.contains(&at_ms) {
            return;
        }
        match event.action.as_str() {
            CheckResult::SUMMARY_ACTION => self.push_summary(event),
            CheckResult::CHANGE_ACTION | CheckResult::UNMET_ACTION => self.push_result(index, event),
            CheckResult::STOP_ACTION => {}
            _ => return,
        }
        self.is_stopped = event.action == CheckResult::STOP_ACTION;
        self.last_event_ms = Some(at_ms);
    }

    fn push_summary(&mut self, event: &AuditEvent) {
        let statuses = event.detail("previous_statuses").unwrap_or_default().split(',');
        for (check, status) in statuses.filter_map(|pair| pair.split_once('=')) {
            self.note_previous_status(check, status);
        }
        self.has_summary = true;
        let (at_ms, previous_ms) = (event.log_time.0, number(event, "previous_at_ms"));
        // There is no previous summary if monitoring begins with this one.
        if previous_ms == 0 {
            self.add_unmonitored(self.last_event_ms.unwrap_or(0)..at_ms);
        } else {
            self.add_missed_days(previous_ms, at_ms);
        }
    }

    /// The first summary lists every check, so later events add nothing.
    fn note_previous_status(&mut self, check: &str, status: &str) {
        if !self.has_summary {
            self.first_statuses.entry(check.to_owned()).or_insert_with(|| CheckStatus::parse(status));
        }
    }

    fn push_result(&mut self, index: u64, event: &AuditEvent) {
        if let Some(previous) = event.detail("previous") {
            self.note_previous_status(&event.resource.id, previous);
            let status = event.detail("status").and_then(CheckStatus::parse);
            self.timeline
                .statuses
                .entry(event.resource.id.clone())
                .or_default()
                .insert(event.log_time.0, status);
        }
        let (check, not_met) = (&event.resource.id, Some(CheckStatus::NotMet.name()));
        let controls = event.detail("controls").unwrap_or_default();
        let lapse = |since: &str, finding: &str| Lapse {
            check: check.clone(),
            controls: controls.split_terminator(',').map(str::to_owned).collect(),
            from_ms: number(event, since),
            to_ms: None,
            finding: event.detail(finding).unwrap_or_default().to_owned(),
            first_index: index,
            last_index: None,
        };
        if event.detail("status") == not_met {
            self.open.entry(check.clone()).or_insert_with(|| lapse("since_ms", "finding"));
        } else if event.detail("previous") == not_met {
            let ended =
                self.open.remove(check).unwrap_or_else(|| lapse("previous_since_ms", "previous_finding"));
            self.timeline.lapses.push(Lapse {
                to_ms: Some(event.log_time.0),
                last_index: Some(index),
                ..ended
            });
        }
    }

    /// Every UTC day has a summary. If a whole day after that of `seen_ms` had none, the checks stopped.
    fn add_missed_days(&mut self, seen_ms: u64, until_ms: u64) {
        let next_day_ms = (seen_ms / DAY_MS + 1).saturating_mul(DAY_MS);
        if until_ms.saturating_sub(next_day_ms) >= DAY_MS {
            self.add_unmonitored(next_day_ms..until_ms);
        }
    }

    fn add_unmonitored(&mut self, time: Range<u64>) {
        let time = time.start.max(self.timeline.period.start)..time.end;
        if !time.is_empty() {
            self.timeline.unmonitored.push(time);
        }
    }

    pub fn finish(mut self) -> Timeline {
        match self.last_event_ms {
            Some(at_ms) if self.is_stopped => self.add_unmonitored(at_ms..self.timeline.period.end),
            Some(at_ms) => self.add_missed_days(at_ms, self.timeline.period.end),
            None => self.add_unmonitored(self.timeline.period.clone()),
        }
        for (check, status) in &self.first_statuses {
            self.timeline
                .statuses
                .entry(check.clone())
                .or_default()
                .entry(self.timeline.period.start)
                .or_insert(*status);
        }
        if !self.timeline.unmonitored.iter().any(|time| time.contains(&self.timeline.period.start)) {
            let statuses = self.first_statuses.into_iter();
            self.timeline.at_start = statuses.filter_map(|(check, status)| Some((check, status?))).collect();
        }
        self.timeline.lapses.extend(self.open.into_values());
        self.timeline.lapses.sort_by(|a, b| (a.from_ms, &a.check).cmp(&(b.from_ms, &b.check)));
        self.timeline
    }
}

fn number(event: &AuditEvent, name: &str) -> u64 {
    event.detail(name).and_then(|text| text.parse().ok()).unwrap_or(0)
}
