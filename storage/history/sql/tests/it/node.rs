//! The node's side of a query: it answers the engine's scans from sample data, with the real scan of `cost_records`.

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::sync::atomic::{AtomicUsize, Ordering};

use only1mcp_domain::State;
use only1mcp_domain::audit::EventKind;
use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, Digest, TenantId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_tables::costs::{ChunkedFile, ColumnSource, CostScan};
use only1mcp_tables::protocol::{Event, Failure, FromEngine, NextBatch, Scan, Start, frame};
use only1mcp_tables::{AuditRow, Batch, BatchBuilder, CallRow, Row, Type};
use only1mcp_totals::{Bounds, CostHistory, Source, TotalsError, TotalsKey};
use parking_lot::Mutex;
use prost::Message as _;

use crate::sample::{self, NOW_MS};

pub const MEMORY_BYTES: usize = 32 << 20;
pub const ROW_BYTES_MAX: usize = 1 << 20;

pub struct Node {
    pub state: State,
    pub records: Vec<CostRecord>,
    pub files: Mutex<BTreeMap<TotalsKey, Vec<Vec<u8>>>>,
    pub records_read: AtomicUsize,
    pub uses_summaries: bool,
    pub only_principal: Option<String>,
    pub since: TimestampMs,
    pub part_rows: u64,
}

#[derive(Debug, Default)]
pub struct Answer {
    pub columns: Vec<(String, Type)>,
    pub rows: Vec<Vec<Option<String>>>,
    pub scans: Vec<Scan>,
    /// What the engine received.
    pub batches: Vec<Batch>,
}

impl Answer {
    /// Returns each row as its values separated by `|`.
    pub fn lines(&self) -> Vec<String> {
        let line = |row: &Vec<Option<String>>| {
            row.iter().map(|text| text.as_deref().unwrap_or("NULL")).collect::<Vec<_>>().join("|")
        };
        self.rows.iter().map(line).collect()
    }

    pub fn sorted_lines(&self) -> Vec<String> {
        let mut lines = self.lines();
        lines.sort();
        lines
    }

    pub fn rows_received(&self) -> u64 {
        self.batches.iter().map(|batch| batch.rows).sum()
    }
}

impl Source for Node {
    type Error = TotalsError;

    async fn records(
        &self,
        _: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, TotalsError> {
        let following =
            &self.records[self.records.partition_point(|record| CostPosition::of(record) < from)..];
        let found: Vec<_> =
            following.iter().take_while(|record| record.log_time < to).take(limit).cloned().collect();
        self.records_read.fetch_add(found.len(), Ordering::Relaxed);
        Ok(found)
    }

    async fn load(&self, _: TotalsKey) -> Result<Option<Vec<u8>>, TotalsError> {
        Ok(None)
    }

    async fn save(&self, _: TotalsKey, _: Vec<u8>) -> Result<(), TotalsError> {
        Ok(())
    }
}

impl ColumnSource for Node {
    fn open(&self, key: TotalsKey) -> Option<Box<dyn ChunkedFile>> {
        Some(Box::new(self.files.lock().get(&key)?.clone()))
    }

    async fn save_chunks(&self, key: TotalsKey, chunks: Vec<Vec<u8>>) -> Result<(), TotalsError> {
        self.files.lock().insert(key, chunks);
        Ok(())
    }
}

pub fn block_on<T>(future: impl Future<Output = T>) -> T {
    tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(future)
}

impl Node {
    pub fn new(records: u64) -> Self {
        let mut state = State { log_time: TimestampMs(NOW_MS), ..State::default() };
        state.chain.index = AuditIndex(records);
        let (files, records_read) = Default::default();
        let records = sample::costs(records);
        Self {
            state,
            records,
            files,
            records_read,
            uses_summaries: true,
            only_principal: None,
            since: TimestampMs(0),
            part_rows: 1_000,
        }
    }

    pub fn query(&self, query: &str) -> Answer {
        let parameters = [("project_id", "alpha"), ("user_id", "ann")];
        self.try_query(query, &parameters).unwrap_or_else(|failure| panic!("{query}: {failure:?}"))
    }

