//! Metrics of backups. Most of the schedule's come from the replicated state, so every node reports them.

use std::fmt;

use prometheus_client::encoding::EncodeMetric as _;
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Sources, Unit, Writer, to_f64};
use crate::host::HostClock;

pub(super) fn write(sources: &Sources, writer: &mut Writer<'_>) -> fmt::Result {
    let schedule =
        only1mcp_admin::backup_schedule(&sources.handle.state(), HostClock.now_ms()).unwrap_or_default();
    let (unit, seconds) = (Some(&Unit::Seconds), |ms: u64| to_f64(ms / 1_000));
    let last_ms = sources.backup.at_ms().max(schedule.age_ms.map_or(0, |_| schedule.recovery_point_ms));
    let help = "When this node last served a complete backup image, or the recovery point if later; 0: never";
    writer.gauge("backup_timestamp", help, unit, seconds(last_ms))?;
    // A schedule that is configured but has never run must raise the alert too.
    let interval_ms = match schedule.interval_ms {
        0 => u64::from(sources.backup_interval_minutes) * 60_000,
        replicated => replicated,
    };
    writer.gauge(
        "backup_interval",
        "Time between scheduled backups; 0: no schedule",
        unit,
        seconds(interval_ms),
    )?;
    let help = "Failed runs of the backup schedule since the last successful one";
    writer.gauge("backup_failures", help, None, f64::from(schedule.failures))?;
    // The count of a former holder of the job is outdated.
    let holds_job = schedule.node == sources.handle.node().0;
    let unreadable = if holds_job { sources.backup.unreadable() } else { 0 };
    let help = "Backups whose manifest the schedule cannot read";
    writer.gauge("backup_unreadable", help, None, to_f64(unreadable))?;
    let help = "1 if only keys.previous opens the location of scheduled backups";
    writer.gauge(
        "backup_keys_previous",
        help,
        None,
        f64::from(holds_job && sources.backup.needs_previous_keys()),
    )?;
    let help = "Age of the newest verified backup whose key table was saved; absent if unknown";
    writer.family("backup_recovery_point_age", help, unit, MetricType::Gauge, |encoder| {
        schedule.age_ms.map_or(Ok(()), |ms| ConstGauge::new(seconds(ms)).encode(encoder))
    })
}
