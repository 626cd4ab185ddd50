//! The gauges of limits. A limit has at most ten series, and no label names a principal.

use std::fmt;

use only1mcp_capacity::{DISK, Report, Usage};
use only1mcp_domain::ids::TenantId;
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Unit;

use super::{Writer, to_f64};

pub(super) fn write(report: &Report, writer: &mut Writer<'_>) -> fmt::Result {
    let series = |value: fn(&Usage) -> u64| {
        report.listed().iter().chain(report.local()).map(move |usage| {
            let tenant = usage.tenant.as_ref().map_or("", TenantId::as_str);
            ([("bound", usage.bound.as_str()), ("tenant", tenant)], ConstGauge::new(to_f64(value(usage))))
        })
    };
    writer.series(
        "capacity_used",
        "How much of a limit is used",
        MetricType::Gauge,
        series(|usage| usage.used),
    )?;
    writer.series(
        "capacity_limit",
        "The value of a limit",
        MetricType::Gauge,
        series(|usage| usage.limit),
    )?;
    let left_ms = report.local().iter().find(|usage| usage.bound == DISK).and_then(|disk| disk.full_in_ms);
    let help = "Time until the disk is full at the current rate; +Inf if unknown or not growing";
    writer.gauge(
        "disk_left",
        help,
        Some(&Unit::Seconds),
        left_ms.map_or(f64::INFINITY, |ms| to_f64(ms / 1_000)),
    )
}
