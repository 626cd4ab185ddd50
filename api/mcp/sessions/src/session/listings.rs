//! A slot's requests for lists, and the state of its recovery. `pool` runs both.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use only1mcp_mcp_protocol::{ListKind, Listed};
use only1mcp_mcp_upstreams::{Retry, UpstreamError};
use parking_lot::Mutex;
use tokio::sync::SetOnce;
use tokio::time::Instant;

pub type Fetched = Result<Arc<Listed>, UpstreamError>;

/// The newest request of a slot for each kind of list.
#[derive(Default)]
pub(crate) struct Listings(pub(crate) Mutex<HashMap<ListKind, Arc<Listing>>>);

impl Listings {
    /// Returns the kinds whose newest request has failed.
    pub(crate) fn failed(&self) -> Vec<ListKind> {
        let all = self.0.lock();
        all.iter()
            .filter(|(_, last)| matches!(last.result.get(), Some(Err(_))))
            .map(|(kind, _)| *kind)
            .collect()
    }
}

pub(crate) struct Listing {
    /// What clients get after `until`.
    pub(crate) known: Option<Arc<Listed>>,
    /// False if there is none, or only that of a client with other capabilities.
    pub(crate) is_known: bool,
    pub(crate) until: Instant,
    pub(crate) began: Instant,
    /// A client did not wait for the result.
    pub(crate) is_missed: AtomicBool,
    pub(crate) result: SetOnce<Fetched>,
}

/// The recovery of one slot.
#[derive(Default)]
pub(crate) struct Recovery {
    /// The lists to announce once the upstream works. A task is under way while there are any.
    pub(crate) due: Mutex<BTreeSet<ListKind>>,
    /// The backoff, and the end of its last use. It outlasts the task, because an upstream may lose every session at once.
    pub(crate) backoff: tokio::sync::Mutex<Option<(Retry, Instant)>>,
}
