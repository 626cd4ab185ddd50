//! The side tables: tables in the row store that are not part of the replicated state. `apply` only ever adds rows to
//! them.
//!
//! A snapshot carries their rows up to its last event, except those that its segments and cost files hold.

use std::sync::Arc;

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::row::{RowKey, RowValue, Table};
use only1mcp_proto::codec;
use only1mcp_storage::Row;

use super::rows::LoadError;
use crate::trail::{SnapshotCosts, Trail, TrailError};

/// The side tables, in ascending order.
const SIDE_TABLES: &[Table] = Table::BESIDE;

/// Rows read at a time.
const ROWS_PER_READ: usize = 1_024;

/// Returns the ranges of table numbers (end excluded) that hold the rows of the state.
pub fn state_ranges() -> Vec<(u8, u8)> {
    let mut from = Table::Meta.number();
    let mut out = Vec::new();
    for table in SIDE_TABLES {
        out.push((from, table.number()));
        from = table.number().saturating_add(1);
    }
    out.push((from, u8::MAX));
    out
}

/// Reads the rows of the side tables for a snapshot, table by table.
pub struct SideTableRows {
    trail: Arc<Trail>,
    tables: std::slice::Iter<'static, Table>,
    table: Option<Table>,
    /// Index of the next audit event to read, and of the last one.
    events: (AuditIndex, AuditIndex),
    costs: SnapshotCosts,
    page: std::vec::IntoIter<Row>,
}

impl SideTableRows {
    /// Of the audit events, only those after `closed` and up to `head` are included.
    pub fn new(trail: Arc<Trail>, costs: SnapshotCosts, closed: AuditIndex, head: AuditIndex) -> Self {
        let mut rows = Self {
            trail,
            tables: SIDE_TABLES.iter(),
            table: None,
            events: (AuditIndex(closed.0.saturating_add(1)), head),
            costs,
            page: Vec::new().into_iter(),
        };
        rows.next_table();
        rows
    }

    fn next_table(&mut self) {
        self.table = self.tables.next().copied();
    }

    /// Returns the next row if its table comes before `table`. With `None` it returns the next row of any table.
    pub fn next_before(&mut self, table: Option<u8>) -> Result<Option<Row>, TrailError> {
        loop {
            let Some(own) = self.table.filter(|own| table.is_none_or(|table| own.number() < table)) else {
                return Ok(None);
            };
            if let Some(row) = self.page.next() {
                return Ok(Some(row));
            }
            let page = if own == Table::Audit { self.events()? } else { self.costs.page()? };
            if page.is_empty() {
                self.next_table();
            }
            self.page = page.into_iter();
        }
    }

    fn events(&mut self) -> Result<Vec<Row>, TrailError> {
        let (next, head) = self.events;
        let left = head.0.saturating_add(1).saturating_sub(next.0);
        let limit = usize::try_from(left).unwrap_or(usize::MAX).min(ROWS_PER_READ);
        let events = self.trail.events(next, limit)?;
        match events.last() {
            Some(last) => self.events.0 = AuditIndex(last.index.0.saturating_add(1)),
            None if left > 0 => {
                let problem = format!("audit events from {next} on are missing");
                return Err(LoadError::State { problem }.into());
            }
            None => {}
        }
        let row = |event: only1mcp_domain::audit::ChainedEvent| {
            (RowKey::audit(event.index).0, codec::encode_row(&RowValue::Audit(event)))
        };
        Ok(events.into_iter().map(row).collect())
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::audit::ChainHead;
    use only1mcp_domain::cost::{CostKind, CostRecord};
    use only1mcp_domain::ids::{NodeId, TenantId};
    use only1mcp_domain::time::TimestampMs;
    use only1mcp_storage::{Engine as _, MemDisk, MemOptions, Rows};

    use super::*;

    /// The cost records take more than one page, and the last one belongs to an event after the snapshot.
    #[test]
    fn side_rows_come_in_the_order_of_their_tables() {
        let disk = MemDisk::new(MemOptions::default());
        let engine = Arc::new(disk.engine());
        let mut head = ChainHead::default();
        let row = |key: RowKey, value| (key.0, Some(codec::encode_row(&value)));
        let cost = |(index, part)| {
            let record = CostRecord {
                tenant: TenantId::system(),
                log_time: TimestampMs(1),
                audit_index: AuditIndex(index),
                part,
                kind: CostKind::NodeRemoved,
                node: NodeId(1),
                call: None,
                observed_at: TimestampMs(1),
                cost: None,
                charges: Vec::new(),
                corrects: None,
                adjustment: None,
            };
            let key = RowKey::cost(&record.tenant, record.log_time, record.audit_index, part);
            row(key, RowValue::Cost(Box::new(record)))
        };
        let mut rows: Rows = vec![row(RowKey::audit(AuditIndex(1)), RowValue::Audit(head.append(vec![1])))];
        rows.extend((0..1_100).map(|part| (1, part)).chain([(2, 0)]).map(cost));
        engine.write(rows, true).unwrap();
        let trail = Arc::new(Trail::new(engine, Arc::new(disk.segments()), 100, Vec::new()));
        let costs = SnapshotCosts::begin(Arc::clone(&trail), 0, head.index).unwrap();
        let mut side_rows = SideTableRows::new(trail, costs, AuditIndex(0), head.index);
        assert_eq!(side_rows.next_before(Some(Table::Audit.number())).unwrap(), None);
        let first = side_rows.next_before(Some(Table::Budgets.number())).unwrap().unwrap();
        assert_eq!(first.0, RowKey::audit(AuditIndex(1)).0);
        assert_eq!(side_rows.next_before(Some(Table::Costs.number())).unwrap(), None);
        let mut found: Vec<Vec<u8>> = Vec::new();
        while let Some((key, _)) = side_rows.next_before(Some(u8::MAX)).unwrap() {
            found.push(key);
        }
        assert_eq!(found.len(), 1_100);
        assert!(found.is_sorted() && found.iter().all(|key| key[0] == Table::Costs.number()));
        assert_eq!(side_rows.next_before(None).unwrap(), None);
    }

    #[test]
    fn state_ranges_surround_the_side_tables() {
        let audit = Table::Audit.number();
        assert!(SIDE_TABLES.is_sorted());
        assert_eq!(state_ranges().first(), Some(&(Table::Meta.number(), audit)));
        assert_eq!(state_ranges().last().unwrap().1, u8::MAX);
    }
}
