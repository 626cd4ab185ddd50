//! Builds the column file of each segment on this node's disk. A file stays when its segment is archived, and is removed
//! as soon as an entry drops payloads of the segment.

use std::collections::BTreeSet;

use only1mcp_cluster::derived::{Built, FileKey, Files, Kind, KindInfo, Plan, Value};
use only1mcp_domain::ids::AuditIndex;
use only1mcp_tables::trail::ColumnsBuilder;
use tokio::task::yield_now;

use super::files::{KIND, first_event};
use crate::ports::Ports;

/// The events or segments that are handled between two yields.
const STEP: u64 = 512;

/// Keeps the columns of the audit trail. It never returns.
pub async fn maintain_audit_columns(ports: Ports) {
    ports.derived.clone().keep(AuditColumns(ports)).await;
}

struct AuditColumns(Ports);

impl Kind for AuditColumns {
    /// The first event of a segment.
    type Unit = u64;
    type Version = (u64, u64, usize);

    const INFO: KindInfo =
        KindInfo { name: KIND, code: "AUDIT_COLUMNS_FAILED", value: Value::Columns, position: first_event };

    fn files(&self) -> &dyn Files {
        &*self.0.totals
    }

    fn version(&self) -> Self::Version {
        let cluster = &self.0.cluster;
        (cluster.audit_closed(), cluster.audit_segment_changes(), cluster.view().state.dropped.len())
    }

    async fn plan(&self, stored: &BTreeSet<FileKey>) -> Result<Plan<u64>, String> {
        let Ports { cluster, trail_columns, .. } = &self.0;
        let (state, damaged) = (cluster.view().state, std::mem::take(&mut *trail_columns.damaged()));
        let (mut unused, mut plan, mut next) = (stored.clone(), Plan::default(), 1);
        for count in 1_u64.. {
            let Some(segment) = cluster.audit_segment(next) else { break };
            match segment.key(&state) {
                Some(key) if !damaged.contains(&key) && unused.remove(&key) => plan.done += 1,
                Some(_) if segment.is_readable => plan.missing.push((next, next)),
                Some(_) => plan.awaited += 1,
                None => {}
            }
            next = segment.span.to + 1;
            if count.is_multiple_of(STEP) {
                yield_now().await;
            }
        }
        trail_columns.open().retain(|first, _| *first >= next);
        // Archived segments are not fetched.
        plan.awaited = plan.awaited.min(cluster.segments_lacking());
        plan.obsolete.extend(unused);
        Ok(plan)
    }

    async fn build(&self, first: &u64) -> Result<Built, String> {
        let Ports { cluster, totals, .. } = &self.0;
        let Some(segment) = cluster.audit_segment(*first) else { return Ok(Built::Done) };
        let Some(mut payloads) = cluster.audit_payloads(AuditIndex(*first), segment.address)? else {
            return Ok(Built::Done);
        };
        let mut builder = ColumnsBuilder::new(segment.span, None);
        for index in segment.span.from..=segment.span.to {
            let payload = payloads.next_payload()?.filter(|(read, _)| read.0 == index);
            builder.add(index, payload.ok_or_else(|| format!("the segment lacks event {index}"))?.1);
            if index.is_multiple_of(STEP) {
                yield_now().await;
            }
        }
        let chunks = builder.finish();
        if let Some(key) = segment.key(&cluster.view().state) {
            totals.write_chunks(key, chunks).await?;
        }
        Ok(Built::Done)
    }
}
