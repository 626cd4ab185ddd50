//! What the state knows about the cluster's nodes.

use crate::activity::Admission;
use crate::ids::{CallId, NodeId};
use crate::model::NodeRole;
use crate::state::State;

impl State {
    /// Whether the node is registered and not removed.
    pub fn is_member(&self, node: NodeId) -> bool {
        self.nodes.get(&node).is_some_and(|record| record.value.role != NodeRole::Removed)
    }

    pub fn open_calls_of(&self, node: NodeId) -> impl Iterator<Item = &Admission> {
        let calls = self.open_calls.range((node, CallId([0; 16]))..=(node, CallId([u8::MAX; 16])));
        calls.map(|(_, admission)| &**admission)
    }

    /// Returns the oldest generation whose key a member still holds; 0 while a member has not reported.
    pub fn oldest_generation_held(&self) -> u32 {
        let members = self.nodes.values().filter(|node| node.value.role != NodeRole::Removed);
        let reported =
            members.map(|node| self.erasure.held.get(&node.value.id).map_or(0, |held| held.oldest));
        reported.min().unwrap_or(0)
    }
}
