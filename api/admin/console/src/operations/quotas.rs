//! A tenant's quotas, with their use where it is measured.

use maud::html;
use only1mcp_design::{Table, format, meter};
use only1mcp_proto::model::{CapacityUsage, ResourceQuotas};

use super::capacity::percent;
use super::nodes::reported;

pub(super) struct Quota {
    pub(super) label: &'static str,
    /// Its name in measurements; empty if its use is not measured.
    bound: &'static str,
    /// Returns the limit in the unit of measurements.
    limit: fn(&ResourceQuotas) -> Option<u64>,
    text: fn(u64) -> String,
}

impl Quota {
    pub(super) fn limit_text(&self, quotas: &ResourceQuotas) -> String {
        (self.limit)(quotas).map_or_else(|| "Unlimited".to_owned(), self.text)
    }
}

fn bytes(mib: Option<u64>) -> Option<u64> {
    mib.map(|mib| mib.saturating_mul(1 << 20))
}

/// The measured ones come first.
pub(super) static QUOTAS: [Quota; 11] = [
    Quota {
        label: "People and services",
        bound: "max_users",
        limit: |all| all.max_users,
        text: format::count,
    },
    Quota { label: "Upstreams", bound: "max_backends", limit: |all| all.max_backends, text: format::count },
    Quota {
        label: "Calls per minute",
        bound: "max_requests_per_minute",
        limit: |all| all.max_requests_per_minute,
        text: format::count,
    },
    Quota {
        label: "Concurrent calls",
        bound: "max_concurrent_requests",
        limit: |all| all.max_concurrent_requests,
        text: format::count,
    },
    Quota {
        label: "Tokens per day",
        bound: "max_tokens_per_day",
        limit: |all| all.max_tokens_per_day,
        text: format::count,
    },
    Quota {
        label: "Storage",
        bound: "storage_bytes",
        limit: |all| bytes(all.storage_mib),
        text: format::bytes,
    },
    Quota {
        label: "Open MCP sessions",
        bound: "max_connections",
        limit: |all| all.max_connections,
        text: format::count,
    },
    Quota {
        label: "Input tokens per call",
        bound: "",
        limit: |all| all.max_context_size,
        text: format::count,
    },
    Quota {
        label: "Bandwidth",
        bound: "",
        limit: |all| all.bandwidth_mbps,
        text: |mbps| format!("{} Mbit/s", format::count(mbps)),
    },
    Quota { label: "Memory per process", bound: "", limit: |all| bytes(all.memory_mib), text: format::bytes },
    Quota {
        label: "CPU per process",
        bound: "",
        limit: |all| all.cpu_millicores,
        text: |cpu| format!("{} millicores", format::count(cpu)),
    },
];

/// Returns the label of a measured limit that is a quota.
pub(crate) fn label(bound: &str) -> Option<&'static str> {
    QUOTAS.iter().find(|quota| quota.bound == bound).map(|quota| quota.label)
}

pub(super) fn table(quotas: &ResourceQuotas, measured: &[CapacityUsage]) -> Table {
    let mut table = Table::new("Quotas").column("Quota").number("Used").number("Maximum").column("Usage");
    for quota in &QUOTAS {
        // Only a quota with a limit is measured, and only use above zero is reported.
        let limit = (quota.limit)(quotas).filter(|_| !quota.bound.is_empty());
        let used = measured.iter().find(|usage| usage.bound == quota.bound).map_or(0, |usage| usage.used);
        table.push([
            html! { (quota.label) },
            reported(limit.map(|_| (quota.text)(used))),
            html! { (quota.limit_text(quotas)) },
            limit.map(|limit| meter(quota.label, percent(used, limit))).unwrap_or_default(),
        ]);
    }
    table
}
