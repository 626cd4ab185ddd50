//! A part: consecutive cost records of one day, hour or slice, as a head and pieces. A piece is one column or one summary.
//! Small pieces are stored inside the head, and each other in a file of its own, so a query reads only what it needs.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use bytes::Bytes;
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{CostHistory, DAY_MS, HOUR_MS, Lifetime, Source, TotalsError, TotalsKey, round_down};
use prost::Message;
use tokio::task::yield_now;

use super::row::{COST_RECORDS, CostRow};
use super::summary::{SUMMARIES, Summary};
use crate::batch::{Batch, BatchBuilder};

/// Increase this when the encoding or the meaning of a column changes. Stored parts are then rebuilt.
const REVISION: u64 = 1;
const INLINE_BYTES_MAX: usize = 4 << 10;

/// Precedes every file. It also changes with the names and the order of the columns and summaries.
static FORMAT: LazyLock<[u8; 8]> = LazyLock::new(|| {
    let names = COST_RECORDS
        .columns
        .iter()
        .map(|column| column.name)
        .chain(SUMMARIES.iter().flat_map(Summary::columns));
    let bytes = names.flat_map(|name| name.bytes().chain([0]));
    bytes.fold(REVISION, |hash, byte| hash.wrapping_mul(257).wrapping_add(byte.into())).to_le_bytes()
});

#[derive(Clone, Copy, Debug)]
pub(super) enum Piece {
    Column(usize),
    Summary(usize),
}

impl Piece {
    fn name(self) -> String {
        match self {
            Self::Column(position) => format!("column {position}"),
            Self::Summary(position) => format!("summary {position}"),
        }
    }
}

#[derive(Clone, PartialEq, Message)]
struct Head {
    #[prost(uint64, tag = "1")]
    rows: u64,
    /// The times of the first and the last record.
    #[prost(uint64, tag = "2")]
    first_ms: u64,
    #[prost(uint64, tag = "3")]
    last_ms: u64,
    /// The position at which the next part begins.
    #[prost(uint64, tag = "4")]
    next_ms: u64,
    #[prost(uint64, tag = "5")]
    next_index: u64,
    #[prost(uint32, tag = "6")]
    next_part: u32,
    /// Encoded batches by name. They are decoded only when a query needs them.
    #[prost(btree_map = "string, bytes", tag = "7")]
    pieces: BTreeMap<String, Vec<u8>>,
}

/// Where a part is stored.
#[derive(Clone, Copy)]
pub(super) struct Address {
    pub(super) from: CostPosition,
    pub(super) extent: Extent,
}

/// The period within which a part lies. The longest one that has ended is used.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Extent {
    Day,
    Hour,
    /// Five minutes, so that a query at the end of a busy hour need not decode all of it.
    Slice,
}

impl Extent {
    /// Returns the extent of the part that holds `at`; `None` if even its slice has not ended.
    pub(super) fn of(at: TimestampMs, now: TimestampMs) -> Option<Self> {
        [Self::Day, Self::Hour, Self::Slice]
            .into_iter()
            .find(|extent| at < round_down(now, extent.length_ms()))
    }

    pub(super) fn length_ms(self) -> u64 {
        match self {
            Self::Day => DAY_MS,
            Self::Hour => HOUR_MS,
            Self::Slice => HOUR_MS / 12,
        }
    }
}

impl Address {
    /// Returns the key of a piece, or of the head. `None` if it is too old to be stored.
    fn key<S>(self, history: &CostHistory<'_, S>, piece: Option<Piece>) -> Option<TotalsKey> {
        let lifetime = match piece {
            _ if self.extent != Extent::Day => Lifetime::Today,
            Some(Piece::Column(_)) => Lifetime::Recent,
            Some(Piece::Summary(_)) | None => Lifetime::UntilExpiry,
        };
        let name = piece.map_or_else(|| "head".to_owned(), Piece::name);
        let suffix = if self.extent == Extent::Slice { " of a slice" } else { "" };
        history.table_key(self.from, lifetime, &(name + suffix))
    }
}

pub(super) struct Part {
    address: Address,
    head: Head,
}

