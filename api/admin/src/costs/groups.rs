//! Adds up costs by group. A report keeps a bounded number of groups apart and lists a bounded number of them.

use std::collections::BTreeMap;

use only1mcp_domain::limits::REPORT_GROUPS_HELD_MAX as HELD_MAX;
use only1mcp_domain::money::{Overflow, PicoUsd};
use only1mcp_domain::price::Meter;
use only1mcp_proto::admin as pb;

/// The part of a cost record that a report adds up.
pub(super) struct Item {
    pub(super) cost: PicoUsd,
    pub(super) is_correction: bool,
    pub(super) units: Vec<(Meter, u64)>,
}

#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(super) struct CostTotals {
    records: u64,
    cost: PicoUsd,
    corrected: PicoUsd,
    units: BTreeMap<Meter, u64>,
}

impl CostTotals {
    fn add(&mut self, other: &Self) -> Result<(), Overflow> {
        self.records = self.records.checked_add(other.records).ok_or(Overflow)?;
        self.cost = self.cost.checked_add(other.cost)?;
        self.corrected = self.corrected.checked_add(other.corrected)?;
        for (meter, units) in &other.units {
            let sum = self.units.entry(*meter).or_default();
            *sum = sum.checked_add(*units).ok_or(Overflow)?;
        }
        Ok(())
    }

    fn of(item: Item) -> Result<Self, Overflow> {
        let mut sums = Self { records: 1, cost: item.cost, ..Self::default() };
        if item.is_correction {
            sums.corrected = item.cost;
        }
        for (meter, units) in item.units {
            let sum = sums.units.entry(meter).or_default();
            *sum = sum.checked_add(units).ok_or(Overflow)?;
        }
        Ok(sums)
    }

    pub(super) fn to_wire(&self, key: String) -> pb::CostGroup {
        let units = self.units.iter();
        let units =
            units.map(|(meter, units)| pb::CostUnits { meter: meter.code().to_owned(), units: *units });
        pb::CostGroup {
            key,
            records: self.records,
            cost: self.cost.to_string(),
            corrected: self.corrected.to_string(),
            units: units.collect(),
        }
    }
}

/// The sums of one report.
#[derive(Default)]
pub(super) struct Groups {
    /// The groups that are kept apart.
    separate: BTreeMap<String, CostTotals>,
    /// All further groups in one sum.
    merged: CostTotals,
    total: CostTotals,
}

/// The groups as a report lists them.
pub(super) struct ReportGroups {
    pub(super) groups: Vec<pb::CostGroup>,
    pub(super) rest: Option<pb::CostGroup>,
    pub(super) rest_groups: u64,
    pub(super) too_many: bool,
    pub(super) total: pb::CostGroup,
}

impl Groups {
    pub(super) fn add(&mut self, key: &str, item: Item) -> Result<(), Overflow> {
        let sums = CostTotals::of(item)?;
        self.total.add(&sums)?;
        if let Some(group) = self.separate.get_mut(key) {
            return group.add(&sums);
        }
        if self.separate.len() >= HELD_MAX {
            return self.merged.add(&sums);
        }
        self.separate.insert(key.to_owned(), sums);
        Ok(())
    }

