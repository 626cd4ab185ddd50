//! The audit trail of this node: closed segments, then some events as rows, then the rest in memory. Readers see one
//! chain.
//!
//! `manifest.rs` lists the segments and tracks which are missing on this node. `unstored.rs` buffers the output of
//! `apply`, `close_segment.rs` writes its events as a segment, and `store.rs` writes its rows. `retention_due.rs`
//! finds payloads past their retention, and `expire.rs` drops them. `fetch.rs` fetches missing segments from other
//! members. `tree.rs` maintains the Merkle tree. `names.rs` encodes segment names in rows and snapshots.
//! `compress.rs` enables compression and converts older files.
//!
//! A segment has a fixed number of events, so every node creates identical segments.

mod close_segment;
mod compress;
mod expire;
#[cfg(test)]
mod expire_tests;
mod fetch;
mod manifest;
mod names;
mod retention_due;
mod store;
mod tree;
mod unstored;

pub use compress::enable_compression;
pub use manifest::{Trail, TrailError};
pub use names::{segment_from_wire, segment_row, segment_to_wire, segments};
pub use tree::{Tree, TreeError};
pub use unstored::Produced;

use only1mcp_storage::{SegmentCheck, SegmentCopy, SegmentName, Segments, StorageError};
use tokio::task::JoinSet;

use crate::handle::Handle;

/// Starts the tasks that maintain the trail. They stop with the node.
pub fn spawn_tasks(tasks: &mut JoinSet<()>, handle: &Handle) {
    // Before any other task writes a file.
    enable_compression(&handle.trail(), &handle.state());
    tasks.spawn(compress::run(handle.downgrade()));
    tasks.spawn(close_segment::run(handle.downgrade()));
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
