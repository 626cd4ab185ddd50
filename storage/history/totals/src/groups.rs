//! Adds up costs by group. A report keeps a bounded number of groups apart and lists a bounded number of them.

use foldhash::fast::RandomState;
use indexmap::IndexMap;
use only1mcp_domain::money::PicoUsd;

use crate::history::Bounds;
use crate::shares::BasisSums;
use crate::sums::{Sums, TotalsError};

/// The sums of one report. The groups that appear first are kept apart, so each of them is exact. The group with the
/// empty key is always kept apart.
#[derive(Clone)]
pub struct Groups {
    bounds: Bounds,
    separate: IndexMap<String, Sums, RandomState>,
    key_bytes: usize,
    without_key: Sums,
    has_empty_key: bool,
    /// All further groups in one sum.
    merged: Sums,
    /// The calls of corrections that are in another group than what they correct. Only the total includes both.
    pub(crate) corrected_across: BasisSums,
    /// The sum of all records, if one can be in several groups.
    pub(crate) counted_once: Option<Box<Sums>>,
}

/// The groups as a report lists them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Listing {
    pub groups: Vec<(String, Sums)>,
    /// The sum of all other groups.
    pub rest: Option<Sums>,
    pub rest_groups: u64,
    /// Whether there were more groups than could be kept apart.
    pub too_many: bool,
    pub total: Sums,
}

impl Groups {
    pub(crate) fn new(bounds: Bounds) -> Self {
        let (without_key, merged, corrected_across) = Default::default();
        Self {
            bounds,
            separate: IndexMap::default(),
            key_bytes: 0,
            without_key,
            has_empty_key: false,
            merged,
            corrected_across,
            counted_once: None,
        }
    }

    pub(crate) fn add(&mut self, key: &str, sums: &Sums) -> Result<(), TotalsError> {
        if key.is_empty() {
            self.has_empty_key = true;
            return self.without_key.add(sums);
        }
        if let Some(group) = self.separate.get_mut(key) {
            return group.add(sums);
        }
        if self.separate.len() >= self.bounds.groups_max || self.key_bytes >= self.bounds.key_bytes_max {
            return self.merged.add(sums);
        }
        self.key_bytes += key.len();
        self.separate.insert(key.to_owned(), *sums);
        Ok(())
    }

    /// Returns about how much memory the groups take.
    pub(crate) fn bytes(&self) -> usize {
        self.separate.len() * (size_of::<(String, Sums)>() + 24) + self.key_bytes
    }

    /// Returns the sums of a group; `None` if it may be among those that were not kept apart.
    pub fn sums_of(&self, key: &str) -> Option<Sums> {
        let group = if key.is_empty() { Some(&self.without_key) } else { self.separate.get(key) };
        group.copied().or_else(|| self.is_complete().then(Sums::default))
    }

    /// Returns the cost in [`Self::sums_of`].
    pub fn cost_of(&self, key: &str) -> Option<PicoUsd> {
        self.sums_of(key).map(|sums| sums.cost)
    }

    /// Whether all groups are kept apart.
    pub fn is_complete(&self) -> bool {
        self.merged.records == 0
    }

    /// Returns the sums of all groups, in which each record counts once.
    /// Errors: `Overflow`.
    pub fn total(&self) -> Result<Sums, TotalsError> {
        let mut total =
            self.counted_once.as_deref().map_or_else(|| self.total_without(|_| false), |sums| Ok(*sums))?;
        total.shares.add(&self.corrected_across)?;
        Ok(total)
    }

    /// Returns the sums of the groups that are not listed.
    /// Errors: `Overflow`.
    pub fn total_without(&self, is_listed: impl Fn(&str) -> bool) -> Result<Sums, TotalsError> {
        let mut total = self.merged;
        self.iter().filter(|(key, _)| !is_listed(key)).try_for_each(|(_, sums)| total.add(sums))?;
        Ok(total)
    }

    /// Returns the cost in [`Self::total`].
    pub fn total_cost(&self) -> Result<PicoUsd, TotalsError> {
        Ok(self.total()?.cost)
    }

    /// Returns the groups that are kept apart.
    pub fn iter(&self) -> impl Iterator<Item = (&str, &Sums)> {
        let without_key = self.has_empty_key.then_some(("", &self.without_key));
        self.separate.iter().map(|(key, sums)| (key.as_str(), sums)).chain(without_key)
    }

    /// Adds the groups that only `other` has, without costs, so that a comparison shows them too.
    pub fn add_missing_from(&mut self, other: &Self) -> Result<(), TotalsError> {
        other.iter().try_for_each(|(key, _)| self.add(key, &Sums::default()))
    }

