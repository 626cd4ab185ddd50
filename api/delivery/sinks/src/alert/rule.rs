//! Defaults of an alert rule, and the text of its instances.

use std::borrow::Cow;

use only1mcp_capacity::WARNING_PERCENT;
use only1mcp_domain::model::{Alert, AlertInstance, AlertSource, fill_template};
use only1mcp_domain::time::{DAY_MS, HOUR_MS};
use only1mcp_domain::{erasable, limits};

use crate::form::{or, time};

/// The fields of an event or a measurement.
pub(super) type Fields<'f> = &'f (dyn Fn(&str) -> Cow<'f, str> + 'f);

pub(super) fn with_defaults(alert: Alert) -> Alert {
    const EVENT: &str = "{actor} of {tenant}: {action} {item}, {outcome} {reason}\n{time}\n\
                         only1mcp ctl audit story --tenant {tenant} --index {index}";
    const INTRUSION: &str = "{evidence}\n{response}\n{time}\n\
                             only1mcp ctl audit story --tenant {tenant} --index {index}";
    const KEY: &[&str] = &["actor", "via"];
    let (threshold, window_ms, group_by, title, text): (_, _, &[&str], _, _) = match alert.watch() {
        AlertSource::Events => (1, 5 * 60_000, &[], "{alert}: {count} x {action} in {subject}", EVENT),
        AlertSource::FirstUse => (
            1,
            90 * DAY_MS,
            &["actor", "item"],
            "{actor} of {tenant} has used {item} for the first time",
            EVENT,
        ),
        AlertSource::Budget => {
            (90, 0, &["item", "actor"], "A budget is at {count}%: {subject}", "Since {time}.")
        }
        AlertSource::SinkLag => (
            0,
            15 * 60_000,
            &["item"],
            "The sink {item} of {tenant} is {count} events behind",
            "Since {time}: {reason}",
        ),
        AlertSource::NodeLost => (0, 30_000, &["item"], "Node {item} is not responding", "Since {time}."),
        AlertSource::Certificate => {
            (30, 0, &["item"], "A certificate of the node {item} expires in {count} days", "Renew it.")
        }
        AlertSource::Capacity => (
            WARNING_PERCENT,
            0,
            &["item", "actor"],
            "A limit is at {count}%: {subject}",
            "At {time}, {reason}.",
        ),
        AlertSource::Spike | AlertSource::AverageSpike => (
            200,
            0,
            &[],
            "Cost spike in {subject}, led by {actor} and {item}",
            "At {time}, the day (UTC) had cost {spent} USD; a usual day costs {usual} USD.\n{reason}\n\
             Latest total: about {count} USD.\n\
             only1mcp ctl cost report --tenant {tenant} --period today --by principal,tool",
        ),
        // The id comes first because ticket systems parse it; the requester's text comes last.
        AlertSource::Approval => (
            0,
            0,
            &["approval"],
            "{actor} of {tenant} waits for an approval: {wanted} {item}",
            "Approval {approval} waits until {until}.\n{link}\n\
             only1mcp ctl approval show {approval} --tenant {tenant}\n{terms}",
        ),
        AlertSource::BreakGlass => (
            0,
            0,
            &["approval"],
            "{actor} of {tenant} has taken the role {item} by break-glass: {reason}",
            "It lasts until {until}. To end it sooner:\n\
             only1mcp ctl approval withdraw {approval} --tenant {tenant}\n{terms}",
        ),
        AlertSource::Decoy => {
            (0, HOUR_MS, &["actor", "via", "item"], "The decoy {item} of {tenant} was used", INTRUSION)
        }
        // A forgotten client retries for long.
        AlertSource::RevokedKey => {
            (0, DAY_MS, KEY, "A revoked key of {actor} in {tenant} was presented", INTRUSION)
        }
        AlertSource::DormantKey => {
            (30, HOUR_MS, KEY, "A dormant key of {actor} in {tenant} was used", INTRUSION)
        }
        AlertSource::RefusedTools => {
            (10, 10 * 60_000, KEY, "{actor} of {tenant} was refused many distinct tools", INTRUSION)
        }
        AlertSource::NewNetwork => {
            (0, HOUR_MS, KEY, "A key of {actor} in {tenant} was used from a new network", INTRUSION)
        }
        AlertSource::ResultVolume => {
            (500, HOUR_MS, KEY, "{actor} of {tenant} received far more data than usual", INTRUSION)
        }
    };
    // Each of these is a waiting user or an elevation, so none may be missed.
    let notices_max = match alert.watch() {
        AlertSource::Approval => 100,
        AlertSource::BreakGlass => 1_000,
        _ => 10,
    };
    // The specification's rule has no minimum.
    let increase_min = if alert.watch() == AlertSource::Spike { "10" } else { "0" };
    let (learning_ms, bytes_min) = match alert.watch() {
        AlertSource::NewNetwork => (DAY_MS, 0),
        AlertSource::ResultVolume => (7 * DAY_MS, 50_000_000),
        _ => (0, 0),
    };
    Alert {
        learning_ms: or(alert.learning_ms, learning_ms),
        bytes_min: or(alert.bytes_min, bytes_min),
        increase_min: or(alert.increase_min, increase_min.to_owned()),
        threshold: or(alert.threshold, threshold),
        window_ms: or(alert.window_ms, window_ms),
        group_by: or(alert.group_by, group_by.iter().map(ToString::to_string).collect()),
        title: or(alert.title, title.to_owned()),
        text: or(alert.text, text.to_owned()),
        repeat_ms: or(alert.repeat_ms, HOUR_MS),
        notices_max: or(alert.notices_max, notices_max),
        ..alert
    }
}

