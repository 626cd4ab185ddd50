//! Checks that a security event would reach somebody.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::audit::{EventKind, FieldFilter};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::CheckStatus::{NotMet, Unknown};
use only1mcp_domain::model::{Alert, AlertSource, Sender, Sink, SinkType};
use only1mcp_domain::time::LocalTime;

use super::sinks::{Delivery, FIX_SINK, delivery};
use super::{Definition, Exception, Subject, when};
use crate::check::Check;

/// Security events by kind, each with the fields whose values are known.
const SECURITY_EVENTS: [(EventKind, &[(&str, &str)]); 6] = [
    (EventKind::AccessDenied, &[("outcome", "denied"), ("severity", "warning")]),
    (EventKind::LoginFailure, &[("outcome", "failure")]),
    (EventKind::MfaFailure, &[("outcome", "failure")]),
    (EventKind::SecurityAlert, &[]),
    (EventKind::PolicyViolation, &[("outcome", "denied")]),
    (EventKind::AnomalyDetected, &[]),
];
/// Fields that differ from one request to the next.
const UNIQUE_FIELDS: [&str; 3] = ["call", "decision", "request_id"];

pub(crate) const SECURITY_ALERTS: Definition = Definition {
    name: "security_alerts",
    title: "Security alerts",
    claim: "An enabled alert watches the whole tenant for security events, and notifies a sink without a \
            known failure.",
    not_covered: "Whether thresholds are sensible, and whether anybody reads the notifications. `ctl sink \
                  test` tries a sink that has sent nothing yet.",
    exceptions: &[
        Exception {
            id: "none",
            status: NotMet,
            finding: "No alert watches the whole tenant for refusals, failed logins, policy violations or \
                      intrusions.",
            remedy: "Add an alert with `sinks`, and with `watch: refused_tools` or `filter: {kind: \
                     AccessDenied}`. Do not select or exclude actors, actions or tools.",
            find: |subject| when(alerts(subject).next().is_none()),
        },
        Exception {
            id: "disabled",
            status: NotMet,
            finding: "These security alerts are disabled: {}.",
            remedy: "Set `enabled: true` in one.",
            find: |subject| blocked_by(subject, Obstacle::Disabled),
        },
        Exception {
            id: "no_decoy",
            status: NotMet,
            finding: "These alerts watch decoys, but the tenant has none: {}.",
            remedy: "Create one with `ctl decoy create-key`.",
            find: |subject| blocked_by(subject, Obstacle::NoDecoy),
        },
        Exception {
            id: "learning",
            status: NotMet,
            finding: "These alerts cannot fire for a new key or principal while they learn: {}.",
            remedy: "Add an alert that does not learn, such as `watch: refused_tools`.",
            find: |subject| blocked_by(subject, Obstacle::Learning),
        },
        Exception {
            id: "split",
            status: NotMet,
            finding: "These security alerts count each request separately, so they miss their threshold: {}.",
            remedy: "Remove `call`, `decision` and `request_id` from their `group_by`.",
            find: |subject| blocked_by(subject, Obstacle::Split),
        },
        Exception {
            id: "muted",
            status: NotMet,
            finding: "The quiet hours of these security alerts can cover the whole week: {}.",
            remedy: "Shorten their `quiet_hours`, and write them in one zone.",
            find: |subject| blocked_by(subject, Obstacle::Muted),
        },
        Exception {
            id: "no_recipient",
            status: NotMet,
            finding: "These security alerts notify nobody: {}.",
            remedy: "Name an enabled sink in their `sinks`. One for email or SMS also needs a sender.",
            find: |subject| blocked_by(subject, Obstacle::NoRecipient),
        },
        Exception {
            id: "failing",
            status: NotMet,
            finding: "A sink of these security alerts keeps failing: {}.",
            remedy: FIX_SINK,
            find: |subject| {
                let fails = |sink| delivery(subject, sink, Check::SecurityAlerts) == Delivery::Failing;
                let found =
                    alerts(subject).filter(|alert| alert.enabled && recipients(subject, alert).any(fails));
                subject.record_names(found.map(|alert| (&alert.tenant, &alert.id)))
            },
        },
        Exception {
            id: "not_evaluated",
            status: Unknown,
            finding: "No node evaluates these security alerts: {}.",
            remedy: "Wait a minute. If this lasts, an operator must run `only1mcp doctor`.",
            find: |subject| unproven(subject, |alert| !is_evaluated(subject, alert)),
        },
        Exception {
            id: "undelivered",
            status: Unknown,
            finding: "The sinks of these security alerts have not started, are retrying, or report a \
                      warning: {}.",
            remedy: FIX_SINK,
            find: |subject| unproven(subject, |alert| !is_delivered(subject, alert)),
        },
    ],
};

/// Why an alert, as it is configured, does not suffice.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Obstacle {
    Disabled,
    NoDecoy,
    Learning,
    Split,
    Muted,
    NoRecipient,
}

/// Returns the alerts of the tenant and of the operators that concern its security.
fn alerts<'a>(subject: &'a Subject<'_>) -> impl Iterator<Item = &'a Alert> {
    let all = subject.owners().flat_map(|owner| of_tenant(&subject.state.plain.alerts, owner));
    all.filter(|alert| {
        (alert.watch() == AlertSource::Events || alert.watch().is_of_intrusions())
            && alert.watches_tenant(subject.tenant)
            && matches_security_events(subject, alert)
    })
}

