//! Joins completions with admissions of earlier segments. It takes the segments' selections in order.

use std::collections::BTreeSet;
use std::sync::Arc;

use indexmap::IndexMap;
use only1mcp_domain::ids::CallId;
use only1mcp_domain::limits;

use super::output::TrailTable;
use super::plan::{ScanPlan, Selection, Values};
use super::reader::TrailColumns;
use crate::{Batch, Malformed, Value, VectorBuilder};

pub struct CallJoin {
    plan: Arc<ScanPlan>,
    /// The admissions whose completion has not been read.
    running: IndexMap<CallId, Values, foldhash::fast::RandomState>,
}

impl CallJoin {
    pub fn new(plan: Arc<ScanPlan>) -> Self {
        Self { plan, running: IndexMap::default() }
    }

    fn is_of_calls(&self) -> bool {
        self.plan.table == TrailTable::Calls
    }

    /// Returns the calls whose rows wait for a completion.
    pub fn unfinished(&self) -> impl ExactSizeIterator<Item = &CallId> {
        self.running.keys().take(if self.is_of_calls() { usize::MAX } else { 0 })
    }

    /// Returns the calls whose admission a selection needs, and the scan has not read.
    pub fn missing(&self, selection: &Selection) -> BTreeSet<CallId> {
        let calls = selection.continued.iter().map(|(call, _)| *call);
        calls.filter(|call| !self.is_of_calls() && !self.running.contains_key(call)).collect()
    }

    /// Remembers the admissions of those of `calls` that are in `columns`.
    pub fn find(&mut self, columns: &TrailColumns, calls: &BTreeSet<CallId>) -> Result<(), Malformed> {
        let events = columns.tenant(self.plan.tenant.as_str())?;
        let Some(events) = events.filter(|events| events.open().end > 0) else { return Ok(()) };
        let admitted = events.admitted_calls()?.into_iter().enumerate();
        let (rows, found): (Vec<usize>, Vec<CallId>) =
            admitted.filter_map(|(row, call)| Some((row, call.filter(|call| calls.contains(call))?))).unzip();
        self.running.extend(found.into_iter().zip(self.plan.admissions(&events, &rows)?));
        Ok(())
    }

    /// Returns the rows of the next segment. An event whose admission is unknown keeps its own actor and resource.
    pub fn add(&mut self, selection: Selection) -> Result<[Batch; 2], Malformed> {
        let mut rows = Vec::new();
        for (call, mut row) in selection.continued {
            match self.running.get(&call) {
                Some(admission) => {
                    row.iter_mut().zip(admission).for_each(|(own, value)| own.clone_from(value))
                }
                None if self.is_of_calls() => continue,
                None => {}
            }
            rows.push(row);
        }
        for call in &selection.ended {
            self.running.swap_remove(call);
        }
        // Forgotten admissions are searched again when they are missing.
        if !self.is_of_calls() && self.running.len() > limits::SQL_OPEN_CALLS_MAX {
            self.running.clear();
        }
        self.running.extend(selection.open);
        Ok([self.batch(rows)?, selection.batch])
    }

    /// Returns the rows of the unfinished calls, and forgets them.
    pub fn finish(&mut self) -> Result<Batch, Malformed> {
        let count = self.unfinished().len();
        let rows = std::mem::take(&mut self.running).into_values().take(count).collect();
        self.batch(rows)
    }

    fn batch(&self, rows: Vec<Values>) -> Result<Batch, Malformed> {
        let mut rows: Vec<_> = rows.into_iter().map(Vec::into_iter).collect();
        self.plan.batch(rows.len(), |_| {
            let mut column = VectorBuilder::default();
            rows.iter_mut().for_each(|row| column.push(row.next().unwrap_or(Value::Null)));
            Ok(column.finish())
        })
    }
}
