//! Recognizes a log that is intact but older than it should be, by comparing it with the node's journal and with what
//! peers remember.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::{State, limits};
use only1mcp_proto::{codec, peer};
use only1mcp_storage::{LogDamage, LogRecord, RaftLog, StorageError};
use openraft::EntryPayload;

use crate::convert;
use crate::handle::Handle;
use crate::vote_gate::Recovery;

/// Returns the last batch in `state` that `node` had synced to its journal.
pub fn posted(state: &State, node: NodeId) -> Option<peer::BatchId> {
    let activity = state.activity.get(&node)?;
    let last = activity.window.back()?;
    let sequence = last.sequence.saturating_sub(activity.unjournaled);
    Some(peer::BatchId { incarnation: last.incarnation.0, sequence })
}

/// Returns the open incarnation of `node`, and its last sequence.
fn applied(state: &State, node: NodeId) -> (u64, u64) {
    state.activity.get(&node).map_or((0, 0), |activity| (activity.incarnation.0, activity.last_sequence))
}

/// Checks a peer's record of this node's last batch. An old copy of the data directory has it neither in its journal nor
/// in its state.
pub async fn check_posted(handle: &Handle, posted: Option<peer::BatchId>) {
    let Some((posted, journal)) = posted.zip(handle.journal_end()) else { return };
    let applied = applied(&handle.state(), handle.node());
    // Once this process has opened an incarnation, it posts batches that the journal lacked at startup.
    if applied.0 <= journal.0 && (posted.incarnation, posted.sequence) > journal.max(applied) {
        record_rollback(handle, "a member has activity of this node that its data directory lacks").await;
    }
}

/// Checks at startup that the log has what the journal depends on. A node journals under an incarnation only after it has
/// applied its opening, and stays less than a window of batches ahead.
pub async fn check_journal(handle: &Handle, log: &dyn RaftLog) -> Result<(), StorageError> {
    // A known truncation explains it.
    let Some((incarnation, sequence)) = handle.journal_end().filter(|_| handle.log_damage().is_none()) else {
        return Ok(());
    };
    let window = u64::try_from(limits::BATCH_WINDOW_MAX).unwrap_or(u64::MAX);
    let needed = (incarnation, sequence.saturating_sub(window));
    let mut found = applied(&handle.state(), handle.node());
    let mut next = handle.applied().borrow().saturating_add(1);
    // The stored commit index lags, so the previous process may have applied more than this one.
    while found < needed {
        let Some(record) = log.read(next, next.saturating_add(1))?.pop() else {
            record_rollback(handle, "its journal is ahead of its Raft log").await;
            break;
        };
        found = advance(found, record, handle.node());
        next = next.saturating_add(1);
    }
    Ok(())
}

fn advance(found: (u64, u64), record: LogRecord, own: NodeId) -> (u64, u64) {
    let index = record.position.index;
    let Ok(EntryPayload::Normal(bytes)) = convert::entry_from_record(record).map(|entry| entry.payload)
    else {
        return found;
    };
    match codec::decode_entry(&bytes.0).map(|entry| entry.command) {
        Ok(Command::OpenIncarnation { node }) if node == own => (index.max(found.0.saturating_add(1)), 0),
        Ok(Command::Activity(batch)) if batch.node == own => found.max((batch.incarnation.0, batch.sequence)),
        _ => found,
    }
}

/// Closes the vote gate, durably.
// INVARIANT: P6
pub async fn record_rollback(handle: &Handle, evidence: &str) {
    #[cfg(feature = "mutants")]
    if crate::mutants::ignores_rollback() {
        return;
    }
    let is_new = handle.gate().recovery.send_if_modified(|recovery| {
        if recovery.is_rollback_known || matches!(recovery.damage, Some(LogDamage::Overwritten { .. })) {
            return false;
        }
        *recovery =
            Recovery { damage: Some(LogDamage::RolledBack), is_rollback_known: true, ..Recovery::default() };
        true
    });
    if is_new {
        handle.raft().runtime_config().elect(false);
        handle.raise_log_alarm("LOG_ROLLED_BACK", &format!("this node was rolled back: {evidence}"));
        let _ = handle.store_damage().await;
    }
}
