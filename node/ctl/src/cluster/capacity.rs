//! The limits in a cluster's status, for `ctl cluster status` and `doctor`.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model::CapacityUsage;
use serde_json::{Value, json};

use super::findings::Findings;

pub(super) fn to_json(all: &[CapacityUsage]) -> Value {
    let convert = |usage: &CapacityUsage| {
        json!({
            "bound": usage.bound, "tenant": usage.tenant, "subject": usage.subject, "used": usage.used,
            "limit": usage.limit, "full_in_ms": usage.full_in_ms, "warning": usage.warning,
        })
    };
    all.iter().map(convert).collect()
}

/// Returns the limits that are nearly reached, each with the tenant or node that it belongs to.
pub(super) fn warnings(status: &pb::StatusResponse) -> impl Iterator<Item = (&str, &CapacityUsage)> {
    let replicated = status.capacity.iter().map(|usage| match usage.tenant.as_str() {
        "" => ("cluster", usage),
        tenant => (tenant, usage),
    });
    let local =
        status.members.iter().flat_map(|node| node.capacity.iter().map(|usage| (node.name.as_str(), usage)));
    replicated.chain(local).filter(|(_, usage)| usage.warning)
}

pub(super) fn check(status: &pb::StatusResponse, found: &mut Findings) {
    for (owner, usage) in warnings(status) {
        let (problem, advice) = match usage.bound.as_str() {
            "disk_bytes" => ("DiskFills", "enlarge the disk of its data_dir"),
            "sessions" => ("LimitNear", "add a node, or raise http.sessions_max"),
            quota if quota.starts_with("max_") || quota == "storage_bytes" => {
                ("LimitNear", "raise the tenant's quota, or reduce its use")
            }
            _ => ("LimitNear", "free some of it: the runbook says how for each limit"),
        };
        found.soon(problem, owner, usage.summary.clone(), advice);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn doctor_names_limits_of_tenants_and_nodes_without_failing() {
        let usage = |bound: &str, tenant: &str, warning| CapacityUsage {
            bound: bound.into(),
            tenant: tenant.into(),
            summary: format!("{bound} is high"),
            warning,
            ..Default::default()
        };
        let node = pb::MemberStatus {
            name: "n1".into(),
            capacity: vec![usage("disk_bytes", "", true)],
            ..Default::default()
        };
        let capacity =
            vec![usage("max_users", "acme", true), usage("nodes", "", true), usage("persons", "acme", false)];
        let mut found = Findings::new(String::new());
        check(&pb::StatusResponse { members: vec![node], capacity, ..Default::default() }, &mut found);
        let text = found.in_words();
        for expected in [
            "n1: disk_bytes is high (DiskFills)",
            "acme: max_users is high (LimitNear)",
            "cluster: nodes is high (LimitNear)",
        ] {
            assert!(text.contains(expected), "{text}");
        }
        assert!(!text.contains("persons") && found.exit_code() == 0, "{text}");
    }
}
