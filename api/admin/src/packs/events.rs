//! Reads the events of a pack's period once, for all event tables.

use std::time::Duration;

use futures_util::StreamExt as _;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::state::State;
use only1mcp_index::{Probe, Span};
use only1mcp_packs::{Batch, Collector, Summary};
use only1mcp_proto::admin::export_evidence_pack_response::{Part, Progress};

use super::export::{Export, response};
use crate::audit::{batches, scan_matching};
use crate::audit_event::decode_event;
use crate::core::Core;
use crate::error::AdminError;

const BATCH_EVENTS: u64 = 1_024;
/// A read waits this often, and this long each time, for a segment that is being fetched from the archive.
const FETCH_WAITS_MAX: u32 = 300;
const FETCH_WAIT: Duration = Duration::from_millis(200);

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
    let (probe, end, mut waits) = (Probe::all().during(from_ms, u64::MAX), left.to + 1, 0);
    while !left.is_empty() {
        match scan_matching(core, &probe, &mut left, false).await {
            Ok(candidates) => {
                waits = 0;
                for chained in candidates.events {
                    if decode_event(&chained).is_some_and(|event| event.log_time.0 >= from_ms) {
                        return Ok(chained.index.0);
                    }
                    left = left.after(chained.index.0, false);
                }
                tokio::task::yield_now().await;
            }
            Err(error) => wait_for_archive(error, &mut waits).await?,
        }
    }
    Ok(end)
}

/// Errors: `error`, unless waiting can help.
async fn wait_for_archive(error: AdminError, waits: &mut u32) -> Result<(), AdminError> {
    if !matches!(error, AdminError::AuditFetching { .. }) || *waits >= FETCH_WAITS_MAX {
        return Err(error);
    }
    *waits += 1;
    tokio::time::sleep(FETCH_WAIT).await;
    Ok(())
}

/// Sends the event tables, and adds them to the manifest.
pub(super) async fn write(export: &mut Export) -> Result<Summary, AdminError> {
    let (first_index, last_index) = (export.manifest.first_index, export.manifest.last_index);
    let (mut collector, mut next, mut waits) = (Collector::new(&export.manifest), first_index, 0);
    while next <= last_index {
        let manifest = export.manifest.clone();
        let work = move |_: &State, events: Vec<ChainedEvent>| {
            let is_whole = events.last().is_some_and(|event| {
                event.index.0 == last_index || event.index.0.is_multiple_of(BATCH_EVENTS)
            });
            if is_whole { Ok(Batch::of(&manifest, &events)) } else { Err(AdminError::AuditUnreadable) }
        };
        let mut results =
            batches::process(export.core.ports.cluster.clone(), next..=last_index, BATCH_EVENTS, work);
        while let Some(result) = results.next().await {
            let batch = match result {
                Ok(batch) => batch,
                Err(error) => {
                    wait_for_archive(error, &mut waits).await?;
                    break;
                }
            };
            (next, waits) = (batch.last_index + 1, 0);
            export.outlet.offer(response(Part::Progress(Progress {
                first_index,
                last_index,
                index: batch.last_index,
            })));
            export.add(collector.push(batch)).await?;
        }
    }
    let (summary, files) = collector.finish(&mut export.manifest);
    export.add(files).await?;
    Ok(summary)
}
