//! The ports through which delivery uses the rest of the node. `node/` implements them, and in tests an in-memory
//! cluster.

use std::sync::Arc;

pub use aws_credential_types::Credentials;
use futures_util::future::BoxFuture;
use only1mcp_capacity::{Report, Usage};
use only1mcp_cluster::PersonalPort;
use only1mcp_domain::State;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::audit::merkle::Frontier;
use only1mcp_domain::command::Command;
use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, NodeId, TenantId};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_index::{Probe, Span, Step};
use only1mcp_proofs::exported::ExportSigned;
pub use only1mcp_totals::TotalsKey;
use rustls::pki_types::CertificateDer;
use tokio::sync::watch;

/// Access to the cluster, and to this node's clock and randomness.
pub trait JobPort: Send + Sync + 'static {
    fn node(&self) -> NodeId;

    /// Returns the state that this node last applied.
    fn state(&self) -> Arc<State>;

    /// Watches the applied index, at least for entries that change singleton jobs or webhooks. The state is at least as
    /// new as the index shown.
    fn applied(&self) -> watch::Receiver<u64>;

    /// Whether a quorum confirmed this node's state within the staleness bound (P4).
    fn is_fresh(&self) -> bool;

    /// Reads at most `limit` events from `from` on, as this node stores them.
    /// Errors: the reason, for this node's log.
    fn events(&self, from: AuditIndex, limit: usize) -> Result<Vec<ChainedEvent>, String>;

    /// Skips the events at the start of `left` that this node's indexes rule out for `probe`.
    fn seek(&self, probe: &Probe, left: Span, reverse: bool) -> Step;

    /// Proposes a command of this node.
    /// Errors: it is unknown whether the command was applied.
    fn propose(&self, command: Command) -> BoxFuture<'_, Result<Result<Outcome, Rejection>, String>>;

    /// Wall clock, milliseconds since the Unix epoch.
    fn now_ms(&self) -> u64;

    fn random(&self) -> u64;
}

/// Node services that sinks and alerts need in addition to singleton jobs. Errors are messages for administrators.
pub trait NodePort: Send + Sync + 'static {
    /// The CAs that this node trusts for receivers, in addition to the system's.
    fn authorities(&self) -> &[CertificateDer<'static>];

    fn aws_credentials(&self) -> BoxFuture<'_, Result<Credentials, String>>;

    fn personal(&self) -> &dyn PersonalPort;

    fn zones(&self) -> &dyn Zones;

    fn frontier(&self, size: u64) -> BoxFuture<'_, Result<Frontier, String>>;

    fn sign_export(&self, message: &[u8]) -> ExportSigned;

    /// Reads the next few cost records from `from` on that were posted before `to`.
    fn costs<'a>(
        &'a self,
        tenant: &'a TenantId,
        from: CostPosition,
        to: TimestampMs,
    ) -> BoxFuture<'a, Result<Vec<CostRecord>, String>>;

    /// Reads cost totals that this node has stored; `None` if they are missing or damaged.
    fn load_totals(&self, key: TotalsKey) -> BoxFuture<'_, Option<Vec<u8>>>;

    /// Stores cost totals if it can. They are derived, so a failure loses nothing.
    fn save_totals(&self, key: TotalsKey, payload: Vec<u8>) -> BoxFuture<'_, ()>;

    /// Queries the health of all members.
    fn members(&self) -> BoxFuture<'_, Vec<Member>>;

    /// Returns this node's latest measurement of the limits. It is empty before the first.
    fn capacity(&self) -> Arc<Report>;
}

#[derive(Clone, Debug)]
pub struct Member {
    pub node: NodeId,
    pub is_reachable: bool,
    pub certificate_days_left: Option<i64>,
    /// The member's own limits.
    pub capacity: Vec<Usage>,
}
