//! Tells the scheduler which days to build, and which files to delete.

use std::collections::{BTreeMap, BTreeSet};

use only1mcp_cluster::derived::{Answer, Built, FileKey, Files, Kind, KindInfo, Plan};
use only1mcp_domain::command::Secret32;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};
use only1mcp_totals::{CostHistory, FileOwners, FileSet, has_totals_format, is_obsolete, round_down};
use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use super::sets::DayCursor;
use super::source::{Failure, StrictSource};
use super::tenant::TenantDays;
use crate::ports::Ports;
use crate::progress::is_catching_up;

/// Each round writes the last parts again. One begins after a segment's worth of events, and after fewer if the trail
/// pauses or the last round is old.
const ROUND_EVENTS: u64 = 16_384;
const ROUND_EVENTS_MIN: u64 = 1_000;
const ROUND_PAUSE: Duration = Duration::from_millis(900);
const ROUND_AGE_MAX: Duration = Duration::from_mins(1);

pub(super) struct CostKind<C> {
    source: StrictSource,
    rounds: Mutex<Rounds>,
    /// The key of the history that they describe, and the tenants.
    tenants: Mutex<(Option<Secret32>, Tenants<C>)>,
}

type Tenants<C> = BTreeMap<TenantId, TenantDays<C>>;

/// Each field is an event, and when it was the newest.
struct Rounds {
    began: (u64, Instant),
    sampled: (u64, Instant),
}

impl Rounds {
    /// Returns the event with which the current round began.
    fn current(&mut self, newest: u64, now: Instant) -> u64 {
        let mut has_paused = false;
        if now - self.sampled.1 >= ROUND_PAUSE {
            // Reading costs adds an event too.
            has_paused = newest.abs_diff(self.sampled.0) < ROUND_EVENTS_MIN / 50;
            self.sampled = (newest, now);
        }
        let is_early = !has_paused && now - self.began.1 < ROUND_AGE_MAX;
        if newest.abs_diff(self.began.0) >= if is_early { ROUND_EVENTS } else { ROUND_EVENTS_MIN } {
            self.began = (newest, now);
        }
        self.began.0
    }
}

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Unit {
    tenant: TenantId,
    day: TimestampMs,
    /// The plan could not read the records from this day on. The unit reports why, until it can.
    is_search: bool,
}

impl<C: DayCursor> CostKind<C> {
    pub(super) fn new(ports: Ports) -> Self {
        let start = (0, Instant::now());
        Self {
            source: StrictSource { ports },
            rounds: Mutex::new(Rounds { began: start, sampled: start }),
            tenants: Mutex::default(),
        }
    }

    /// Returns the first day to build. Archived days are left to requests, so that a new node downloads nothing.
    fn first_day(&self, state: &State) -> TimestampMs {
        let archived = self.source.ports.cluster.costs_archived_until();
        let local = round_down(archived, DAY_MS).plus_ms(if archived.0 > 0 { DAY_MS } else { 0 });
        local.max(state.retention.costs_expired_before)
    }

    async fn advance(&self, unit: &Unit) -> Result<Built, Failure> {
        let (state, tenant, day) = (self.source.ports.cluster.view().state, &unit.tenant, unit.day);
        let history = CostHistory::new(&self.source, &state, tenant);
        let cursor = {
            let (key, tenants) = &*self.tenants.lock();
            tenants.get(tenant).filter(|_| *key == state.derived_files_key()).map(|days| days.cursor(day))
        };
        let has_source = state.purge_of(tenant).is_none() && day >= self.first_day(&state);
        let Some(mut cursor) = cursor.filter(|_| has_source) else { return Ok(Built::Done) };
        if unit.is_search {
            history.next_day_with_records(day, history.now()).await?;
            self.source.ports.derived.replan(C::INFO.name);
            return Ok(Built::Done);
        }
        let has_more = Box::pin(cursor.advance(&history)).await?;
        if let Some(days) = self.tenants.lock().1.get_mut(tenant) {
            days.advance(day, cursor, (!has_more).then_some(history.now()));
        }
        Ok(if has_more { Built::More } else { Built::Done })
    }
}

impl<C: DayCursor> Kind for CostKind<C> {
    type Unit = Unit;
    type Version = (u64, u64, TimestampMs, usize, Option<Secret32>);
    const INFO: KindInfo = C::INFO;

