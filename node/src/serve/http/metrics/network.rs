//! The metrics of network rules and trusted proxies. No label names an address.

use std::fmt;

use only1mcp_network::Status;
use prometheus_client::encoding::EncodeMetric as _;
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::ConstCounter;
use prometheus_client::metrics::gauge::ConstGauge;

use super::{Writer, count_to_f64};

pub(super) fn write(status: &Status, writer: &mut Writer<'_>) -> fmt::Result {
    let actions = status.counts.iter().map(|one| {
        let mode = if one.observes { "observe" } else { "enforce" };
        let labels = [("rule", one.rule.as_str()), ("mode", mode), ("action", one.action.name())];
        (labels, ConstCounter::new(one.count))
    });
    let help = "Requests and connections that a network rule acted on";
    writer.series("network_rule_actions", help, MetricType::Counter, actions)?;
    let help = "Addresses for which network rules keep counters";
    writer.gauge("network_rule_addresses", help, None, count_to_f64(status.addresses))?;
    let help = "Malformed PROXY or X-Forwarded-For headers from trusted proxies";
    writer.counter("proxy_headers_invalid", help, status.invalid_proxy_headers)?;
    let help = "1 while a network rule names countries and this node has no country database";
    writer.gauge("country_database_missing", help, None, f64::from(status.lacks_countries))?;
    let help = "Whether the kernel reports SYN cookies as on; only while a network rule asks for them";
    writer.family("syn_cookies", help, None, MetricType::Gauge, |encoder| match status.syn_cookies {
        Some(is_on) => ConstGauge::new(f64::from(is_on)).encode(encoder),
        None => Ok(()),
    })
}
