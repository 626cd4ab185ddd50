//! Restrictions and denies, indexed by the items they match, so that a rule about one tool costs nothing for the
//! others.

use std::collections::BTreeMap;

use crate::decide::index::{Hashed, Index};
use crate::decide::permissions::Prefix;
use crate::decide::uri::Resource;
use crate::ids::RuleId;
use crate::model::Glob;

/// Rules in the order of their ids.
#[derive(Clone, Debug)]
pub(super) struct Rules<R> {
    rules: Box<[(RuleId, R)]>,
    /// Positions in `rules`, ascending, by plain name.
    exact: Index<String, Box<[usize]>>,
    /// Ascending by position.
    globs: Box<[(Prefix, Glob, usize)]>,
    /// The pattern of each rule. URIs have many spellings, so no index finds their rules.
    patterns: Box<[Glob]>,
}

impl<R> Default for Rules<R> {
    fn default() -> Self {
        Self {
            rules: Box::default(),
            exact: Index::default(),
            globs: Box::default(),
            patterns: Box::default(),
        }
    }
}

impl<R> Rules<R> {
    /// `rules` come in ascending order of their ids.
    pub(super) fn new(rules: impl IntoIterator<Item = (RuleId, Glob, R)>) -> Self {
        let (mut kept, mut globs, mut patterns) = (Vec::new(), Vec::new(), Vec::new());
        let mut exact: BTreeMap<String, Vec<usize>> = BTreeMap::new();
        for (at, (id, glob, rule)) in rules.into_iter().enumerate() {
            kept.push((id, rule));
            patterns.push(glob.clone());
            if glob.is_exact() {
                exact.entry(glob.as_str().to_owned()).or_default().push(at);
            } else {
                globs.push((Prefix::new(&glob), glob, at));
            }
        }
        Self {
            rules: kept.into(),
            exact: Index::new(exact.into_iter().map(|(name, at)| (name, at.into()))),
            globs: globs.into(),
            patterns: patterns.into(),
        }
    }

    /// Returns the matching rule with the lowest id for which `test` returns a value. If there is none, all matching
    /// rules were tested.
    pub(super) fn lowest<T>(
        &self,
        item: Hashed<'_>,
        mut test: impl FnMut(&RuleId, &R) -> Option<T>,
    ) -> Option<(&RuleId, T)> {
        let mut first = |positions: &mut dyn Iterator<Item = usize>| {
            let mut rules = positions.filter_map(|at| Some((at, self.rules.get(at)?)));
            rules.find_map(|(at, (id, rule))| Some((at, id, test(id, rule)?)))
        };
        let exact = first(&mut self.by_name(item));
        let end = exact.as_ref().map_or(usize::MAX, |(at, ..)| *at);
        let glob = first(&mut self.by_pattern(item).take_while(|at| *at < end));
        glob.or(exact).map(|(_, id, found)| (id, found))
    }

    /// Returns all rules that match `item`, in no particular order.
    pub(super) fn matching(&self, item: Hashed<'_>) -> impl Iterator<Item = (&RuleId, &R)> {
        let positions = self.by_name(item).chain(self.by_pattern(item));
        positions.filter_map(|at| self.rules.get(at)).map(|(id, rule)| (id, rule))
    }

    fn by_name(&self, item: Hashed<'_>) -> impl Iterator<Item = usize> {
        self.exact.find(item).map(|(_, at)| &**at).unwrap_or_default().iter().copied()
    }

    fn by_pattern(&self, item: Hashed<'_>) -> impl Iterator<Item = usize> {
        let of_uri = if self.patterns.is_empty() { None } else { self.by_uri(item.text) };
        let globs = if of_uri.is_some() { [].iter() } else { self.globs.iter() };
        globs
            .filter(move |(prefix, glob, _)| prefix.admits(item) && glob.matches(item.text))
            .map(|(.., at)| *at)
            .chain(of_uri.unwrap_or_default())
    }

    /// Returns the positions that [`Rules::by_name`] does not find. `None` if the item is not a URI.
    fn by_uri(&self, item: &str) -> Option<Vec<usize>> {
        let uri = Resource::of(item)?;
        let others =
            self.patterns.iter().enumerate().filter(|(_, glob)| glob.as_str() != item || !glob.is_exact());
        Some(others.filter(|(_, glob)| uri.is_restricted_by(glob.as_str())).map(|(at, _)| at).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lowest_applying_rule_is_found_among_names_and_patterns() {
        let rule = |id: &str, glob: &str, rule| (RuleId::new(id).unwrap(), Glob::new(glob).unwrap(), rule);
        let rules = Rules::new([
            rule("a", "x__*", 1),
            rule("b", "x__y", 2),
            rule("c", "*", 3),
            rule("d", "x__y", 4),
            rule("e", "z__*", 5),
        ]);
        let lowest = |item, except: &[i32]| {
            rules
                .lowest(Hashed::new(item), |_, rule| (!except.contains(rule)).then_some(()))
                .map(|(id, ())| id.as_str().to_owned())
        };
        assert_eq!(lowest("x__y", &[]).as_deref(), Some("a"));
        assert_eq!(lowest("x__y", &[1]).as_deref(), Some("b"));
        assert_eq!(lowest("x__y", &[1, 2]).as_deref(), Some("c"));
        assert_eq!(lowest("x__y", &[1, 2, 3]).as_deref(), Some("d"));
        assert_eq!(lowest("x__y", &[1, 2, 3, 4]), None);
        assert_eq!(lowest("q", &[]).as_deref(), Some("c"));
        assert_eq!(lowest("z__", &[3]).as_deref(), Some("e"));
    }
}
