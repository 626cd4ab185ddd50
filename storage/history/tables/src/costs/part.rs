//! The files of a part. Each begins with a [`Head`] that names its records, so it is valid without the others.
//! Each further chunk is one column or one summary, so a query reads only what it needs.

use std::sync::LazyLock;

use bytes::Bytes;
use only1mcp_cluster::ChunkedFile;
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{CostHistory, Lifetime, Source, TotalsKey, first_position, round_down};
use prost::Message;

use super::packed::Packed;
use super::row::{COST_RECORDS, CostRow, ID, TIME};
use super::summary::{SUMMARIES, Summary};
use crate::{Malformed, Row as _, Vector};

/// Increase this when the encoding or the meaning of a column changes. Stored parts are then rebuilt.
const REVISION: u64 = 2;

/// Also changes with the names and the order of the columns and summaries.
pub static COLUMNS_FORMAT: LazyLock<u64> = LazyLock::new(|| {
    let names = COST_RECORDS
        .columns
        .iter()
        .map(|column| column.name)
        .chain(SUMMARIES.iter().flat_map(Summary::columns));
    let bytes = names.flat_map(|name| name.bytes().chain([0]));
    bytes.fold(REVISION, |hash, byte| hash.wrapping_mul(257).wrapping_add(byte.into()))
});

/// A record's id is stored as numbers: its event in place of [`ID`], and its number in that event at this position.
pub(super) const NUMBER_IN_EVENT: usize = CostRow::COLUMNS.len();

/// A source that also stores files of chunks.
pub trait ColumnSource: Source {
    /// Returns `None` if the file is missing or damaged.
    fn open(&self, key: TotalsKey) -> Option<Box<dyn ChunkedFile>>;

    fn save_chunks(
        &self,
        key: TotalsKey,
        chunks: Vec<Vec<u8>>,
    ) -> impl Future<Output = Result<(), Self::Error>> + Send;
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    Summaries,
    Columns,
    /// They are random, and so as large as all other columns together. Only a query that reads them stores them.
    CallIds,
}

impl Content {
    /// Returns `None` if the file is too old to be stored.
    pub(super) fn key<S>(self, history: &CostHistory<'_, S>, from: CostPosition) -> Option<TotalsKey> {
        match self {
            Self::Summaries => history.table_key(from, Lifetime::UntilExpiry, "summaries"),
            Self::Columns => history.table_key(from, Lifetime::Recent, "columns"),
            Self::CallIds => history.table_key(from, Lifetime::Recent, "call ids"),
        }
    }
}

/// Returns the keys of files that exist once the parts of a day with records are built.
pub fn day_keys<S>(history: &CostHistory<'_, S>, day: TimestampMs) -> Vec<TotalsKey> {
    [Content::Summaries, Content::Columns]
        .into_iter()
        .filter_map(|content| content.key(history, first_position(day)))
        .collect()
}

pub(super) fn day_end(at: TimestampMs) -> TimestampMs {
    round_down(at, DAY_MS).plus_ms(DAY_MS)
}

#[derive(Clone, Copy, PartialEq, Message)]
pub(super) struct Head {
    #[prost(fixed64, tag = "1")]
    format: u64,
    #[prost(uint32, tag = "2")]
    pub(super) rows: u32,
    /// The times of the first and the last record, and the event of the last.
    #[prost(uint64, tag = "3")]
    pub(super) first_ms: u64,
    #[prost(uint64, tag = "4")]
    pub(super) last_ms: u64,
    #[prost(uint64, tag = "5")]
    pub(super) last_index: u64,
    /// The position before which it has all records.
    #[prost(uint64, tag = "6")]
    next_ms: u64,
    #[prost(uint64, tag = "7")]
    next_index: u64,
    #[prost(uint32, tag = "8")]
    next_part: u32,
    /// Whether it has room for further records. It is then replaced by a longer part, and not followed by another.
    #[prost(bool, tag = "9")]
    pub(super) is_open: bool,
    /// The time of the oldest record whose attributes a correction has. The part expires with that record.
    #[prost(uint64, optional, tag = "10")]
    pub(super) corrected_ms: Option<u64>,
}

impl Head {
    pub(super) fn new(from: CostPosition) -> Self {
        let mut head = Self { format: *COLUMNS_FORMAT, is_open: true, ..Self::default() };
        head.set_next(from);
        head
    }

    pub(super) fn next(&self) -> CostPosition {
        CostPosition {
            at: TimestampMs(self.next_ms),
            index: AuditIndex(self.next_index),
            part: self.next_part,
        }
    }

    pub(super) fn set_next(&mut self, next: CostPosition) {
        (self.next_ms, self.next_index, self.next_part) = (next.at.0, next.index.0, next.part);
    }
}

pub(super) struct PartFile {
    pub(super) head: Head,
    pub(super) chunks: Box<dyn ChunkedFile>,
}

impl PartFile {
    /// Opens a file of the part that begins at `from`, if its head is usable.
    pub(super) fn open<S: ColumnSource>(
        history: &CostHistory<'_, S>,
        from: CostPosition,
        content: Content,
    ) -> Option<Self> {
        let chunks = history.source().open(content.key(history, from)?)?;
        let head = Head::decode(chunks.read(0).ok()?.as_slice()).ok()?;
        let has_expired =
            head.corrected_ms.is_some_and(|ms| history.expired_since(TimestampMs(ms)).is_some());
        (head.format == *COLUMNS_FORMAT && head.next() > from && !has_expired)
            .then_some(Self { head, chunks })
    }

    pub(super) fn rows(&self) -> usize {
        self.head.rows as usize
    }

    /// Decodes the chunk at this position after the head.
    pub(super) fn piece<M: Message + Default>(&self, position: usize) -> Result<M, Malformed> {
        let bytes = self.chunks.read(position.saturating_add(1)).map_err(|_| Malformed)?;
        M::decode(Bytes::from(bytes)).map_err(|_| Malformed)
    }

    pub(super) fn column(&self, position: usize) -> Result<Vector, Malformed> {
        let mut packed: Packed = self.piece(position)?;
        if let Some(other) = packed.same_as {
            packed = self.piece(usize::try_from(other).map_err(|_| Malformed)?)?;
        }
        packed.unpack(self.rows())
    }

    /// Returns the positions of the records in these rows.
    pub(super) fn positions(
        &self,
        rows: impl Iterator<Item = usize>,
    ) -> Result<Vec<CostPosition>, Malformed> {
        fn number<T: TryFrom<i128>>(vector: &Vector, row: usize) -> Result<T, Malformed> {
            vector.number(row)?.and_then(|number| T::try_from(number).ok()).ok_or(Malformed)
        }
        let (times, events, parts) = (self.column(TIME)?, self.column(ID)?, self.column(NUMBER_IN_EVENT)?);
        rows.map(|row| {
            let (at, index) = (TimestampMs(number(&times, row)?), AuditIndex(number(&events, row)?));
            Ok(CostPosition { at, index, part: number(&parts, row)? })
        })
        .collect()
    }
}
