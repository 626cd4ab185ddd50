//! Collects what the other nodes know of the health of upstreams. Each node knows only its own connections.

use futures_util::future::join_all;
use only1mcp_domain::ids::{NodeId, TenantId, UpstreamId};
use only1mcp_mcp_runtime::peer_rpc;
use only1mcp_mcp_upstreams::{Health, ReplicaHealth, UpstreamHealth};
use only1mcp_services::ModelHealth;
use serde::{Deserialize, Serialize};
use tokio::time::Duration;

use crate::pool::UpstreamPool;

/// The method of the request between nodes. Its body is the tenant's id.
pub const HEALTH: &str = "upstream-health";
const ANSWER_WITHIN: Duration = Duration::from_millis(500);

/// Nodes of different versions exchange it as JSON.
#[derive(Serialize, Deserialize)]
struct Report {
    owner: String,
    upstream: String,
    health: Health,
    /// 0 if unknown.
    since_ms: u64,
    calls_in_flight: usize,
    tools: Option<usize>,
    replicas: Vec<ReplicaHealth>,
    is_circuit_open: bool,
    models: Vec<ModelHealth>,
    /// Nodes of 0.36 do not send it.
    #[serde(default)]
    left_out: Vec<String>,
}

impl Report {
    fn into_health(self) -> Option<UpstreamHealth> {
        Some(UpstreamHealth {
            tenant: TenantId::new(&self.owner).ok()?,
            upstream: UpstreamId::new(&self.upstream).ok()?,
            health: self.health,
            since_ms: Some(self.since_ms).filter(|ms| *ms > 0),
            calls_in_flight: self.calls_in_flight,
            tools: self.tools,
            replicas: self.replicas,
            is_circuit_open: self.is_circuit_open,
            models: self.models,
            left_out: self.left_out,
        })
    }
}

impl UpstreamPool {
    /// Returns the health of every upstream that this node has used: MCP servers first, then model providers.
    pub fn health(&self) -> Vec<UpstreamHealth> {
        let now_ms = self.cluster.now_ms();
        self.upstream_states().iter().map(|state| state.report(now_ms)).chain(self.models.reports()).collect()
    }

    /// Returns this node's health of the tenant's and the shared upstreams.
    fn reports(&self, tenant: &str) -> Vec<Report> {
        let mut all = self.health();
        all.retain(|health| health.tenant.as_str() == tenant || health.tenant.is_system());
        let reports = all.into_iter().map(|health| Report {
            owner: health.tenant.to_string(),
            upstream: health.upstream.to_string(),
            health: health.health,
            since_ms: health.since_ms.unwrap_or_default(),
            calls_in_flight: health.calls_in_flight,
            tools: health.tools,
            replicas: health.replicas,
            is_circuit_open: health.is_circuit_open,
            models: health.models,
            left_out: health.left_out,
        });
        reports.collect()
    }

    pub fn answer_health(&self, body: &[u8]) -> Option<Vec<u8>> {
        serde_json::to_vec(&self.reports(serde_json::from_slice(body).ok()?)).ok()
    }

    /// Returns the reports of all members, this one first; `None` for one that does not answer.
    pub async fn health_by_node(&self, tenant: &TenantId) -> Vec<(NodeId, Option<Vec<UpstreamHealth>>)> {
        let (homes, tenant) = (&*self.store.homes, tenant.as_str());
        let ask = |node| async move {
            (node, peer_rpc::ask::<Vec<Report>>(homes, ANSWER_WITHIN, node, HEALTH, &tenant).await)
        };
        let others = join_all(homes.others().into_iter().map(ask)).await;
        let all = [(self.cluster.node(), Some(self.reports(tenant)))].into_iter().chain(others);
        let health = |reports: Vec<Report>| reports.into_iter().filter_map(Report::into_health).collect();
        all.map(|(node, reports)| (node, reports.map(health))).collect()
    }
}
