//! Groups records by the upstream that their tool pattern names, so that pricing a call does not try the patterns of all
//! upstreams.

use std::collections::BTreeMap;

use crate::decide::split_item;
use crate::model::Glob;

#[derive(Clone, Debug)]
pub(super) struct ByUpstream<T> {
    of_one: BTreeMap<String, Vec<T>>,
    /// Records whose pattern can match tools of several upstreams.
    of_any: Vec<T>,
}

impl<T> Default for ByUpstream<T> {
    fn default() -> Self {
        Self { of_one: BTreeMap::new(), of_any: Vec::new() }
    }
}

impl<T> ByUpstream<T> {
    pub(super) fn add(&mut self, pattern: &Glob, record: T) {
        match pattern.as_str().split('*').next().and_then(split_item) {
            Some((upstream, _)) => self.of_one.entry(upstream.to_owned()).or_default().push(record),
            None => self.of_any.push(record),
        }
    }

    /// Returns a superset of the records whose pattern matches `tool`.
    pub(super) fn candidates<'a>(&'a self, tool: &str) -> impl Iterator<Item = &'a T> + use<'a, T> {
        let own = split_item(tool).and_then(|(upstream, _)| self.of_one.get(upstream));
        own.into_iter().flatten().chain(&self.of_any)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn candidates_include_every_match_and_no_other_upstream() {
        let patterns = ["a__x", "a__*", "a___*", "a_*", "*__x", "a*__x", "*", "b__*", "plain"];
        let mut all = ByUpstream::default();
        for pattern in patterns.map(|text| Glob::new(text).unwrap()) {
            all.add(&pattern, pattern.clone());
        }
        for tool in ["a__x", "a___x", "ab__x", "a__b__x", "plain", "c__y"] {
            let found: Vec<&str> = all.candidates(tool).map(Glob::as_str).collect();
            let matches = |pattern: &&str| Glob::new(pattern).unwrap().matches(tool);
            assert!(patterns.into_iter().filter(matches).all(|pattern| found.contains(&pattern)), "{tool}");
            assert!(!found.contains(&"b__*"));
        }
    }
}
