//! Evidence packs: the tables, reports and manifest of one framework and period, and their offline verification.
//!
//! A manifest lists the hash of every other file. Its own hash is an audit event, so a pack is signed by the checkpoint
//! that covers that event, and carries no key. The event tables are a function of the trail alone (`event_tables.rs`), so
//! a verifier can compute them again (`recompute.rs`).
//!
//! This crate opens no files, reads no clock and checks no permission. Start at `manifest.rs`, then `collect.rs` and
//! `verify.rs`.

mod collect;
mod contents;
mod event_tables;
mod gaps;
mod manifest;
mod oscal;
mod recompute;
mod report;
mod table;
mod verify;
mod zip;

pub use collect::{Batch, Collector, Summary};
pub use contents::Contents;
pub use gaps::scope_gaps;
pub use manifest::{
    FileEntry, Gap, MANIFEST_FILE, Manifest, PACK_FORMAT, PROOF_FILE, PackFile, TableEntry, TableSource,
    is_file_name,
};
pub use only1mcp_controls::STANDARDS;
pub use recompute::{Recomputation, Recomputed};
pub use table::TableWriter;
pub use verify::{Pack, PackFiles};
pub use zip::ZipWriter;
