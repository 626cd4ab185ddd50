//! The audit trail of this node: sealed segments, then some events as rows, then the rest in memory. Readers see one chain.
//!
//! `manifest.rs` keeps the list of segments and which of them this node lacks. `unstored.rs` holds what `apply` produced,
//! `seal.rs` writes its events as a segment, and `store.rs` its rows.
//! `retention_due.rs` finds payloads that are past their retention days, and `expire.rs` drops them. `fetch.rs` gets
//! lacking segments from other members. `tree.rs` keeps the Merkle tree over the trail. `names.rs` defines how segments
//! are named in rows and snapshots.
//!
//! A segment ends after a fixed number of events. So every node makes the same segments, whatever else it was doing.

mod expire;
#[cfg(test)]
mod expire_tests;
mod fetch;
mod manifest;
mod names;
mod retention_due;
mod seal;
mod store;
mod tree;
mod unstored;

pub use manifest::{Trail, TrailError};
pub use names::{segment_from_wire, segment_row, segment_to_wire, segments};
pub use tree::{Tree, TreeError};
pub use unstored::Produced;

use only1mcp_storage::{SegmentCheck, SegmentCopy, SegmentName, Segments, StorageError};
use tokio::task::JoinSet;

use crate::handle::Handle;

/// Starts the tasks that maintain the trail. They end with the node.
pub fn spawn_tasks(tasks: &mut JoinSet<()>, handle: &Handle) {
    tasks.spawn(seal::run(handle.downgrade()));
    tasks.spawn(tree::run(handle.downgrade()));
    tasks.spawn(expire::run(handle.downgrade()));
    tasks.spawn(fetch::run(handle.downgrade()));
}

/// Checks a whole copy of a segment, and lets other tasks run in between.
pub async fn check(
    files: &dyn Segments,
    name: SegmentName,
    before: only1mcp_domain::ids::Digest,
    copy: SegmentCopy,
) -> Result<(), StorageError> {
    let mut check = SegmentCheck::of(name, before, copy);
    while check.step(files)?.is_none() {
        tokio::task::yield_now().await;
    }
    Ok(())
}
