//! Call summaries as a kind of derived data: the days, and the hours that were not counted as they passed.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_cluster::derived::{Built, FileKey, Files, Kind, KindInfo, Plan, Value};
use only1mcp_domain::command::Secret32;
use only1mcp_domain::time::HOUR_MS;

use crate::store::{Slice, Store, slice_of};
use crate::summary::ByTenant;
use crate::trail::{Traffic, Trail, TrailError};

/// Requests do not read the trail instead.
pub(crate) const INFO: KindInfo = KindInfo {
    name: "call_summaries",
    code: "CALL_SUMMARIES_BEHIND",
    value: Value::Essential,
    position: |key| slice_of(key).map(position),
};

pub(crate) struct CallSummaries<T> {
    pub(crate) traffic: Arc<Traffic>,
    pub(crate) trail: Arc<T>,
}

impl Traffic {
    /// Has missing summaries built, also those that need downloads from the archive.
    pub(crate) fn request_backfill(&self) {
        self.live.is_missed.store(true, Ordering::Relaxed);
        self.scheduler.replan(INFO.name);
    }
}

/// All hours come before all days, because the last day is added up from its hours.
fn position(slice: Slice) -> u64 {
    let (Slice::Hour(number) | Slice::Day(number)) = slice;
    number
}

impl<T: Trail> Kind for CallSummaries<T> {
    type Unit = Slice;
    type Version = (u64, u64, usize, Option<Secret32>);
    const INFO: KindInfo = INFO;

    fn files(&self) -> &dyn Files {
        &*self.traffic.files
    }

    fn version(&self) -> Self::Version {
        let state = self.trail.state();
        let first_day = Store::new(&*self.traffic.files, &state).first_day;
        (self.current_hour(), first_day, state.purged_tenants().count(), state.derived_files_key())
    }

    async fn plan(&self, stored: &BTreeSet<FileKey>) -> Result<Plan<Slice>, String> {
        let Traffic { files, live, .. } = &*self.traffic;
        let (store, mut plan) = (Store::new(&**files, &self.trail.state()), Plan::default());
        let (is_missed, archived_until) =
            (live.is_missed.load(Ordering::Relaxed), self.trail.archived_until());
        for slice in store.slices_before(self.current_hour()) {
            store.remove_purged(slice, stored).await?;
            if store.is_among(slice, stored) {
                plan.done += 1;
            } else if is_missed || slice.period_ms().start > archived_until.0 {
                plan.missing.push((position(slice), slice));
            }
        }
        if is_missed && plan.missing.is_empty() {
            live.is_missed.store(false, Ordering::Relaxed);
        }
        plan.obsolete = stored.iter().copied().filter(|key| store.is_obsolete(key)).collect();
        Ok(plan)
    }

    async fn build(&self, slice: &Slice) -> Result<Built, String> {
        let store = Store::new(&*self.traffic.files, &self.trail.state());
        // Log time was rewound since the plan.
        if slice.hours().end > self.current_hour() {
            return Ok(Built::Done);
        }
        let sum = match *slice {
            Slice::Day(day) if day >= store.yesterday() => store.sum_hours(day).await,
            Slice::Day(_) | Slice::Hour(_) => None,
        };
        let summaries = match sum {
            Some(sum) => sum,
            None => match summarize(&*self.trail, *slice).await {
                Err(error) if error.is_catching_up => return Ok(Built::Waiting),
                read => read.map_err(|error| error.to_string())?,
            },
        };
        store.save(*slice, &summaries).await.map(|()| Built::Done)
    }
}

impl<T: Trail> CallSummaries<T> {
    /// Returns the hour that is counted in memory.
    fn current_hour(&self) -> u64 {
        let counted = self.traffic.live.progress.borrow().hour;
        counted.min(self.trail.state().log_time.0 / HOUR_MS)
    }
}

/// Reads a slice that has ended from the trail.
async fn summarize(trail: &impl Trail, slice: Slice) -> Result<ByTenant, TrailError> {
    let head = trail.state().chain.index.0;
    let (mut scan, mut summaries) = (trail.start(slice.period_ms()).await?, ByTenant::new());
    while let Some(batch) = trail.next(&mut scan, head).await? {
        batch.add_to(&mut summaries);
        tokio::task::yield_now().await;
    }
    Ok(summaries)
}
