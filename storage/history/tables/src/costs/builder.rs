//! Builds a part from the records, or extends the last part of a day.

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{CostHistory, TotalsError, first_position};
use prost::Message as _;
use tokio::task::yield_now;

use super::packed::Packed;
use super::part::{ColumnSource, Content, Head, NUMBER_IN_EVENT, PartFile, day_end};
use super::row::{CALL_ID, CostRow, ID, TIME};
use super::summary::SUMMARIES;
use crate::{Row as _, Type, Value, Vector, VectorBuilder};

/// A part ends at either bound. They limit the memory that building one takes, and the work of extending it.
pub(super) const PART_ROWS: u64 = 65_536;
pub(super) const PART_TEXT_BYTES: usize = 16 << 20;

/// Builds or extends the part of `day` that begins at `from`, and moves `from` past it if it is complete.
/// Returns whether there is more to do.
pub async fn build_ahead<S: ColumnSource>(
    history: &CostHistory<'_, S>,
    day: TimestampMs,
    from: &mut CostPosition,
) -> Result<bool, S::Error> {
    if from.at >= day_end(day) {
        return Ok(false);
    }
    let columns = PartFile::open(history, *from, Content::Columns);
    let stored =
        PartFile::open(history, *from, Content::Summaries).map(|file| file.head).filter(
            |head| match &columns {
                Some(columns) => columns.head == *head,
                None => head.rows == 0 || Content::Columns.key(history, *from).is_none(),
            },
        );
    let head = match stored {
        Some(head) if !head.is_open => head,
        _ => {
            let mut builder =
                PartBuilder::resume(*from, columns).await.unwrap_or_else(|| PartBuilder::new(*from));
            builder.fill(history).await?;
            if stored != Some(builder.head) && is_worth_saving(history, &builder.head) {
                builder.finish(history).await?;
            }
            builder.head
        }
    };
    if !head.is_open {
        *from = head.next();
    }
    Ok(!head.is_open)
}

pub(super) struct PartBuilder {
    from: CostPosition,
    head: Head,
    /// The table's columns, and [`NUMBER_IN_EVENT`].
    columns: Vec<VectorBuilder>,
}

impl PartBuilder {
    pub(super) fn new(from: CostPosition) -> Self {
        Self {
            from,
            head: Head::new(from),
            columns: (0..=NUMBER_IN_EVENT).map(|_| VectorBuilder::default()).collect(),
        }
    }

    async fn resume(from: CostPosition, file: Option<PartFile>) -> Option<Self> {
        let (file, mut columns) = (file?, Vec::new());
        for position in 0..=NUMBER_IN_EVENT {
            columns.push(VectorBuilder::resume(&file.column(position).ok()?, file.rows()).ok()?);
            yield_now().await;
        }
        Some(Self { from, head: file.head, columns })
    }

    /// Adds the day's further records, as many as fit. A part without any also covers the following days without any.
    pub(super) async fn fill<S: ColumnSource>(
        &mut self,
        history: &CostHistory<'_, S>,
    ) -> Result<(), S::Error> {
        let (mut end, rows_max) = (day_end(self.from.at), PART_ROWS.min(history.bounds().part_records_max));
        let mut scan = history.scan_from(self.head.next(), end);
        while self.head.is_open
            && let Some(records) = scan.page().await?
        {
            for record in records {
                let original = history.original(&record).await?;
                self.push(record, original, rows_max)?;
                if !self.head.is_open {
                    break;
                }
            }
        }
        if self.head.is_open && end <= history.now() {
            if self.head.rows == 0 {
                end = history.next_day_with_records(end, history.now()).await?;
            }
            self.head.set_next(first_position(end));
            self.head.is_open = false;
        }
        Ok(())
    }

    fn push(
        &mut self,
        record: CostRecord,
        original: Option<CostRecord>,
        rows_max: u64,
    ) -> Result<(), TotalsError> {
        let (place, head) = (CostPosition::of(&record), &mut self.head);
        head.corrected_ms =
            original.iter().map(|original| original.log_time.0).chain(head.corrected_ms).min();
        let (row, mut text_bytes) = (CostRow::new(record, original)?, 0);
        for (position, column) in self.columns.iter_mut().enumerate() {
            column.push(match (position, CostRow::GETTERS.get(position)) {
                (ID, _) => place.index.0.into(),
                (CALL_ID, _) => Value::Null,
                (_, Some(get)) => get(&row),
                (_, None) => Value::Number(place.part.into()),
            });
            text_bytes += column.text_bytes();
        }
        if head.rows == 0 {
            head.first_ms = place.at.0;
        }
        (head.rows, head.last_ms, head.last_index) = (head.rows + 1, place.at.0, place.index.0);
        head.set_next(place.following());
        head.is_open = u64::from(head.rows) < rows_max && text_bytes < PART_TEXT_BYTES;
        Ok(())
    }

