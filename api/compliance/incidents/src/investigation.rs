//! Folds audit events, oldest first, into the report of an incident.

use std::collections::BTreeMap;

use only1mcp_domain::activity::is_call_action;
use only1mcp_domain::audit::{AuditEvent, EventKind, EventOutcome};
use only1mcp_domain::data_access::{DataAccess, named_classes, unknown_classes};
use only1mcp_domain::ids::CallId;
use only1mcp_domain::limits;
use only1mcp_domain::model::DataClass;
use only1mcp_proto::admin as pb;
use pb::incident_report::Entry;

use crate::scope::{Scope, key_of};
use crate::tally::{ClassTally, Tallies};
use crate::timeline::Timeline;

const OUTCOME_ACTION: &str = "call.complete";
const KEY_ACTIONS: [&str; 2] = ["api_key.create", "api_key.rotate"];

/// An admitted call. The event of its outcome names neither the caller nor the item.
struct OpenCall {
    item: String,
    caller: String,
    /// The classes of which its arguments named a data subject.
    named: Vec<DataClass>,
}

/// The counts behind the sentences on what a report cannot know.
#[derive(Default)]
struct Gaps {
    undeclared: u64,
    without_subjects: u64,
    without_outcome: u64,
    created_keys: u64,
}

pub struct Investigation {
    scope: Scope,
    /// Holds the totals, the range of indexes, and the impersonators as principals to hold.
    report: pb::IncidentReport,
    timeline: Timeline,
    items: Tallies,
    callers: Tallies,
    classes: BTreeMap<DataClass, ClassTally>,
    open_calls: BTreeMap<CallId, OpenCall>,
    gaps: Gaps,
}

/// Makes the numbers of data subjects lower bounds, because events are missing.
pub fn mark_incomplete(report: &mut pb::IncidentReport) {
    report.data_subjects_incomplete = true;
    report.data_classes.iter_mut().for_each(|class| class.subjects_incomplete = true);
}

impl Investigation {
    pub fn new(scope: Scope) -> Self {
        Self {
            scope,
            report: pb::IncidentReport::default(),
            timeline: Timeline::default(),
            items: Tallies::default(),
            callers: Tallies::default(),
            classes: BTreeMap::new(),
            open_calls: BTreeMap::new(),
            gaps: Gaps::default(),
        }
    }

    /// Whether no event from this log time on can change the report.
    pub fn is_complete_at(&self, at_ms: u64) -> bool {
        at_ms >= self.scope.outcomes_until_ms()
            || (at_ms >= self.scope.until_ms() && self.open_calls.is_empty())
    }

    /// Takes the next event. One that does not belong to the incident is ignored.
    pub fn push(&mut self, index: u64, event: &AuditEvent) {
        // INVARIANT: P7
        if event.tenant.as_str() != self.scope.asked.tenant {
            return;
        }
        let belongs =
            if event.action == OUTCOME_ACTION { self.add_outcome(event) } else { self.add(index, event) };
        if belongs {
            if self.report.first_index == 0 {
                self.report.first_index = index;
            }
            self.report.last_index = index;
        }
    }

    /// Returns whether the event belongs to the incident.
    fn add(&mut self, index: u64, event: &AuditEvent) -> bool {
        let is_own = self.scope.is_own(event);
        if !self.scope.is_in_period(event) || !(is_own || self.scope.is_related(event)) {
            return false;
        }
        let (actor, is_refusal) = (self.scope.name_of(&event.actor), event.kind == EventKind::AccessDenied);
        // One event stands for a flood of refusals.
        let folded = event.detail("count").filter(|_| is_refusal).and_then(|count| count.parse::<u64>().ok());
        let count = folded.unwrap_or(1);
        if is_own && is_call_action(&event.action) {
            if is_refusal {
                self.report.refusals += count;
                self.items.of_refused(&event.resource.id).refusals += count;
                self.callers.of(&actor).refusals += count;
            } else {
                self.add_admission(event, &actor);
            }
        }
        let is_new_key =
            KEY_ACTIONS.contains(&event.action.as_str()) && event.outcome == EventOutcome::Success;
        self.gaps.created_keys += u64::from(is_own && is_new_key);
        let impersonator = event.impersonator.as_ref().map(|by| self.scope.name_of(by));
        if let Some(name) = impersonator.as_ref().filter(|_| is_own) {
            let held = &mut self.report.principals_to_hold;
            if held.len() < limits::INCIDENT_HOLDS_MAX && !held.contains(name) {
                held.push(name.clone());
            }
        }
        self.timeline.push(Entry {
            first_at_ms: event.log_time.0,
            last_at_ms: event.log_time.0,
            first_index: index,
            last_index: index,
            count,
            actor: match impersonator {
                Some(name) => format!("{name} as {actor}"),
                None => actor,
            },
            api_key: key_of(event).to_owned(),
            action: event.action.clone(),
            item: event.resource.id.clone(),
            outcome: if event.reason.is_empty() {
                event.outcome.name().to_owned()
            } else {
                event.reason.clone()
            },
        });
        true
    }

