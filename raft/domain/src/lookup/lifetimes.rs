//! Orders records by the time at which they end, so that `raft/apply/src/records/sweep.rs` finds the next one without a scan.

use imbl::OrdSet;

use crate::ids::TenantId;
use crate::lookup::set_member;
use crate::model::RecordName;
use crate::time::TimestampMs;

/// How a record ends without being deleted.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Lifetime {
    /// It has no effect from this time on.
    Until(TimestampMs),
    /// Later records of its kind, tenant and subject replace it. It ends when the second of them becomes valid, so that
    /// deleting a mistaken record always restores its predecessor.
    UntilSuperseded {
        subject: String,
        valid_from: TimestampMs,
        /// Whether it stays after its end, until its room is needed. A file may describe such a record without its
        /// start. Applying that file after a sweep would create the record again, as the newest of its series.
        is_kept: bool,
    },
}

/// The kind, tenant and subject of records that replace one another.
type Series = (String, TenantId, String);

#[derive(Clone, PartialEq, Debug, Default)]
pub struct Lifetimes {
    /// Records by their end. Of a series, only the oldest record is listed.
    by_end: OrdSet<(TimestampMs, RecordName)>,
    /// The same for records that are kept after their end.
    kept_by_end: OrdSet<(TimestampMs, RecordName)>,
    /// The names of the records of each series, by the time from which they are valid.
    series: OrdSet<(Series, TimestampMs, String)>,
}

impl Lifetimes {
    /// Returns the record that ends first, and when. Those that are kept after their end count only `with_kept`.
    pub fn first(&self, with_kept: bool) -> Option<&(TimestampMs, RecordName)> {
        self.by_end.get_min().into_iter().chain(self.kept_by_end.get_min().filter(|_| with_kept)).min()
    }

    /// Returns the records that are kept after their end, and when they end, ascending.
    pub fn kept(&self) -> impl Iterator<Item = &(TimestampMs, RecordName)> {
        self.kept_by_end.iter()
    }

    /// Adds a record if `is_stored`, and otherwise removes it.
    pub(crate) fn update(&mut self, record: RecordName, lifetime: Lifetime, is_stored: bool) {
        match lifetime {
            Lifetime::Until(end) => set_member(&mut self.by_end, (end, record), is_stored),
            Lifetime::UntilSuperseded { subject, valid_from, is_kept } => {
                let series = (record.kind, record.tenant, subject);
                let before = self.oldest_superseded(&series);
                set_member(&mut self.series, (series.clone(), valid_from, record.name), is_stored);
                let after = self.oldest_superseded(&series);
                let by_end = if is_kept { &mut self.kept_by_end } else { &mut self.by_end };
                if let Some(oldest) = before {
                    by_end.remove(&oldest);
                }
                by_end.extend(after);
            }
        }
    }

    /// Returns when a record ends, whether or not it is stored.
    pub fn end_of(&self, record: RecordName, lifetime: Lifetime) -> Option<TimestampMs> {
        match lifetime {
            Lifetime::Until(end) => Some(end),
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
