//! The amounts of recent days, on which forecasts and baselines rest.

use only1mcp_domain::cost::AdjustmentKind::{self, Refund, Restore};
use only1mcp_domain::time::{DAY_MS, TimestampMs};
use only1mcp_totals::{Breakdown, Condition, CostHistory, Source};

/// Four of each weekday.
const DAYS: usize = 28;
/// One more week is read, to distinguish a weekend without use from the time before the first use.
pub(crate) const DAYS_READ: u64 = 35;

/// The amounts of up to 28 whole UTC days, which end with yesterday.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct History {
    /// Yesterday comes first. No amount is negative.
    days: Vec<i128>,
}

impl History {
    /// `days` begins with yesterday and goes back in time. The history begins after the first day with any use, because
    /// that day is partial and earlier ones say nothing about use. A day of refunds counts as zero.
    pub fn new(days: &[i128]) -> Self {
        let whole = days.iter().rposition(|amount| *amount > 0).unwrap_or(0);
        Self { days: days.iter().take(whole.min(DAYS)).map(|amount| (*amount).max(0)).collect() }
    }

    /// Returns the amounts, yesterday first.
    pub fn days(&self) -> &[i128] {
        &self.days
    }

    /// Reads the daily costs of the records that meet `filter`. Units: pico-USD.
    pub(crate) async fn read<S: Source>(
        costs: &CostHistory<'_, S>,
        filter: &[Condition<'_>],
        period_start: TimestampMs,
        now: TimestampMs,
    ) -> Result<Self, S::Error> {
        let mut days = Vec::new();
        for ago in 1..=DAYS_READ {
            let (from, to) = day_before(now, ago);
            let mut amounts = Vec::new();
            for costs in readings(costs) {
                let report = costs.breakdown(&Breakdown { from, to, by: &[], filter, limit: None }).await?;
                amounts.push(report.groups.total_cost()?.0);
            }
            days.push(used(&amounts, from < period_start));
        }
        Ok(Self::new(&days))
    }
}

/// Returns the costs as [`used`] needs them: with all corrections, without refunds, and without restores either.
pub(crate) fn readings<'a, S: Source>(costs: &CostHistory<'a, S>) -> Vec<CostHistory<'a, S>> {
    const LEFT_OUT: [&[AdjustmentKind]; 3] = [&[], &[Refund], &[Refund, Restore]];
    let count = if costs.may_have_corrections() { LEFT_OUT.len() } else { 1 };
    LEFT_OUT.into_iter().take(count).map(|kinds| costs.without(kinds)).collect()
}

/// Returns the use of a day from its [`readings`]. A refund for an earlier period says nothing about use in this one.
pub(crate) fn used(amounts: &[i128], is_before_period: bool) -> i128 {
    match *amounts {
        // A restore is left out only as far as it undoes refunds.
        [charged, without_refunds, without_both] if is_before_period => {
            without_both.min(without_refunds).max(charged)
        }
        [charged, ..] => charged,
        [] => 0,
    }
}

/// Returns the costs with each correction at the time of its call, for the days that forecasts read and those from `from` on.
pub(crate) async fn by_call_date<'a, S: Source>(
    costs: &CostHistory<'a, S>,
    from: TimestampMs,
    now: TimestampMs,
) -> Result<CostHistory<'a, S>, S::Error> {
    let from = from.min(day_before(now, DAYS_READ).0);
    Ok(costs.by_call_date(Box::pin(costs.correction_days(from..now.plus_ms(1), from)).await?))
}

/// Returns the start and end of the UTC day `ago` days before that of `now`.
pub(crate) fn day_before(now: TimestampMs, ago: u64) -> (TimestampMs, TimestampMs) {
    let start = TimestampMs((now.0 / DAY_MS).saturating_sub(ago) * DAY_MS);
    (start, start.plus_ms(DAY_MS))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn history_begins_after_the_first_day_with_use() {
        assert_eq!(History::new(&[5, 0, -2, 7, 1, 0, 0]).days(), [5, 0, 0, 7]);
        assert!(History::new(&[0; 35]).days().is_empty() && History::new(&[9, 0]).days().is_empty());
    }

    #[test]
    fn refunds_lower_only_the_days_of_the_period() {
        let (refunded, refund_undone, repricing_undone) = ([0, 9, 9], [9, 18, 9], [9, 9, 900]);
        assert_eq!([refunded, refund_undone, repricing_undone].map(|day| used(&day, true)), [9; 3]);
        assert_eq!(used(&refunded, false), 0);
    }

    #[test]
    fn quiet_days_at_the_start_of_a_full_history_count() {
        let mut days = [0; 35];
        days[31] = 1;
        assert_eq!(History::new(&days).days(), [0; 28]);
    }
}
