//! The health of an upstream, as this node reports it.

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_services::ModelHealth;

use crate::balance::replica::ReplicaHealth;

/// The last known health of an upstream on this node.
#[derive(Clone, PartialEq, Eq, Debug, serde::Serialize, serde::Deserialize)]
pub enum Health {
    /// Not used yet.
    Unknown,
    Ok,
    Failing {
        error: String,
        /// The number of failures in a row.
        failures: u32,
    },
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct UpstreamHealth {
    /// The owner of the upstream. `system` for a shared one.
    pub tenant: TenantId,
    pub upstream: UpstreamId,
    pub health: Health,
    /// Units: milliseconds since the Unix epoch. `None` for a model provider.
    pub since_ms: Option<u64>,
    pub calls_in_flight: usize,
    /// The number of tools in its last list. `None` before the first list.
    pub tools: Option<usize>,
    /// Items in its lists that the protocol forbids, each with the reason. Clients do not see them.
    pub left_out: Vec<String>,
    /// Empty for an upstream with one URL.
    pub replicas: Vec<ReplicaHealth>,
    pub is_circuit_open: bool,
    /// Those of a provider's models that were called.
    pub models: Vec<ModelHealth>,
}
