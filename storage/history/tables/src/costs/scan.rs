//! Plans a scan of `cost_records` part by part: a summary where the query allows one, otherwise the columns, and the
//! records themselves after the last part. A part that is missing or damaged is built.

use std::sync::Arc;

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{CostHistory, Source, TotalsError, first_position, round_down};

use super::builder::{PART_ROWS, PART_TEXT_BYTES, PartBuilder, call_ids};
use super::part::{ColumnSource, Content, Head, PartFile, day_end};
use super::row::{CALL_ID, COST_RECORDS, CostRow};
use super::summary::{COUNT_COLUMN, SUMMARIES};
use super::unit::{CostUnit, Damaged, Input, Projection};
use crate::protocol::Scan;
use crate::{Batch, BatchBuilder, Malformed};

impl From<Malformed> for TotalsError {
    fn from(_: Malformed) -> Self {
        Self::Malformed
    }
}

pub struct CostScan {
    projection: Arc<Projection>,
    summary: Option<usize>,
    from: TimestampMs,
    to: TimestampMs,
    next: CostPosition,
    /// Up to here the scan reads records instead of parts.
    records_until: CostPosition,
    /// The last part that could not be read.
    damaged: Option<CostPosition>,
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
        let to = TimestampMs(scan.to_ms).min(history.now().plus_ms(1));
        let next = first_position(round_down(from, DAY_MS));
        let projection = Projection {
            columns,
            positions,
            only_principal,
            since: TimestampMs(0),
            newest: history.newest(),
        };
        Ok(Self {
            projection: Arc::new(projection),
            summary,
            from,
            to,
            next,
            records_until: next,
            damaged: None,
        })
    }

    /// Returns no row before `since`, not even among those outside the period.
    pub fn since(mut self, since: TimestampMs) -> Self {
        Arc::make_mut(&mut self.projection).since = since;
        self.from = self.from.max(since);
        self.next = first_position(round_down(self.from, DAY_MS));
        self
    }

    /// Goes back to a damaged part, which is built again. The units that were planned after it must be dropped.
    /// Errors: it has just been built.
    pub fn rebuild(&mut self, Damaged(from): Damaged) -> Result<(), TotalsError> {
        (self.next, self.records_until) = (from, from);
        if self.damaged.replace(from) == Some(from) { Err(TotalsError::Malformed) } else { Ok(()) }
    }

    /// Returns the next unit, and `None` at the end. After an error the call can be repeated.
    pub async fn plan<S: ColumnSource>(
        &mut self,
        history: &CostHistory<'_, S>,
    ) -> Result<Option<CostUnit>, S::Error> {
        let from = self.next;
        if from.at.max(self.from) >= self.to {
            return Ok(None);
        }
        // A purge expires records in the middle of a day, whose parts can then be neither used nor built.
        if history.expired_since(from.at).is_some() {
            self.records_until = first_position(day_end(from.at));
        }
        let (input, is_expensive) = if from < self.records_until {
            (Input::Rows(self.read_records(history).await?), true)
        } else {
            self.plan_part(history).await?
        };
        Ok(Some(CostUnit { projection: self.projection.clone(), from, input, is_expensive }))
    }

    /// Also returns whether it may have read records.
    async fn plan_part<S: ColumnSource>(
        &mut self,
        history: &CostHistory<'_, S>,
    ) -> Result<(Input, bool), S::Error> {
        let from = self.next;
        let stored = self.open(history).filter(|_| self.damaged != Some(from));
        let mut is_expensive = stored.is_none();
        let (content, file) = match stored {
            Some(stored) => stored,
            None => {
                let mut builder = PartBuilder::new(from);
                builder.fill(history).await?;
                let [summaries, columns] = builder.finish(history).await?;
                if self.needs_columns(&columns.head) {
                    (Content::Columns, columns)
                } else {
                    (Content::Summaries, summaries)
                }
            }
        };
        let (head, needs_ids) = (file.head, self.projection.positions.contains(&CALL_ID));
        let end = if head.is_open { first_position(day_end(from.at)) } else { head.next() };
        let (input, next) = match (content, self.summary_for(&head)) {
            _ if self.is_outside(&head) => (Input::Rows(Batch::default()), head.next()),
            (Content::Summaries, Some(position)) => (Input::Summary(file, position), head.next()),
            (Content::Columns, _) if !needs_ids => (Input::Columns(file, None), head.next()),
            (Content::Columns, _) if head.last_index <= history.newest().0 => {
                is_expensive = true;
                (Input::Columns(file, Some(call_ids(history, from, head).await?)), head.next())
            }
            // Too old for columns, or too new for call ids.
            _ => (Input::Rows(Batch::default()), from),
        };
        (self.next, self.records_until) = (next, end);
        Ok((input, is_expensive))
    }

    /// Opens the most useful file of the next part. Returns `None` if building the part would give a better one.
    fn open<S: ColumnSource>(&self, history: &CostHistory<'_, S>) -> Option<(Content, PartFile)> {
        let open = |content| Some((content, PartFile::open(history, self.next, content)?));
        let summaries = || {
            open(Content::Summaries).filter(|(_, file)| {
                !self.needs_columns(&file.head) || Content::Columns.key(history, self.next).is_none()
            })
        };
        match self.summary {
            Some(_) => summaries().or_else(|| open(Content::Columns)),
            None => open(Content::Columns).or_else(summaries),
        }
    }

    fn is_outside(&self, head: &Head) -> bool {
        head.rows == 0 || head.last_ms < self.from.0 || head.first_ms >= self.to.0
    }

    fn summary_for(&self, head: &Head) -> Option<usize> {
        self.summary.filter(|_| {
            self.from.0 <= head.first_ms && head.last_ms < self.to.0 && self.projection.allows_all(head)
        })
    }

    fn needs_columns(&self, head: &Head) -> bool {
        !self.is_outside(head) && self.summary_for(head).is_none()
    }

    /// Reads the next records, as many as one part holds.
    async fn read_records<S: Source>(&mut self, history: &CostHistory<'_, S>) -> Result<Batch, S::Error> {
        let mut rows = BatchBuilder::new(&self.projection.positions).map_err(TotalsError::from)?;
        let end = self.records_until.min(first_position(self.to));
        let mut scan = history.scan_between(self.next.max(first_position(self.from)), end);
        while let Some(records) = scan.page().await? {
            for record in records {
                let (position, original) = (CostPosition::of(&record), history.original(&record).await?);
                rows.push(&CostRow::new(record, original).map_err(TotalsError::from)?);
                if rows.rows() >= PART_ROWS || rows.text_bytes() >= PART_TEXT_BYTES {
                    self.next = position.following();
                    return Ok(rows.finish());
                }
            }
        }
        self.next = end;
        Ok(rows.finish())
    }
}
