//! The ledger: what calls have consumed of each limit, and how much each node may still consume. INVARIANT: P1
//!
//! An *account* counts one limit's use in one period. A node spends from an account only what the log has *lent* it: a
//! slice of the amount that is neither spent nor lent to another node. So a node can hold a call's cost without asking
//! anybody, and the sum over all nodes cannot pass the limit:
//!
//! `posted + sum of outstanding <= the limit when something was last lent + overrun`   (the escrow invariant)
//!
//! `outstanding` is what was lent to a node and neither posted nor returned. These numbers change in `apply` only:
//!
//! - `lend.rs`: a node asks for slices. Near exhaustion it asks for one call's amounts, all accounts or none, and waits
//!   its turn.
//! - `low_priority.rs`: how requests to models wait without blocking tool calls.
//! - `post.rs`: a call ends, and its charges are posted.
//! - `settle.rs`: an allowance ends without a call: returned, given up by a restarted node, or forfeited by a lost one.
//! - `earlier.rs`: a budget counts the usage from before it was set.
//! - `level.rs`: which shares of a budget its use has reached.
//! - `lifecycle.rs`: when accounts are opened and forgotten, and how many there may be.
//! - `surplus.rs`: which closed accounts are forgotten early in a tenant that has many.
//! - `limit.rs`: what a limit allows, as read from the records of the state.
//! - `tiers.rs`, `increase.rs`: what a budget allows one subject.
//! - `holder.rs`: separate accounts for each holder of a reused id.
//! - `uses.rs`: which limits a call, or the start of a session, touches.
//!
//! A *standing* account ([`LimitId::counts_permits`]) counts permits, which are in use and never used up. Nothing is
//! posted on it. A permit that is lent to a node serves one call (or session) after the other there, until another node
//! waits for it.
//!
//! Allowances never expire by time. When a period ends, nobody asks for more of it. Its account is forgotten when no
//! node can have an open call in it ([`Ledger::settled_through`]) and it is old enough.

mod account;
mod earlier;
mod holder;
mod increase;
mod item_subject;
mod key;
mod lend;
mod level;
mod lifecycle;
mod limit;
mod low_priority;
mod post;
mod settle;
mod surplus;
mod tiers;
mod uses;

pub use account::{Account, Lent};
pub use earlier::{EarlierUsage, OpeningBalances, OpeningShare};
pub use holder::principal_of;
pub use increase::{BudgetIncrease, IncreaseRequest};
pub use item_subject::item_pseudonym;
pub use key::{AccountKey, LimitId, LimitIdError, Period, subject};
pub use lend::{Ask, AskPart, Waiter};
pub use level::{Level, ReachedLevel};
pub use limit::{Limit, limit_of_account};
pub use low_priority::headroom;
pub use post::{Charge, Posted};
pub use settle::{Forfeit, ForfeitReason};
pub use uses::{CallUse, TouchedLimit, budgets_of_cost, session_limit, uses};

use imbl::{OrdMap, OrdSet};

use crate::ids::{NodeId, TenantId};
use crate::time::TimestampMs;

/// The ledger's part of [`crate::State`].
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Ledger {
    pub accounts: OrdMap<AccountKey, Account>,
    /// Calls that wait for allowances, first come first served. The key is the log index of the request and its
    /// position within that entry.
    pub waiters: OrdMap<(u64, u32), Waiter>,
    /// For each node, a time: it has no open call that was admitted earlier, and will admit none.
    pub settled_through: OrdMap<NodeId, TimestampMs>,
    /// The number of accounts of each tenant. Derived.
    pub(crate) in_tenant: OrdMap<TenantId, usize>,
    /// The accounts by the time from which they may be forgotten. Derived.
    pub(crate) by_age: OrdSet<(TimestampMs, AccountKey)>,
    /// The same for accounts of single subjects, since release 17. Derived.
    pub(crate) each_by_age: OrdSet<(TimestampMs, AccountKey)>,
    /// Derived.
    pub(crate) by_end: surplus::AccountsByEnd,
}