    pub fn try_query(&self, query: &str, parameters: &[(&str, &str)]) -> Result<Answer, Failure> {
        let ((input, mut to_engine), (mut from_engine, output)) =
            (std::io::pipe().unwrap(), std::io::pipe().unwrap());
        let engine =
            move || only1mcp_sql::run(Box::new(input), Box::new(output), MEMORY_BYTES, ROW_BYTES_MAX);
        std::thread::Builder::new().stack_size(32 << 20).spawn(engine).unwrap();
        let parameters =
            parameters.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        to_engine
            .write_all(&frame(&Start { query: query.into(), parameters, now_ms: self.state.log_time.0 }))
            .unwrap();
        let (mut answer, mut scans) = (Answer::default(), BTreeMap::new());
        loop {
            let mut length = [0; 4];
            from_engine.read_exact(&mut length).unwrap();
            let mut bytes = vec![0; u32::from_le_bytes(length) as usize];
            from_engine.read_exact(&mut bytes).unwrap();
            match FromEngine::decode(bytes.as_slice()).unwrap().event.unwrap() {
                Event::Open(scan) => {
                    scans.insert(scan.id, self.scan(&scan).into_iter());
                    answer.scans.push(scan);
                }
                Event::Next(id) => {
                    let batch = scans.get_mut(&id).unwrap().find(|batch| batch.rows > 0);
                    answer.batches.extend(batch.clone());
                    to_engine.write_all(&frame(&NextBatch { batch })).unwrap();
                }
                Event::Close(id) => drop(scans.remove(&id)),
                Event::Header(header) => {
                    answer.columns =
                        header.columns.iter().map(|column| (column.name.clone(), column.kind())).collect();
                }
                Event::Rows(rows) => answer.rows.extend(
                    rows.rows.into_iter().map(|row| row.cells.into_iter().map(|cell| cell.text).collect()),
                ),
                Event::Done(()) => return Ok(answer),
                Event::Failed(failure) => return Err(failure),
            }
        }
    }

    fn scan(&self, scan: &Scan) -> Vec<Batch> {
        let events =
            |kind| self.records.iter().filter_map(move |record| sample::event(record, kind)).zip(1..);
        match scan.table.as_str() {
            "cost_records" => self.scan_costs(scan),
            "grants" => vec![batch(scan, sample::grants())],
            "calls" => vec![batch(
                scan,
                events(EventKind::AccessGranted).map(|(event, id)| CallRow::admitted(id, &event)),
            )],
            "audit_log" => [EventKind::AccessGranted, EventKind::DataAccess]
                .map(|kind| {
                    batch(
                        scan,
                        events(kind).map(|(event, index)| AuditRow { index, hash: Digest([7; 32]), event }),
                    )
                })
                .into(),
            _ => Vec::new(),
        }
    }

    pub fn history<'a>(&'a self, tenant: &'a TenantId) -> CostHistory<'a, Self> {
        let bounds = Bounds { part_records_max: self.part_rows, hour_records_min: 1, ..Bounds::default() };
        CostHistory::new(self, &self.state, tenant).with_bounds(bounds)
    }

    fn scan_costs(&self, scan: &Scan) -> Vec<Batch> {
        let tenant = sample::tenant();
        let history = self.history(&tenant);
        let scan = Scan { allows_summaries: scan.allows_summaries && self.uses_summaries, ..scan.clone() };
        let scan = CostScan::new(&history, &scan, self.only_principal.clone()).unwrap();
        let (mut scan, mut batches) = (scan.since(self.since), Vec::new());
        while let Some(unit) = block_on(scan.plan(&history)).unwrap() {
            match unit.read() {
                Ok(batch) => batches.push(batch),
                Err(damaged) => scan.rebuild(damaged).unwrap(),
            }
        }
        batches
    }
}

fn batch<R: Row>(scan: &Scan, rows: impl IntoIterator<Item = R>) -> Batch {
    let table = only1mcp_tables::table(&scan.table).unwrap();
    let columns: Vec<usize> = scan.columns.iter().map(|column| table.position(column).unwrap()).collect();
    let mut batch = BatchBuilder::new(&columns).unwrap();
    rows.into_iter().for_each(|row| batch.push(&row));
    batch.finish()
}
