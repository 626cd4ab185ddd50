//! The running calls of a node that does not journal. The state keeps their admissions, so that a restart finds and charges
//! them after the log was purged. INVARIANT: P1, P3

use std::sync::Arc;

use only1mcp_domain::activity::{Batch, Record, keeps_open_calls};
use only1mcp_domain::ids::{CallId, NodeId};
use only1mcp_domain::row::{RowKey, RowValue};

use crate::change::Change;

/// Keeps the calls that the batch admits, if it asks for that, and forgets those that it ends.
pub(super) fn follow(change: &mut Change<'_>, batch: &Batch) {
    let (node, keeps) = (batch.node, keeps_open_calls(&batch.records));
    for record in &batch.records {
        match record {
            Record::Admission(admission)
                if keeps
                    && !admission.is_delivery()
                    && !change.state.open_calls.contains_key(&(node, admission.call)) =>
            {
                let admission = Arc::new(admission.for_ending());
                change.state.open_calls.insert((node, admission.call), admission.clone());
                change.write(RowValue::OpenCall { node, admission });
            }
            Record::Completion(completion) => forget(change, node, completion.call),
            _ => {}
        }
    }
}

/// Forgets the calls of a node that is gone. All that it was lent is posted.
pub(super) fn forget_all(change: &mut Change<'_>, node: NodeId) {
    let calls: Vec<CallId> = change.state.open_calls_of(node).map(|admission| admission.call).collect();
    calls.into_iter().for_each(|call| forget(change, node, call));
}

fn forget(change: &mut Change<'_>, node: NodeId, call: CallId) {
    if change.state.open_calls.remove(&(node, call)).is_some() {
        change.erase(RowKey::open_call(node, call));
    }
}
