//! What the provider and the agents saw. It survives the nodes.

use std::collections::BTreeMap;

use only1mcp_domain::ids::NodeId;

use super::records::rates;
use crate::node::SimHost;
use crate::shared::locked;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub enum Phase {
    #[default]
    Setup,
    Configured,
    Working,
    /// More agents spend the rest of the budget as fast as they can.
    Rush,
}

/// A time, and the length of the committed audit chain at that time.
#[derive(Clone, Copy, Debug)]
pub struct Moment {
    pub ms: u64,
    pub committed: u64,
}

impl Moment {
    pub fn now(host: &SimHost) -> Self {
        let own = host.running().map_or(0, |running| running.handle.state().chain.index.0);
        Self { ms: host.shared.time.ms(), committed: own.max(locked(&host.shared.models).committed) }
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub struct Tokens {
    pub uncached: u64,
    pub cached: u64,
    pub output: u64,
}

/// A request that reached a provider.
#[derive(Clone, Debug)]
pub struct Bill {
    pub request: String,
    pub provider: String,
    pub arrived: Moment,
    pub tokens: Tokens,
}

impl Bill {
    /// Units: pico-USD.
    pub fn amount(&self) -> i128 {
        let ([uncached, cached, output], tokens) = (rates(&self.provider), self.tokens);
        i128::from(tokens.uncached * uncached + tokens.cached * cached + tokens.output * output) * 1_000_000
    }
}

/// A request as its agent saw it.
#[derive(Clone, Debug, Default)]
pub struct Sent {
    pub principal: &'static str,
    pub at_ms: u64,
    /// When the head of a successful response arrived, and its receipt.
    pub answered: Option<(Moment, serde_json::Value)>,
    /// When text arrived, and how many tokens.
    pub texts: Vec<(u64, u64)>,
}

#[derive(Debug, Default)]
pub struct ModelLog {
    pub phase: Phase,
    /// The budget that models and tools share. Units: pico-USD.
    pub limit: i128,
    /// The longest audit chain that any node has had.
    pub committed: u64,
    pub commits_before_dispatch: bool,
    pub bills: Vec<Bill>,
    /// By request id.
    pub requests: BTreeMap<String, Sent>,
    /// When the revocation of each principal was acknowledged.
    pub revoked_ms: BTreeMap<&'static str, u64>,
    /// The node of each agent that has stopped because the budget is spent.
    pub exhausted: Vec<NodeId>,
}
