//! Sends an operator's recall of lent allowances to every node. The request itself is not in the log; only what nodes
//! return is.

use std::sync::{Arc, OnceLock};

use futures_util::future::{BoxFuture, join_all};
use only1mcp_cluster::{NodeRecall, Recalled};
use only1mcp_consensus::{Handle, RecallHandler};
use only1mcp_domain::ids::{NodeId, TenantId};
use only1mcp_domain::ledger::LimitId;
use only1mcp_domain::model::{Measure, NodeRole};
use only1mcp_enforcer::Enforcer;
use only1mcp_proto::peer;
use tokio::time::{Duration, Instant, timeout_at};
use tonic::Status;

/// The timeout for each node, which returns its allowances in one batch.
const RECALL_TIMEOUT: Duration = Duration::from_secs(5);
const MEASURES: [Measure; 3] = [Measure::Cost, Measure::Tokens, Measure::Calls];

/// Answers recalls from other nodes, once enforcement has started.
pub struct RecallService(pub Arc<OnceLock<Arc<Enforcer>>>);

impl RecallHandler for RecallService {
    fn recall(&self, request: peer::RecallRequest) -> BoxFuture<'_, Result<peer::RecallResponse, Status>> {
        Box::pin(async move {
            let enforcer = self.0.get().ok_or_else(|| Status::unavailable("the node starts"))?;
            let wrong = |error: &dyn std::fmt::Display| Status::invalid_argument(error.to_string());
            let tenant = TenantId::new(request.tenant).map_err(|error| wrong(&error))?;
            let limit = match request.limit.as_str() {
                "" => None,
                limit => Some(limit.parse::<LimitId>().map_err(|error| wrong(&error))?),
            };
            let wait = Duration::from_millis(request.wait_ms).min(RECALL_TIMEOUT);
            let recalled = enforcer.recall(&tenant, limit.as_ref(), Instant::now() + wait).await;
            let recalled = recalled.map_err(|error| Status::deadline_exceeded(error.to_string()))?;
            let amounts = recalled.amounts.iter();
            let amounts = amounts.map(|(measure, amount)| peer::RecalledAmount {
                measure: measure.text().to_owned(),
                amount: amount.to_string(),
            });
            Ok(peer::RecallResponse {
                amounts: amounts.collect(),
                accounts: recalled.accounts,
                more: recalled.more,
            })
        })
    }
}

/// Recalls allowances from every member, this one too. `recalled` is `None` for a member that did not answer.
pub async fn ask_all_nodes(
    handle: &Handle,
    enforcer: &Enforcer,
    tenant: &TenantId,
    limit: Option<&LimitId>,
    deadline: Instant,
) -> Vec<NodeRecall> {
    let deadline = deadline.min(Instant::now() + RECALL_TIMEOUT);
    let state = handle.state();
    let members = state.nodes.iter().filter(|(_, record)| record.value.role != NodeRole::Removed);
    let asked = members.map(|(node, _)| async move {
        let recalled = if *node == handle.node() {
            enforcer.recall(tenant, limit, deadline).await.ok()
        } else {
            ask(handle, *node, tenant, limit, deadline).await
        };
        NodeRecall { node: *node, recalled }
    });
    join_all(asked).await
}

async fn ask(
    handle: &Handle,
    node: NodeId,
    tenant: &TenantId,
    limit: Option<&LimitId>,
    deadline: Instant,
) -> Option<Recalled> {
    let mut client = handle.peer(node)?;
    let wait = deadline.saturating_duration_since(Instant::now());
    let request = peer::RecallRequest {
        from: handle.node().0,
        tenant: tenant.to_string(),
        limit: limit.map(ToString::to_string).unwrap_or_default(),
        wait_ms: u64::try_from(wait.as_millis()).unwrap_or(u64::MAX),
    };
    let answer = timeout_at(deadline, client.recall(request)).await.ok()?.ok()?.into_inner();
    let amounts = answer.amounts.into_iter().map(|returned| {
        let measure = MEASURES.into_iter().find(|measure| measure.text() == returned.measure)?;
        Some((measure, returned.amount.parse().ok()?))
    });
    Some(Recalled { amounts: amounts.collect::<Option<_>>()?, accounts: answer.accounts, more: answer.more })
}
