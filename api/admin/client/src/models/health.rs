//! The health of a model in the cluster, from what each node knows.

use only1mcp_proto::admin as pb;

/// From the least to the most alarming.
const STATUSES: [&str; 4] = ["unused", "healthy", "rate_limited", "failing"];

/// Returns the worst status on any node, with its cause. `None` if no node has answered.
pub fn model_health(nodes: &[pb::NodeUpstreamHealth], name: &str) -> Option<(String, String)> {
    let reports = nodes.iter().filter_map(|node| {
        let model = node.health.as_ref()?.models.iter().find(|model| model.model == name);
        Some(model.map_or(("unused", "", ""), |model| (&*model.status, &*model.detail, &*node.node_name)))
    });
    let (status, detail, node) =
        reports.max_by_key(|(status, ..)| STATUSES.iter().position(|one| one == status))?;
    Some((status.to_owned(), if detail.is_empty() { String::new() } else { format!("{node}: {detail}") }))
}
