//! Validation and event descriptions of alert rules. Their results are stored by `alert_instance.rs`.

use std::collections::BTreeMap;

use only1mcp_domain::audit::{FIELDS, FieldFilter, Severity, is_field};
use only1mcp_domain::ids::{AuditIndex, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Alert, AlertSource, Permission, Sink, TimeWindow, fill_template};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::state::State;
use only1mcp_domain::time::DAY_MS;

use crate::audit::Report;
use crate::change::Change;
use crate::describe::texts_by_name;
use crate::json::Object;
use crate::kinds::tenant::not_found;
use crate::kinds::{alert_instance, alert_intrusion, baseline, sink};
use crate::records::Kind;
use crate::singleton_job;
use crate::stops::Switches;
use crate::validate::{Check, at_most, distinct, ensure, invalid, list_of, one_of, text, time_window};

/// Instance ids append a digest to this id.
const ID_BYTES_MAX: usize = 60;
/// Maximum number of entries in each list.
const ENTRIES_MAX: usize = 16;
/// This many events are kept for each group.
const THRESHOLD_MAX: u32 = 10_000;
/// The fields that measurements have instead of event fields.
const MEASUREMENT_FIELDS: [&str; 4] = ["tenant", "item", "actor", "reason"];
/// Template placeholders that are not fields.
const PLACEHOLDERS: [&str; 5] = ["alert", "count", "index", "subject", "time"];

/// Checks what only spike alerts have. They name dimensions of costs instead of event fields.
fn check_spike(alert: &Alert) -> Check {
    let dimensions = AlertSource::SPIKE_DIMENSIONS;
    let unknown = format!("names an unknown dimension; there are {}", dimensions.join(", "));
    ensure(alert.group_by.iter().all(|name| dimensions.contains(&name.as_str())), "group_by", &unknown)?;
    distinct("group_by", &alert.group_by)?;
    let is_grouped = |name: &String| alert.group_by.contains(name);
    ensure(alert.filter.keys().all(is_grouped), "filter", "can only name dimensions of group_by")?;
    FieldFilter::parse(&alert.filter, &dimensions).map_err(|why| invalid("filter", why))?;
    let mut known: Vec<&str> = alert.group_by.iter().map(String::as_str).collect();
    known.extend(AlertSource::SPIKE_FIELDS.into_iter().chain(PLACEHOLDERS));
    for (field, template) in [("title", &alert.title), ("text", &alert.text)] {
        let rest = fill_template(template, |name| known.contains(&name).then(String::new));
        let unknown = format!("names an unknown field; there are {}", known.join(", "));
        ensure(!rest.contains('{'), field, &unknown)?;
    }
    let is_increase = alert.threshold == 0 || alert.threshold > 100;
    ensure(is_increase, "threshold", "is a percentage of a usual day, and must be above 100")?;
    text("increase_min", &alert.increase_min, limits::NAME_BYTES_MAX)?;
    let is_amount = alert.increase_min.is_empty()
        || PicoUsd::parse(&alert.increase_min).is_ok_and(|amount| amount >= PicoUsd::ZERO);
    ensure(is_amount, "increase_min", "must be an amount in USD, such as 25 or 0.50")
}

fn check_fields_named(alert: &Alert) -> Check {
    if alert.watch().is_of_spikes() {
        return check_spike(alert);
    }
    ensure(alert.increase_min.is_empty(), "increase_min", "is only for spike and average_spike")?;
    let of_events = alert.watch().reads_events();
    let own: &[&str] =
        if alert.watch().is_of_approvals() { &AlertSource::APPROVAL_FIELDS } else { &MEASUREMENT_FIELDS };
    let is_known = |name: &str| if of_events { is_field(name) } else { own.contains(&name) };
    let unknown = format!(
        "names an unknown field; there are {}",
        if of_events { FIELDS.join(", ") } else { own.join(", ") }
    );
    ensure(alert.filter.keys().all(|name| is_known(name)), "filter", &unknown)?;
    ensure(of_events || alert.group_by.is_empty(), "group_by", "means nothing for figures")?;
    ensure(alert.group_by.iter().all(|name| is_known(name)), "group_by", &unknown)?;
    let mut placeholders = PLACEHOLDERS.to_vec();
    if alert.watch().is_of_intrusions() {
        placeholders.extend(AlertSource::INTRUSION_FIELDS);
    }
    for (field, template) in [("title", &alert.title), ("text", &alert.text)] {
        let rest = fill_template(template, |name| {
            (is_known(name) || placeholders.contains(&name)).then(String::new)
        });
        ensure(!rest.contains('{'), field, &format!("{unknown}, {}", placeholders.join(", ")))?;
    }
    Ok(())
}

