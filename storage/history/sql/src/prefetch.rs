//! Fetches and converts a scan's next batches on a second thread while the first runs the plan. The plan sees the same
//! batches in the same order, so no result depends on it.

#![expect(
    clippy::disallowed_types,
    reason = "after a panic, poisoning makes the scan fail instead of ending early"
)]

use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex};
use std::thread::{Builder, JoinHandle};

use datafusion::arrow::array::RecordBatch;
use datafusion::common::internal_datafusion_err;
use datafusion::error::Result;
use datafusion::physical_plan::ExecutionPlan;
use datafusion::physical_plan::aggregates::AggregateExec;
use datafusion::physical_plan::sorts::sort::SortExec;
use datafusion::physical_plan::streaming::StreamingTableExec;

use crate::channel::Channel;

/// Nothing is fetched ahead of a larger batch, because it would take memory from the query.
const SMALL_BATCH_BYTES: usize = 8 << 20;
const STACK_BYTES: usize = 1 << 20;

/// Whether every scan feeds a sort or an aggregation, which reads all of it without a pause. In other plans a prefetched
/// batch could be one that a LIMIT does not need, or wait for a slow caller while its data is erased.
pub(crate) fn suits(plan: &Arc<dyn ExecutionPlan>) -> bool {
    drains_scans(plan, false)
}

fn drains_scans(plan: &Arc<dyn ExecutionPlan>, is_drained: bool) -> bool {
    if let Some(scan) = plan.downcast_ref::<StreamingTableExec>() {
        return is_drained && scan.limit().is_none();
    }
    let drains = match plan.downcast_ref::<AggregateExec>() {
        Some(aggregate) => !aggregate.aggr_expr().is_empty() || aggregate.limit_options().is_none(),
        None => plan.is::<SortExec>() || is_drained && plan.fetch().is_none(),
    };
    plan.children().into_iter().all(|child| drains_scans(child, drains))
}

/// Returns the next batch. At the end it keeps returning `None`.
type Source = Mutex<dyn FnMut() -> Result<Option<RecordBatch>> + Send>;

pub(crate) struct Prefetch {
    channel: Arc<Channel>,
    source: Arc<Source>,
    thread: Option<(Receiver<Result<RecordBatch>>, JoinHandle<()>)>,
}

impl Prefetch {
    pub(crate) fn new(
        channel: Arc<Channel>,
        source: impl FnMut() -> Result<Option<RecordBatch>> + Send + 'static,
    ) -> Self {
        Self { channel, source: Arc::new(Mutex::new(source)), thread: None }
    }

    /// If the system refuses a thread, the scan continues without one.
    fn start(&mut self) {
        let (source, (sender, batches)) = (self.source.clone(), sync_channel(1));
        let thread = Builder::new().stack_size(STACK_BYTES).spawn(move || forward(&source, &sender));
        self.thread = thread.ok().map(|thread| (batches, thread));
    }

    /// Waits for a request in progress, whose response the node could otherwise not deliver.
    fn stop(&mut self) {
        let Some((batches, thread)) = self.thread.take() else { return };
        drop(batches);
        // A panic has poisoned the source, so the next read fails.
        let _ = thread.join();
        self.channel.may_prefetch.store(true, Ordering::Relaxed);
    }
}

impl Iterator for Prefetch {
    type Item = Result<RecordBatch>;

    fn next(&mut self) -> Option<Self::Item> {
        if let Some(batch) = self.thread.as_ref().and_then(|(batches, _)| batches.recv().ok()) {
            return Some(batch);
        }
        self.stop();
        let batch = read(&self.source)?;
        if is_small(&batch) && self.channel.may_prefetch.swap(false, Ordering::Relaxed) {
            self.start();
        }
        Some(batch)
    }
}

impl Drop for Prefetch {
    fn drop(&mut self) {
        self.stop();
    }
}

fn forward(source: &Source, sender: &SyncSender<Result<RecordBatch>>) {
    while let Some(batch) = read(source) {
        let continues = is_small(&batch);
        if sender.send(batch).is_err() || !continues {
            break;
        }
    }
}

fn read(source: &Source) -> Option<Result<RecordBatch>> {
    match source.lock() {
        Ok(mut source) => (*source)().transpose(),
        Err(_) => Some(Err(internal_datafusion_err!("a batch of rows could not be converted"))),
    }
}

fn is_small(batch: &Result<RecordBatch>) -> bool {
    batch.as_ref().is_ok_and(|batch| batch.get_array_memory_size() <= SMALL_BATCH_BYTES)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use datafusion::arrow::array::{ArrayRef, UInt8Array};

    use super::*;
    use crate::{planner, session, statement};

    fn channel() -> Arc<Channel> {
        Arc::new(Channel::new(Box::new(std::io::empty()), Box::new(std::io::sink())))
    }

    #[tokio::test]
    async fn only_scans_that_are_read_to_their_end_are_prefetched() {
        for (query, expected) in [
            ("SELECT tool_name, count(*) FROM calls WHERE duration_ms > 1 GROUP BY 1 LIMIT 1", true),
            ("SELECT tool_name FROM calls ORDER BY duration_ms LIMIT 1", true),
            ("SELECT tool_name FROM calls", false),
            ("SELECT DISTINCT tool_name FROM calls LIMIT 1", false),
            ("SELECT count(*) FROM (SELECT 1 FROM calls WHERE duration_ms > 1 LIMIT 5) t", false),
        ] {
            let statement = statement::parse(query, &BTreeMap::new()).unwrap();
            let (_, plan) = planner::plan(&statement, 0, &channel()).unwrap();
            let state = session::new(1 << 20).unwrap();
            let plan = Box::pin(state.create_physical_plan(&plan)).await.unwrap();
            assert_eq!(suits(&plan), expected, "{query}");
        }
    }

    #[test]
    fn batches_keep_their_order_and_none_is_fetched_ahead_of_a_large_one() {
        let sizes = [1, SMALL_BATCH_BYTES - 1_024, SMALL_BATCH_BYTES, 4, 5];
        let (channel, own, mut left) = (channel(), std::thread::current().id(), sizes.into_iter());
        channel.may_prefetch.store(true, Ordering::Relaxed);
        let batches = Prefetch::new(channel, move || {
            let name = if std::thread::current().id() == own { "asked" } else { "ahead" };
            let array = left.next().map(|size| Arc::new(UInt8Array::from(vec![0; size])) as ArrayRef);
            Ok(array.map(|array| RecordBatch::try_from_iter([(name, array)]).unwrap()))
        });
        let (rows, names): (Vec<_>, Vec<_>) =
            batches.flatten().map(|batch| (batch.num_rows(), batch.schema().field(0).name().clone())).unzip();
        assert_eq!(rows, sizes);
        assert_eq!(names, ["asked", "ahead", "ahead", "asked", "ahead"]);
    }
}