/// Some values are caller-controlled and must not inject lines.
pub(super) fn plain(value: &str) -> String {
    value.replace(char::is_control, " ")
}

/// Cuts a text to `bytes_max`. Erasable texts do not count, and are never split.
pub(super) fn cut(text: &str, bytes_max: usize) -> &str {
    erasable::cut(limits::FEATURE_LEVEL_MAX, text, bytes_max)
}

/// Tenants never share an alert instance.
pub(super) fn subject(alert: &Alert, fields: Fields<'_>) -> String {
    let mut subject = whole_subject(alert, fields);
    subject.truncate(subject.floor_char_boundary(limits::EVENT_TEXT_BYTES_MAX));
    subject
}

fn whole_subject(alert: &Alert, fields: Fields<'_>) -> String {
    let values: Vec<_> =
        std::iter::once("tenant").chain(alert.group_by.iter().map(String::as_str)).map(fields).collect();
    plain(&values.join(" ")).trim_end().to_owned()
}

/// `{count}` is substituted when a notification is sent.
pub(super) fn instance(alert: &Alert, fields: Fields<'_>, index: u64, at_ms: u64) -> AlertInstance {
    let subject = subject(alert, fields);
    let value = |name: &str| match name {
        "count" => None,
        "alert" => Some(alert.id.to_string()),
        "index" => Some(index.to_string()),
        "subject" => Some(cut(&whole_subject(alert, fields), limits::EVENT_TEXT_BYTES_MAX).to_owned()),
        "time" => Some(time(at_ms)),
        _ => Some(plain(cut(&fields(name), limits::ALERT_TEXT_BYTES_MAX))),
    };
    let filled = |template, bytes_max| {
        or(cut(&fill_template(template, value), bytes_max).trim(), alert.id.as_str()).to_owned()
    };
    AlertInstance {
        title: filled(&alert.title, limits::LABEL_BYTES_MAX),
        text: filled(&alert.text, limits::ALERT_TEXT_BYTES_MAX),
        ..AlertInstance::new(alert, &subject, at_ms)
    }
}
