//! The last step of applying an entry: its events are hashed and linked into the chain. Only linking needs their order.

use only1mcp_domain::audit::{ChainHead, ChainedEvent, event_digest, link};
use only1mcp_domain::ids::{AuditIndex, Digest};
use only1mcp_domain::outcome::{Applied, Outcome};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::State;

/// An event that has its index, and no hash yet.
#[derive(Debug)]
pub struct UnlinkedEvent {
    pub(crate) index: AuditIndex,
    /// Its canonical bytes.
    pub(crate) bytes: Vec<u8>,
}

/// An event that only lacks its link to the one before it.
#[derive(Debug)]
pub struct HashedEvent(UnlinkedEvent, Digest);

impl UnlinkedEvent {
    pub fn hash(self) -> HashedEvent {
        let digest = event_digest(&self.bytes);
        HashedEvent(self, digest)
    }
}

/// The result of an entry, without its events and the hashes that depend on them.
#[must_use = "the chain's head has no valid hash until the events are linked"]
pub struct Unlinked(pub(crate) Applied);

impl Unlinked {
    /// Links all events of the entry, in their order, and writes the state's head. INVARIANT: P3
    pub fn link(self, state: &mut State, events: impl IntoIterator<Item = HashedEvent>) -> Applied {
        let (Self(mut applied), mut hash) = (self, state.chain.hash);
        applied.audit.extend(events.into_iter().map(
            |HashedEvent(UnlinkedEvent { index, bytes }, digest)| {
                hash = link(hash, index, digest);
                ChainedEvent { index, bytes, digest, hash }
            },
        ));
        state.chain = ChainHead { hash, ..state.chain };
        if let Ok(Outcome::BatchApplied { records }) = &mut applied.outcome {
            let mut events = applied.audit.iter();
            for (index, hash) in records.iter_mut().filter_map(|record| record.audit.as_mut()) {
                *hash = events.find(|event| event.index == *index).map_or(*hash, |event| event.hash);
            }
        }
        applied.rows.push(RowValue::Head(state.head_row()).into());
        applied
    }
}
