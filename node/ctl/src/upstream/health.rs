//! `ctl upstream health`.

use only1mcp_client::PAGE_SIZE;
use only1mcp_proto::admin as pb;
use serde_json::json;

use crate::client::session::Session;
use crate::parse::time_text;

pub(super) async fn list(session: &Session, tenant: String) -> anyhow::Result<()> {
    let request = pb::ListUpstreamsRequest {
        consistency: session.consistency(),
        tenant,
        all_nodes: true,
        page_size: PAGE_SIZE,
        ..Default::default()
    };
    let mut rows = Vec::new();
    for record in session.list_all(request).await? {
        let id = record.upstream.map(|upstream| upstream.id);
        for node in record.nodes {
            let health = node.health.unwrap_or_else(|| pb::UpstreamHealth {
                status: "no_answer".to_owned(),
                ..Default::default()
            });
            let replicas = health.replicas.iter().map(|one| {
                json!({"url": one.url, "status": one.status, "in_flight": one.in_flight, "detail": one.detail})
            });
            rows.push(json!({
                "upstream": id, "node": node.node, "node_name": node.node_name, "status": health.status,
                "since": health.since_ms.map(time_text), "in_flight": health.in_flight, "detail": health.detail,
                "circuit_open": health.circuit_open, "replicas": replicas.collect::<Vec<_>>(),
            }));
            for one in health.replicas.iter().filter(|_| session.printer.is_table()) {
                rows.push(json!({
                    "upstream": format!("- {}", one.url), "node_name": node.node_name, "status": one.status,
                    "since": null, "in_flight": one.in_flight, "detail": one.detail,
                }));
            }
        }
    }
    let columns = [
        ("UPSTREAM", "upstream"),
        ("NODE", "node_name"),
        ("STATUS", "status"),
        ("SINCE", "since"),
        ("IN FLIGHT", "in_flight"),
        ("DETAIL", "detail"),
    ];
    session.printer.list(&columns, rows)
}
