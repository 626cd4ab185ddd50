//! Exposes the local allowances to `benches/allowances.rs`. Nothing else uses this module.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::State;
use only1mcp_domain::activity::{Hold, Record};
use only1mcp_domain::ids::{CallId, NodeId};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::time::TimestampMs;
use tokio::time::Instant;

use crate::local_allowances::{Answer, LocalAllowances, Need, Posting};

const WAIT_MAX: Duration = Duration::from_secs(5);

/// A node's local allowances, ready for spending.
pub struct BenchAllowances(LocalAllowances);

/// A pending hold.
pub struct Turn(Answer);

impl Turn {
    /// Returns what the call holds; `None` while it waits, and if it cannot get what it needs.
    pub fn held(&mut self) -> Option<Vec<Hold>> {
        self.0.try_recv().ok()?.ok()
    }
}

impl BenchAllowances {
    pub fn open(node: NodeId) -> Self {
        let local_allowances = LocalAllowances::new(node, Arc::default());
        local_allowances.open();
        Self(local_allowances)
    }

    /// Holds one unit on each account for a call admitted at `now`. Returns the records to send for that.
    pub fn hold(
        &self,
        state: &State,
        call: CallId,
        accounts: &[AccountKey],
        now: TimestampMs,
    ) -> (Turn, Vec<Record>) {
        let end = TimestampMs(u64::MAX);
        let needs =
            accounts.iter().map(|account| Need { account: account.clone(), end, amount: 1 }).collect();
        self.0.enter(call, now);
        let (answer, records) = self.0.hold(|| state, call, needs, (Instant::now() + WAIT_MAX, end));
        (Turn(answer), records)
    }

    /// Updates the local allowances after a batch of this node was applied. Returns the records to send.
    pub fn applied(&self, state: &State, batch: &[Record]) -> Vec<Record> {
        self.0.applied(state, &Posting::of(batch))
    }
}