    /// Encodes and saves the part. Returns its summaries and its columns.
    /// It yields after each of them, because calls are served by the same threads. INVARIANT: P7
    pub(super) async fn finish<S: ColumnSource>(
        &self,
        history: &CostHistory<'_, S>,
    ) -> Result<[PartFile; 2], S::Error> {
        let [mut summaries, mut columns] = [(); 2].map(|()| vec![self.head.encode_to_vec()]);
        if self.head.rows > 0 {
            for summary in &SUMMARIES {
                summaries.push(summary.build(&self.columns)?.encode_to_vec());
                yield_now().await;
            }
            for (position, column) in self.columns.iter().enumerate() {
                columns.push(self.pack(position, column).encode_to_vec());
                yield_now().await;
            }
            save(history, self.from, &self.head, Content::Columns, &columns).await?;
        }
        save(history, self.from, &self.head, Content::Summaries, &summaries).await?;
        Ok([summaries, columns].map(|chunks| PartFile { head: self.head, chunks: Box::new(chunks) }))
    }

    fn pack(&self, position: usize, column: &VectorBuilder) -> Packed {
        let is_money = |position: usize| {
            CostRow::COLUMNS.get(position).is_some_and(|column| column.kind == Type::Numeric)
        };
        if matches!(position, ID | TIME) {
            return Packed::ascending(&column.numbers);
        }
        if !is_money(position) {
            return Packed::plain(Vector::encode(&column.numbers, column.dictionary()));
        }
        // The total often has only one component.
        let mut earlier = self.columns.iter().take(position).enumerate();
        let same =
            earlier.position(|(position, other)| is_money(position) && other.numbers == column.numbers);
        same.map_or_else(|| Packed::money(&column.numbers), Packed::copy_of)
    }
}

/// A few records are read as quickly as a file.
fn is_worth_saving<S: ColumnSource>(history: &CostHistory<'_, S>, head: &Head) -> bool {
    !head.is_open || u64::from(head.rows) >= history.bounds().hour_records_min
}

async fn save<S: ColumnSource>(
    history: &CostHistory<'_, S>,
    from: CostPosition,
    head: &Head,
    content: Content,
    chunks: &[Vec<u8>],
) -> Result<(), S::Error> {
    let Some(key) = content.key(history, from).filter(|_| is_worth_saving(history, head)) else {
        return Ok(());
    };
    history.source().save_chunks(key, chunks.to_vec()).await
}

/// Returns the call ids of the part that begins at `from`. All its records must be in the history.
pub(super) async fn call_ids<S: ColumnSource>(
    history: &CostHistory<'_, S>,
    from: CostPosition,
    head: Head,
) -> Result<Vector, S::Error> {
    let stored = PartFile::open(history, from, Content::CallIds).filter(|file| file.head.rows <= head.rows);
    let (mut ids, next) = match stored.and_then(|file| Some((file.column(0).ok()?, file.head))) {
        Some((ids, old)) if old.rows == head.rows => return Ok(ids),
        Some((ids, old)) => VectorBuilder::resume(&ids, old.rows as usize)
            .map_or((VectorBuilder::default(), from), |ids| (ids, old.next())),
        None => (VectorBuilder::default(), from),
    };
    let mut scan = history.scan_between(next, head.next());
    while let Some(records) = scan.page().await? {
        records.iter().for_each(|record| ids.push(record.call.map(|call| call.to_hex()).into()));
    }
    if ids.numbers.len() != head.rows as usize {
        return Err(TotalsError::Malformed.into());
    }
    let ids = ids.finish();
    let chunks = [head.encode_to_vec(), Packed::plain(ids.clone()).encode_to_vec()];
    save(history, from, &head, Content::CallIds, &chunks).await?;
    Ok(ids)
}