fn check_numbers(alert: &Alert) -> Check {
    let (threshold_max, window_days_max) = match alert.watch() {
        AlertSource::Events => (THRESHOLD_MAX, 1),
        AlertSource::FirstUse => (0, 365),
        AlertSource::Budget | AlertSource::Certificate => (THRESHOLD_MAX, 0),
        AlertSource::Capacity => (100, 0),
        AlertSource::Spike | AlertSource::AverageSpike => (THRESHOLD_MAX, 0),
        AlertSource::SinkLag | AlertSource::NodeLost => (0, 1),
        AlertSource::Approval | AlertSource::BreakGlass => (0, 0),
        AlertSource::Decoy | AlertSource::RevokedKey | AlertSource::NewNetwork => (0, 1),
        AlertSource::DormantKey | AlertSource::RefusedTools | AlertSource::ResultVolume => (THRESHOLD_MAX, 1),
    };
    let beyond = |max: u64, unit| {
        if max == 0 {
            format!("means nothing for {}", alert.watch)
        } else {
            format!("is more than {max}{unit}")
        }
    };
    ensure(alert.threshold <= threshold_max, "threshold", &beyond(threshold_max.into(), ""))?;
    ensure(alert.window_ms <= window_days_max * DAY_MS, "window", &beyond(window_days_max, "d"))?;
    ensure(alert.repeat_ms == 0 || alert.repeat_ms >= 1_000, "repeat", "is less than a second")?;
    ensure(alert.notices_max <= 1_000, "notices_max", "is more than 1000")
}

fn check_watch(alert: &Alert, state: &State) -> Check {
    let known = AlertSource::ALL.iter().filter(|watch| watch.since_level() <= state.feature_level());
    one_of("watch", &alert.watch, &known.map(|watch| watch.name()).collect::<Vec<_>>())
}

/// Checks what a replay depends on. The alert need not be stored, and its sinks need not exist.
pub fn check_for_replay(alert: &Alert, state: &State) -> Result<(), Rejection> {
    text("id", alert.id.as_str(), ID_BYTES_MAX)?;
    check_watch(alert, state)?;
    ensure(
        alert.watch().can_be_replayed(),
        "watch",
        "cannot be replayed: only `events` and intrusion watches can",
    )?;
    sink::selection(&alert.tenant, &alert.tenants, &alert.filter)?;
    text("title", &alert.title, limits::LABEL_BYTES_MAX)?;
    text("text", &alert.text.replace('\n', " "), limits::ALERT_TEXT_BYTES_MAX)?;
    list_of("group_by", alert.group_by.len(), ENTRIES_MAX)?;
    check_numbers(alert)?;
    alert_intrusion::check_settings(alert)?;
    check_fields_named(alert)
}

impl Kind for Alert {
    const PERMISSION: Permission = Permission::GlobalAdmin;
    const SINCE_LEVEL: u32 = limits::release_17::SINKS;
    type Options = ();

    fn since_level(&self) -> u32 {
        if self.revoke_key || self.learning_ms > 0 || self.bytes_min > 0 {
            return limits::release_24::PROTECTION;
        }
        if self.increase_min.is_empty() { Self::SINCE_LEVEL } else { limits::release_24::ANALYTICS }
    }