    fn files(&self) -> &dyn Files {
        match C::SET {
            FileSet::Totals => self,
            FileSet::Columns => &*self.source.ports.totals,
        }
    }

    fn version(&self) -> Self::Version {
        let state = self.source.ports.cluster.view().state;
        let (round, purged) =
            (self.rounds.lock().current(state.chain.index.0, Instant::now()), state.purged_tenants().count());
        (
            round,
            state.log_time.0 / HOUR_MS,
            state.retention.costs_expired_before,
            purged,
            state.derived_files_key(),
        )
    }

    async fn plan(&self, stored: &BTreeSet<FileKey>) -> Result<Plan<Unit>, String> {
        let (state, mut plan) = (self.source.ports.cluster.view().state, Plan::default());
        let Some(owners) = FileOwners::of(&state, C::SET) else { return Ok(plan) };
        plan.obsolete.extend(stored.iter().filter(|key| owners.is_orphan(key) || is_obsolete(key, &state)));
        let (key, mut known) = std::mem::take(&mut *self.tenants.lock());
        if key != state.derived_files_key() {
            known.clear();
        }
        let (first, today) = (self.first_day(&state), round_down(state.log_time, DAY_MS));
        let mut tenants = Tenants::new();
        for (tenant, record) in &state.tenants {
            if state.purge_of(tenant).is_some() {
                continue;
            }
            let history = CostHistory::new(&self.source, &state, tenant);
            let unit = |day: TimestampMs, is_search| {
                (day.0 / DAY_MS, Unit { tenant: tenant.clone(), day, is_search })
            };
            let mut days = match known.remove(tenant) {
                Some(days) => days,
                None => TenantDays::<C>::load(&history).await,
            };
            if let Err(day) = days.search(&history, first.max(state.costs_expired_before(tenant))).await {
                plan.missing.push((today.0 / DAY_MS, unit(day, true).1));
            }
            let mut found = days.ended(&history, stored);
            if today >= first {
                // Building reports why the records cannot be read.
                let is_complete = days.is_up_to_date(&history).await.unwrap_or(Some(false));
                found.extend(is_complete.map(|is_complete| (today, is_complete)));
            }
            for (day, is_complete) in found {
                if is_complete {
                    plan.done += 1;
                } else {
                    plan.missing.push(unit(day, false));
                }
            }
            if record.value.created_at < today {
                days.save(&history).await;
            }
            tenants.insert(tenant.clone(), days);
        }
        *self.tenants.lock() = (state.derived_files_key(), tenants);
        Ok(plan)
    }

    async fn build(&self, unit: &Unit) -> Result<Built, String> {
        match self.advance(unit).await {
            Err(Failure::Read(error)) if is_catching_up(&error) => Ok(Built::Waiting),
            built => built.map_err(|error| error.to_string()),
        }
    }
}

/// The files of totals. Their keys do not show their format, so the scrub deletes those of other versions.
impl<C: DayCursor> Files for CostKind<C> {
    fn keys(&self) -> Answer<'_, Vec<FileKey>> {
        self.source.ports.totals.keys()
    }

    fn sizes(&self, keys: Vec<FileKey>) -> Answer<'_, Vec<u64>> {
        self.source.ports.totals.sizes(keys)
    }

    fn is_intact(&self, key: FileKey) -> Answer<'_, bool> {
        let files = &self.source.ports.totals;
        Box::pin(async move {
            let Ok(Some(payload)) = files.read(key).await else { return files.is_intact(key).await };
            Ok(has_totals_format(&key, payload))
        })
    }

    fn remove(&self, key: FileKey) -> Answer<'_, ()> {
        self.source.ports.totals.remove(key)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_round_begins_with_a_segment_a_pause_or_a_minute() {
        let start = Instant::now();
        let mut rounds = Rounds { began: (0, start), sampled: (0, start) };
        for (second, newest, round) in [
            (1, 16_383, 0),
            (1, 16_384, 16_384),
            (2, 17_383, 16_384),
            (3, 17_383, 16_384),
            (4, 17_384, 17_384),
            (63, 20_000, 17_384),
            (64, 21_000, 21_000),
        ] {
            assert_eq!(rounds.current(newest, start + Duration::from_secs(second)), round, "{newest}");
        }
    }
}