impl Part {
    /// Returns a part that holds all its pieces. `rows` must have all columns of the table.
    /// It yields after each piece, because calls are served by the same threads. INVARIANT: P7
    pub(super) async fn new(
        address: Address,
        rows: BatchBuilder<CostRow>,
        (first, last): (TimestampMs, TimestampMs),
        next: CostPosition,
    ) -> Result<Self, TotalsError> {
        let mut pieces = BTreeMap::new();
        let count = rows.rows();
        if count > 0 {
            for (position, summary) in SUMMARIES.iter().enumerate() {
                pieces.insert(Piece::Summary(position).name(), summary.build(&rows)?.encode_to_vec());
                yield_now().await;
            }
            for (position, vector) in rows.vectors.into_iter().enumerate() {
                let column = Batch { rows: count, vectors: vec![vector.finish()] };
                pieces.insert(Piece::Column(position).name(), column.encode_to_vec());
                yield_now().await;
            }
        }
        let (next_ms, next_index, next_part) = (next.at.0, next.index.0, next.part);
        let head =
            Head { rows: count, first_ms: first.0, last_ms: last.0, next_ms, next_index, next_part, pieces };
        Ok(Self { address, head })
    }

    pub(super) fn rows(&self) -> u64 {
        self.head.rows
    }

    /// Returns the times of the first and the last record.
    pub(super) fn times(&self) -> (TimestampMs, TimestampMs) {
        (TimestampMs(self.head.first_ms), TimestampMs(self.head.last_ms))
    }

    pub(super) fn next(&self) -> CostPosition {
        let Head { next_ms, next_index, next_part, .. } = self.head;
        CostPosition { at: TimestampMs(next_ms), index: AuditIndex(next_index), part: next_part }
    }

    /// Returns the stored part, if its head is usable.
    pub(super) async fn load<S: Source>(
        history: &CostHistory<'_, S>,
        address: Address,
    ) -> Result<Option<Self>, S::Error> {
        let head = load(history, address.key(history, None)).await?;
        Ok(head.map(|head| Self { address, head }).filter(|part| part.next() > address.from))
    }

    /// Returns a piece, or `None` if its file is missing or unusable.
    pub(super) async fn piece<S: Source>(
        &self,
        history: &CostHistory<'_, S>,
        piece: Piece,
    ) -> Result<Option<Batch>, S::Error> {
        match self.head.pieces.get(&piece.name()) {
            Some(bytes) => Ok(Batch::decode(bytes.as_slice()).ok()),
            None => load(history, self.address.key(history, Some(piece))).await,
        }
    }

    /// Stores a new part. The head is written last, so a part that is found is usually complete.
    pub(super) async fn save<S: Source>(&self, history: &CostHistory<'_, S>) -> Result<(), S::Error> {
        let mut head = Head { pieces: BTreeMap::new(), ..self.head };
        let columns = (0..COST_RECORDS.columns.len()).map(Piece::Column);
        let pieces: Vec<Piece> = columns.chain((0..SUMMARIES.len()).map(Piece::Summary)).collect();
        for piece in pieces {
            match self.head.pieces.get(&piece.name()) {
                Some(bytes) if bytes.len() <= INLINE_BYTES_MAX => {
                    head.pieces.insert(piece.name(), bytes.clone());
                }
                Some(bytes) => save(history, self.address.key(history, Some(piece)), bytes).await?,
                None => {}
            }
        }
        save(history, self.address.key(history, None), &head.encode_to_vec()).await
    }

    /// Whether a piece would be stored. Old parts keep no large columns.
    pub(super) fn stores<S>(&self, history: &CostHistory<'_, S>, piece: Piece) -> bool {
        self.address.key(history, Some(piece)).is_some()
    }
}

async fn load<S: Source, M: Message + Default>(
    history: &CostHistory<'_, S>,
    key: Option<TotalsKey>,
) -> Result<Option<M>, S::Error> {
    let Some(key) = key else { return Ok(None) };
    let payload = history.source().load(key).await?.filter(|payload| payload.starts_with(&*FORMAT));
    Ok(payload.and_then(|payload| M::decode(Bytes::from(payload).slice(FORMAT.len()..)).ok()))
}

async fn save<S: Source>(
    history: &CostHistory<'_, S>,
    key: Option<TotalsKey>,
    bytes: &[u8],
) -> Result<(), S::Error> {
    let Some(key) = key else { return Ok(()) };
    history.source().save(key, [FORMAT.as_slice(), bytes].concat()).await
}
