//! Adds up the summaries of a period and of the one before it.

use std::ops::Range;
use std::sync::Arc;

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::state::State;
use only1mcp_domain::time::{DAY_MS, HOUR_MS, MINUTE_MS};
use prost::Message;

use crate::live::{Progress, StoredSum, SumKey};
use crate::store::{Slice, Store};
use crate::summary::{Summary, SummaryHead};
use crate::trail::Traffic;

/// A tenant's calls in a period that ends now.
pub struct PeriodSum {
    pub period_ms: Range<u64>,
    pub sum: Summary,
    /// The period before it; `None` if its summaries are no longer kept.
    pub previous_ms: Option<Range<u64>>,
    pub stored: Arc<StoredSum>,
    pub missing_hours: u64,
}

impl Traffic {
    /// Adds up the last 24 hours, or `days` UTC days including today. Missing summaries are built in the background.
    pub async fn add_up(&self, state: &State, tenant: &TenantId, days: u64) -> PeriodSum {
        let now_ms = state.log_time.0;
        let hour = now_ms / HOUR_MS;
        let is_counted = self.live.reach(Progress { hour, audit_index: state.chain.index.0 }).await;
        let store = Store::new(&*self.files, state);
        let mut reader = Reader { store, tenant, missing_hours: u64::from(!is_counted) };
        let first_hour =
            if days == 1 { hour.saturating_sub(23) } else { (hour / 24).saturating_sub(days - 1) * 24 };
        let period_ms = first_hour * HOUR_MS..(now_ms + 1).next_multiple_of(MINUTE_MS);

        let [from_ms, to_ms] = [period_ms.start, period_ms.end].map(|ms| ms.saturating_sub(days * DAY_MS));
        let has_previous = from_ms / DAY_MS >= reader.store.first_day;

        let live = self.live.summary(hour, tenant);
        // The hour may have ended since the state was read. Then it is stored.
        let end_hour = hour + u64::from(is_counted && live.is_none());
        let key = SumKey { tenant: tenant.clone(), days, hours: first_hour..end_hour, has_previous };
        let stored = if let Some(stored) = self.live.kept_sum(&key) {
            stored
        } else {
            let previous_hours = has_previous.then(|| from_ms / DAY_MS * 24..to_ms.div_ceil(DAY_MS) * 24);
            let stored = Arc::new(Box::pin(reader.sum(first_hour..end_hour, previous_hours)).await);
            if reader.missing_hours == 0 {
                self.live.keep_sum(key, stored.clone());
            }
            stored
        };
        let mut sum = stored.period.clone();
        sum.add(live.unwrap_or_default());
        if reader.missing_hours > 0 {
            self.request_backfill();
        }
        let previous_ms = has_previous.then_some(from_ms..to_ms);
        PeriodSum { period_ms, sum, previous_ms, stored, missing_hours: reader.missing_hours }
    }
}

struct Reader<'a> {
    store: Store<'a>,
    tenant: &'a TenantId,
    missing_hours: u64,
}

impl Reader<'_> {
    async fn sum(&mut self, hours: Range<u64>, previous_hours: Option<Range<u64>>) -> StoredSum {
        let mut sum = StoredSum::default();
        self.read(hours, |summary: Summary| sum.period.add(summary)).await;
        self.read(previous_hours.unwrap_or_default(), |head: SummaryHead| sum.previous.add(head.timeline))
            .await;
        sum
    }

    /// Passes the summaries that cover `hours` to `add`: those of whole days where they exist.
    async fn read<M: Message + Default>(&mut self, hours: Range<u64>, mut add: impl FnMut(M)) {
        for day in hours.start / 24..hours.end.div_ceil(24) {
            let of_day = Slice::Day(day).hours();
            let wanted = of_day.start.max(hours.start)..of_day.end.min(hours.end);
            if wanted == of_day
                && let Some(summary) = self.store.load(Slice::Day(day), self.tenant).await
            {
                add(summary);
            } else if day < self.store.yesterday() {
                self.missing_hours += wanted.end - wanted.start;
            } else {
                for hour in wanted {
                    match self.store.load(Slice::Hour(hour), self.tenant).await {
                        Some(summary) => add(summary),
                        None => self.missing_hours += 1,
                    }
                }
            }
        }
    }
}
