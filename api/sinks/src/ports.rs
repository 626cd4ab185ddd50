//! The ports through which delivery uses the rest of the node. `node/` implements them, and in tests an in-memory
//! cluster.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::{Request, Response};
use http_body_util::Full;
use hyper::body::Incoming;
use only1mcp_domain::State;
use only1mcp_domain::audit::SealedEvent;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_domain::outcome::{Outcome, Rejection};
use tokio::sync::watch;

/// Access to the cluster, and to this node's clock and randomness.
pub trait DutyPort: Send + Sync + 'static {
    fn node(&self) -> NodeId;

    /// Returns the state that this node last applied.
    fn state(&self) -> Arc<State>;

    /// Watches the index of applied entries, at least of those that change duties or webhooks. Once it shows an index, the
    /// state is at least as new.
    fn applied(&self) -> watch::Receiver<u64>;

    /// Whether a quorum confirmed this node's state within the staleness bound (P4).
    fn is_fresh(&self) -> bool;

    /// Reads at most `limit` events from `from` on, as this node stores them.
    /// Errors: the reason, for this node's log.
    fn events(&self, from: AuditIndex, limit: usize) -> Result<Vec<SealedEvent>, String>;

    /// Proposes a command of this node.
    /// Errors: it is unknown whether the command was applied.
    fn propose(&self, command: Command) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, String>>;

    /// Wall clock, milliseconds since the Unix epoch.
    fn now_ms(&self) -> u64;

    fn random(&self) -> u64;
}

/// The HTTP client for requests to receivers. It follows no redirects.
pub trait HttpPort: Send + Sync + 'static {
    /// Errors: the reason, without addresses and headers.
    fn send(&self, request: Request<Full<Bytes>>) -> BoxFuture<'_, Result<Response<Incoming>, String>>;
}
