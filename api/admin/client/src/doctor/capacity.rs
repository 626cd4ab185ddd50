//! Judges the limits in a cluster's status.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model::CapacityUsage;

use super::findings::Findings;

/// Returns the limits that are nearly reached, each with the tenant or node that it belongs to.
pub fn capacity_warnings(status: &pb::StatusResponse) -> impl Iterator<Item = (&str, &CapacityUsage)> {
    let replicated = status.capacity.iter().map(|usage| match usage.tenant.as_str() {
        "" => ("cluster", usage),
        tenant => (tenant, usage),
    });
    let local =
        status.members.iter().flat_map(|node| node.capacity.iter().map(|usage| (node.name.as_str(), usage)));
    replicated.chain(local).filter(|(_, usage)| usage.warning)
}

pub fn check_capacity(status: &pb::StatusResponse, found: &mut Findings) {
    for (owner, usage) in capacity_warnings(status) {
        let (problem, advice) = match usage.bound.as_str() {
            "disk_bytes" => ("DiskFills", "enlarge the disk of its data_dir"),
            "sessions" => ("LimitNear", "add a node, or raise http.sessions_max"),
            "recordings_bytes" | "tenant_recordings_bytes" => {
                ("LimitNear", "raise the limit under `recordings` on every node, or record less")
            }
            quota if quota.starts_with("max_") || quota == "storage_bytes" => {
                ("LimitNear", "raise the tenant's quota, or reduce its use")
            }
            _ => ("LimitNear", "free some of it: the runbook says how for each limit"),
        };
        found.soon(problem, owner, usage.summary.clone(), advice);
    }
}
