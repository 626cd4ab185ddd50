//! Checks of the audit trail's integrity and retention.

use only1mcp_domain::model::CheckStatus::{NotMet, Unknown};
use only1mcp_domain::model::{JobId, RetentionDays, SingletonJob};
use only1mcp_domain::time::{DAY_MS, HOUR_MS, MINUTE_MS};

use super::{Definition, Exception, SILENT_NODE, Subject, when};

/// Longer than an election or a restart takes.
const CHECKPOINT_AGE_MS_MAX: u64 = 5 * MINUTE_MS;
/// More than a busy cluster records between two rounds of the job.
const UNVERIFIED_EVENTS_MAX: u64 = 10_000_000;
/// An audit covers a year. This includes the six months of the EU AI Act.
const RETENTION_DAYS_MIN: u32 = 365;

pub(crate) const VERIFIED_CHAIN: Definition = Definition {
    name: "verified_chain",
    title: "Verified audit chain",
    claim: "New events verify, and signed checkpoints cover them.",
    not_covered: "One node verifies each event once, starting with the newest million; `ctl audit verify` \
                  covers the rest. Calls in the seal mode `journaled` can be lost before they reach the \
                  chain.",
    exceptions: &[
        Exception {
            id: "no_framework",
            status: NotMet,
            finding: "The chain is verified continuously only for tenants that have a framework.",
            remedy: "Apply a framework record with `ctl apply`.",
            find: |subject| when(!crate::is_monitored(subject.state, subject.tenant)),
        },
        Exception {
            id: "broken",
            status: NotMet,
            finding: "The audit chain does not verify after event {}.",
            remedy: "Run `ctl audit verify` against each node. An operator must replace a node on which it \
                     fails.",
            find: |subject| job(subject).filter(|job| job.attempts > 0).map(|job| job.cursor.to_string()),
        },
        Exception {
            id: "stalled",
            status: NotMet,
            finding: "No new event has been verified for 60 minutes.",
            remedy: "An operator must run `only1mcp doctor`, and look for CONTROLS_NOT_CHECKED in the \
                     nodes' logs.",
            find: |subject| {
                when(
                    job(subject)
                        .is_some_and(|job| subject.age_ms(job.reported_at.0) > HOUR_MS && job.cursor.0 > 0),
                )
            },
        },
        Exception {
            id: "unsigned",
            status: NotMet,
            finding: "Events have had no signed checkpoint for 5 minutes on {}.",
            remedy: "An operator must run `only1mcp doctor`, and follow the runbook CheckpointsLate.",
            find: |subject| subject.failing_nodes(|node| node.checkpoint_age_ms > CHECKPOINT_AGE_MS_MAX),
        },
        Exception {
            id: "damaged",
            status: NotMet,
            finding: "The scrubber has found damaged data on {}.",
            remedy: "An operator must follow the advice of `only1mcp doctor`, and then restart or replace \
                     that node.",
            find: |subject| subject.failing_nodes(|node| node.has_damaged_data),
        },
        Exception {
            id: "behind",
            status: Unknown,
            finding: "Verification has not begun, or is more than ten million events behind.",
            remedy: "Wait a minute. If this lasts, an operator must look for CONTROLS_NOT_CHECKED in the \
                     nodes' logs.",
            find: |subject| {
                let verified = job(subject).map_or(0, |job| job.cursor.0);
                when(
                    verified == 0
                        || subject.state.chain.index.0.saturating_sub(verified) > UNVERIFIED_EVENTS_MAX,
                )
            },
        },
        Exception {
            id: "lacking",
            status: Unknown,
            finding: "Parts of the audit trail are missing on {}.",
            remedy: "Wait until they are fetched. If this lasts, an operator must look for \
                     AUDIT_SEGMENT_LACKING in the nodes' logs.",
            find: |subject| subject.failing_nodes(|node| node.lacks_segments),
        },
        SILENT_NODE,
    ],
};

pub(crate) const RETENTION: Definition = Definition {
    name: "retention",
    title: "Audit retention",
    claim: "Audit events of every class are kept for at least 365 days.",
    not_covered: "Events that a restore or a lost node has cost, which evidence packs list, and your other \
                  documents.",
    exceptions: &[
        Exception {
            id: "short",
            status: NotMet,
            finding: "Some classes of audit events are kept for less than 365 days.",
            remedy: "An operator must run `ctl audit retention set {}`.",
            find: |subject| missing_settings(subject, RETENTION_DAYS_MIN),
        },
        Exception {
            id: "dropped",
            status: NotMet,
            finding: "A shorter retention has already dropped events that are less than 365 days old.",
            remedy: "Keep the exports, sinks or backups that have them. This exception ends in {} days.",
            find: |subject| days_of_loss(subject, RETENTION_DAYS_MIN),
        },
    ],
};

pub(crate) const HIPAA_RETENTION: Definition = Definition {
    name: "hipaa_retention",
    title: "Six-year retention",
    claim: "Audit events of every class are kept for at least 2192 days.",
    not_covered: "Events that a restore or a lost node has cost, which evidence packs list, and your other \
                  documents.",
    exceptions: &[
        Exception {
            id: "short",
            status: NotMet,
            finding: "Some classes of audit events are kept for less than 2192 days.",
            remedy: "An operator must run `ctl audit retention set {}`.",
            find: |subject| missing_settings(subject, RetentionDays::HIPAA_MIN),
        },
        Exception {
            id: "dropped",
            status: NotMet,
            finding: "A shorter retention has already dropped events that are less than 2192 days old.",
            remedy: "Keep the exports, sinks or backups that have them. This exception ends in {} days.",
            find: |subject| days_of_loss(subject, RetentionDays::HIPAA_MIN),
        },
    ],
};

/// The job of the checks verifies new events every minute, and reports a fault as its error.
fn job<'s>(subject: &Subject<'s>) -> Option<&'s SingletonJob> {
    subject.state.singleton_jobs.get(&JobId::Controls)
}

fn missing_settings(subject: &Subject<'_>, days: u32) -> Option<String> {
    let short = subject.state.retention.days.classes_below(days);
    let settings: Vec<String> = short.iter().map(|class| format!("{}={days}", class.name())).collect();
    (!settings.is_empty()).then(|| settings.join(" "))
}

/// Returns for how many more days the events that were dropped during the tenant's life should have been kept.
fn days_of_loss(subject: &Subject<'_>, days: u32) -> Option<String> {
    let created_at = subject.state.tenants.get(subject.tenant)?.value.created_at;
    let drops = subject.state.dropped.values().map(|applied| &applied.drop);
    let newest = drops
        .filter(|drop| drop.dropped > 0 && !drop.rule.classes.is_empty())
        .map(|drop| drop.newest)
        .max()?;
    let left_ms = (u64::from(days) * DAY_MS).saturating_sub(subject.age_ms(newest.0));
    (newest >= created_at && left_ms > 0).then(|| left_ms.div_ceil(DAY_MS).to_string())
}
