//! Queries and forms are flat, so different arguments could produce the same field. Conditions on arguments know it under
//! its declared name only, so no other may produce it. INVARIANT: P5

use std::collections::BTreeSet;

use crate::errors::Reason;
use crate::reserved::fold;

pub(crate) const SETS_OTHER_FIELD: Reason =
    "give each field under the name and in the place that the input schema has for it";

/// The declared names of a query's parameters, a form's fields or an object's properties.
#[derive(Debug, Default)]
pub(crate) struct FieldNames {
    exact: BTreeSet<String>,
    folded: BTreeSet<String>,
}

impl FieldNames {
    pub fn new<'n>(names: impl Iterator<Item = &'n String>) -> Self {
        let exact: BTreeSet<String> = names.cloned().collect();
        Self { folded: exact.iter().map(|name| fold(name.trim_end_matches("[]"))).collect(), exact }
    }

    pub fn contains(&self, name: &str) -> bool {
        self.exact.contains(name)
    }

    /// Returns the longest folded name that a server could take `key`, or a parent of it, for.
    pub fn resembling(&self, key: &str) -> Option<&String> {
        if self.folded.is_empty() {
            return None;
        }
        let key = fold(key);
        let mut parents = key.rmatch_indices('[').filter_map(|(at, _)| key.get(..at));
        self.folded.get(&key).or_else(|| parents.find_map(|parent| self.folded.get(parent)))
    }

    /// Checks that the value named `owner` may be sent in a field named `key`.
    pub fn check(&self, owner: &str, key: &str) -> Result<(), Reason> {
        let is_own = |found: &String| {
            self.contains(owner)
                && !self.contains(key)
                && key.starts_with(owner)
                && *found == fold(owner.trim_end_matches("[]"))
        };
        let is_declared = key == owner && self.contains(key);
        if is_declared || self.resembling(key).is_none_or(is_own) { Ok(()) } else { Err(SETS_OTHER_FIELD) }
    }
}
