//! Reads a long range of the trail in batches, and processes them on several blocking threads.

use std::num::NonZero;
use std::ops::RangeInclusive;
use std::sync::{Arc, LazyLock};

use futures_util::future::BoxFuture;
use futures_util::{FutureExt as _, Stream, StreamExt as _, stream};
use only1mcp_domain::State;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::ids::AuditIndex;

use super::{read_error, retention};
use crate::error::AdminError;
use crate::ports::ClusterPort;
use crate::progress::when_fetched;
use crate::read_ahead::Readers;

/// Half of the CPUs, so that calls keep the others, but at least two.
static THREADS: LazyLock<usize> =
    LazyLock::new(|| (std::thread::available_parallelism().map_or(1, NonZero::get) / 2).clamp(2, 8));
/// Shared by all requests of the process. INVARIANT: P7
static WORKERS: LazyLock<Readers> = LazyLock::new(|| Readers::new(*THREADS));

/// Returns the results of `work` for each batch of `range`, in order. `work` gets the newest state and the stored events
/// of the batch, without the payloads that this state has dropped. Batches end at multiples of `batch_events`, which
/// should divide the size of a segment.
pub(crate) fn process<T: Send + 'static>(
    cluster: Arc<dyn ClusterPort>,
    range: RangeInclusive<u64>,
    batch_events: u64,
    work: impl Fn(&State, Vec<ChainedEvent>) -> Result<T, AdminError> + Send + Sync + 'static,
) -> impl Stream<Item = Result<T, AdminError>> + Send + Unpin + 'static {
    let work: Work<T> = Arc::new(work);
    let tasks = split(range, batch_events).map(move |batch| {
        let (cluster, work) = (cluster.clone(), work.clone());
        async move { when_fetched(&*cluster, || run(cluster.clone(), batch.clone(), work.clone())).await }
            .boxed()
    });
    stream::iter(tasks).buffered(2 * *THREADS).boxed()
}

type Work<T> = Arc<dyn Fn(&State, Vec<ChainedEvent>) -> Result<T, AdminError> + Send + Sync>;

/// Each batch is a task, so that it frees its worker even while nobody takes results.
fn run<T: Send + 'static>(
    cluster: Arc<dyn ClusterPort>,
    batch: RangeInclusive<u64>,
    work: Work<T>,
) -> BoxFuture<'static, Result<T, AdminError>> {
    let task = WORKERS.start(Box::pin(async move {
        // The port reads, decrypts and decompresses on the thread that polls it.
        let mut events = read(&*cluster, batch).await?;
        let state = cluster.view().state;
        retention::hide_dropped(&state, &mut events);
        work(&state, events)
    }));
    let failed = || Err(AdminError::Internal { detail: "a part of the audit trail was not processed" });
    task.map(move |joined| joined.unwrap_or_else(|_| failed())).boxed()
}

fn split(range: RangeInclusive<u64>, batch_events: u64) -> impl Iterator<Item = RangeInclusive<u64>> + Send {
    let (mut next, to) = range.into_inner();
    std::iter::from_fn(move || {
        let (first, last) = (next, next.next_multiple_of(batch_events).min(to));
        next = last.saturating_add(1);
        (first <= to).then_some(first..=last)
    })
}

async fn read(
    cluster: &dyn ClusterPort,
    batch: RangeInclusive<u64>,
) -> Result<Vec<ChainedEvent>, AdminError> {
    let (mut next, last) = batch.into_inner();
    let mut events = Vec::new();
    while next <= last {
        let limit = usize::try_from(last - next + 1).unwrap_or(usize::MAX);
        let scanned = cluster.audit_scan(AuditIndex(next), AuditIndex(last), limit, false).await;
        let scanned = scanned.map_err(|failure| read_error(failure, next, last))?;
        let Some(newest) = scanned.last() else { break };
        next = newest.index.0.max(next).saturating_add(1);
        events.extend(scanned);
    }
    Ok(events)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn batches_cover_the_range_and_end_at_multiples() {
        let of = |from, to| split(from..=to, 1_024).collect::<Vec<_>>();
        assert_eq!(of(1, 1_024), [1..=1_024]);
        assert_eq!(of(1_024, 2_049), [1_024..=1_024, 1_025..=2_048, 2_049..=2_049]);
        assert!(of(8, 7).is_empty());
    }
}
