//! Reads what a scan needs of one part. Units are independent, so several threads can read them at once.

use std::sync::Arc;

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::time::TimestampMs;

use super::part::{Head, PartFile};
use super::row::{CALL_ID, ID, record_id};
use super::summary::{COUNT_COLUMN, SUMMARIES};
use crate::{Batch, Malformed, TIME_COLUMN, Vector};

/// What all units of a scan return.
#[derive(Clone)]
pub(super) struct Projection {
    /// With `user_id` at the end if the rows are restricted to a principal.
    pub(super) columns: Vec<String>,
    /// The positions of those columns in the table, without [`COUNT_COLUMN`].
    pub(super) positions: Vec<usize>,
    pub(super) only_principal: Option<String>,
    /// No earlier record is returned, and none of a later event.
    pub(super) since: TimestampMs,
    pub(super) newest: AuditIndex,
}

pub(super) enum Input {
    /// Rows with the projection's positions.
    Rows(Batch),
    Summary(PartFile, usize),
    /// With the call ids, if they are needed.
    Columns(PartFile, Option<Vector>),
}

pub struct CostUnit {
    pub(super) projection: Arc<Projection>,
    pub(super) from: CostPosition,
    pub(super) input: Input,
    /// Whether records were read to plan it. Planning more units before they are needed may then waste much work.
    pub is_expensive: bool,
}

/// A part that could not be read. See [`super::CostScan::rebuild`].
#[derive(Debug)]
pub struct Damaged(pub(super) CostPosition);

impl CostUnit {
    /// Returns the rows, which may be none and may include rows outside the period. It blocks.
    pub fn read(self) -> Result<Batch, Damaged> {
        self.projection.read(self.input).map_err(|Malformed| Damaged(self.from))
    }
}

impl Projection {
    pub(super) fn allows_all(&self, head: &Head) -> bool {
        self.since.0 <= head.first_ms && head.last_index <= self.newest.0
    }

    fn read(&self, input: Input) -> Result<Batch, Malformed> {
        let batch = match input {
            Input::Rows(rows) => self.with_counts(rows),
            Input::Summary(file, position) => self.summary(&file, position).ok_or(Malformed)?,
            Input::Columns(file, call_ids) => self.with_counts(self.rows(&file, call_ids.as_ref())?),
        };
        match &self.only_principal {
            _ if batch.rows == 0 => Ok(Batch::default()),
            Some(principal) => batch.keep_rows_with(principal),
            None => Ok(batch),
        }
    }

    fn rows(&self, file: &PartFile, call_ids: Option<&Vector>) -> Result<Batch, Malformed> {
        let vectors = self.positions.iter().map(|position| match *position {
            ID => {
                let ids = file.positions(0..file.rows())?.into_iter().map(record_id).collect();
                Ok(Vector::from_codes(0, &Vec::from_iter(1..=u64::from(file.head.rows)), ids))
            }
            CALL_ID => call_ids.cloned().ok_or(Malformed),
            position => file.column(position),
        });
        let batch = Batch { rows: file.head.rows.into(), vectors: vectors.collect::<Result<_, _>>()? };
        if self.allows_all(&file.head) {
            return Ok(batch);
        }
        let places = file.positions(0..file.rows())?.into_iter();
        batch
            .filter(&Vec::from_iter(places.map(|place| self.since <= place.at && place.index <= self.newest)))
    }

    fn summary(&self, file: &PartFile, position: usize) -> Option<Batch> {
        let (layout, summary) = (SUMMARIES.get(position)?, file.piece::<Batch>(position).ok()?);
        let vectors = self.columns.iter().map(|column| match column.as_str() {
            TIME_COLUMN => Some(Vector::constant(file.head.first_ms.into())),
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
}
