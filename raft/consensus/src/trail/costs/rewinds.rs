//! Cost records after log time was set back. Rows and files keep the recorded times, whose order is then no longer that of
//! the events. Readers get the corrected times, which restore it.

use only1mcp_domain::State;
use only1mcp_domain::cost::{CostPosition, CostRecord};
use only1mcp_domain::model::Rewinds;

use crate::trail::Trail;

impl Trail {
    /// Must be called before the trail gets the rows of `state`, because a cost file would otherwise miss records.
    pub(crate) fn follow_rewinds(&self, state: &State) {
        self.costs.rewinds.lock().clone_from(&state.clock.rewinds);
    }

    pub(in crate::trail) fn rewinds(&self) -> Rewinds {
        self.costs.rewinds.lock().clone()
    }
}

/// Returns one tenant's records with their corrected times, in order.
pub(super) fn corrected(mut records: Vec<CostRecord>, rewinds: &Rewinds) -> Vec<CostRecord> {
    if !rewinds.is_empty() {
        for record in &mut records {
            record.log_time = rewinds.corrected(record.audit_index, record.log_time);
        }
        records.sort_by_key(CostPosition::of);
    }
    records
}
