//! One tenant's calls in an hour or a day. The messages are also the stored form: append fields only.

use std::collections::{BTreeMap, HashMap};
use std::ops::Range;

use only1mcp_domain::decide::split_item;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::time::{HOUR_MS, MINUTE_MS};

use crate::latency::Histogram;

/// The most names in one table. Callers choose the names of tools.
const NAMES_MAX: usize = 20_000;

#[derive(Clone, Copy, PartialEq, Eq, prost::Message)]
pub struct Counts {
    #[prost(uint64, tag = "1")]
    pub calls: u64,
    #[prost(uint64, tag = "2")]
    pub refusals: u64,
    #[prost(uint64, tag = "3")]
    pub errors: u64,
}

impl Counts {
    fn add(&mut self, other: Self) {
        self.calls += other.calls;
        self.refusals += other.refusals;
        self.errors += other.errors;
    }
}

/// What one audit event adds to a summary. Texts are empty where they do not apply.
#[derive(Default)]
pub struct Observation {
    pub at_ms: u64,
    pub counts: Counts,
    pub duration_ms: Option<u64>,
    pub principal: String,
    /// As `upstream__name`.
    pub item: String,
    pub is_tool: bool,
    pub reason: String,
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Timeline {
    /// By the minute since the Unix epoch, so that a period can be compared with one of the same length.
    #[prost(btree_map = "uint64, message", tag = "1")]
    counts: BTreeMap<u64, Counts>,
    /// By the hour since the Unix epoch.
    #[prost(btree_map = "uint64, message", tag = "2")]
    latencies: BTreeMap<u64, Histogram>,
}

impl Timeline {
    pub(crate) fn add(&mut self, other: Self) {
        for (minute, counts) in other.counts {
            self.counts.entry(minute).or_default().add(counts);
        }
        for (hour, histogram) in other.latencies {
            self.latencies.entry(hour).or_default().add(&histogram);
        }
    }

    /// Returns the sums of the minutes, and the durations of the hours, that `period_ms` touches.
    pub fn during(&self, period_ms: &Range<u64>) -> (Counts, Histogram) {
        let touched = |unit_ms: u64| period_ms.start / unit_ms..period_ms.end.div_ceil(unit_ms);
        let (mut counts, mut latency) = (Counts::default(), Histogram::default());
        self.counts.range(touched(MINUTE_MS)).for_each(|(_, minute)| counts.add(*minute));
        self.latencies.range(touched(HOUR_MS)).for_each(|(_, hour)| latency.add(hour));
        (counts, latency)
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Table {
    #[prost(map = "string, message", tag = "1")]
    pub rows: HashMap<String, Counts>,
    #[prost(bool, tag = "2")]
    pub is_truncated: bool,
}

impl Table {
    fn count(&mut self, name: impl AsRef<str> + Into<String>, counts: Counts) {
        if let Some(row) = self.rows.get_mut(name.as_ref()) {
            row.add(counts);
        } else if self.rows.len() >= NAMES_MAX {
            self.is_truncated = true;
        } else {
            self.rows.insert(name.into(), counts);
        }
    }

    fn add(&mut self, other: Self) {
        self.is_truncated |= other.is_truncated;
        other.rows.into_iter().for_each(|(name, counts)| self.count(name, counts));
    }
}

#[derive(Clone, PartialEq, prost::Message)]
pub struct Summary {
    #[prost(message, required, tag = "1")]
    pub timeline: Timeline,
    #[prost(message, required, tag = "2")]
    pub tools: Table,
    #[prost(message, required, tag = "3")]
    pub principals: Table,
    #[prost(message, required, tag = "4")]
    pub upstreams: Table,
    #[prost(message, required, tag = "5")]
    pub reasons: Table,
}

/// Decodes a [`Summary`] without its tables, which are most of it.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct SummaryHead {
    #[prost(message, required, tag = "1")]
    pub timeline: Timeline,
}

pub(crate) type ByTenant = BTreeMap<TenantId, Summary>;

impl Summary {
    pub(crate) fn record(&mut self, observation: Observation) {
        let Observation { at_ms, counts, duration_ms, principal, item, is_tool, reason } = observation;
        if let Some(duration_ms) = duration_ms {
            self.timeline.latencies.entry(at_ms / HOUR_MS).or_default().record(duration_ms);
        }
        if counts == Counts::default() {
            return;
        }
        self.timeline.counts.entry(at_ms / MINUTE_MS).or_default().add(counts);
        if let Some((upstream, _)) = split_item(&item) {
            self.upstreams.count(upstream, counts);
        }
        if is_tool {
            self.tools.count(item, counts);
        }
        for (table, name) in [(&mut self.principals, principal), (&mut self.reasons, reason)] {
            if !name.is_empty() {
                table.count(name, counts);
            }
        }
    }

    pub(crate) fn add(&mut self, other: Self) {
        self.timeline.add(other.timeline);
        self.tools.add(other.tools);
        self.principals.add(other.principals);
        self.upstreams.add(other.upstreams);
        self.reasons.add(other.reasons);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_beyond_names_max_are_missing_from_the_table_but_not_from_the_timeline() {
        let call = |number: usize| Observation {
            counts: Counts { calls: 1, ..Counts::default() },
            item: format!("files__{number}"),
            is_tool: true,
            ..Observation::default()
        };
        let mut summary = Summary::default();
        (0..NAMES_MAX).chain([0]).for_each(|number| summary.record(call(number)));
        assert!(!summary.tools.is_truncated);
        summary.record(call(NAMES_MAX));
        assert_eq!((summary.tools.is_truncated, summary.tools.rows.len()), (true, NAMES_MAX));
        assert_eq!(summary.timeline.during(&(0..1)).0.calls, NAMES_MAX as u64 + 2);
    }
}