    /// Lists the first `max` groups, by key if `in_key_order` and else by cost, the highest first.
    /// Errors: `Overflow`.
    pub fn list(self, max: usize, in_key_order: bool) -> Result<Listing, TotalsError> {
        let total = self.total()?;
        let Self { separate, without_key, has_empty_key, merged, .. } = self;
        let mut groups: Vec<(String, Sums)> = separate.into_iter().collect();
        groups.extend(has_empty_key.then(|| (String::new(), without_key)));
        groups.sort_unstable_by(|(a_key, a), (b_key, b)| match in_key_order {
            true => a_key.cmp(b_key),
            false => b.cost.cmp(&a.cost).then_with(|| a_key.cmp(b_key)),
        });
        let too_many = merged.records > 0;
        // The number of merged groups is unknown. They count as one.
        let rest_groups = groups.len().saturating_sub(max) as u64 + u64::from(too_many);
        let mut rest = merged;
        groups.iter().skip(max).try_for_each(|(_, sums)| rest.add(sums))?;
        groups.truncate(max);
        Ok(Listing { groups, rest: (rest_groups > 0).then_some(rest), rest_groups, too_many, total })
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::limits::REPORT_GROUPS_HELD_MAX;

    use super::*;

    fn groups<'a>(bounds: Bounds, costs: impl IntoIterator<Item = (&'a str, i128)>) -> Groups {
        let mut groups = Groups::new(bounds);
        for (key, pico) in costs {
            groups.add(key, &Sums { records: 1, cost: PicoUsd(pico), ..Sums::default() }).unwrap();
        }
        groups
    }

    fn costs(listing: &Listing) -> Vec<(&str, i128)> {
        listing.groups.iter().map(|(key, sums)| (key.as_str(), sums.cost.0)).collect()
    }

    #[test]
    fn costliest_groups_come_first_and_others_are_summed() {
        let all = [("a", 1), ("c", 5), ("b", 5), ("d", 2), ("a", 3), ("d", -1)];
        let listing = groups(Bounds::default(), all).list(2, false).unwrap();
        assert_eq!(costs(&listing), [("b", 5), ("c", 5)]);
        let rest = listing.rest.unwrap();
        assert_eq!((listing.rest_groups, rest.records, rest.cost.0), (2, 4, 5));
        assert_eq!((listing.total.records, listing.total.cost.0, listing.too_many), (6, 15, false));
    }

    #[test]
    fn key_order_is_kept_and_an_empty_report_is_zero() {
        let listing = groups(Bounds::default(), [("2", 9), ("1", 1), ("3", 5)]).list(100, true).unwrap();
        assert_eq!(costs(&listing), [("1", 1), ("2", 9), ("3", 5)]);
        assert!(listing.rest.is_none() && listing.rest_groups == 0);
        let empty = groups(Bounds::default(), []).list(100, false).unwrap();
        assert!(empty.groups.is_empty() && empty.rest.is_none() && empty.total == Sums::default());
    }

    #[test]
    fn number_of_separate_groups_is_bounded() {
        let keys: Vec<String> = (0..REPORT_GROUPS_HELD_MAX).map(|key| key.to_string()).collect();
        let mut full = groups(Bounds::default(), keys.iter().map(|key| (key.as_str(), 1)));
        let one = Sums { records: 1, ..Sums::default() };
        for (key, merged) in [("0", 0), ("", 0), ("one-more", 1)] {
            full.add(key, &one).unwrap();
            assert_eq!((full.separate.len(), full.merged.records), (REPORT_GROUPS_HELD_MAX, merged));
        }
    }

    #[test]
    fn bytes_of_keys_are_bounded() {
        let all = [("ab", 1), ("cd", 1), ("e", 9), ("ab", 1)];
        let list = |key_bytes_max| {
            groups(Bounds { key_bytes_max, ..Bounds::default() }, all).list(9, false).unwrap()
        };
        assert!(!list(5).too_many);
        let full = list(4);
        assert_eq!(costs(&full), [("ab", 2), ("cd", 1)]);
        assert_eq!((full.too_many, full.rest_groups, full.total.cost.0), (true, 1, 12));
    }

    #[test]
    fn comparison_lists_vanished_groups_and_never_takes_a_merged_one_for_zero() {
        let before =
            groups(Bounds { groups_max: 2, ..Bounds::default() }, [("a", 1), ("", 4), ("b", 2), ("c", 3)]);
        let mut now = groups(Bounds::default(), [("b", 5)]);
        assert_eq!([before.cost_of("a"), before.cost_of("c")], [Some(PicoUsd(1)), None]);
        assert_eq!((now.cost_of("c"), before.total_cost()), (Some(PicoUsd::ZERO), Ok(PicoUsd(10))));
        now.add_missing_from(&before).unwrap();
        assert_eq!(costs(&now.list(9, false).unwrap()), [("b", 5), ("", 0), ("a", 0)]);
    }

    #[test]
    fn overflowing_sum_is_an_error() {
        let all = groups(Bounds::default(), [("a", i128::MAX), ("b", 1)]);
        assert_eq!(all.list(9, false), Err(TotalsError::Overflow));
    }
}
