//! Checks that a sink has a copy of the audit trail.

use only1mcp_domain::audit::Severity;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::CheckStatus::{NotMet, Unknown};
use only1mcp_domain::model::{Sink, SinkType};
use only1mcp_domain::time::HOUR_MS;

use super::{Definition, Exception, Subject, when};
use crate::check::Check;

/// A receiver that restarts causes fewer failures in a row.
const FAILURES_MIN: u32 = 8;
/// A worker reports its position after this many events, even if none was for its sink.
const UNREPORTED_EVENTS_MAX: u64 = 1_000;
/// The daily summary of the checks is an event, so a sink of the trail has work at least this often.
const SILENCE_MS_MAX: u64 = 26 * HOUR_MS;
pub(super) const FIX_SINK: &str =
    "The sink's owner must fix the error that `ctl sink list` shows. Delivery continues where it stopped.";

pub(crate) const SINKS: Definition = Definition {
    name: "sinks",
    title: "Audit sinks",
    claim: "The audit trail is delivered to a sink.",
    not_covered: "Events from before a sink without `from_start`, and what the receiver keeps. `ctl sink \
                  reconcile` compares its copy.",
    exceptions: &[
        Exception {
            id: "none",
            status: NotMet,
            finding: "No enabled sink receives the whole audit trail.",
            remedy: "Add or enable a sink without `filter` and `severity_min`, such as a SIEM or a bucket: \
                     see Audit sinks in the manual.",
            find: |subject| when(receivers(subject).next().is_none()),
        },
        Exception {
            id: "failing",
            status: NotMet,
            finding: "These sinks keep failing: {}.",
            remedy: FIX_SINK,
            find: |subject| receivers_with(subject, Delivery::Failing),
        },
        Exception {
            id: "stalled",
            status: NotMet,
            finding: "These sinks are behind, and have delivered nothing for more than a day: {}.",
            remedy: "An operator must run `only1mcp doctor`.",
            find: stalled,
        },
        Exception {
            id: "waiting",
            status: Unknown,
            finding: "These sinks have not started, or are retrying a failed delivery: {}.",
            remedy: FIX_SINK,
            find: |subject| receivers_with(subject, Delivery::Waiting),
        },
        Exception {
            id: "warning",
            status: Unknown,
            finding: "These sinks delivered with a warning, such as rejected events: {}.",
            remedy: "The sink's owner must fix what `ctl sink list` shows. A warning stays for a day.",
            find: |subject| receivers_with(subject, Delivery::Warning),
        },
        Exception {
            id: "unconfirmed",
            status: Unknown,
            finding: "The trail goes only to syslog without confirmation, which can lose events silently.",
            remedy: "Use `tls://` without `acknowledge: false`, or add a sink of another type.",
            find: |subject| when(receivers(subject).all(is_unconfirmed)),
        },
    ],
};

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Delivery {
    Working,
    Warning,
    Waiting,
    Failing,
}

pub(super) fn delivery(subject: &Subject<'_>, sink: &Sink, check: Check) -> Delivery {
    let Some(job) = subject.state.singleton_jobs.get(&sink.job()) else { return Delivery::Waiting };
    // A node that takes over a sink counts its failures from one again. That must not end a lapse.
    let failures_min = if subject.was_not_met(check.name()) { 1 } else { FAILURES_MIN };
    if job.attempts >= failures_min {
        Delivery::Failing
    } else if job.attempts > 0 || job.node.is_none() {
        Delivery::Waiting
    } else if job.last_error.is_empty() {
        Delivery::Working
    } else {
        Delivery::Warning
    }
}

/// Returns the enabled sinks of the tenant, and those of the operators that get its events.
pub(super) fn sinks<'a>(subject: &'a Subject<'_>) -> impl Iterator<Item = &'a Sink> {
    let all = subject.owners().flat_map(|owner| of_tenant(&subject.state.plain.sinks, owner));
    all.filter(|sink| sink.enabled).filter(|sink| match sink.tenants.as_slice() {
        [] => sink.tenant == *subject.tenant,
        named => named.iter().any(|id| id == "*" || id == subject.tenant.as_str()),
    })
}

fn receivers<'a>(subject: &'a Subject<'_>) -> impl Iterator<Item = &'a Sink> {
    sinks(subject).filter(|sink| {
        sink.kind().takes_trail()
            && !matches!(sink.form(), "costs" | "reports")
            && sink.filter.is_empty()
            && Severity::parse(&sink.severity_min).is_none_or(|severity| severity == Severity::Info)
    })
}

fn receivers_with(subject: &Subject<'_>, wanted: Delivery) -> Option<String> {
    let found = receivers(subject).filter(|sink| delivery(subject, sink, Check::Sinks) == wanted);
    subject.record_names(found.map(|sink| (&sink.tenant, &sink.id)))
}

fn stalled(subject: &Subject<'_>) -> Option<String> {
    let found = receivers(subject).filter(|sink| {
        subject.state.singleton_jobs.get(&sink.job()).is_some_and(|job| {
            job.node.is_some()
                && subject.state.chain.index.0.saturating_sub(job.cursor.0) > UNREPORTED_EVENTS_MAX
                && subject.age_ms(job.reported_at.0) > SILENCE_MS_MAX.saturating_add(sink.gather_ms)
        })
    });
    subject.record_names(found.map(|sink| (&sink.tenant, &sink.id)))
}

fn is_unconfirmed(sink: &Sink) -> bool {
    sink.kind() == SinkType::Syslog && (!sink.url.starts_with("tls://") || sink.acknowledge == Some(false))
}
