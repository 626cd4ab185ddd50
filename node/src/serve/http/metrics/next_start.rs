//! The metrics that say whether the node could start again.

use std::fmt;

use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Sources, Writer, count_to_f64};

impl Sources {
    pub(super) fn next_start(&self, writer: &mut Writer<'_>) -> fmt::Result {
        let help = "Generations of personal keys that this node's key file does not open";
        writer.gauge(
            "generations_locked",
            help,
            None,
            count_to_f64(self.personal.locked_generations().len()),
        )?;
        let help = "Tenants of this region whose key may still need keys.previous";
        writer.gauge(
            "tenant_keys_previous",
            help,
            None,
            count_to_f64(self.personal.tenants_on_previous()),
        )?;
        let status = self.readiness.next_start().lock();
        let help = "1 while this node could not start again";
        writer.gauge("restart_blocked", help, None, f64::from(!status.blocked.is_empty()))?;
        let series = status.blocked.keys().map(|check| ([("check", *check)], ConstGauge::new(1.0)));
        writer.series(
            "restart_check_failed",
            "1 for each failed startup check",
            MetricType::Gauge,
            series,
        )?;
        let series = status.pending.iter().map(|field| ([("field", field.as_str())], ConstGauge::new(1.0)));
        let help = "1 for each changed setting that needs a restart";
        writer.series("restart_pending", help, MetricType::Gauge, series)?;
        writer.counter("files_repaired", "Damaged startup files rewritten from memory", status.files_repaired)
    }
}
