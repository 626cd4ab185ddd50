//! The tokens that nodes estimate for what clients send and receive.
//! Source: specification, "Cost Attribution Engine", `count_tokens`.

use crate::activity::{Caller, Completion};
use crate::ids::TenantId;
use crate::state::State;

/// The action of the event for [`DeliveredTokens`]. Released verifiers accept it unsigned because of its prefix.
pub const DELIVERED_ACTION: &str = "admin.tokens.count";
/// Begins the name of that event's detail for one item.
pub const ITEM_DETAIL_PREFIX: &str = "tokens ";

/// The estimated tokens of one call. Both are zero if it was not sent, or was rejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct TokenEstimate {
    pub arguments: u64,
    /// Of what the client received.
    pub result: u64,
}

impl TokenEstimate {
    pub fn total(self) -> u64 {
        self.arguments.saturating_add(self.result)
    }
}

/// What a client receives outside a call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum DeliveredKind {
    Definitions,
    TaskResult,
}

impl DeliveredKind {
    pub fn name(self) -> &'static str {
        match self {
            Self::Definitions => "definitions",
            Self::TaskResult => "task_result",
        }
    }
}

/// The estimated tokens that a client received outside a call. Several responses of one second may be combined.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DeliveredTokens {
    /// Without address and user agent.
    pub caller: Caller,
    pub kind: DeliveredKind,
    /// By exposed name, each once. `UPSTREAM__*` stands for the upstream's other tools.
    pub items: Vec<(String, u64)>,
    /// The tenant, the time, the charges and the cost, which are posted like those of a call.
    pub settlement: Completion,
}

impl DeliveredTokens {
    /// More items take several records.
    pub const ITEMS_MAX: usize = 128;
}

impl State {
    pub fn counts_tokens(&self, tenant: &TenantId) -> bool {
        self.tenants.get(tenant).is_some_and(|record| record.value.count_tokens == Some(true))
    }
}
