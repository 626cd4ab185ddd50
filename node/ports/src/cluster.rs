//! Implements the enforcer's cluster port with this node's consensus.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::TryFutureExt as _;
use futures_util::future::BoxFuture;
use only1mcp_cluster::Background;
use only1mcp_cluster::OnSync;
use only1mcp_consensus::{AppliedNote, Handle, ProposeError};
use only1mcp_domain::State;
use only1mcp_domain::activity::PromptSize;
use only1mcp_domain::command::Entry;
use only1mcp_domain::ids::{NodeId, PromptId};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_enforcer::ClusterPort;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

/// The enforcer's cluster port, backed by consensus.
pub struct ConsensusPort(Handle);

impl ConsensusPort {
    pub fn new(handle: Handle) -> Arc<Self> {
        Arc::new(Self(handle))
    }
}

impl ClusterPort for ConsensusPort {
    fn node(&self) -> NodeId {
        self.0.node()
    }

    fn state(&self) -> Arc<State> {
        self.0.state()
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.0.applied()
    }

    fn notes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.0.notes()
    }

    fn changes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.0.changes()
    }

    fn call_tokens(&self, call: only1mcp_domain::ids::CallId) -> Option<u64> {
        self.0.call_tokens(call)
    }

    fn prompt_size(&self, prompt: PromptId) -> Option<PromptSize> {
        self.0.prompt_size(prompt)
    }

    fn propose(
        &self,
        entry: Entry,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>> {
        Box::pin(async move { self.0.propose(entry, deadline).await.map(|committed| committed.outcome) })
    }

    fn propose_batch(
        &self,
        entry: Entry,
        records: Bytes,
        on_sync: Option<OnSync>,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, ProposeError>> {
        Box::pin(
            self.0.propose_batch(entry, records, on_sync, deadline).map_ok(|committed| committed.outcome),
        )
    }

    fn is_alone(&self) -> bool {
        self.0.is_alone()
    }

    fn is_disk_stalled(&self) -> bool {
        self.0.disk_stall().is_some()
    }

    fn log_was_cut(&self) -> bool {
        self.0.log_was_cut()
    }

    fn background(&self) -> Background {
        self.0.background().clone()
    }

    fn read_index(&self, deadline: Instant) -> BoxFuture<'_, Option<u64>> {
        Box::pin(async move { self.0.read_index(deadline).await.ok() })
    }
}
