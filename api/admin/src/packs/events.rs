//! Reads the events of a pack's period once, for all event tables.

use futures_util::StreamExt as _;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::state::State;
use only1mcp_index::{Probe, Span};
use only1mcp_packs::{Batch, Collector, Summary};
use only1mcp_proto::admin::export_evidence_pack_response::{Part, Progress};

use super::export::{Export, response};
use crate::audit::archive::scan_waiting;
use crate::audit::batches;
use crate::audit_event::{decode_in_order, decrypted};
use crate::core::Core;
use crate::error::AdminError;
use crate::progress::FetchWait;

const BATCH_EVENTS: u64 = 1_024;
/// A restore or a recovery that lost the last events of a period is among this many events after it.
const EVENTS_AFTER: u64 = 64;

/// Sets the index range of the manifest.
pub(super) async fn find_range(export: &mut Export) -> Result<(), AdminError> {
    let (manifest, head) = (&mut export.manifest, export.view.state.chain.index.0);
    manifest.first_index = first_from(&export.core, Span { from: 1, to: head }, manifest.from_ms).await?;
    manifest.last_index =
        first_from(&export.core, Span { from: manifest.first_index, to: head }, manifest.to_ms).await? - 1;
    Ok(())
}

/// Returns the first event in `left` whose log time is `from_ms` or later, or the index after `left`.
async fn first_from(core: &Core, mut left: Span, from_ms: u64) -> Result<u64, AdminError> {
    let (probe, end) = (Probe::all().during(from_ms, u64::MAX), left.to + 1);
    while !left.is_empty() {
        let events = scan_waiting(core, &probe, &mut left).await?;
        for chained in events {
            if decode_in_order(core, &chained).is_some_and(|event| event.log_time.0 >= from_ms) {
                return Ok(chained.index.0);
            }
            left = left.after(chained.index.0, false);
        }
        tokio::task::yield_now().await;
    }
    Ok(end)
}

/// Sends the event tables, and adds them to the manifest.
pub(super) async fn write(export: &mut Export) -> Result<Summary, AdminError> {
    let (first_index, last_index) = (export.manifest.first_index, export.manifest.last_index);
    let (mut collector, mut next) = (Collector::new(&export.manifest), first_index);
    let mut wait = FetchWait::default();
    while next <= last_index {
        let (manifest, core) = (export.manifest.clone(), export.core.clone());
        let work = move |_: &State, events: Vec<ChainedEvent>| {
            let is_whole = events.last().is_some_and(|event| {
                event.index.0 == last_index || event.index.0.is_multiple_of(BATCH_EVENTS)
            });
            if is_whole {
                Ok(Batch::of(&manifest, &events, |event| decrypted(&core, event)))
            } else {
                Err(AdminError::AuditUnreadable)
            }
        };
        let mut results =
            batches::process(export.core.ports.cluster.clone(), next..=last_index, BATCH_EVENTS, work);
        while let Some(result) = results.next().await {
            let batch = match result {
                Ok(batch) => batch,
                Err(error) => {
                    wait.after(&*export.core.ports.cluster, error).await?;
                    break;
                }
            };
            (next, wait) = (batch.last_index + 1, FetchWait::default());
            export.outlet.offer(response(Part::Progress(Progress {
                first_index,
                last_index,
                index: batch.last_index,
            })));
            export.add(collector.push(batch)).await?;
        }
    }
    let (probe, head) = (Probe::all(), export.view.state.chain.index.0);
    let mut left = Span { from: last_index + 1, to: head.min(last_index + EVENTS_AFTER) };
    while !left.is_empty() {
        let events = scan_waiting(&export.core, &probe, &mut left).await?;
        left = events.last().map_or(left, |last| left.after(last.index.0, false));
        let files = collector.push(Batch::of(&export.manifest, &events, |_| None));
        export.add(files).await?;
    }
    let (summary, files) = collector.finish(&mut export.manifest);
    export.add(files).await?;
    Ok(summary)
}