    fn describe(&self, _level: u32) -> String {
        let quiet = |window: &TimeWindow| {
            format!(
                "{} days {:07b} minutes {}-{}",
                window.zone, window.days.0, window.start_minute, window.end_minute
            )
        };
        Object::new()
            .text("id", &self.id)
            .text("watch", self.watch().name())
            .flag("enabled", self.enabled)
            .texts("sinks", &self.sinks)
            .texts("tenants", &self.tenants)
            .object("filter", texts_by_name(&self.filter))
            .texts("group_by", &self.group_by)
            .number("threshold", self.threshold)
            .number("window_ms", self.window_ms)
            .text("severity", &self.severity)
            .text("title", &self.title)
            .text("text", &self.text)
            .number("repeat_ms", self.repeat_ms)
            .number("notices_max", self.notices_max)
            .texts("quiet_hours", self.quiet_hours.iter().map(quiet))
            .optional("increase_min", Some(&self.increase_min).filter(|amount| !amount.is_empty()))
            .set_flag("revoke_key", self.revoke_key)
            .optional_number("learning_ms", Some(self.learning_ms).filter(|ms| *ms > 0))
            .optional_number("bytes_min", Some(self.bytes_min).filter(|bytes| *bytes > 0))
            .bounded()
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        text("id", self.id.as_str(), ID_BYTES_MAX)?;
        ensure(!self.id.as_str().contains('/'), "id", "holds a slash")?;
        check_watch(self, state)?;
        ensure(
            old.is_none_or(|old| old.watch() == self.watch()),
            "watch",
            "cannot change: make another alert",
        )?;
        let all =
            of_tenant(&state.plain.alerts, &self.tenant).filter(|other| other.id != self.id).chain([self]);
        at_most(
            all.filter(|alert| alert.watch() == AlertSource::FirstUse).count(),
            limits::FIRST_USE_ALERTS_PER_TENANT_MAX,
            "alerts on first uses in one tenant",
        )?;
        let is_of_cluster = matches!(self.watch(), AlertSource::NodeLost | AlertSource::Certificate);
        ensure(
            !is_of_cluster || (self.tenant.is_system() && self.tenants.is_empty()),
            "watch",
            "is for alerts of the tenant `system`, without `tenants`",
        )?;
        if self.watch().is_of_approvals() {
            sink::selection(&self.tenant, &self.tenants, &BTreeMap::new())?;
            check_fields_named(self)?;
            FieldFilter::parse(&self.filter, &AlertSource::APPROVAL_FIELDS)
                .map_err(|why| invalid("filter", why))?;
        } else if self.watch().is_of_spikes() {
            sink::selection(&self.tenant, &self.tenants, &BTreeMap::new())?;
        } else {
            sink::selection(&self.tenant, &self.tenants, &self.filter)?;
        }
        one_of("severity", &self.severity, &Severity::ALL.map(Severity::name))?;
        text("title", &self.title, limits::LABEL_BYTES_MAX)?;
        text("text", &self.text.replace('\n', " "), limits::ALERT_TEXT_BYTES_MAX)?;
        for (field, len) in [
            ("sinks", self.sinks.len()),
            ("group_by", self.group_by.len()),
            ("quiet_hours", self.quiet_hours.len()),
        ] {
            list_of(field, len, ENTRIES_MAX)?;
        }
        self.quiet_hours.iter().try_for_each(time_window)?;
        distinct("sinks", &self.sinks)?;
        for id in &self.sinks {
            text("sinks", id, limits::NAME_BYTES_MAX)?;
            RecordId::new(id)
                .ok()
                .and_then(|id| state.plain.sinks.get(&(self.tenant.clone(), id)))
                .ok_or_else(|| not_found("sink", id))?;
            let takes_notices =
                state.sink(&self.tenant, id).is_some_and(|sink| sink.value.form != Sink::REPORTS);
            ensure(takes_notices, "sinks", &format!("{id} receives only scheduled reports"))?;
        }
        check_numbers(self)?;
        alert_intrusion::check_settings(self)?;
        alert_intrusion::check_count(state, self)?;
        check_fields_named(self)
    }

    fn accept(&self, change: &mut Change<'_>, old: Option<&Self>, (): &()) -> Result<Self, Rejection> {
        let old = old.filter(|old| !alert_intrusion::starts_anew(old, self));
        Ok(Self { created_at_ms: old.map_or(change.now().0, |old| old.created_at_ms), ..self.clone() })
    }

    fn after_put(
        &self,
        change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        if old.is_none() {
            let needs_history = self.watch() == AlertSource::FirstUse || self.watch().learns();
            let cursor = if needs_history { AuditIndex(0) } else { change.state.chain.index };
            singleton_job::create(change, self.job(), cursor);
        }
        Ok(report)
    }

    fn switches(&mut self) -> Switches<'_> {
        Switches::of(&mut self.enabled)
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        change.remove_job(&self.job());
        alert_instance::forget(change, self);
        baseline::forget(change, self);
        report
    }

    /// No decision depends on it.
    fn announce(_change: &mut Change<'_>, _tenant: &TenantId) {}
}
