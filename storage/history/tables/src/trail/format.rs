//! The chunks of a column file. Chunk 0 is the [`Head`]. Each tenant has a [`Directory`], which holds its small columns.
//! Each large column is a chunk of its own. The store compresses and encrypts each chunk.
//!
//! A tenant has one row per event, in five groups:
//!
//! 1. admissions whose completion is in the file;
//! 2. *open* admissions, whose completion is not;
//! 3. *continued* calls: completions whose admission is not in the file;
//! 4. all other events;
//! 5. the completions of the first group, in the same order.
//!
//! So a column of `calls` is a slice of a stored column, and what a completion inherits compresses to almost nothing.

use bytes::Bytes;
use prost::Message;

use crate::Vector;

/// Part of a file's name. Increase it when the encoding or the meaning of a column changes; files are then rebuilt.
pub const REVISION: u8 = 2;

#[derive(Clone, PartialEq, Message)]
pub(super) struct Head {
    #[prost(uint64, tag = "1")]
    pub first: u64,
    #[prost(uint64, tag = "2")]
    pub last: u64,
    /// The least and the greatest recorded time of all tenants. `None` if no event has its payload.
    #[prost(uint64, optional, tag = "3")]
    pub oldest_ms: Option<u64>,
    #[prost(uint64, tag = "4")]
    pub newest_ms: u64,
    #[prost(bool, tag = "5")]
    pub has_undecodable: bool,
    #[prost(bool, tag = "6")]
    pub has_dropped_admissions: bool,
    #[prost(message, repeated, tag = "7")]
    pub tenants: Vec<TenantEntry>,
}

/// Where a directory is. Several share a chunk, because those of small tenants compress well only together.
#[derive(Clone, PartialEq, Message)]
pub(super) struct TenantEntry {
    #[prost(string, tag = "1")]
    pub tenant: String,
    #[prost(uint32, tag = "2")]
    pub chunk: u32,
    #[prost(uint32, tag = "3")]
    pub start: u32,
    #[prost(uint32, tag = "4")]
    pub end: u32,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct Directory {
    /// The rows of the first group.
    #[prost(uint32, tag = "1")]
    pub paired: u32,
    /// The ids of the second and the third group, so that a join need not read all ids.
    #[prost(bytes = "bytes", tag = "2")]
    pub open: Bytes,
    #[prost(bytes = "bytes", tag = "3")]
    pub continued: Bytes,
    #[prost(uint32, tag = "4")]
    pub others: u32,
    #[prost(uint32, tag = "5")]
    pub findings: u32,
    /// In the order of the fields.
    #[prost(message, repeated, tag = "6")]
    pub columns: Vec<ColumnEntry>,
}

/// An encoded [`StoredColumn`], or the number of its chunk.
#[derive(Clone, PartialEq, Message)]
pub(super) struct ColumnEntry {
    #[prost(bytes = "bytes", tag = "1")]
    pub inline: Bytes,
    #[prost(uint32, optional, tag = "2")]
    pub chunk: Option<u32>,
}

#[derive(Clone, PartialEq, Message)]
pub(super) struct StoredColumn {
    #[prost(message, required, tag = "1")]
    pub vector: Vector,
    /// Replaces a dictionary that has only hexadecimal ids: 16 bytes each.
    #[prost(bytes = "bytes", tag = "2")]
    pub ids: Bytes,
}
