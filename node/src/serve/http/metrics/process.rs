//! Metrics of the node's background tasks and of its log.

use std::fmt;

use only1mcp_cluster::Supervisor;
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Writer, to_f64};
use crate::telemetry;

pub(super) fn write(supervisor: &Supervisor, writer: &mut Writer<'_>) -> fmt::Result {
    let tasks = supervisor.health();
    let restarts = tasks.iter().map(|(name, health)| (*name, health.restarts));
    writer.counters("task_restarts", "Restarts of background tasks that died", "task", restarts)?;
    let failing = tasks.values().filter(|health| health.is_failing()).count() as u64;
    let help = "Background tasks that died in the last ten minutes";
    writer.gauge("tasks_failing", help, None, to_f64(failing))?;
    let hung =
        supervisor.watchdog().hung().into_iter().map(|task| ([("task", task)], ConstGauge::new(1_i64)));
    writer.series(
        "task_hung",
        "1 for a background task without progress for 15 minutes",
        MetricType::Gauge,
        hung,
    )?;
    writer.counter("log_lines_dropped", "Log lines that could not be written", telemetry::lines_dropped())
}
