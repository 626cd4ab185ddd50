//! Runs one query from its text to its last row.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::Ordering;

use datafusion::arrow::array::RecordBatch;

use datafusion::error::{DataFusionError, Result};

use datafusion::physical_plan::execute_stream;
use futures_util::TryStreamExt as _;
use only1mcp_tables::protocol::{Cell, Event, Failure, FailureKind, ROWS_BYTES, ResultRow, Rows, Start};

use crate::cells::Cells;
use crate::channel::Channel;
use crate::{planner, prefetch, session, statement, summaries};

/// Reads a query from `input`, runs it, and writes its result or its failure to `output`. Sorts, joins and aggregations
/// may use `memory_bytes` together, and a row of the result may have `row_bytes_max`.
/// Errors: the node closed the pipes.
pub fn run(
    input: Box<dyn Read + Send>,
    output: Box<dyn Write + Send>,
    memory_bytes: usize,
    row_bytes_max: usize,
) -> io::Result<()> {
    let channel = Arc::new(Channel::new(input, output));
    let start = channel.start()?;
    let runtime = tokio::runtime::Builder::new_current_thread().build()?;
    let result = runtime.block_on(Box::pin(execute(&channel, &start, memory_bytes, row_bytes_max)));
    // Ends the scans that tasks still hold.
    drop(runtime);
    channel.send(result.map_or_else(Event::Failed, Event::Done))
}

async fn execute(
    channel: &Arc<Channel>,
    start: &Start,
    memory_bytes: usize,
    row_bytes_max: usize,
) -> Result<(), Failure> {
    let planning = async {
        let statement = statement::parse(&start.query, &start.parameters)?;
        let (header, plan) = planner::plan(&statement, start.now_ms, channel)?;
        let state = session::new(memory_bytes)?;
        let plan = summaries::rewrite(plan, &state, channel)?;
        Ok((header, state.create_physical_plan(&plan).await.or_else(planner::explain)?, state.task_ctx()))
    };
    let (header, plan, context) = planning.await.map_err(|error| failure(FailureKind::Invalid, &error))?;
    channel.may_prefetch.store(prefetch::suits(&plan), Ordering::Relaxed);
    let failed = |error| failure(FailureKind::Execution, &error);
    let mut batches = execute_stream(plan, context).map_err(failed)?;
    // The header follows the first batch, so that most failures come before any output.
    let mut next = batches.try_next().await.map_err(failed)?;
    channel.send(Event::Header(header)).map_err(|error| failed(error.into()))?;
    while let Some(batch) = next {
        if !send_rows(channel, &batch, row_bytes_max).map_err(failed)? {
            return Err(Failure { kind: FailureKind::RowTooLarge.into(), message: String::new() });
        }
        next = batches.try_next().await.map_err(failed)?;
    }
    Ok(())
}

/// Returns false at a row that is too large.
fn send_rows(channel: &Channel, batch: &RecordBatch, row_bytes_max: usize) -> Result<bool> {
    let columns: Vec<Cells<'_>> = batch.columns().iter().map(Cells::new).collect::<Result<_>>()?;
    let (mut rows, mut bytes) = (Vec::new(), 0);
    for position in 0..batch.num_rows() {
        let cells = columns.iter().map(|column| Ok(Cell { text: column.text(position)? }));
        let row = ResultRow { cells: cells.collect::<Result<_>>()? };
        if row.bytes() > row_bytes_max {
            return Ok(false);
        }
        bytes += prost::Message::encoded_len(&row) + 2;
        rows.push(row);
        if bytes >= ROWS_BYTES || position + 1 == batch.num_rows() {
            channel.send(Event::Rows(Rows { rows: std::mem::take(&mut rows) }))?;
            bytes = 0;
        }
    }
    Ok(true)
}

/// The longest message of an error. It may quote values of any size.
const MESSAGE_CHARS_MAX: usize = 1_500;

fn failure(kind: FailureKind, error: &DataFusionError) -> Failure {
    let (kind, message) = match error.find_root() {
        DataFusionError::ResourcesExhausted(message) => (FailureKind::Memory, message.clone()),
        DataFusionError::ArrowError(error, _) => (kind, error.to_string()),
        DataFusionError::NotImplemented(message) => {
            (FailureKind::Invalid, format!("not supported: {message}"))
        }
        root => (kind, root.message().into_owned()),
    };
    Failure { kind: kind.into(), message: message.chars().take(MESSAGE_CHARS_MAX).collect() }
}
