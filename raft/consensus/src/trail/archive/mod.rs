//! The archive: old segments and their cost files leave the disk for a bucket that all nodes share.
//!
//! No log entry is involved. An object is named by the address of its file, so any node may upload it, and each node
//! verifies the object itself before it removes its own copy. A joining node learns from the snapshot which files are
//! archived. `upload.rs` archives files, `download.rs` brings them back into a bounded cache, `index.rs` does both for
//! indexes, `object.rs` encrypts them,
//! and `state.rs` holds what those share.

mod download;
mod index;
mod object;
mod state;
mod upload;

pub(super) use download::run as run_downloads;
pub(super) use index::download as download_index;
pub use object::archive_key;
pub(super) use state::ArchiveState;
pub use state::{ArchiveOptions, HistoryStatus};
pub(super) use upload::run as run_uploads;
