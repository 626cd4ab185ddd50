//! The messages between a node and the process that runs one query. Both are the same binary, so the messages may
//! change in any version. Each is preceded by its length as a little-endian `u32`.
//!
//! The node sends [`Start`]. Then the engine asks for the rows of tables and returns the result, and the node only
//! answers `Next`.

use std::collections::BTreeMap;

use only1mcp_domain::limits;

use crate::batch::Batch;
use crate::schema::Type;

/// The engine collects rows of the result up to this size before it sends them.
pub const ROWS_BYTES: usize = 256 << 10;
/// The largest message that a node accepts from the engine.
pub const MESSAGE_BYTES_MAX: usize = limits::SQL_ROW_BYTES_MAX + 4 * ROWS_BYTES;

/// Encodes a message with its length.
pub fn frame(message: &impl prost::Message) -> Vec<u8> {
    let length = message.encoded_len();
    let mut bytes = Vec::with_capacity(length + 4);
    bytes.extend(u32::try_from(length).unwrap_or(u32::MAX).to_le_bytes());
    // A vector grows as needed, so encoding cannot fail.
    let _ = message.encode(&mut bytes);
    bytes
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Start {
    #[prost(string, tag = "1")]
    pub query: String,
    #[prost(btree_map = "string, string", tag = "2")]
    pub parameters: BTreeMap<String, String>,
    /// The value of `now()`.
    #[prost(uint64, tag = "3")]
    pub now_ms: u64,
}

/// The answer to `Next`.
#[derive(Clone, PartialEq, prost::Message)]
pub struct NextBatch {
    /// `None` at the end of the scan.
    #[prost(message, optional, tag = "1")]
    pub batch: Option<Batch>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct FromEngine {
    #[prost(oneof = "Event", tags = "1, 2, 3, 4, 5, 6, 7")]
    pub event: Option<Event>,
}

#[derive(Clone, PartialEq, prost::Oneof)]
pub enum Event {
    #[prost(message, tag = "1")]
    Open(Scan),
    /// Asks for the next batch of the scan with this id.
    #[prost(uint32, tag = "2")]
    Next(u32),
    /// The scan with this id is no longer needed.
    #[prost(uint32, tag = "3")]
    Close(u32),
    #[prost(message, tag = "4")]
    Header(Header),
    #[prost(message, tag = "5")]
    Rows(Rows),
    /// The result is complete.
    #[prost(message, tag = "6")]
    Done(()),
    #[prost(message, tag = "7")]
    Failed(Failure),
}

/// A request for some columns of a table. Its conditions let the node skip rows; the engine checks them again.
#[derive(Clone, PartialEq, prost::Message)]
pub struct Scan {
    #[prost(uint32, tag = "1")]
    pub id: u32,
    #[prost(string, tag = "2")]
    pub table: String,
    #[prost(string, repeated, tag = "3")]
    pub columns: Vec<String>,
    #[prost(uint64, tag = "4")]
    pub from_ms: u64,
    /// Exclusive.
    #[prost(uint64, tag = "5")]
    pub to_ms: u64,
    /// Text columns with the value that they must have.
    #[prost(btree_map = "string, string", tag = "6")]
    pub equals: BTreeMap<String, String>,
    /// Whether one row may stand for several cost records of one UTC day that all lie in the period. Such a row has
    /// the time of one record of that day and period.
    #[prost(bool, tag = "7")]
    pub allows_summaries: bool,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Header {
    #[prost(message, repeated, tag = "1")]
    pub columns: Vec<ResultColumn>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct ResultColumn {
    #[prost(string, tag = "1")]
    pub name: String,
    #[prost(enumeration = "Type", tag = "2")]
    pub kind: i32,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Rows {
    #[prost(message, repeated, tag = "1")]
    pub rows: Vec<ResultRow>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct ResultRow {
    #[prost(message, repeated, tag = "1")]
    pub cells: Vec<Cell>,
}

impl ResultRow {
    /// Returns the size that counts against the limits of a result.
    pub fn bytes(&self) -> usize {
        self.cells.iter().map(|cell| cell.text.as_ref().map_or(1, |text| text.len().max(1))).sum()
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Cell {
    /// `None` is NULL. Numbers are exact decimals, and timestamps are RFC 3339.
    #[prost(string, optional, tag = "1")]
    pub text: Option<String>,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Failure {
    #[prost(enumeration = "FailureKind", tag = "1")]
    pub kind: i32,
    #[prost(string, tag = "2")]
    pub message: String,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, prost::Enumeration)]
pub enum FailureKind {
    /// An error while rows were processed, such as an overflow.
    Execution = 0,
    /// The text is not one valid SELECT over the tables.
    Invalid = 1,
    Memory = 2,
    RowTooLarge = 3,
}
