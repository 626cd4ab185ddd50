//! A running query. Whoever takes its rows also drives it: the engine's requests for table rows are answered meanwhile.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use only1mcp_tables::protocol::{self, Event, FromEngine, NextBatch, ResultColumn, ResultRow, Start};
use prost::Message;
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _};
use tokio::time::Instant;

use super::access::{Access, describe};
use super::error::SqlError;
use super::port::{EngineExit, EngineProcess};
use super::slots::Slot;
use super::source::TableScan;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::progress::Progress;

pub(super) const PROTOCOL_ERROR: AdminError =
    AdminError::Internal { detail: "the SQL engine sent an invalid message" };

pub(crate) struct Query {
    pub(crate) tenant: TenantId,
    pub(crate) text: String,
    pub(crate) parameters: BTreeMap<String, String>,
    /// 0 for the default.
    pub(crate) time_limit_ms: u64,
}

/// Whether a caller who may view only their own costs gets those rows of `cost_records`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum OwnCosts {
    Allowed,
    Refused,
}

/// A query whose result has begun. Dropping it ends its process.
pub(crate) struct RunningQuery {
    pub(crate) columns: Vec<ResultColumn>,
    /// The state that all tables show.
    pub(crate) view: View,
    pub(super) deadline: Instant,
    pub(super) limit_ms: u64,
    pub(super) access: Access,
    pub(super) progress: Progress,
    core: Arc<Core>,
    process: EngineProcess,
    scans: BTreeMap<u32, TableScan>,
    rows: u64,
    bytes: u64,
    _slot: Slot,
}

/// What the engine reports about the result.
enum Output {
    Header(Vec<ResultColumn>),
    Rows(Vec<ResultRow>),
    Done,
}

impl RunningQuery {
    /// Runs a query with the permissions of the caller, until its columns are known. `CostViewOwn` does not open
    /// `cost_records`, so a report cannot shrink unnoticed when its principal loses `CostView`.
    pub(crate) async fn start(core: Arc<Core>, call: AdminCall, query: Query) -> Result<Self, AdminError> {
        Self::start_with(core, call, query, OwnCosts::Refused).await
    }

    pub(super) async fn start_with(
        core: Arc<Core>,
        call: AdminCall,
        query: Query,
        own_costs: OwnCosts,
    ) -> Result<Self, AdminError> {
        let Query { tenant, text, parameters, time_limit_ms } = query;
        let limit_ms = if time_limit_ms == 0 { limits::SQL_TIME_MS_DEFAULT } else { time_limit_ms };
        if limit_ms > limits::SQL_TIME_MS_MAX {
            return Err(AdminError::invalid("time_limit_ms", format!("at most {}", limits::SQL_TIME_MS_MAX)));
        }
        let bytes =
            text.len() + parameters.iter().map(|(name, value)| name.len() + value.len()).sum::<usize>();
        if bytes > limits::SQL_QUERY_BYTES_MAX {
            return Err(
                SqlError::too_large("bytes of text and parameters", limits::SQL_QUERY_BYTES_MAX).into()
            );
        }
        let deadline = Instant::now() + Duration::from_millis(limit_ms);
        let (view, caller_tenant) = (core.view(&call, None).await?, call.identity.tenant.clone());
        let mut access = Access::new(&core, &view, call, tenant, describe(&text, &parameters))?;
        if own_costs == OwnCosts::Allowed {
            access.allow_own_costs(&core, &view);
        }
        let slot = core.watched.queue(deadline, core.ports.sql_slots.acquire(&caller_tenant)).await;
        let slot = slot.ok_or(SqlError::Busy { limit_ms })?;
        let process = start_process(&core, limit_ms)?;
        let start = Start { query: text, parameters, now_ms: view.now.0.max(view.state.log_time.0) };
        let (columns, scans) = Default::default();
        let mut running = Self {
            columns,
            view,
            deadline,
            limit_ms,
            core,
            access,
            progress: Progress::current(),
            process,
            scans,
            rows: 0,
            bytes: 0,
            _slot: slot,
        };
        let first = running.next_output(Some(start)).await;
        running.access.record_end(&running.core)?;
        let Output::Header(columns) = first? else { return Err(PROTOCOL_ERROR) };
        running.columns = columns;
        Ok(running)
    }