fn matches_security_events(subject: &Subject<'_>, alert: &Alert) -> bool {
    let tenant = ("tenant", subject.tenant.as_str());
    let passes = |(kind, fields): (EventKind, &[(&str, &str)])| {
        let mut known = vec![tenant, ("kind", kind.name())];
        known.extend_from_slice(fields);
        passes_all(&alert.filter, &known)
    };
    let mut events = SECURITY_EVENTS.into_iter();
    match alert.watch() {
        AlertSource::Events => events.any(passes),
        AlertSource::RefusedTools => events.filter(|(kind, _)| *kind == EventKind::AccessDenied).any(passes),
        // An intrusion watch selects its own events, which a filter can only narrow.
        _ => passes_all(&alert.filter, &[tenant]),
    }
}

/// Whether the filter passes every event that has the `known` values, whatever its other fields hold.
fn passes_all(filter: &BTreeMap<String, String>, known: &[(&str, &str)]) -> bool {
    let value = |field: &str| known.iter().find(|(name, _)| *name == field).map(|(_, value)| *value);
    let is_wildcard = |text: &str| !text.starts_with('!') && text.split('|').any(|one| one.trim() == "*");
    filter.iter().all(|(field, text)| value(field).is_some() || is_wildcard(text))
        && FieldFilter::parse(filter, &[])
            .is_ok_and(|filter| filter.holds(|field| Cow::Borrowed(value(field).unwrap_or_default())))
}

fn recipients<'a>(subject: &'a Subject<'_>, alert: &'a Alert) -> impl Iterator<Item = &'a Sink> {
    let sinks = of_tenant(&subject.state.plain.sinks, &alert.tenant);
    let named = sinks.filter(|sink| sink.enabled && alert.sinks.iter().any(|id| id == sink.id.as_str()));
    named.filter(|sink| match sink.kind() {
        SinkType::Mail => subject.state.sender(&sink.tenant, Sender::MAIL).is_some(),
        SinkType::Sms => subject.state.sender(&sink.tenant, Sender::SMS).is_some(),
        _ => true,
    })
}

/// Offsets between zones change, so windows in different zones are assumed not to overlap.
fn is_always_quiet(alert: &Alert) -> bool {
    const LAST_MINUTE: u16 = 24 * 60 - 1;
    let zones: BTreeSet<&str> = alert.quiet_hours.iter().map(|window| window.zone.as_str()).collect();
    // People write a whole day as 00:00-23:59, so the last minute counts like the one before it.
    let week = (1..=7).flat_map(|weekday| {
        (0..=LAST_MINUTE).map(move |minute| LocalTime { weekday, minute_of_day: minute.min(LAST_MINUTE - 1) })
    });
    let quiet_minutes = |zone: &str| {
        week.clone()
            .filter(|time| alert.quiet_hours.iter().any(|one| one.zone == zone && one.holds(*time)))
            .count()
    };
    zones.into_iter().map(quiet_minutes).sum::<usize>() >= 7 * 24 * 60
}

fn obstacle(subject: &Subject<'_>, alert: &Alert) -> Option<Obstacle> {
    let has_decoy = || of_tenant(&subject.state.plain.decoys, subject.tenant).next().is_some();
    if !alert.enabled {
        Some(Obstacle::Disabled)
    } else if alert.watch() == AlertSource::Decoy && !has_decoy() {
        Some(Obstacle::NoDecoy)
    } else if recipients(subject, alert).next().is_none() {
        Some(Obstacle::NoRecipient)
    } else if alert.watch().learns() {
        Some(Obstacle::Learning)
    } else if alert.threshold > 1
        && alert.group_by.iter().any(|field| UNIQUE_FIELDS.contains(&field.as_str()))
    {
        Some(Obstacle::Split)
    } else {
        is_always_quiet(alert).then_some(Obstacle::Muted)
    }
}

fn usable<'a>(subject: &'a Subject<'_>) -> impl Iterator<Item = &'a Alert> {
    alerts(subject).filter(|alert| obstacle(subject, alert).is_none())
}

/// One usable alert suffices, so obstacles count only if there is none.
fn blocked_by(subject: &Subject<'_>, wanted: Obstacle) -> Option<String> {
    when(usable(subject).next().is_none())?;
    let found = alerts(subject).filter(|alert| obstacle(subject, alert) == Some(wanted));
    subject.record_names(found.map(|alert| (&alert.tenant, &alert.id)))
}

fn is_evaluated(subject: &Subject<'_>, alert: &Alert) -> bool {
    subject.state.singleton_jobs.get(&alert.job()).is_some_and(|job| job.node.is_some())
}

fn is_delivered(subject: &Subject<'_>, alert: &Alert) -> bool {
    recipients(subject, alert).any(|sink| delivery(subject, sink, Check::SecurityAlerts) == Delivery::Working)
}

fn unproven(subject: &Subject<'_>, applies: impl Fn(&Alert) -> bool) -> Option<String> {
    when(!usable(subject).any(|alert| is_evaluated(subject, alert) && is_delivered(subject, alert)))?;
    subject
        .record_names(usable(subject).filter(|alert| applies(alert)).map(|alert| (&alert.tenant, &alert.id)))
}
