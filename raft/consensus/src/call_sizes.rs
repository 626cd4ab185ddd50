//! The tokens of the cluster's latest model calls, by which a request that continues one is held. Kept only in memory.

use std::collections::BTreeMap;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::ids::CallId;
use only1mcp_domain::row::{RowChange, RowValue};
use parking_lot::Mutex;

/// The calls in each of two generations.
const GENERATION_CALLS: usize = 50_000;

#[derive(Debug, Default)]
pub struct CallSizes(Mutex<[BTreeMap<CallId, u64>; 2]>);

impl CallSizes {
    /// Notes the model calls that `rows` settle.
    pub fn record(&self, rows: &[RowChange]) {
        for row in rows {
            if let Some(RowValue::Cost(record)) = &row.value
                && let Some((call, cost)) = record.call.zip(record.cost.as_deref())
                && cost.kind == ItemKind::Model
            {
                let used = cost.usage();
                let is_reported = !cost.estimated && !cost.at_hold && used.input_tokens() != Ok(0);
                self.insert(call, used.tokens().ok().filter(|_| is_reported).unwrap_or(0));
            }
        }
    }

    /// Returns 0 for a call that ended without reported usage.
    pub fn get(&self, call: CallId) -> Option<u64> {
        self.0.lock().iter().find_map(|calls| calls.get(&call).copied())
    }

    fn insert(&self, call: CallId, tokens: u64) {
        let mut generations = self.0.lock();
        let [newer, older] = &mut *generations;
        if newer.len() >= GENERATION_CALLS {
            *older = std::mem::take(newer);
        }
        newer.insert(call, tokens);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_generations_are_kept() {
        let (sizes, call) = (CallSizes::default(), |number: usize| CallId((number as u128).to_be_bytes()));
        (0..2 * GENERATION_CALLS).for_each(|number| sizes.insert(call(number), 7));
        assert_eq!(sizes.get(call(0)), Some(7));
        sizes.insert(call(2 * GENERATION_CALLS), 8);
        let found = [0, GENERATION_CALLS, 2 * GENERATION_CALLS].map(|number| sizes.get(call(number)));
        assert_eq!(found, [None, Some(7), Some(8)]);
    }
}