    /// Returns the next rows of the result, and `None` at its end. It must not be called after that, or after an error.
    pub(crate) async fn next_rows(&mut self) -> Result<Option<Vec<ResultRow>>, AdminError> {
        let rows = match self.next_output(None).await? {
            Output::Rows(rows) => rows,
            Output::Done => return Ok(None),
            Output::Header(_) => return Err(PROTOCOL_ERROR),
        };
        self.rows += rows.len() as u64;
        self.bytes += rows.iter().map(|row| row.bytes() as u64).sum::<u64>();
        for (what, size, max) in [
            ("rows in its result", self.rows, limits::SQL_RESULT_ROWS_MAX),
            ("bytes in its result", self.bytes, limits::SQL_RESULT_BYTES_MAX),
        ] {
            if size > max {
                return Err(SqlError::TooLarge { what, max }.into());
            }
        }
        Ok(Some(rows))
    }

    async fn next_output(&mut self, start: Option<Start>) -> Result<Output, AdminError> {
        let (deadline, limit_ms) = (self.deadline, self.limit_ms);
        let progress = self.progress.clone();
        let served = progress.scope(Box::pin(self.serve(start)));
        progress.timeout_at(deadline, served).await.ok_or(SqlError::Timeout { limit_ms })?
    }

    /// Answers the engine until it reports something about the result.
    async fn serve(&mut self, start: Option<Start>) -> Result<Output, AdminError> {
        if let Some(start) = start {
            self.begin(&protocol::frame(&start)).await?;
        }
        loop {
            match self.receive().await? {
                Event::Open(scan) => {
                    if self.scans.len() >= limits::SQL_SCANS_MAX {
                        return Err(SqlError::too_large("table scans at once", limits::SQL_SCANS_MAX).into());
                    }
                    self.scans
                        .insert(scan.id, TableScan::open(&self.core, &self.view, &mut self.access, scan)?);
                }
                Event::Next(id) => self.send_batch(id).await?,
                Event::Close(id) => drop(self.scans.remove(&id)),
                Event::Header(header) => return Ok(Output::Header(header.columns)),
                Event::Rows(rows) => return Ok(Output::Rows(rows.rows)),
                Event::Done(()) => return Ok(Output::Done),
                Event::Failed(failure) => return Err(SqlError::from(failure).into()),
            }
        }
    }

    /// Sends the query. A process that was started ahead may have been killed a moment ago, so one that is killed before
    /// it responds is replaced once.
    async fn begin(&mut self, start: &[u8]) -> Result<(), AdminError> {
        let EngineProcess { input, output, exit } = &mut self.process;
        if input.write_all(start).await.is_ok()
            && output.fill_buf().await.is_ok_and(|bytes| !bytes.is_empty())
        {
            return Ok(());
        }
        match exit.await {
            EngineExit::Killed => self.process = start_process(&self.core, self.limit_ms)?,
            exit => return Err(SqlError::of_exit(exit, self.limit_ms).into()),
        }
        self.send(start.to_vec()).await
    }

    async fn send_batch(&mut self, id: u32) -> Result<(), AdminError> {
        let mut scan = self.scans.remove(&id).ok_or(PROTOCOL_ERROR)?;
        let batch = scan.next(&self.core, &self.view, &self.access).await?;
        let has_ended = batch.is_none();
        let frame = protocol::frame(&NextBatch { batch });
        self.send(frame).await?;
        if !has_ended {
            self.scans.insert(id, scan);
        }
        Ok(())
    }

    async fn send(&mut self, frame: Vec<u8>) -> Result<(), AdminError> {
        match self.process.input.write_all(&frame).await {
            Ok(()) => Ok(()),
            Err(_) => Err(self.ended().await),
        }
    }

    async fn receive(&mut self) -> Result<Event, AdminError> {
        let Ok(length) = self.process.output.read_u32_le().await else { return Err(self.ended().await) };
        if length as usize > protocol::MESSAGE_BYTES_MAX {
            return Err(PROTOCOL_ERROR);
        }
        let mut bytes = vec![0; length as usize];
        if self.process.output.read_exact(&mut bytes).await.is_err() {
            return Err(self.ended().await);
        }
        FromEngine::decode(bytes.as_slice()).ok().and_then(|message| message.event).ok_or(PROTOCOL_ERROR)
    }

    /// Returns why the process closed its pipes.
    async fn ended(&mut self) -> AdminError {
        SqlError::of_exit(self.process.exit.as_mut().await, self.limit_ms).into()
    }
}

fn start_process(core: &Core, limit_ms: u64) -> Result<EngineProcess, SqlError> {
    let engine = core.ports.sql.as_ref().ok_or(SqlError::NotBuilt)?;
    engine.start(Duration::from_millis(limit_ms)).map_err(|error| match error.kind() {
        std::io::ErrorKind::OutOfMemory => SqlError::NodeMemoryLow,
        _ => SqlError::Failed(format!("cannot start a process for the query: {error}")),
    })
}
