//! The copies of sessions that this node knows, its own among them. Of two copies of a session the newer one stays.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;

use only1mcp_domain::ids::{McpSessionId, NodeId};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::{Notify, watch};

/// What a copy, and each text in it, takes in memory beside its characters. Units: bytes.
const COPY_BYTES: usize = 384;
const TEXT_BYTES: usize = 32;
/// Sizes within one such step count as equal. Usual copies are in the first.
const SIZE_STEP_BYTES: usize = 4 << 10;
const FOUND_HOMES_MAX: usize = 16_384;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default, Serialize, Deserialize)]
pub struct CopyVersion {
    /// 0 at the first home; grows with each adoption.
    pub generation: u32,
    pub(crate) home: u64,
    pub(super) change: u64,
}

/// What a session's client has set. Nodes of different versions exchange it as JSON.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SessionCopy {
    pub session: [u8; 16],
    pub version: CopyVersion,
    pub expires_at_ms: u64,
    /// JSON, as the client stated them.
    pub capabilities: String,
    pub log_level: Option<String>,
    /// URIs as clients see them.
    pub subscriptions: Vec<String>,
    /// The stateful upstreams that were called. `None` if that is not known.
    pub stateful: Option<Vec<String>>,
    /// The ids of its latest tasks, as its client knows them.
    pub tasks: Vec<String>,
    /// Its caller lost its authority. Getting that back does not bring the session back.
    pub has_ended: bool,
}

/// The order in which copies stay: small ones first, so that no tenant's large ones displace those of others, and then
/// young ones. INVARIANT: P7
type Rank = (usize, Reverse<u64>, McpSessionId);

impl SessionCopy {
    fn bytes(&self) -> usize {
        let texts = self.subscriptions.iter().chain(&self.tasks).chain(self.stateful.iter().flatten());
        COPY_BYTES + self.capabilities.len() + texts.map(|text| text.len() + TEXT_BYTES).sum::<usize>()
    }

    fn rank(&self) -> Rank {
        (self.bytes() / SIZE_STEP_BYTES, Reverse(self.expires_at_ms), McpSessionId(self.session))
    }
}

#[derive(Default)]
pub struct SessionCopies {
    table: Mutex<CopyTable>,
    /// Wakes the task that sends them.
    pub(crate) changed: Notify,
    /// The number up to which they were offered to the other nodes.
    pub(crate) shared: watch::Sender<u64>,
}

#[derive(Default)]
struct CopyTable {
    /// Numbered in the order of their arrival, so that another node is sent only what follows its last one.
    copies: BTreeMap<u64, Arc<SessionCopy>>,
    numbers: HashMap<McpSessionId, u64>,
    ranks: BTreeSet<Rank>,
    last: u64,
    bytes: usize,
    /// Homes that were searched for. Nodes of other regions get no copy that would name them.
    found: HashMap<McpSessionId, NodeId>,
}

impl CopyTable {
    fn get(&self, id: McpSessionId) -> Option<&Arc<SessionCopy>> {
        self.copies.get(self.numbers.get(&id)?)
    }

    fn remove(&mut self, id: McpSessionId) {
        self.found.remove(&id);
        if let Some(copy) = self.numbers.remove(&id).and_then(|number| self.copies.remove(&number)) {
            self.ranks.remove(&copy.rank());
            self.bytes -= copy.bytes();
        }
    }
}

impl SessionCopies {
    pub fn get(&self, id: McpSessionId) -> Option<Arc<SessionCopy>> {
        self.table.lock().get(id).cloned()
    }

    pub(super) fn next_number(&self) -> u64 {
        let mut table = self.table.lock();
        table.last += 1;
        table.last
    }

    pub(super) fn put(&self, copy: SessionCopy, bytes_max: usize) {
        let (id, table) = (McpSessionId(copy.session), &mut *self.table.lock());
        if table.get(id).is_some_and(|known| known.version >= copy.version) {
            return;
        }
        table.remove(id);
        table.last += 1;
        table.bytes += copy.bytes();
        table.ranks.insert(copy.rank());
        table.numbers.insert(id, table.last);
        table.copies.insert(table.last, Arc::new(copy));
        while table.bytes > bytes_max
            && let Some(&(_, _, last)) = table.ranks.last()
        {
            table.remove(last);
        }
    }

    /// Returns the copies after `number` until they reach `bytes`, and the number of the last one.
    pub(super) fn after(&self, mut number: u64, mut bytes: usize) -> (Vec<SessionCopy>, u64) {
        let mut copies = Vec::new();
        for (next, copy) in self.table.lock().copies.range(number + 1..) {
            copies.push(SessionCopy::clone(copy));
            (number, bytes) = (*next, bytes.saturating_sub(copy.bytes()));
            if bytes == 0 {
                break;
            }
        }
        (copies, number)
    }

    /// Returns the number of the copy that arrived last.
    pub(crate) fn newest(&self) -> Option<u64> {
        self.table.lock().copies.keys().next_back().copied()
    }

    pub fn has_ended(&self, id: McpSessionId) -> bool {
        self.get(id).is_some_and(|copy| copy.has_ended)
    }

    /// Returns the last known home of a session.
    pub fn home(&self, id: McpSessionId) -> Option<NodeId> {
        let table = self.table.lock();
        table.found.get(&id).copied().or_else(|| table.get(id).map(|copy| NodeId(copy.version.home)))
    }

    pub fn remember_home(&self, id: McpSessionId, home: NodeId) {
        let found = &mut self.table.lock().found;
        if found.len() >= FOUND_HOMES_MAX {
            found.clear();
        }
        found.insert(id, home);
    }

    pub fn remove(&self, id: McpSessionId) {
        self.table.lock().remove(id);
    }

    pub fn remove_expired(&self, now_ms: u64) {
        let mut table = self.table.lock();
        let expired = table.ranks.iter().filter(|(_, expires_at, _)| expires_at.0 <= now_ms);
        for id in expired.map(|(_, _, id)| *id).collect::<Vec<_>>() {
            table.remove(id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn copy(id: u8, bytes: usize) -> SessionCopy {
        SessionCopy {
            session: [id; 16],
            expires_at_ms: id.into(),
            capabilities: "x".repeat(bytes - COPY_BYTES),
            ..SessionCopy::default()
        }
    }

    fn kept(copies: &SessionCopies) -> Vec<u8> {
        copies.after(0, usize::MAX).0.iter().map(|copy| copy.session[0]).collect()
    }

    #[test]
    fn large_copies_give_way_first_then_old_ones() {
        let copies = SessionCopies::default();
        for (id, bytes) in [(1, 500), (2, 9_000), (3, 500)] {
            copies.put(copy(id, bytes), 10_000);
        }
        assert_eq!(kept(&copies), [1, 2, 3]);
        copies.put(copy(4, 600), 10_599);
        assert_eq!(kept(&copies), [1, 3, 4]);
        copies.put(copy(5, 500), 1_600);
        assert_eq!(kept(&copies), [3, 4, 5]);
        copies.remove_expired(4);
        assert_eq!(kept(&copies), [5]);
    }

    #[test]
    fn a_former_home_changes_no_copy() {
        let copies = SessionCopies::default();
        for (generation, home, change) in [(0, 3, 1), (1, 2, 1), (0, 3, 9), (1, 2, 1)] {
            copies
                .put(SessionCopy { version: CopyVersion { generation, home, change }, ..copy(1, 500) }, 500);
        }
        assert_eq!((copies.home(McpSessionId([1; 16])), copies.newest()), (Some(NodeId(2)), Some(2)));
    }
}
