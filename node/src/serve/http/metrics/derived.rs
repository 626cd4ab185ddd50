//! Metrics of derived data. A kind whose counts are not known yet has no series for them.

use std::fmt;

use only1mcp_cluster::derived::{KindStatus, Status};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Writer, to_f64};

pub(super) fn write(status: &Status, writer: &mut Writer<'_>) -> fmt::Result {
    let mut gauges = |name: &str, help: &str, value: fn(&KindStatus) -> Option<u64>| {
        let kinds = status.kinds.iter();
        let all =
            kinds.filter_map(|kind| Some(([("kind", kind.name)], ConstGauge::new(to_f64(value(kind)?)))));
        writer.series(name, help, MetricType::Gauge, all)
    };
    gauges("derived_pending", "Units of derived data that are still to be built", |kind| {
        Some(kind.counts?.pending)
    })?;
    gauges("derived_done", "Units of derived data that this node has", |kind| Some(kind.counts?.done))?;
    gauges("derived_over_budget", "Units of derived data that are missing for lack of disk space", |kind| {
        Some(kind.counts?.over_budget)
    })?;
    gauges("derived_bytes", "Size of derived data on disk", |kind| Some(kind.counts?.bytes))?;
    gauges("derived_failing", "1 while failed work on derived data waits for a retry", |kind| {
        Some(u64::from(kind.failure.is_some()))
    })?;
    let failures = status.kinds.iter().map(|kind| (kind.name, kind.failures));
    writer.counters("derived_failures", "Failed attempts to update derived data", "kind", failures)?;
    let evicted = status.kinds.iter().map(|kind| (kind.name, kind.evicted_bytes));
    writer.counters(
        "derived_evicted_bytes",
        "Derived data deleted for lack of disk space",
        "kind",
        evicted,
    )?;
    let Some(bytes_max) = status.bytes_max else { return Ok(()) };
    writer.gauge("derived_budget_bytes", "Disk space that derived data may use", None, to_f64(bytes_max))
}
