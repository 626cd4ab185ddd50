//! The metric of secret references.

use std::fmt;

use only1mcp_cluster::SecretState;
use only1mcp_secrets::Resolver;
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Writer, count_to_f64};

pub(super) fn write(resolver: &Resolver, writer: &mut Writer<'_>) -> fmt::Result {
    let series = SecretState::ALL
        .into_iter()
        .map(|state| ([("state", state.name())], ConstGauge::new(count_to_f64(resolver.count(state)))));
    writer.series(
        "secret_references",
        "Secret references by their state on this node",
        MetricType::Gauge,
        series,
    )
}