    fn add_admission(&mut self, event: &AuditEvent, caller: &str) {
        self.report.calls += 1;
        self.items.of(&event.resource.id).calls += 1;
        self.callers.of(caller).calls += 1;
        let access = DataAccess::of_details(&event.details).unwrap_or_default();
        self.gaps.undeclared += u64::from(access.classes.is_empty());
        for class in access.classes.keys() {
            self.classes.entry(*class).or_default().calls += 1;
            for tally in [self.items.of(&event.resource.id), self.callers.of(caller)] {
                if !tally.data_classes.iter().any(|name| name == class.name()) {
                    tally.data_classes.push(class.name().to_owned());
                }
            }
        }
        self.add_subjects(&access);
        match event.call.filter(|_| self.open_calls.len() < limits::INCIDENT_OPEN_CALLS_MAX) {
            Some(call) => {
                let item = event.resource.id.clone();
                self.open_calls
                    .insert(call, OpenCall { item, caller: caller.to_owned(), named: named_classes(event) });
            }
            None => self.gaps.without_outcome += 1,
        }
    }

    /// Returns whether the event ends a call of the incident.
    fn add_outcome(&mut self, event: &AuditEvent) -> bool {
        let Some(call) = event.call.and_then(|id| self.open_calls.remove(&id)) else { return false };
        let access = DataAccess::of_details(&event.details).unwrap_or_default();
        if event.outcome == EventOutcome::Unknown {
            self.gaps.without_outcome += 1;
        } else {
            let unknown = unknown_classes(event, &call.named);
            self.gaps.without_subjects += u64::from(!unknown.is_empty());
            for class in access.classes.keys().filter(|class| !unknown.contains(class)) {
                self.classes.entry(*class).or_default().attributed_calls += 1;
            }
        }
        // A withheld result reached nobody.
        if event.outcome == EventOutcome::Denied {
            return true;
        }
        let bytes = event.detail("result_bytes").and_then(|bytes| bytes.parse::<u64>().ok()).unwrap_or(0);
        self.report.result_bytes += bytes;
        self.items.of(&call.item).result_bytes += bytes;
        self.callers.of(&call.caller).result_bytes += bytes;
        self.add_subjects(&access);
        true
    }

    fn add_subjects(&mut self, access: &DataAccess) {
        for (class, hashes) in &access.classes {
            let tally = self.classes.entry(*class).or_default();
            hashes.iter().for_each(|hash| tally.add(hash, limits::INCIDENT_SUBJECTS_MAX));
        }
    }

    /// Returns the parts of the report that follow from the events.
    pub fn finish(self) -> pb::IncidentReport {
        let to_message = |(class, tally): (&DataClass, &ClassTally)| pb::incident_report::DataClass {
            name: class.name().to_owned(),
            calls: tally.calls,
            subjects: tally.subjects(),
            unattributed_calls: tally.calls.saturating_sub(tally.attributed_calls),
            subjects_incomplete: tally.is_truncated || tally.calls > tally.attributed_calls,
        };
        let data_classes: Vec<_> = self.classes.iter().map(to_message).collect();
        let is_undeclared = data_classes.is_empty() && self.gaps.undeclared > 0;
        let gaps = self.gap_sentences();
        pb::IncidentReport {
            scope: Some(self.scope.asked),
            data_subjects: self.classes.values().map(ClassTally::subjects).sum(),
            data_subjects_incomplete: is_undeclared
                || data_classes.iter().any(|class| class.subjects_incomplete),
            data_classes,
            items: self.items.finish(),
            callers: self.callers.finish(),
            timeline: self.timeline.finish(),
            gaps,
            ..self.report
        }
    }

    fn gap_sentences(&self) -> Vec<String> {
        let Gaps { undeclared, without_subjects, without_outcome, created_keys } = self.gaps;
        let counted = [
            (undeclared, "Calls without a data declaration, whose data subjects are unknown"),
            (
                without_subjects,
                "Calls of declared data that named no data subject in their answer, or only some",
            ),
            (without_outcome + self.open_calls.len() as u64, "Calls whose result is unknown"),
            (created_keys, "Keys created or rotated within this scope, which need their own investigation"),
        ];
        let counted = counted.into_iter().filter(|(count, _)| *count > 0);
        let mut sentences: Vec<String> = counted.map(|(count, what)| format!("{what}: {count}.")).collect();
        if self.classes.values().any(|tally| tally.is_truncated) {
            sentences
                .push("There are more data subjects than a report can count. Narrow the period.".to_owned());
        }
        sentences
    }
}
