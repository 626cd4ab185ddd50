//! Reads `cost_records` part by part: from a summary where the query allows one, otherwise from the columns, and from
//! the records themselves for the last minutes and for parts that are not stored yet.

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{CostHistory, DAY_MS, HOUR_MS, Source, TotalsError, first_position, round_down};

use super::part::{Address, Extent, Part, Piece};
use super::row::{COST_RECORDS, CostRow};
use super::summary::{COUNT_COLUMN, SUMMARIES};
use crate::batch::{Batch, BatchBuilder, Malformed, Vector};
use crate::protocol::Scan;
use crate::schema::TIME_COLUMN;

/// A part ends at either bound. They limit the memory that building one takes.
const PART_ROWS: u64 = 100_000;
const PART_TEXT_BYTES: usize = 16 << 20;

impl From<Malformed> for TotalsError {
    fn from(_: Malformed) -> Self {
        Self::Malformed
    }
}

pub struct CostScan {
    /// With `user_id` at the end if the rows are restricted to a principal.
    columns: Vec<String>,
    /// The positions of those columns in the table, without [`COUNT_COLUMN`].
    positions: Vec<usize>,
    summary: Option<usize>,
    only_principal: Option<String>,
    from: TimestampMs,
    to: TimestampMs,
    next: CostPosition,
    part_rows: u64,
    /// Earlier rows are read from the records, because their parts include rows that must not be returned.
    parts_from: TimestampMs,
}

/// Rows that were read from the records.
struct Decoded {
    rows: BatchBuilder<CostRow>,
    times: (TimestampMs, TimestampMs),
    next: CostPosition,
}

impl CostScan {
    /// Starts a scan. With `only_principal`, a value of `user_id`, nothing about other principals is returned.
    /// Errors: the scan names an unknown column.
    pub fn new<S: Source>(
        history: &CostHistory<'_, S>,
        scan: &Scan,
        only_principal: Option<String>,
    ) -> Result<Self, Malformed> {
        let mut columns = scan.columns.clone();
        columns.extend(only_principal.is_some().then(|| "user_id".to_owned()));
        let stored = columns.iter().filter(|column| *column != COUNT_COLUMN);
        let positions =
            stored.map(|column| COST_RECORDS.position(column).ok_or(Malformed)).collect::<Result<_, _>>()?;
        let summary = SUMMARIES.iter().position(|summary| scan.allows_summaries && summary.covers(&columns));
        let from = history.expired_since(TimestampMs(scan.from_ms)).unwrap_or(TimestampMs(scan.from_ms));
        let now = history.now();
        let start = round_down(from, if from < round_down(now, DAY_MS) { DAY_MS } else { HOUR_MS });
        let to = TimestampMs(scan.to_ms).min(now.plus_ms(1));
        let next = first_position(if from < to { start } else { to });
        Ok(Self {
            columns,
            positions,
            summary,
            only_principal,
            from,
            to,
            next,
            part_rows: PART_ROWS,
            parts_from: TimestampMs(0),
        })
    }

    /// Returns no row before `since`, not even among those outside the period.
    pub fn since(self, since: TimestampMs) -> Self {
        if since <= self.next.at {
            return self;
        }
        Self { next: first_position(since), parts_from: round_down(since, DAY_MS).plus_ms(DAY_MS), ..self }
    }

    /// Sets the number of rows at which a part ends. It must be the same for all scans of one store.
    pub fn with_part_rows(self, part_rows: u64) -> Self {
        Self { part_rows, ..self }
    }

    /// Returns the rows of the next part, which may be none, and `None` at the end. It may include rows outside the
    /// period. After an error the call can be repeated.
    pub async fn next<S: Source>(&mut self, history: &CostHistory<'_, S>) -> Result<Option<Batch>, S::Error> {
        if self.next.at >= self.to {
            return Ok(None);
        }
        let uses_parts = self.next.at >= self.parts_from;
        let extent = Extent::of(self.next.at, history.now()).filter(|_| uses_parts);
        let (batch, next) = if let Some(extent) = extent {
            self.read_part(history, Address { from: self.next, extent }).await?
        } else {
            let to = if uses_parts { self.to } else { self.to.min(self.parts_from) };
            let Decoded { rows, next, .. } = self.decode(history, &self.positions, to).await?;
            (self.with_counts(rows.finish()), next)
        };
        self.next = next;
        match &self.only_principal {
            Some(principal) if batch.rows > 0 => {
                Ok(Some(batch.keep_rows_with(principal).map_err(TotalsError::from)?))
            }
            _ if batch.rows == 0 => Ok(Some(Batch::default())),
            _ => Ok(Some(batch)),
        }
    }

