//! Checks of the audit trail: its integrity, its copies and its retention.

use only1mcp_domain::audit::{RetentionClass, Severity};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{CheckStatus, JobId, RetentionDays, Sink};

use super::{MINUTE_MS, Subject, Verdict, names};
use crate::check::Check;

/// Longer than an election or a restart takes.
const CHECKPOINT_MINUTES_MAX: u64 = 5;
/// The job reports every minute, unless its node lacks a segment of the trail.
const VERIFICATION_MINUTES_MAX: u64 = 60;
/// A receiver that restarts causes fewer failures in a row.
const SINK_FAILURES_MIN: u32 = 8;
/// An audit covers a year. This includes the six months of the EU AI Act.
const RETENTION_DAYS_MIN: u32 = 365;

/// The job of the checks verifies new events, and reports a fault as its error.
pub(crate) fn verified_chain(subject: &Subject<'_>) -> Verdict {
    let state = subject.state;
    if !crate::is_monitored(state, subject.tenant) {
        let finding = "The chain is verified continuously only for tenants that have a framework.";
        return Verdict::not_met(finding, "Apply a framework record with `ctl apply`.");
    }
    let job = state.singleton_jobs.get(&JobId::Controls);
    if let Some(job) = job.filter(|job| job.attempts > 0) {
        return Verdict::not_met(
            format!("The audit chain does not verify after event {}.", job.cursor),
            "Run `ctl audit verify` against each node. An operator must replace a node on which it fails.",
        );
    }
    let max_ms = VERIFICATION_MINUTES_MAX * MINUTE_MS;
    if job.is_some_and(|job| job.cursor.0 > 0 && state.log_time.since_ms(job.reported_at) > max_ms) {
        return Verdict::not_met(
            format!("No new event has been verified for {VERIFICATION_MINUTES_MAX} minutes."),
            "An operator must run `only1mcp doctor`, and look for CONTROLS_NOT_CHECKED in the nodes' logs.",
        );
    }
    match subject.failing_nodes(|node| node.checkpoint_age_ms > CHECKPOINT_MINUTES_MAX * MINUTE_MS) {
        Some(nodes) => Verdict::not_met(
            format!("Events have had no signed checkpoint for {CHECKPOINT_MINUTES_MAX} minutes on {nodes}."),
            "An operator must run `only1mcp doctor`, and follow the runbook CheckpointsLate.",
        ),
        None => subject.met_on_all_nodes("New events verify, and signed checkpoints cover them."),
    }
}

fn receives_trail(sink: &Sink, tenant: &TenantId) -> bool {
    let covers_tenant = if sink.tenants.is_empty() {
        sink.tenant == *tenant
    } else {
        sink.tenants.iter().any(|named| named == "*" || named == tenant.as_str())
    };
    let is_unfiltered = sink.filter.is_empty()
        && Severity::parse(&sink.severity_min).is_none_or(|severity| severity == Severity::Info);
    let takes_events = sink.kind().takes_trail() && !matches!(sink.form(), "costs" | "reports");
    sink.enabled && takes_events && is_unfiltered && covers_tenant
}

pub(crate) fn sinks(subject: &Subject<'_>) -> Verdict {
    let (state, tenant, system) = (subject.state, subject.tenant, TenantId::system());
    let of_operators = of_tenant(&state.plain.sinks, &system).filter(|_| !tenant.is_system());
    let all = of_tenant(&state.plain.sinks, tenant).chain(of_operators);
    let receivers: Vec<&Sink> = all.filter(|sink| receives_trail(sink, tenant)).collect();
    if receivers.is_empty() {
        let remedy =
            "Add a sink without a filter, such as a SIEM or a bucket: see Audit sinks in the manual.";
        return Verdict::not_met("No enabled sink receives the whole audit trail.", remedy);
    }
    // A node that takes over a sink counts its failures from one again. That must not look like a recovery.
    let was_failing =
        subject.recorded(Check::Sinks.name()).is_some_and(|result| result.status() == CheckStatus::NotMet);
    let failures_min = if was_failing { 1 } else { SINK_FAILURES_MIN };
    let is_failing =
        |sink: &&Sink| state.singleton_jobs.get(&sink.job()).is_some_and(|job| job.attempts >= failures_min);
    let failing: Vec<&Sink> = receivers.into_iter().filter(is_failing).collect();
    match names(failing.iter().filter(|sink| sink.tenant == *tenant).map(|sink| &sink.id)) {
        Some(own) => Verdict::not_met(
            format!("These sinks keep failing: {own}."),
            "Fix the errors that `ctl sink list` shows. Delivery continues where it stopped.",
        ),
        None if failing.is_empty() => Verdict::met("The audit trail is delivered to a sink."),
        None => Verdict::not_met(
            "A sink of the operators keeps failing.",
            "An operator must fix the errors that `ctl sink list --tenant system` shows.",
        ),
    }
}

pub(crate) fn retention(subject: &Subject<'_>) -> Verdict {
    kept_for(subject, RETENTION_DAYS_MIN)
}

pub(crate) fn hipaa_retention(subject: &Subject<'_>) -> Verdict {
    kept_for(subject, RetentionDays::HIPAA_MIN)
}

fn kept_for(subject: &Subject<'_>, days: u32) -> Verdict {
    let short: Vec<&str> =
        subject.state.retention.days.classes_below(days).into_iter().map(RetentionClass::name).collect();
    if short.is_empty() {
        return Verdict::met(format!("Audit events of every class are kept for at least {days} days."));
    }
    let settings: Vec<String> = short.iter().map(|class| format!("{class}={days}")).collect();
    Verdict::not_met(
        format!("These classes of audit events are kept for less than {days} days: {}.", short.join(", ")),
        format!("An operator must run `ctl audit retention set {}`.", settings.join(" ")),
    )
}
