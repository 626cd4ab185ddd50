//! The gauges of the followed directory.

use std::fmt;
use std::sync::atomic::Ordering;

use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Writer, to_f64};
use crate::serve::watch::follow_directory::DirectoryStatus;

pub(super) fn write(status: &DirectoryStatus, is_leader: bool, writer: &mut Writer<'_>) -> fmt::Result {
    let help = "Records that differ from the directory that the leader follows";
    writer.gauge("folder_differences", help, None, to_f64(status.differences.load(Ordering::Relaxed)))?;
    let help = "1 while the followed directory cannot be read, compared or applied";
    writer.gauge("folder_failed", help, None, f64::from(status.failed.load(Ordering::Relaxed)))?;
    let by_tenant = status.by_tenant();
    let help = "1 on a leader that has not compared the followed directory yet";
    writer.gauge("folder_pending", help, None, f64::from(is_leader && by_tenant.is_none()))?;
    let series = by_tenant.iter().flatten();
    let series =
        series.map(|(tenant, count)| ([("tenant", tenant.as_str())], ConstGauge::new(to_f64(*count))));
    let help = "Records of a tenant that differ from the directory that the leader follows";
    writer.series("folder_tenant_differences", help, MetricType::Gauge, series)
}
