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
            let models = health.models.iter().map(|one| {
                json!({
                    "model": one.model, "status": one.status, "in_flight": one.in_flight, "detail": one.detail,
                    "avoided_for_ms": one.avoided_for_ms,
                })
            });
            rows.push(json!({
                "upstream": id, "node": node.node, "node_name": node.node_name, "status": health.status,
                "since": health.since_ms.map(time_text), "in_flight": health.in_flight, "detail": health.detail,
                "circuit_open": health.circuit_open, "replicas": replicas.collect::<Vec<_>>(),
                "models": models.collect::<Vec<_>>(),
            }));
            let replicas =
                health.replicas.iter().map(|one| (&one.url, &one.status, one.in_flight, one.detail.clone()));
            let models = health.models.iter().map(|one| {
                let detail = match one.avoided_for_ms.div_ceil(1_000) {
                    0 => one.detail.clone(),
                    seconds => format!("{}; avoided for {seconds}s", one.detail),
                };
                (&one.model, &one.status, one.in_flight, detail)
            });
            for (name, status, in_flight, detail) in
                replicas.chain(models).filter(|_| session.printer.is_table())
            {
                rows.push(json!({
                    "upstream": format!("- {name}"), "node_name": node.node_name, "status": status,
                    "since": null, "in_flight": in_flight, "detail": detail,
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
