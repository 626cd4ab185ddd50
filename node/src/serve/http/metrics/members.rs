//! Exchanges metrics between members, so that one node can report the health of all.

use std::sync::{Arc, OnceLock, Weak};

use futures_util::future::{BoxFuture, join_all};
use only1mcp_consensus::{Handle, MetricsHandler};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_proto::admin::MemberMetrics;
use only1mcp_proto::peer;
use tokio::time::{Duration, Instant, timeout_at};
use tonic::Status;

use super::{Exposition, Sources};

const READ_TIMEOUT: Duration = Duration::from_secs(1);

/// Reads this node's metrics, once it serves. The reference is weak because the sources include this service.
#[derive(Clone, Default)]
pub struct MetricsService(Arc<OnceLock<Weak<Exposition>>>);

impl MetricsService {
    /// Makes the metrics available for as long as the returned future lives.
    pub fn serve(&self, sources: Sources) -> impl Future<Output = ()> + use<> {
        let exposition = Arc::new(Exposition::new(sources));
        let _ = self.0.set(Arc::downgrade(&exposition));
        async move {
            let _exposition = exposition;
            std::future::pending::<()>().await;
        }
    }

    /// Reads the named samples of every member, this one too.
    pub async fn read_all(&self, handle: &Handle, names: &[String], deadline: Instant) -> Vec<MemberMetrics> {
        let deadline = deadline.min(Instant::now() + READ_TIMEOUT);
        let state = handle.state();
        let members = state.nodes.iter().filter(|(_, record)| record.value.role != NodeRole::Removed);
        let nodes: Vec<NodeId> = members.map(|(node, _)| *node).collect();
        let reads = nodes.into_iter().map(|node| async move {
            let problem = match timeout_at(deadline, self.read_member(handle, node, names.to_vec())).await {
                Ok(Ok(peer::ReadMetricsResponse { samples, why_not_ready })) => {
                    return MemberMetrics { node: node.0, samples, why_not_ready, problem: String::new() };
                }
                Ok(Err(status)) => status.message().to_owned(),
                Err(_) => "it did not respond in time".to_owned(),
            };
            MemberMetrics { node: node.0, problem, ..Default::default() }
        });
        join_all(reads).await
    }

    async fn read_member(
        &self,
        handle: &Handle,
        node: NodeId,
        names: Vec<String>,
    ) -> Result<peer::ReadMetricsResponse, Status> {
        if node == handle.node() {
            return self.read(names).await;
        }
        let mut client = handle.peer(node).ok_or_else(|| Status::unavailable("its address is unknown"))?;
        let request = peer::ReadMetricsRequest { from: handle.node().0, names };
        Ok(client.read_metrics(request).await?.into_inner())
    }
}

impl MetricsHandler for MetricsService {
    fn read(&self, names: Vec<String>) -> BoxFuture<'_, Result<peer::ReadMetricsResponse, Status>> {
        Box::pin(async move {
            let exposition = self.0.get().and_then(Weak::upgrade);
            let exposition = exposition.ok_or_else(|| Status::unavailable("it is starting or stopping"))?;
            let why_not_ready = exposition.sources.readiness.why_not().unwrap_or_default();
            // Some metrics read the disk.
            let encode = move || exposition.text().ok().map(|text| select(&text, &names));
            let samples = tokio::task::spawn_blocking(encode).await.ok().flatten();
            let samples = samples.ok_or_else(|| Status::internal("its metrics could not be encoded"))?;
            Ok(peer::ReadMetricsResponse { samples, why_not_ready })
        })
    }
}

/// Keeps the lines of the samples with these names.
fn select(text: &str, names: &[String]) -> String {
    let is_named = |line: &&str| {
        let name = line.strip_prefix("only1mcp_").and_then(|rest| rest.split(['{', ' ']).next());
        name.is_some_and(|name| names.iter().any(|wanted| wanted == name))
    };
    text.split_inclusive('\n').filter(is_named).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn samples_are_selected_by_their_whole_name() {
        let text = "# HELP only1mcp_sinks Sinks\nonly1mcp_sinks 2\nonly1mcp_sinks_failing 1\nonly1mcp_calls_total{a=\"b\"} 3\n";
        let names = ["sinks", "calls_total"].map(str::to_owned);
        assert_eq!(select(text, &names), "only1mcp_sinks 2\nonly1mcp_calls_total{a=\"b\"} 3\n");
    }
}
