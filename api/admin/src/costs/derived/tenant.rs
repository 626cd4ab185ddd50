//! Which days of a tenant have records, and which of them need work.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use only1mcp_totals::{Source as _, TotalsKey, first_position, round_down};
use prost::Message;

use super::sets::DayCursor;
use super::source::{Failure, History};

/// Stored, so that a node that restarts need not search all records again.
#[derive(Clone, PartialEq, Message)]
struct Days {
    #[prost(uint64, tag = "1")]
    format: u64,
    #[prost(uint64, tag = "2")]
    searched_until_ms: u64,
    /// The starts of the days with records that have ended, and whether each is built.
    #[prost(btree_map = "uint64, bool", tag = "3")]
    built: BTreeMap<u64, bool>,
}

pub(super) struct TenantDays<C> {
    days: Days,
    is_saved: bool,
    /// Caches [`DayCursor::day_keys`] until the current day ends.
    keys: BTreeMap<u64, Vec<TotalsKey>>,
    cursors: BTreeMap<TimestampMs, C>,
    today: Today,
}

struct Today {
    start: TimestampMs,
    /// The records that were found since the day was last built, and where the search continues.
    new_records: u64,
    next: CostPosition,
    /// When the day was last built, or else when its first record was posted. `None` without records.
    since: Option<TimestampMs>,
}

impl Today {
    fn new(start: TimestampMs) -> Self {
        Self { start, new_records: 0, next: first_position(start), since: None }
    }
}

impl<C: DayCursor> TenantDays<C> {
    pub(super) async fn load(history: &History<'_>) -> Self {
        let payload = history.source().load(history.days_key(C::SET)).await.ok().flatten();
        let days = payload.and_then(|payload| Days::decode(payload.as_slice()).ok());
        let days = days
            .filter(|days| days.format == C::format())
            .unwrap_or(Days { format: C::format(), ..Days::default() });
        Self {
            days,
            is_saved: true,
            keys: BTreeMap::new(),
            cursors: BTreeMap::new(),
            today: Today::new(TimestampMs(0)),
        }
    }

    /// Saves the list of days if it has changed. After a failure the next call tries again.
    pub(super) async fn save(&mut self, history: &History<'_>) {
        if !self.is_saved {
            self.is_saved =
                history.source().save(history.days_key(C::SET), self.days.encode_to_vec()).await.is_ok();
        }
    }

    /// Finds the days from `first` on that have ended and have records, and forgets earlier ones.
    /// Errors: the day from which the records cannot be read.
    pub(super) async fn search(
        &mut self,
        history: &History<'_>,
        first: TimestampMs,
    ) -> Result<(), TimestampMs> {
        let today = round_down(history.now(), DAY_MS);
        if self.today.start != today {
            self.today = Today::new(today);
            self.keys.clear();
        }
        self.days.built.retain(|day, _| *day >= first.0);
        self.cursors.retain(|day, _| *day >= first);
        loop {
            let from = TimestampMs(self.days.searched_until_ms).max(first);
            if from >= today {
                return Ok(());
            }
            let next = history.next_day_with_records(from, today).await.map_err(|_| from)?;
            if next == from {
                self.days.built.entry(from.0).or_default();
            }
            self.days.searched_until_ms = next.0.max(from.0 + DAY_MS);
            self.is_saved = false;
        }
    }

    /// Returns the days that have ended, and whether each is complete.
    pub(super) fn ended(
        &mut self,
        history: &History<'_>,
        stored: &BTreeSet<TotalsKey>,
    ) -> Vec<(TimestampMs, bool)> {
        let days = self.days.built.iter_mut().map(|(day, is_built)| {
            let keys = self.keys.entry(*day).or_insert_with(|| C::day_keys(history, TimestampMs(*day)));
            *is_built &= keys.iter().all(|key| stored.contains(key));
            (TimestampMs(*day), *is_built)
        });
        days.collect()
    }

    /// Returns whether the current day's files are recent enough; `None` if it has no records.
    pub(super) async fn is_up_to_date(&mut self, history: &History<'_>) -> Result<Option<bool>, Failure> {
        let (today, enough) = (&mut self.today, history.bounds().hour_records_min);
        let mut scan = history.scan_from(today.next, history.now());
        while today.new_records < enough
            && let Some(records) = scan.page().await?
        {
            today.since = today.since.or(records.first().map(|first| first.log_time));
            today.next = records.last().map_or(today.next, |last| CostPosition::of(last).following());
            today.new_records += records.len() as u64;
        }
        today.next = today.next.max(first_position(history.now()));
        Ok(today.since.map(|since| today.new_records < enough && since >= round_down(history.now(), HOUR_MS)))
    }

    pub(super) fn cursor(&self, day: TimestampMs) -> C {
        self.cursors.get(&day).copied().unwrap_or_else(|| C::start(day))
    }

    /// Records a step. `built_until` is its log time, if it left nothing to do.
    pub(super) fn advance(&mut self, day: TimestampMs, cursor: C, built_until: Option<TimestampMs>) {
        self.cursors.insert(day, cursor);
        let Some(now) = built_until else { return };
        if now.since_ms(day) >= DAY_MS {
            self.cursors.remove(&day);
            self.days.built.entry(day.0).and_modify(|is_built| *is_built = true);
            self.is_saved = false;
        } else if day == self.today.start {
            self.today = Today { start: day, new_records: 0, next: first_position(now), since: Some(now) };
        }
    }
}
