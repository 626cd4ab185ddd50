//! The cost records that a snapshot carries as rows: those up to its last event that none of its cost files holds.
//!
//! Records keep moving into files while the snapshot is sent. Each one is found all the same: those in memory and in
//! newer files are copied at the start, and those in the row store are not deleted until the end.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_domain::cost::CostRecord;
use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::row::{RowKey, RowValue};
use only1mcp_proto::codec;
use only1mcp_storage::Row;

use super::rows::{key_after, key_of, table_bounds};
use crate::trail::{Trail, TrailError};

/// Rows read at a time.
const ROWS_PER_READ: usize = 1_024;

pub struct SnapshotCosts {
    trail: Arc<Trail>,
    /// The number of the snapshot's segments whose cost files it names.
    pub files: usize,
    events: RangeInclusive<AuditIndex>,
    copied: BTreeMap<RowKey, CostRecord>,
    /// The next key to read from the row store; `None` at its end.
    next: Option<RowKey>,
}

impl SnapshotCosts {
    /// `segments`: the number of segments that the snapshot names. `head`: its last event.
    pub fn begin(trail: Arc<Trail>, segments: usize, head: AuditIndex) -> Result<Self, TrailError> {
        trail.costs.snapshots.fetch_add(1, Ordering::SeqCst);
        let (start, end) = table_bounds();
        let copied = trail.unstored_costs(&start, &end, usize::MAX);
        let with_costs = trail.read().with_costs();
        let files = with_costs.min(segments);
        let named = files.checked_sub(1).and_then(|place| trail.names(place, 1).pop());
        let events = AuditIndex(named.map_or(0, |name| name.last.0).saturating_add(1))..=head;
        let mut costs = Self { trail, files, events, copied, next: Some(start) };
        let newer = costs.trail.names(files, with_costs.saturating_sub(files));
        for (place, _) in (files..).zip(newer).take_while(|(_, name)| name.first <= head) {
            let records = costs.trail.read_cost_file(place, None)?;
            costs.copied.extend(records.into_iter().map(|record| (key_of(&record), record)));
        }
        Ok(costs)
    }

    /// Returns the next rows in key order; none at the end.
    pub fn page(&mut self) -> Result<Vec<Row>, TrailError> {
        while let Some(from) = self.next.take() {
            let stored = self.trail.stored_costs(&from, &table_bounds().1, ROWS_PER_READ)?;
            self.next = stored.last().map(|last| key_after(key_of(last)));
            let later = self.next.as_ref().map(|next| self.copied.split_off(next)).unwrap_or_default();
            let mut page = std::mem::replace(&mut self.copied, later);
            page.extend(stored.into_iter().map(|record| (key_of(&record), record)));
            page.retain(|_, record| self.events.contains(&record.audit_index));
            if !page.is_empty() {
                let row = |(key, record): (RowKey, _)| {
                    (key.0, codec::encode_row(&RowValue::Cost(Box::new(record))))
                };
                return Ok(page.into_iter().map(row).collect());
            }
        }
        Ok(Vec::new())
    }
}

impl Drop for SnapshotCosts {
    fn drop(&mut self) {
        self.trail.costs.snapshots.fetch_sub(1, Ordering::SeqCst);
    }
}