    /// Lists the first `max` groups, by key if `in_key_order` and else by cost, the highest first. All others are
    /// summed up in `rest`.
    pub(super) fn list(self, max: usize, in_key_order: bool) -> Result<ReportGroups, Overflow> {
        let Self { separate, merged, total } = self;
        let too_many = merged.records > 0;
        let mut all: Vec<(String, CostTotals)> = separate.into_iter().collect();
        if !in_key_order {
            all.sort_by(|(a_key, a), (b_key, b)| b.cost.cmp(&a.cost).then_with(|| a_key.cmp(b_key)));
        }
        let others = all.split_off(max.min(all.len()));
        let mut rest = merged;
        for (_, sums) in &others {
            rest.add(sums)?;
        }
        // The number of merged groups is unknown. They count as one.
        let rest_groups = others.len() as u64 + u64::from(too_many);
        Ok(ReportGroups {
            groups: all.into_iter().map(|(key, sums)| sums.to_wire(key)).collect(),
            rest: (rest.records > 0).then(|| rest.to_wire(String::new())),
            rest_groups,
            too_many,
            total: total.to_wire(String::new()),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn add(groups: &mut Groups, key: &str, pico: i128) {
        let units = vec![(Meter::Call, 1), (Meter::Byte, 2)];
        let item = Item { cost: PicoUsd(pico), is_correction: pico < 0, units };
        groups.add(key, item).unwrap();
    }

    fn costs(listed: &ReportGroups) -> Vec<(&str, &str)> {
        listed.groups.iter().map(|group| (group.key.as_str(), group.cost.as_str())).collect()
    }

    #[test]
    fn costliest_groups_come_first_and_others_are_summed() {
        let mut groups = Groups::default();
        for (key, pico) in [("a", 1), ("b", 5), ("c", 5), ("d", 2), ("a", 3), ("d", -1)] {
            add(&mut groups, key, pico);
        }
        let listed = groups.list(2, false).unwrap();
        assert_eq!(costs(&listed), [("b", "0.000000000005"), ("c", "0.000000000005")]);
        let rest = listed.rest.unwrap();
        assert_eq!((listed.rest_groups, rest.records, rest.cost.as_str()), (2, 4, "0.000000000005"));
        assert_eq!(rest.corrected, "-0.000000000001");
        assert_eq!((listed.total.records, listed.total.cost.as_str()), (6, "0.000000000015"));
        let units: Vec<_> = listed.total.units.iter().map(|u| (u.meter.as_str(), u.units)).collect();
        assert_eq!(units, [("call", 6), ("byte", 12)]);
        assert!(!listed.too_many);
    }

    #[test]
    fn key_order_is_kept_and_an_empty_report_is_zero() {
        let mut groups = Groups::default();
        for (key, pico) in [("2", 9), ("1", 1), ("3", 5)] {
            add(&mut groups, key, pico);
        }
        let listed = groups.list(100, true).unwrap();
        assert_eq!(listed.groups.iter().map(|group| group.key.as_str()).collect::<Vec<_>>(), ["1", "2", "3"]);
        assert!(listed.rest.is_none() && listed.rest_groups == 0);
        let empty = Groups::default().list(100, false).unwrap();
        assert!(empty.groups.is_empty() && empty.rest.is_none());
        assert_eq!((empty.total.cost.as_str(), empty.total.corrected.as_str()), ("0", "0"));
    }

    #[test]
    fn number_of_separate_groups_is_bounded() {
        let mut groups = Groups::default();
        for key in 0..HELD_MAX {
            add(&mut groups, &format!("k{key:06}"), 1);
        }
        let all = Groups { separate: groups.separate.clone(), ..Groups::default() };
        assert!(!all.list(1, false).unwrap().too_many, "as many groups as may be kept apart");
        add(&mut groups, "one-more", 1);
        add(&mut groups, "k000000", 1);
        assert_eq!(groups.separate.len(), HELD_MAX);
        let listed = groups.list(1, false).unwrap();
        assert_eq!(costs(&listed), [("k000000", "0.000000000002")]);
        assert!(listed.too_many);
        assert_eq!((listed.rest_groups, listed.rest.unwrap().records), (HELD_MAX as u64, HELD_MAX as u64));
        assert_eq!(listed.total.records, HELD_MAX as u64 + 2);
    }

    #[test]
    fn overflowing_sum_is_an_error() {
        let mut groups = Groups::default();
        add(&mut groups, "a", i128::MAX);
        let item = Item { cost: PicoUsd(1), is_correction: false, units: Vec::new() };
        assert_eq!(groups.add("b", item), Err(Overflow));
    }
}
