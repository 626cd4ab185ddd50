//! Finds the cost records that are rows, in memory or in the row store.

use std::collections::BTreeMap;

use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::ids::{AuditIndex, TenantId};
use only1mcp_domain::model::Rewinds;
use only1mcp_domain::row::{RowKey, RowValue, Table};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec;

use super::rewinds::corrected;
use crate::store::rows::{LoadError, bad_row};
use crate::trail::Trail;

/// The first and the largest number of rows read at a time. Most tenants have few records in one segment.
const PAGE_MIN: usize = 8;
const PAGE_MAX: usize = 512;

pub(super) fn key_of(record: &CostRecord) -> RowKey {
    RowKey::cost(&record.tenant, record.log_time, record.audit_index, record.part)
}

/// Returns the smallest key after `key`.
pub(super) fn key_after(mut key: RowKey) -> RowKey {
    key.0.push(0);
    key
}

/// Returns the first key of the table, and the first key after it.
pub(super) fn table_bounds() -> (RowKey, RowKey) {
    (RowKey(vec![Table::Costs.number()]), RowKey(vec![Table::Costs.number().saturating_add(1)]))
}

impl Trail {
    /// Returns at most `limit` records with keys in `from..to` from the row store.
    pub(super) fn stored_costs(
        &self,
        from: &RowKey,
        to: &RowKey,
        limit: usize,
    ) -> Result<Vec<CostRecord>, LoadError> {
        let decode = |(key, value): (Vec<u8>, Vec<u8>)| match codec::decode_row(Table::Costs, &value) {
            Ok(RowValue::Cost(record)) if key == key_of(&record).0 => Ok(*record),
            Ok(_) => Err(bad_row(&key, "not the cost record its key names")),
            Err(error) => Err(bad_row(&key, error)),
        };
        self.engine().scan(&from.0, &from.max(to).0, limit)?.into_iter().map(decode).collect()
    }

    /// Returns the first `limit` records with keys in `from..to` of each span in memory.
    pub(super) fn unstored_costs(
        &self,
        from: &RowKey,
        to: &RowKey,
        limit: usize,
    ) -> BTreeMap<RowKey, CostRecord> {
        let rows = self.unstored().rows(from, to, limit);
        let record = |(key, row): (RowKey, Box<RowValue>)| match *row {
            RowValue::Cost(record) => Some((key, *record)),
            _ => None,
        };
        rows.into_iter().filter_map(record).collect()
    }

    /// Returns at most `limit` records with keys in `from..to`, stored or not.
    pub(super) fn cost_rows(
        &self,
        from: &RowKey,
        to: &RowKey,
        limit: usize,
    ) -> Result<Vec<CostRecord>, LoadError> {
        // Memory is read first, because rows move from there to the disk.
        let mut all = self.unstored_costs(from, to, limit);
        if all.is_empty() {
            return self.stored_costs(from, to, limit);
        }
        all.extend(self.stored_costs(from, to, limit)?.into_iter().map(|record| (key_of(&record), record)));
        Ok(all.into_values().take(limit).collect())
    }
}

/// Returns the first `limit` records of events after `moved` and up to `last`, in key order. `moved_at` is the time of
/// the last record up to `moved`, and `scan` reads a range of keys. `is_ordered`: log time was never set back. A
/// tenant's records are then ordered by event, so its earlier and later ones are skipped without being read.
pub(super) fn records_between(
    (moved, moved_at): (AuditIndex, TimestampMs),
    last: AuditIndex,
    is_ordered: bool,
    limit: usize,
    scan: impl Fn(&RowKey, &RowKey, usize) -> Result<Vec<CostRecord>, LoadError>,
) -> Result<Vec<CostRecord>, LoadError> {
    let (mut from, end) = table_bounds();
    let (mut out, mut page) = (Vec::new(), PAGE_MIN);
    while out.len() < limit {
        let records = scan(&from, &end, page)?;
        let Some(newest) = records.last() else { break };
        (from, page) = if is_ordered && newest.audit_index > last {
            let tenant_end =
                RowKey::cost(&newest.tenant, TimestampMs(u64::MAX), AuditIndex(u64::MAX), u32::MAX);
            (key_after(tenant_end), PAGE_MIN)
        } else if is_ordered && newest.audit_index <= moved {
            let unmoved = RowKey::cost(&newest.tenant, moved_at, AuditIndex(moved.0.saturating_add(1)), 0);
            (unmoved.max(key_after(key_of(newest))), PAGE_MIN)
        } else {
            (key_after(key_of(newest)), page.saturating_mul(2).min(PAGE_MAX))
        };
        out.extend(
            records.into_iter().filter(|record| record.audit_index > moved && record.audit_index <= last),
        );
    }
    out.truncate(limit);
    Ok(out)
}

