//! The records that a new tenant starts with.

use only1mcp_files::NoSources;
use only1mcp_proto::admin as pb;
use serde_json::{Value, json};

/// Returns the first administrator, their grant, and the password provider at `address` with which they log in.
/// Errors: the id or the email address is invalid.
pub fn administrator_records(
    tenant: &str,
    id: &str,
    email: &str,
    address: &str,
) -> anyhow::Result<Vec<pb::Record>> {
    let file = json!({
        "principals": [{"id": id, "email": email}],
        "grants": [{"principal": id, "role": "admin"}],
        "providers": [{"id": "password", "type": "password", "address": address}],
    });
    read(tenant, &file)
}

/// Returns the alerts on refusals and budgets.
pub fn monitoring_records(tenant: &str) -> anyhow::Result<Vec<pb::Record>> {
    let file = json!({"alerts": [
        {"id": "refusals", "filter": {"kind": "AccessDenied"}, "group_by": ["actor", "reason"], "threshold": 20},
        {"id": "budgets", "watch": "budget"},
    ]});
    read(tenant, &file)
}

fn read(tenant: &str, file: &Value) -> anyhow::Result<Vec<pb::Record>> {
    let read = only1mcp_files::read("provisioning", &file.to_string(), tenant, &NoSources);
    let read =
        read.map_err(|faults| faults.into_iter().next().map(|fault| fault.problem).unwrap_or_default());
    Ok(read.map_err(anyhow::Error::msg)?.records.into_iter().map(|wanted| wanted.record).collect())
}
