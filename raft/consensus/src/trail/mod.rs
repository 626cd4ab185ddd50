//! The audit trail of this node: closed segments, then some events as rows, then the rest in memory. Readers see one
//! chain.
//!
//! `manifest.rs` changes the list of segments (`catalog.rs`), and `events.rs` reads them. `costs/` keeps the cost
//! records beside them, and `archive/` moves old files to a bucket. `unstored.rs` buffers the output of
//! `apply`, `close_segment.rs` writes its events as a segment, and `store.rs` writes its rows. `retention_due.rs`
//! finds payloads past their retention, and `expire.rs` drops them. `fetch.rs` fetches missing segments from other
//! members. `tree.rs` maintains the Merkle tree. `names.rs` encodes segment names in rows and snapshots.
//! `index.rs` reads the indexes of segments, and `index_builder.rs` maintains them.
//! `compress.rs` enables compression and converts older files. `import.rs` copies files from a backup.
//!
//! A segment has a fixed number of events, so every node creates identical segments.

mod archive;
mod catalog;
mod close_segment;
mod compress;
mod costs;
mod error;
mod events;
mod expire;
#[cfg(test)]
mod expire_tests;
mod fetch;
mod formats;
mod import;
mod index;
mod index_builder;
mod lookup;
mod manifest;
mod names;
mod payloads;
mod purge_due;
mod recent_hashes;
mod retention_due;
mod store;
mod tree;
mod tree_roots;
mod unstored;

pub use archive::{ArchiveOptions, HistoryStatus, archive_key};
pub use catalog::Location;
pub use compress::enable_compression;
pub use costs::SnapshotCosts;
pub use error::{ArchiveProblem, TrailError};
pub use import::{StoredHistory, copy_file};
pub(crate) use index::IndexState;
pub use manifest::Trail;
pub use names::{segment_from_wire, segment_row, segment_to_wire, segments};
pub use tree::{Tree, TreeError};
pub use tree_roots::{RootReader, StoredRoots, root_rows};
pub use unstored::Produced;

use only1mcp_cluster::Tasks;
use only1mcp_storage::{SegmentCheck, SegmentCopy, SegmentName, Segments, StorageError, StoredFile};

use crate::handle::Handle;

/// Starts the tasks that maintain the trail. They stop with the node.
pub fn spawn_tasks(tasks: &mut Tasks, handle: &Handle) {
    // Before any other task writes a file.
    enable_compression(&handle.trail(), &handle.state());
    tasks.restarting("compress_segments", handle.downgrade(), compress::run);
    tasks.restarting("close_segments", handle.downgrade(), close_segment::run);
    tasks.restarting("audit_tree", handle.downgrade(), tree::run);
    tasks.restarting("drop_payloads", handle.downgrade(), expire::run);
    tasks.restarting("fetch_segments", handle.downgrade(), fetch::run);
    tasks.until_done("archive_uploads", handle.downgrade(), archive::run_uploads);
    tasks.restarting("archive_downloads", handle.downgrade(), archive::run_downloads);
    tasks.restarting("index_segments", handle.downgrade(), index_builder::run);
}

/// Checks a whole copy of a segment, and lets other tasks run in between.
pub async fn check(
    files: &dyn Segments,
    name: SegmentName,
    before: only1mcp_domain::ids::Digest,
    copy: SegmentCopy,
) -> Result<(), StorageError> {
    run_check(files, SegmentCheck::of(name, before, copy)).await
}

/// Checks a copy of a segment or of a cost file.
pub async fn check_file(
    files: &dyn Segments,
    file: &StoredFile,
    copy: SegmentCopy,
) -> Result<(), StorageError> {
    match file.stepwise_check(copy) {
        Some(check) => run_check(files, check).await,
        None => file.check(files, copy),
    }
}

async fn run_check(files: &dyn Segments, mut check: SegmentCheck) -> Result<(), StorageError> {
    while check.step(files)?.is_none() {
        tokio::task::yield_now().await;
    }
    Ok(())
}
