//! Backups in a directory or a bucket. `images/` holds the state at one log index each, and `segments/` the sealed part
//! of the audit trail, which all images share. `manifests/` is written last: a backup without a manifest does not
//! count. Images and segments are encrypted with data keys, which are stored wrapped in `key-ring`, as a node's own
//! data is. Manifests are readable. They contain only names, sizes and hashes, and a seal.
//!
//! `place.rs` is the interface to storage (`directory.rs`, `bucket.rs`), `protection.rs` the encryption, and `target.rs`
//! both together. `manifest.rs` lists the content of a backup, and `manifest_mac.rs` proves who wrote that list. `copy.rs`
//! makes a backup from a [`Source`], `check.rs` reads a backup back, and `delete.rs` deletes chosen ones. A node's
//! schedule also uses `read_back.rs`, `expiry.rs` and `prune.rs`. `lineage.rs` keeps clusters apart, and `marker.rs` keeps
//! pruning away from running backups.
//!
//! This crate never talks to a node: `ctl backup` and the node's schedule each bring their own [`Source`].

mod bucket;
mod bucket_objects;
#[cfg(test)]
mod bucket_tests;
mod check;
mod copy;
mod delete;
mod directory;
mod expiry;
mod key_table;
mod key_table_file;
mod lineage;
mod manifest;
mod manifest_mac;
mod marker;
mod place;
mod protection;
mod prune;
mod read_back;
mod recordings;
mod target;
mod transfer;
mod warning;

pub use check::{BackupDefect, CheckedBackup, abandoned_files, check, check_unless_intact, has_trusted_time};
pub use copy::{Chunks, CopySummary, Origin, Progress, Replaced, Source, copy, copy_scheduled};
pub use delete::delete_backups;
pub use expiry::Expiry;
pub use key_table::KeyTable;
pub use lineage::lineage_of;
pub use manifest::{FORMAT, ImageFile, Manifest, SegmentFile, StoredManifest, name_prefix};
pub use manifest_mac::{ManifestMac, ManifestMacError, UNSEALED};
pub use protection::{Protection, key_uses, rewrap};
pub use prune::Pruner;
pub use read_back::Scrub;
pub use recordings::read_recordings;
pub use target::{Frames, Target};
pub use transfer::{SegmentChunk, SegmentChunks};
