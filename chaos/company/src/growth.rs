//! Decides which tables grow with time, by comparing each table's peak in the last year with its peak in the second.
//! The first year is no baseline, because policy history and closed accounts are kept for 400 days.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::limits;
use serde::Serialize;

use crate::clock::YEAR_DAYS;

pub const SEGMENT_NAMES: &str = "segment names";
pub const BASELINE_YEAR: u64 = 2;
/// Noise, such as log indexes that take one more byte: a share of the baseline, plus a constant.
const TOLERANCE_PERCENT: u64 = 10;
const TOLERANCE_BYTES: u64 = 512;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize)]
pub struct Size {
    pub rows: u64,
    pub bytes: u64,
}

/// The sizes in one snapshot, and the counts that explain some of them.
#[derive(Clone, Debug, Default)]
pub struct Sample {
    /// From 0.
    pub day: u64,
    pub segment_events: u64,
    pub erased_people: u64,
    pub replaced_nodes: u64,
    pub tables: BTreeMap<String, Size>,
}

/// One table at its peaks in the baseline year and in the last year.
#[derive(Clone, Debug, Serialize)]
pub struct Growth {
    pub table: String,
    pub baseline: Size,
    pub last: Size,
    /// How many of the bytes in `last` are there by design.
    pub allowed_bytes: u64,
    pub grows: bool,
}

impl Sample {
    /// From 1.
    pub fn year(&self) -> u64 {
        self.day / YEAR_DAYS + 1
    }

    fn size(&self, table: &str) -> Size {
        self.tables.get(table).copied().unwrap_or_default()
    }

    /// Returns the bytes that a table may have by design. A table that is not named here has none.
    fn allowed_bytes(&self, table: &str) -> u64 {
        let (Size { rows, bytes }, segments) = (self.size(table), self.size(SEGMENT_NAMES).rows);
        let window = |rows_max: u64| bytes * rows_max.min(rows) / rows.max(1);
        let allowed = match table {
            // What is kept forever: a segment's name and the records of its retention, and tombstones.
            SEGMENT_NAMES => 256 * segments,
            "Dropped" => 512 * segments,
            "Subjects" => 128 * self.erased_people,
            "Nodes" => 512 * self.replaced_nodes,
            // Windows with a fixed number of rows, which a small company takes years to fill.
            "Commands" => window(limits::COMMAND_IDS_MIN as u64),
            "Batches" => window(limits::BATCH_WINDOW_MAX as u64),
            "Rates" => window(limits::RATES_MAX as u64),
            "Audit" | "Costs" => window(self.segment_events),
            _ => 0,
        };
        allowed.min(bytes)
    }

    fn judged_bytes(&self, table: &str) -> u64 {
        self.size(table).bytes - self.allowed_bytes(table)
    }
}

/// Judges every table. Returns nothing if the samples end before the year after the baseline.
pub fn judge(samples: &[Sample]) -> Vec<Growth> {
    let Some(last_year) = samples.last().map(Sample::year).filter(|year| *year > BASELINE_YEAR) else {
        return Vec::new();
    };
    let tables: BTreeSet<&String> = samples.iter().flat_map(|sample| sample.tables.keys()).collect();
    let judge_table = |table: &String| {
        let peak = |year: u64| {
            let of_year = samples.iter().filter(|sample| sample.year() == year);
            of_year.max_by_key(|sample| (sample.judged_bytes(table), sample.size(table).bytes))
        };
        let (baseline, last) = (peak(BASELINE_YEAR)?, peak(last_year)?);
        let bytes_max = baseline.judged_bytes(table) * (100 + TOLERANCE_PERCENT) / 100 + TOLERANCE_BYTES;
        Some(Growth {
            table: table.clone(),
            baseline: baseline.size(table),
            last: last.size(table),
            allowed_bytes: last.allowed_bytes(table),
            grows: last.judged_bytes(table) > bytes_max,
        })
    };
    tables.into_iter().filter_map(judge_table).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Judges one table with one size a year.
    fn verdict(table: &str, years: &[(u64, u64)]) -> Option<bool> {
        let sample = |(year, &(rows, bytes)): (u64, &(u64, u64))| Sample {
            day: year * YEAR_DAYS,
            segment_events: 100,
            tables: BTreeMap::from([(table.to_owned(), Size { rows, bytes })]),
            ..Sample::default()
        };
        judge(&(0..).zip(years).map(sample).collect::<Vec<_>>()).first().map(|growth| growth.grows)
    }

    #[test]
    fn tolerance_is_a_tenth_and_512_bytes_above_the_second_year() {
        assert_eq!(verdict("Roles", &[(1, 1), (1, 10_000), (1, 11_512)]), Some(false));
        assert_eq!(verdict("Roles", &[(1, 1), (1, 10_000), (1, 11_513)]), Some(true));
    }

    #[test]
    fn slow_growth_adds_up_over_the_years() {
        let years: Vec<_> = (0..7).map(|year| (1, 100_000 + year * 3_000)).collect();
        assert_eq!(verdict("Principals", &years), Some(true));
    }

    #[test]
    fn two_years_are_not_judged() {
        assert_eq!(verdict("Roles", &[(1, 1), (1, 1_000_000)]), None);
    }

    #[test]
    fn segment_names_may_take_256_bytes_each() {
        assert_eq!(verdict(SEGMENT_NAMES, &[(0, 0), (10, 2_560), (1_000, 256_512)]), Some(false));
        assert_eq!(verdict(SEGMENT_NAMES, &[(0, 0), (10, 2_560), (1_000, 256_513)]), Some(true));
    }

    #[test]
    fn cost_records_may_be_those_of_the_open_segment() {
        assert_eq!(verdict("Costs", &[(0, 0), (3, 900), (100, 30_000)]), Some(false));
        assert_eq!(verdict("Costs", &[(0, 0), (3, 900), (102, 30_600)]), Some(true));
    }
}
