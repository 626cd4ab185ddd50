//! Reads the end of a stopped node's audit chain, including the events that exist only as log entries. Writes nothing.

use std::sync::Arc;

use only1mcp_apply::Apply as _;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::{State, limits};
use only1mcp_proto::codec;
use only1mcp_storage::{LogDamage, RaftLog};
use openraft::EntryPayload;

use crate::convert;
use crate::offline::OfflineError;
use crate::options::Stores;
use crate::store::rows;
use crate::trail::Trail;

const EVENTS_PER_READ: usize = 1_024;

/// A reader of a stopped node's events.
pub struct LostEvents {
    log: Arc<dyn RaftLog>,
    trail: Trail,
    state: State,
    next_event: AuditIndex,
    next_entry: u64,
    committed: u64,
}

impl LostEvents {
    /// Starts reading at the event `first`.
    pub fn open(stores: &Stores, first: AuditIndex) -> Result<Self, OfflineError> {
        let rows::Loaded { state, meta, segments, .. } = rows::load(&*stores.engine)?;
        let trail = Trail::new(
            Arc::clone(&stores.engine),
            Arc::clone(&stores.segments),
            limits::SEGMENT_EVENTS,
            segments,
        );
        trail.begin_at(&meta, state.chain.index);
        let log = stores.log.state()?;
        let next_entry = meta.last_log_id.map_or(0, |id| id.index.saturating_add(1));
        if log.purged.is_some_and(|purged| purged.index >= next_entry) {
            return Err(unreadable("its log does not continue its rows"));
        }
        let committed = match stores.log.damage() {
            Some(LogDamage::Overwritten { committed, .. }) => committed,
            _ => log.committed.map_or(0, |at| at.index),
        };
        Ok(Self { log: Arc::clone(&stores.log), trail, state, next_event: first, next_entry, committed })
    }

    /// Returns the next events, perhaps none, and whether the node knew them to be committed. The last entries may have
    /// been acknowledged without its knowledge. `None` at the end.
    pub fn read(&mut self) -> Result<Option<(Vec<ChainedEvent>, bool)>, OfflineError> {
        let (mut events, is_committed) = if self.next_event <= self.state.chain.index {
            let events = self.trail.events(self.next_event, EVENTS_PER_READ).map_err(unreadable)?;
            if events.is_empty() {
                return Err(unreadable(format!("event {} is missing", self.next_event)));
            }
            (events, true)
        } else {
            let index = self.next_entry;
            self.next_entry = index.saturating_add(1);
            let Some(record) = self.log.read(index, self.next_entry)?.pop() else { return Ok(None) };
            let events = match convert::entry_from_record(record).map_err(unreadable)?.payload {
                EntryPayload::Normal(bytes) => {
                    self.state.apply(index, &codec::decode_entry(&bytes.0).map_err(unreadable)?).audit
                }
                EntryPayload::Blank | EntryPayload::Membership(_) => Vec::new(),
            };
            (events, index <= self.committed)
        };
        events.retain(|event| (self.next_event..=self.state.chain.index).contains(&event.index));
        if let Some(last) = events.last() {
            self.next_event = AuditIndex(last.index.0.saturating_add(1));
        }
        Ok(Some((events, is_committed)))
    }
}

fn unreadable(error: impl ToString) -> OfflineError {
    OfflineError::Refused(error.to_string())
}
