//! Compression of segments and blobs, before encryption.
//!
//! [`CompressedSegments`] is transparent: addresses, offsets and sizes count the uncompressed bytes, so peers and
//! proofs do not depend on how a node stores a file. Only backups copy compressed frames.
//!
//! `segments.rs` chooses between the compressed and the uncompressed format of each file. `format.rs` describes the
//! compressed one, `frames.rs` reads and writes it, and `cache.rs` keeps recent frames. `codec.rs` compresses the bytes
//! of one frame. For audit records, it first separates text from random bytes (`split.rs`, `streams.rs`).
//! `reader.rs` reads a file that stays open, without the cache.

mod cache;
pub(crate) mod codec;
mod format;
mod frames;
mod reader;
mod segments;
mod split;
mod streams;

pub(crate) use cache::SMALL_FRAME_BYTES;
pub(crate) use format::FRAME_BYTES;
pub use segments::CompressedSegments;
