//! Indexes of closed audit segments, which let readers skip events that cannot match.
//!
//! An index divides its segment into 32 blocks. For each block it has time bounds and, per tenant, the categories of
//! its events and fingerprints of their actors, items and calls. It can only rule events out: readers still apply their
//! own filter, and a segment without an index is read whole.
//!
//! This crate does no I/O. Start at [`seek`], which answers a [`Probe`]. [`IndexBuilder`] creates an index, and
//! `format.rs` describes its bytes.

mod builder;
mod format;
mod lookup;
mod probe;
mod seek;
mod span;

pub use builder::IndexBuilder;
pub use format::{FormatError, SegmentIndex};
pub use probe::{Probe, Selector};
pub use seek::{Indexes, SKIPPED_SEGMENTS_MAX, Segment, Step, seek};
pub use span::Span;
