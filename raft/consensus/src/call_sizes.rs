//! The tokens of the cluster's latest model calls, by which a request that continues one is held. Kept only in memory.

use std::collections::BTreeMap;

use only1mcp_domain::activity::{ItemKind, PromptSize};
use only1mcp_domain::ids::{CallId, PromptId};
use only1mcp_domain::row::{RowChange, RowValue};
use parking_lot::Mutex;

/// The calls in each of two generations.
const GENERATION_CALLS: usize = 50_000;

#[derive(Debug, Default)]
pub struct CallSizes {
    /// Input and output; 0 for a call that ended without reported usage.
    pub calls: Recent<CallId, u64>,
    pub prompts: Recent<PromptId, PromptSize>,
}

impl CallSizes {
    /// Notes the model calls that `rows` settle, and the prompts that were counted.
    pub fn record(&self, rows: &[RowChange], prompts: &[PromptSize]) {
        for row in rows {
            if let Some(RowValue::Cost(record)) = &row.value
                && let Some((call, cost)) = record.call.zip(record.cost.as_deref())
                && cost.kind == ItemKind::Model
            {
                let used = cost.usage();
                let is_reported = !cost.estimated && !cost.at_hold && used.input_tokens() != Ok(0);
                self.calls.insert(call, used.tokens().ok().filter(|_| is_reported).unwrap_or(0));
            }
        }
        prompts.iter().for_each(|prompt| self.prompts.insert(prompt.id, *prompt));
    }
}

#[derive(Debug)]
pub struct Recent<K, V>(Mutex<[BTreeMap<K, V>; 2]>);

impl<K, V> Default for Recent<K, V> {
    fn default() -> Self {
        Self(Mutex::default())
    }
}

impl<K: Ord, V: Copy> Recent<K, V> {
    pub fn get(&self, key: &K) -> Option<V> {
        self.0.lock().iter().find_map(|sizes| sizes.get(key).copied())
    }

    fn insert(&self, key: K, size: V) {
        let mut generations = self.0.lock();
        let [newer, older] = &mut *generations;
        if newer.len() >= GENERATION_CALLS {
            *older = std::mem::take(newer);
        }
        newer.insert(key, size);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_generations_are_kept() {
        let sizes = Recent::default();
        (0..2 * GENERATION_CALLS).for_each(|number| sizes.insert(number, 7));
        assert_eq!(sizes.get(&0), Some(7));
        sizes.insert(2 * GENERATION_CALLS, 8);
        let found = [0, GENERATION_CALLS, 2 * GENERATION_CALLS].map(|number| sizes.get(&number));
        assert_eq!(found, [None, Some(7), Some(8)]);
    }
}
