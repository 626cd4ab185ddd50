//! The EvidencePacks service. `only1mcp-packs` computes the files, and this module supplies its input.
//!
//! Start at `export.rs`. `records.rs` writes the tables of current records and reports, `events.rs` reads the period's
//! events, and `sign.rs` puts the manifest's hash into the audit chain.

mod events;
pub(crate) mod export;
mod records;
mod sign;
