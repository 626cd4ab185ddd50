//! The metrics of the sandbox for stdio upstreams.

use std::fmt;

use only1mcp_domain::State;
use only1mcp_domain::model::{SandboxMode, Transport};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Writer, count_to_f64};

pub(super) fn write(state: &State, writer: &mut Writer<'_>) -> fmt::Result {
    let help = "Version of Landlock in this node's kernel; 0: none";
    writer.gauge("sandbox_landlock_abi", help, None, f64::from(only1mcp_sandbox::kernel_abi().0))?;
    let actions = only1mcp_sandbox::memory_actions().into_iter();
    let series = actions.map(|(action, count)| ([("action", action)], ConstCounter::new(count)));
    let help = "Child processes that were ended or refused because memory was low";
    writer.series("children_memory_low", help, MetricType::Counter, series)?;
    let upstreams = state.upstreams.values().map(|record| &record.value);
    let processes: Vec<_> = upstreams
        .filter(|upstream| upstream.enabled && matches!(upstream.transport, Transport::Stdio { .. }))
        .collect();
    let earlier =
        processes.iter().filter(|one| one.handling.sandbox.as_ref().is_none_or(|own| own.home.is_none()));
    let series = earlier
        .map(|one| ([("tenant", one.tenant.as_str()), ("upstream", one.id.as_str())], ConstGauge::new(1.0)));
    let help = "Stdio upstreams whose callers share a home directory without an explicit setting";
    writer.series("sandbox_home_unset", help, MetricType::Gauge, series)?;
    let series = SandboxMode::ALL.into_iter().map(|mode| {
        let count = processes.iter().filter(|upstream| upstream.sandbox_mode() == mode).count();
        ([("mode", mode.name())], ConstGauge::new(count_to_f64(count)))
    });
    writer.series("sandbox_upstreams", "Enabled stdio upstreams by sandbox mode", MetricType::Gauge, series)
}
