//! A further node of the simulated cluster. It shares the state of the first.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_cluster::{AppliedNote, OnSync, ProposeError};
use only1mcp_domain::State;
use only1mcp_domain::command::Entry;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_enforcer::ClusterPort;
use tokio::sync::{broadcast, watch};
use tokio::time::Instant;

use crate::world::Cluster;

type Proposed<'a> = BoxFuture<'a, Result<Result<Outcome, Rejection>, ProposeError>>;

pub struct Peer(pub NodeId, pub Arc<Cluster>);

impl ClusterPort for Peer {
    fn node(&self) -> NodeId {
        self.0
    }

    fn state(&self) -> Arc<State> {
        self.1.state()
    }

    fn applied(&self) -> watch::Receiver<u64> {
        self.1.applied()
    }

    fn notes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.1.notes()
    }

    fn changes(&self) -> broadcast::Receiver<Arc<AppliedNote>> {
        self.1.changes()
    }

    fn propose(&self, entry: Entry, deadline: Instant) -> Proposed<'_> {
        self.1.propose(entry, deadline)
    }

    fn propose_batch(
        &self,
        entry: Entry,
        records: Bytes,
        on_sync: Option<OnSync>,
        deadline: Instant,
    ) -> Proposed<'_> {
        self.1.propose_batch(entry, records, on_sync, deadline)
    }

    fn is_alone(&self) -> bool {
        false
    }

    fn log_was_cut(&self) -> bool {
        false
    }

    fn read_index(&self, deadline: Instant) -> BoxFuture<'_, Option<u64>> {
        self.1.read_index(deadline)
    }
}
