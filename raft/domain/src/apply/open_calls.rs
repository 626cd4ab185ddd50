//! The running calls of a node that does not journal. The state keeps their admissions, so that a restart finds and charges
//! them after the log was purged. INVARIANT: P1, P3

use std::sync::Arc;

use crate::activity::{Admission, Batch, Record, keeps_open_calls};
use crate::apply::change::Change;
use crate::ids::{CallId, NodeId};
use crate::row::{RowKey, RowValue};
use crate::state::State;

impl State {
    pub fn open_calls_of(&self, node: NodeId) -> impl Iterator<Item = &Admission> {
        let calls = self.open_calls.range((node, CallId([0; 16]))..=(node, CallId([u8::MAX; 16])));
        calls.map(|(_, admission)| &**admission)
    }
}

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