/// Returns the tenant's first `limit` records of events after `moved` whose corrected positions are in `from..to`.
pub(super) fn tenant_records(
    tenant: &TenantId,
    (from, to): (CostPosition, TimestampMs),
    moved: AuditIndex,
    rewinds: &Rewinds,
    limit: usize,
    scan: impl Fn(&RowKey, &RowKey, usize) -> Result<Vec<CostRecord>, LoadError>,
) -> Result<Vec<CostRecord>, LoadError> {
    // A row from before a rewind counts at the rewind's time, and can have any later key.
    let unmoved = rewinds.0.iter().filter(|rewind| rewind.index > moved);
    let unordered_from = unmoved.map(|rewind| rewind.to).filter(|at| (from.at..to).contains(at)).min();
    let end = RowKey::cost(tenant, unordered_from.map_or(to, |_| TimestampMs(u64::MAX)), AuditIndex(0), 0);
    let mut next = RowKey::cost(tenant, from.at, from.index, from.part);
    if rewinds.is_empty() {
        return scan(&next, &end, limit);
    }
    let (mut out, page) = (Vec::<CostRecord>::new(), limit.max(PAGE_MIN));
    loop {
        let rows = scan(&next, &end, page)?;
        let Some(newest) = rows.last() else { return Ok(out) };
        next = key_after(key_of(newest));
        let is_last = rows.len() < page;
        out.extend(rows);
        out = corrected(out, rewinds);
        out.retain(|row| row.audit_index > moved && CostPosition::of(row) >= from && row.log_time < to);
        out.truncate(limit);
        let is_ordered = unordered_from.zip(out.last()).is_none_or(|(at, last)| last.log_time < at);
        if is_last || (is_ordered && out.len() == limit) {
            return Ok(out);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use only1mcp_domain::cost::CostKind;
    use only1mcp_domain::ids::NodeId;
    use only1mcp_domain::model::ClockRewind;

    use super::*;

    /// Odd and even events belong to different tenants.
    fn record(index: u64) -> CostRecord {
        CostRecord {
            tenant: TenantId::new(if index.is_multiple_of(2) { "acme" } else { "globex" }).unwrap(),
            log_time: TimestampMs(index / 10),
            audit_index: AuditIndex(index),
            part: 0,
            kind: CostKind::Call,
            node: NodeId(1),
            call: None,
            observed_at: TimestampMs(0),
            cost: None,
            charges: Vec::new(),
            corrects: None,
            adjustment: None,
        }
    }

    #[test]
    fn pages_keep_their_limit_after_a_rewind() {
        // The times of the events from 510 to 999 occur again after the rewind.
        let rewind = ClockRewind { index: AuditIndex(1_000), from: TimestampMs(100), to: TimestampMs(50) };
        let rewinds = Rewinds([rewind].into());
        let dated = |index: u64| CostRecord {
            log_time: TimestampMs(if index < 1_000 { index / 10 } else { index / 10 - 50 }),
            ..record(index)
        };
        let all: Vec<CostRecord> = (2..=4_000).step_by(2).map(dated).collect();
        let rows: BTreeMap<RowKey, CostRecord> = all.iter().map(|one| (key_of(one), one.clone())).collect();
        let read = Cell::new(0_usize);
        let scan = |from: &RowKey, to: &RowKey, limit: usize| -> Result<Vec<CostRecord>, LoadError> {
            assert_eq!(limit, 20);
            read.set(read.get() + limit);
            Ok(rows.range(from.clone()..to.clone()).take(limit).map(|(_, one)| one.clone()).collect())
        };
        for moved in [0, 700, 1_200].map(AuditIndex) {
            let mut expected = corrected(all.clone(), &rewinds);
            expected.retain(|one| one.audit_index > moved);
            for page in expected.chunks(20) {
                read.set(0);
                let period = (CostPosition::of(&page[0]), TimestampMs(u64::MAX));
                assert_eq!(tenant_records(&page[0].tenant, period, moved, &rewinds, 20, scan).unwrap(), page);
                assert!(read.get() <= 60 || page.iter().any(|one| one.log_time == rewind.to));
            }
        }
    }

    #[test]
    fn rows_that_have_moved_are_skipped_without_being_read() {
        let rows: BTreeMap<RowKey, CostRecord> =
            (1..=2_000).map(record).map(|record| (key_of(&record), record)).collect();
        let read = Cell::new(0_usize);
        let scan = |from: &RowKey, to: &RowKey, limit: usize| -> Result<Vec<CostRecord>, LoadError> {
            let page: Vec<CostRecord> =
                rows.range(from.clone()..to.clone()).take(limit).map(|(_, record)| record.clone()).collect();
            read.set(read.get() + page.len());
            Ok(page)
        };
        let moved = (AuditIndex(1_005), TimestampMs(100));
        let found = records_between(moved, AuditIndex(1_011), true, usize::MAX, scan).unwrap();
        assert_eq!(found, [1_006, 1_008, 1_010, 1_007, 1_009, 1_011].map(record));
        assert!(read.get() <= 4 * PAGE_MIN, "{} rows were read", read.get());
    }
}
