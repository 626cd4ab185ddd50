//! The side tables: tables in the row store that are not part of the replicated state. `apply` only ever adds rows to
//! them.
//!
//! A snapshot carries their rows. It may include rows written by entries after its index: the receiver applies those
//! entries too, and writes the same rows again. Only the audit events end exactly where the state says.

use std::sync::Arc;

use only1mcp_domain::ids::AuditIndex;
use only1mcp_domain::row::{RowKey, RowValue, Table};
use only1mcp_proto::codec;
use only1mcp_storage::Row;

use super::rows::LoadError;
use crate::trail::{Trail, TrailError};

/// The side tables, in ascending order.
pub const SIDE_TABLES: &[Table] = Table::BESIDE;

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
    from: Vec<u8>,
    page: std::vec::IntoIter<Row>,
}

impl SideTableRows {
    /// Of the audit events, only those after `closed` and up to `head` are included.
    pub fn new(trail: Arc<Trail>, tables: &'static [Table], closed: AuditIndex, head: AuditIndex) -> Self {
        let mut rows = Self {
            trail,
            tables: tables.iter(),
            table: None,
            events: (AuditIndex(closed.0.saturating_add(1)), head),
            from: Vec::new(),
            page: Vec::new().into_iter(),
        };
        rows.next_table();
        rows
    }

    fn next_table(&mut self) {
        self.table = self.tables.next().copied();
        self.from = self.table.map(|table| vec![table.number()]).unwrap_or_default();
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
            let page = if own == Table::Audit { self.events()? } else { self.rows(own)? };
            if page.is_empty() {
                self.next_table();
            }
            self.page = page.into_iter();
        }
    }

    fn rows(&mut self, table: Table) -> Result<Vec<Row>, TrailError> {
        let end = RowKey(vec![table.number().saturating_add(1)]);
        let page = self.trail.added_rows(&RowKey(self.from.clone()), &end, ROWS_PER_READ)?;
        if let Some((last, _)) = page.last() {
            // The smallest key after the last one read.
            self.from = [last.as_slice(), &[0]].concat();
        }
        Ok(page)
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
    use only1mcp_storage::{Engine as _, MemDisk, MemOptions, Rows};

    use super::*;

    /// Two side tables, one of them larger than a page, with tables of the state before, between and after them.
    #[test]
    fn side_rows_come_in_the_order_of_their_tables() {
        let disk = MemDisk::new(MemOptions::default());
        let engine = Arc::new(disk.engine());
        let mut head = ChainHead::default();
        let event =
            |event| (RowKey::audit(AuditIndex(1)).0, Some(codec::encode_row(&RowValue::Audit(event))));
        let mut rows: Rows = vec![event(head.append(vec![1]))];
        let many = u16::try_from(ROWS_PER_READ).unwrap() + 7;
        let waiters = Table::Waiters.number();
        rows.extend((0..many).map(|n| ([&[waiters], n.to_be_bytes().as_slice()].concat(), Some(vec![7]))));
        engine.write(rows, true).unwrap();
        let trail = Arc::new(Trail::new(engine, Arc::new(disk.segments()), 100, Vec::new()));
        let tables: &[Table] = &[Table::Audit, Table::Waiters];
        let mut side_rows = SideTableRows::new(trail, tables, AuditIndex(0), head.index);
        assert_eq!(side_rows.next_before(Some(Table::Audit.number())).unwrap(), None);
        let first = side_rows.next_before(Some(Table::Budgets.number())).unwrap().unwrap();
        assert_eq!(first.0, RowKey::audit(AuditIndex(1)).0);
        assert_eq!(side_rows.next_before(Some(waiters)).unwrap(), None);
        let mut found: Vec<Vec<u8>> = Vec::new();
        while let Some((key, _)) = side_rows.next_before(Some(u8::MAX)).unwrap() {
            found.push(key);
        }
        assert_eq!(found.len(), usize::from(many));
        assert!(found.is_sorted() && found.iter().all(|key| key[0] == waiters));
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