    async fn read_part<S: Source>(
        &self,
        history: &CostHistory<'_, S>,
        address: Address,
    ) -> Result<(Batch, CostPosition), S::Error> {
        let mut is_worth_saving = true;
        if let Some(part) = Part::load(history, address).await? {
            match self.select(history, &part).await? {
                Ok(batch) => return Ok((batch, part.next())),
                Err(missing) => is_worth_saving = part.stores(history, missing),
            }
        }
        let part = self.build(history, address).await?;
        if is_worth_saving {
            part.save(history).await?;
        }
        let batch = self.select(history, &part).await?.map_err(|_| TotalsError::Malformed)?;
        Ok((batch, part.next()))
    }

    /// Returns the scan's columns of a part, or a piece that is missing.
    async fn select<S: Source>(
        &self,
        history: &CostHistory<'_, S>,
        part: &Part,
    ) -> Result<Result<Batch, Piece>, S::Error> {
        let (first, last) = part.times();
        if part.rows() == 0 || last < self.from || first >= self.to {
            return Ok(Ok(Batch::default()));
        }
        if let Some(position) = self.summary.filter(|_| self.from <= first && last < self.to) {
            let piece = Piece::Summary(position);
            let summary = part.piece(history, piece).await?;
            return Ok(summary.and_then(|summary| self.project(position, &summary, first)).ok_or(piece));
        }
        let mut batch = Batch { rows: part.rows(), vectors: Vec::new() };
        for position in &self.positions {
            let piece = Piece::Column(*position);
            let Some(column) = part.piece(history, piece).await?.filter(|column| column.rows == batch.rows)
            else {
                return Ok(Err(piece));
            };
            batch.vectors.extend(column.vectors);
        }
        Ok(Ok(self.with_counts(batch)))
    }

    /// Returns the scan's columns of the summary at `position`.
    fn project(&self, position: usize, summary: &Batch, at: TimestampMs) -> Option<Batch> {
        let layout = SUMMARIES.get(position)?;
        let vectors = self.columns.iter().map(|column| match column.as_str() {
            TIME_COLUMN => Some(Vector::constant(at.0.into())),
            name => summary.vectors.get(layout.columns().position(|own| own == name)?).cloned(),
        });
        Some(Batch { rows: summary.rows, vectors: vectors.collect::<Option<_>>()? })
    }

    /// Inserts [`COUNT_COLUMN`] into a batch of single records, if the scan has it.
    fn with_counts(&self, batch: Batch) -> Batch {
        let mut stored = batch.vectors.into_iter();
        let vectors = self.columns.iter().filter_map(|column| match column.as_str() {
            COUNT_COLUMN => Some(Vector::constant(1)),
            _ => stored.next(),
        });
        Batch { rows: batch.rows, vectors: vectors.collect() }
    }

    /// Builds a part from the records. That of a day without records also covers the following days without any.
    async fn build<S: Source>(
        &self,
        history: &CostHistory<'_, S>,
        address: Address,
    ) -> Result<Part, S::Error> {
        let length_ms = address.extent.length_ms();
        let end = round_down(address.from.at, length_ms).plus_ms(length_ms);
        let all: Vec<usize> = (0..COST_RECORDS.columns.len()).collect();
        let Decoded { rows, times, mut next } = self.decode(history, &all, end).await?;
        if rows.rows() == 0 && address.extent == Extent::Day {
            next = first_position(history.next_day_with_records(end, history.now()).await?);
        }
        Ok(Part::new(address, rows, times, next).await?)
    }

    /// Reads the next records before `end`, as many as one part holds.
    async fn decode<S: Source>(
        &self,
        history: &CostHistory<'_, S>,
        positions: &[usize],
        end: TimestampMs,
    ) -> Result<Decoded, S::Error> {
        let mut rows = BatchBuilder::new(positions).map_err(TotalsError::from)?;
        let mut times = (end, self.next.at);
        let mut scan = history.scan_from(self.next, end);
        while let Some(records) = scan.page().await? {
            for record in records {
                let position = CostPosition::of(&record);
                times = (times.0.min(position.at), position.at);
                let original = history.original(&record).await?;
                rows.push(&CostRow::new(record, original).map_err(TotalsError::from)?);
                if rows.rows() >= self.part_rows || rows.text_bytes() >= PART_TEXT_BYTES {
                    return Ok(Decoded { rows, times, next: position.following() });
                }
            }
        }
        Ok(Decoded { rows, times, next: first_position(end) })
    }
}
