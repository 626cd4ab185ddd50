//! The limits in a cluster's status, as structured output.

use only1mcp_proto::model::CapacityUsage;
use serde_json::{Value, json};

pub(super) fn to_json(all: &[CapacityUsage]) -> Value {
    let convert = |usage: &CapacityUsage| {
        json!({
            "bound": usage.bound, "tenant": usage.tenant, "subject": usage.subject, "used": usage.used,
            "limit": usage.limit, "full_in_ms": usage.full_in_ms, "warning": usage.warning,
        })
    };
    all.iter().map(convert).collect()
}
