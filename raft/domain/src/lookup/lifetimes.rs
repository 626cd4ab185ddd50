//! Orders records by the time at which they end, so that `raft/apply/src/records/sweep.rs` finds the next one without a scan.

use imbl::{OrdMap, OrdSet};

use crate::ids::TenantId;
use crate::lookup::set_member;
use crate::model::RecordName;
use crate::time::TimestampMs;

/// How a record ends without being deleted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Lifetime {
    /// It has no effect from this time on.
    Until(TimestampMs),
    /// Like `Until(end)` below a feature level. From then on it stays until `kept_until`, or until its room is needed.
    Kept { end: TimestampMs, kept_from_level: u32, kept_until: Option<TimestampMs> },
    /// Later records of its kind, tenant and subject replace it. It ends when the second of them becomes valid, so that
    /// deleting a mistaken record always restores its predecessor.
    UntilSuperseded {
        subject: String,
        valid_from: TimestampMs,
        /// From this feature level on it stays after its end, until its room is needed. Repricing needs it, and a file
        /// that describes it without its start would create it again, as the newest of its series.
        kept_from_level: u32,
    },
}

/// The kind, tenant and subject of records that replace one another.
type Series = (String, TenantId, String);

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Lifetimes {
    /// Records by the level from which they are kept, and by their end. Of a series, only the oldest record is listed.
    by_end: OrdMap<u32, OrdSet<(TimestampMs, RecordName)>>,
    /// The names of the records of each series, by the time from which they are valid.
    series: OrdSet<(Series, TimestampMs, String)>,
}

impl Lifetimes {
    /// Returns the record that ends first, and when, among those that are not kept at this feature level.
    pub fn first(&self, level: u32) -> Option<&(TimestampMs, RecordName)> {
        self.by_end.iter().filter(|(from, _)| level < **from).filter_map(|(_, ends)| ends.get_min()).min()
    }

    /// Returns the records that are kept at this feature level and whose end `is_due`. Those of a kind ascend by their end.
    pub fn kept(
        &self,
        level: u32,
        is_due: impl Fn(TimestampMs) -> bool + Copy,
    ) -> impl Iterator<Item = &RecordName> {
        let kept = self.by_end.iter().filter(move |(from, _)| **from <= level);
        kept.flat_map(move |(_, ends)| {
            ends.iter().take_while(move |(end, _)| is_due(*end)).map(|(_, record)| record)
        })
    }

    /// Adds a record if `is_stored`, and otherwise removes it.
    pub(crate) fn update(&mut self, record: RecordName, lifetime: Lifetime, is_stored: bool) {
        let level = match lifetime {
            Lifetime::Until(end) => {
                set_member(self.by_end.entry(u32::MAX).or_default(), (end, record), is_stored);
                u32::MAX
            }
            Lifetime::Kept { end, kept_from_level, kept_until } => {
                if let Some(last) = kept_until {
                    self.update(record.clone(), Lifetime::Until(last), is_stored);
                }
                set_member(self.by_end.entry(kept_from_level).or_default(), (end, record), is_stored);
                kept_from_level
            }
            Lifetime::UntilSuperseded { subject, valid_from, kept_from_level } => {
                let series = (record.kind, record.tenant, subject);
                let before = self.oldest_superseded(&series);
                set_member(&mut self.series, (series.clone(), valid_from, record.name), is_stored);
                let after = self.oldest_superseded(&series);
                let by_end = self.by_end.entry(kept_from_level).or_default();
                if let Some(oldest) = before {
                    by_end.remove(&oldest);
                }
                by_end.extend(after);
                kept_from_level
            }
        };
        // Equal records must make equal lookups.
        if self.by_end.get(&level).is_some_and(OrdSet::is_empty) {
            self.by_end.remove(&level);
        }
    }

    /// Returns when a record ends, whether or not it is stored.
    pub fn end_of(&self, record: RecordName, lifetime: Lifetime) -> Option<TimestampMs> {
        match lifetime {
            Lifetime::Until(end) | Lifetime::Kept { end, .. } => Some(end),
            Lifetime::UntilSuperseded { subject, valid_from, .. } => {
                self.superseded_at(&(record.kind, record.tenant, subject), valid_from)
            }
        }
    }

    /// Returns the times and names of the records of a series that become valid at `from` or later, ascending.
    pub fn valid_from<'a>(
        &'a self,
        series: &'a Series,
        from: TimestampMs,
    ) -> impl Iterator<Item = (TimestampMs, &'a str)> {
        let rest = self.series.range((series.clone(), from, String::new())..);
        rest.take_while(move |(of, ..)| of == series).map(|(_, at, name)| (*at, name.as_str()))
    }

    fn superseded_at(&self, series: &Series, valid_from: TimestampMs) -> Option<TimestampMs> {
        self.valid_from(series, valid_from).map(|(at, _)| at).filter(|at| *at > valid_from).nth(1)
    }

    fn oldest_superseded(&self, series: &Series) -> Option<(TimestampMs, RecordName)> {
        let (valid_from, name) = self.valid_from(series, TimestampMs(0)).next()?;
        let end = self.superseded_at(series, valid_from)?;
        let (kind, tenant, _) = series.clone();
        Some((end, RecordName { kind, tenant, name: name.to_owned() }))
    }
}
