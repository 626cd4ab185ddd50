//! The known gaps of a pack: what its tables and its report cannot show.

use std::collections::BTreeSet;

use only1mcp_controls::{Check, Timeline};
use only1mcp_domain::audit::{AuditEvent, EventOutcome};
use only1mcp_domain::model::CheckStatus;
use only1mcp_domain::state::State;
use only1mcp_text::time::utc_text;

use crate::collect::REPORT_ROWS_MAX;
use crate::contents::{mapped_controls, times_text};
use crate::manifest::{Gap, Manifest};

/// The operators' events after which events of any tenant can be missing.
const LOSSES: [(&str, &str); 3] = [
    ("cluster.restore", "the cluster was restored from a backup. Events after that backup are lost"),
    (
        "cluster.recover_unsafe",
        "the cluster was recovered without its majority. Its newest events may be lost",
    ),
    ("node.lost", "a node was lost with its journal. Its newest events may be lost"),
];

const GENERAL: [(&str, &str); 4] = [
    (
        "current_records",
        "Records, the framework's reports and the status of controls are those of the time of the export, not of the end of \
         the period. They cannot be recomputed from the audit trail.",
    ),
    (
        "external_decisions",
        "Calls that the gateway only decided for other software (Envoy, AuthZEN) are not recorded, except for refusals at Envoy.",
    ),
    (
        "combined_events",
        "Repeated refusals and reads can be combined in one event, whose detail \"count\" has their number.",
    ),
    (
        "other_events",
        "The tables leave out the completions of calls without declared data. The operators' events, such as backups, changes \
         of nodes and failed authentications without a tenant, are only in a pack of the tenant system.",
    ),
];

/// Returns the gaps that are known before the events are read.
pub fn scope_gaps(manifest: &Manifest, state: &State) -> Vec<Gap> {
    let mut gaps = Vec::new();
    if manifest.created_ms < manifest.to_ms {
        let until = utc_text(manifest.created_ms);
        gaps.push(Gap::new(
            "open_period",
            format!("The period had not ended. The pack covers it until {until}."),
        ));
    }
    let tenant = state
        .tenants
        .values()
        .map(|record| &record.value)
        .find(|tenant| tenant.id.as_str() == manifest.tenant);
    if let Some(created_ms) =
        tenant.map(|tenant| tenant.created_at.0).filter(|at_ms| *at_ms > manifest.from_ms)
    {
        let text = format!("The tenant was created at {}, after the period began.", utc_text(created_ms));
        gaps.push(Gap::new("late_start", text));
    }
    let expired: BTreeSet<&str> = state
        .dropped
        .values()
        .filter(|one| {
            one.record.0 > 0
                && one.drop.newest.0 >= manifest.from_ms
                && one.drop.first.0 <= manifest.last_index
        })
        .flat_map(|one| one.drop.rule.classes.iter().map(|class| class.name()))
        .collect();
    if !expired.is_empty() {
        let classes = Vec::from_iter(expired).join(", ");
        let text = format!(
            "Retention has dropped events of this period, which the tables lack. Their classes: {classes}."
        );
        gaps.push(Gap::new("expired_events", text));
    }
    if !manifest.has_calls {
        gaps.push(Gap::new("calls_omitted", "The table of admitted calls was left out on request."));
    }
    gaps.extend(GENERAL.map(|(kind, text)| Gap::new(kind, text)));
    gaps
}

/// Returns the times in which the tenant was monitored, but a check of the framework gave no evidence.
pub(crate) fn check_gaps(manifest: &Manifest, timeline: &Timeline) -> Vec<Gap> {
    let is_mapped = |check: &Check| {
        mapped_controls(manifest).iter().any(|control| control.checks().any(|one| one == *check))
    };
    let mut gaps = Vec::new();
    for check in Check::ALL.into_iter().filter(is_mapped) {
        for (status, what) in
            [(None, "had no result"), (Some(CheckStatus::Outside), "had nothing to examine")]
        {
            if let Some(times) = times_text(&timeline.times_with(check.name(), status)) {
                gaps.push(Gap::new("unchecked", format!("The check \"{}\" {what} {times}.", check.title())));
            }
        }
    }
    gaps
}

fn loss(event: &AuditEvent) -> Option<&'static str> {
    let (_, text) = LOSSES.into_iter().find(|(action, _)| event.action == *action)?;
    let has_happened = event.outcome == EventOutcome::Success || event.action == "node.lost";
    (event.tenant.is_system() && has_happened).then_some(text)
}

pub(crate) fn is_loss(event: &AuditEvent) -> bool {
    loss(event).is_some()
}

/// The gaps that the events of the period reveal.
#[derive(Default)]
pub(crate) struct Losses {
    gaps: Vec<Gap>,
    pub(crate) journaled_calls: u64,
    pub(crate) unreadable: u64,
}

impl Losses {
    pub(crate) fn push(&mut self, index: u64, event: &AuditEvent) {
        if let Some(text) = loss(event).filter(|_| self.gaps.len() < REPORT_ROWS_MAX) {
            let at = utc_text(event.log_time.0);
            self.gaps.push(Gap::new("lost_events", format!("At {at} (event {index}) {text}.")));
        }
    }

    pub(crate) fn gaps(self, timeline: &Timeline) -> Vec<Gap> {
        let Self { mut gaps, journaled_calls, unreadable } = self;
        if journaled_calls > 0 {
            let text = format!(
                "{journaled_calls} calls used the seal mode journaled, in which a node that loses its disk can lose the events \
                 of its last calls."
            );
            gaps.push(Gap::new("journaled_calls", text));
        }
        if unreadable > 0 {
            gaps.push(Gap::new("unreadable_events", format!("{unreadable} events could not be decoded.")));
        }
        for range in timeline.unmonitored.iter().take(REPORT_ROWS_MAX) {
            let text = format!(
                "Controls were not checked from {} to {}.",
                utc_text(range.start),
                utc_text(range.end)
            );
            gaps.push(Gap::new("unmonitored", text));
        }
        gaps
    }
}
