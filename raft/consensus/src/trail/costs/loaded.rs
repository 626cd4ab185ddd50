//! A cost file in memory. It serves all tenants, and decodes only the records that a reader takes.

use std::collections::BTreeMap;
use std::ops::{Range, RangeInclusive};
use std::sync::OnceLock;

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::model::Rewinds;
use only1mcp_domain::time::TimestampMs;

use super::file;

pub(super) struct LoadedFile {
    payload: Vec<u8>,
    rewinds: Rewinds,
    /// By tenant, in the order of their corrected positions.
    rows: BTreeMap<Vec<u8>, Vec<Row>>,
}

struct Row {
    bytes: Range<usize>,
    /// Set by the first search that compares it.
    position: OnceLock<CostPosition>,
}

impl LoadedFile {
    /// `events` are those of the file's segment.
    pub(super) fn new(
        payload: Vec<u8>,
        rewinds: Rewinds,
        events: RangeInclusive<AuditIndex>,
    ) -> Result<Self, String> {
        let is_unordered = rewinds.0.iter().any(|rewind| events.contains(&rewind.index));
        let mut loaded = Self { payload, rewinds, rows: BTreeMap::new() };
        for (owner, mut section) in file::sections(&loaded.payload)? {
            let mut rows = Vec::new();
            while !section.is_empty() {
                let row = file::take_field(&mut section)?;
                let start = row.as_ptr().addr().saturating_sub(loaded.payload.as_ptr().addr());
                rows.push(Row { bytes: start..start.saturating_add(row.len()), position: OnceLock::new() });
            }
            if is_unordered {
                rows.iter().try_for_each(|row| loaded.position(row, owner).map(drop))?;
                rows.sort_by_key(|row| row.position.get().copied());
            }
            loaded.rows.insert(owner.to_vec(), rows);
        }
        Ok(loaded)
    }

    /// Returns the tenant's first `limit` records from `from` on that were posted before `to`.
    pub(super) fn page(
        &self,
        tenant: &TenantId,
        from: CostPosition,
        to: TimestampMs,
        limit: usize,
    ) -> Result<Vec<CostRecord>, String> {
        let owner = tenant.as_str().as_bytes();
        let Some(rows) = self.rows.get(owner) else { return Ok(Vec::new()) };
        let mut searched = Ok(());
        let first = rows.partition_point(|row| {
            self.position(row, owner).map_err(|error| searched = Err(error)).is_ok_and(|at| at < from)
        });
        searched?;
        let mut records = Vec::with_capacity(limit.min(rows.len().saturating_sub(first)));
        for row in rows.iter().skip(first).take(limit) {
            let record = self.record(row, owner)?;
            if record.log_time >= to {
                break;
            }
            records.push(record);
        }
        Ok(records)
    }

    fn record(&self, row: &Row, owner: &[u8]) -> Result<CostRecord, String> {
        let mut record = file::decode_record(self.payload.get(row.bytes.clone()).unwrap_or_default(), owner)?;
        record.log_time = self.rewinds.corrected(record.audit_index, record.log_time);
        Ok(record)
    }

    fn position(&self, row: &Row, owner: &[u8]) -> Result<CostPosition, String> {
        match row.position.get() {
            Some(position) => Ok(*position),
            None => {
                self.record(row, owner).map(|record| *row.position.get_or_init(|| CostPosition::of(&record)))
            }
        }
    }
}
