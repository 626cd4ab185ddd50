//! Finds the groups whose costs today (UTC) are far above those of a usual day, and what caused that.

use std::collections::BTreeMap;

use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::{Attribute, Breakdown, Condition, CostHistory, Dimension, Groups, Source};

use crate::history::{History, by_call_date, day_before};
use crate::profile::DAYS_MIN;

/// What counts as a usual day.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SpikeRule {
    /// The median of the last four same weekdays. It needs a history of a week.
    Weekday,
    /// The mean of the last 28 days. It needs three of them.
    /// Source: specification, `cost-reporting.yaml`, `unusual_spike`.
    DailyAverage,
}

/// Today is a spike if both bounds are met.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Threshold {
    /// It costs more than this percentage of a usual day.
    pub percent: u32,
    /// It costs at least this much more than a usual day.
    pub increase_min: PicoUsd,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Spike {
    /// The key of the group, see [`only1mcp_totals::key_values`].
    pub key: String,
    pub spent: PicoUsd,
    pub usual: PicoUsd,
}

/// One value of an attribute, and how far its costs today are above its usual ones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cause {
    pub value: String,
    pub increase: PicoUsd,
}

/// The usual costs of each group for one day. They do not change during that day.
pub struct Baseline {
    rule: SpikeRule,
    today: (TimestampMs, TimestampMs),
    /// The days of the tenant's history. A new group in an established tenant has a usual cost of zero.
    days: u64,
    by: Vec<Attribute>,
    usual: BTreeMap<String, Option<PicoUsd>>,
    /// The usual cost of all other groups. `None` if the history is too short, or had too many groups to keep apart.
    usual_of_others: Option<PicoUsd>,
}

impl Baseline {
    /// Reads the baseline for the day of `now`.
    pub async fn read<S: Source>(
        costs: &CostHistory<'_, S>,
        rule: SpikeRule,
        by: &[Attribute],
        now: TimestampMs,
    ) -> Result<Self, S::Error> {
        let costs = &by_call_date(costs, now, now).await?;
        let days = History::read(costs, &[], TimestampMs(0), now).await?.days().len() as u64;
        let (today, by) = (day_before(now, 0), by.to_vec());
        Self { rule, today, days, by, usual: BTreeMap::new(), usual_of_others: None }.filled(costs, &[]).await
    }

    async fn filled<S: Source>(
        mut self,
        costs: &CostHistory<'_, S>,
        filter: &[Condition<'_>],
    ) -> Result<Self, S::Error> {
        let (today, _) = self.today;
        let periods: Vec<_> = match self.rule {
            SpikeRule::Weekday => (1..=self.days / 7).map(|weeks| day_before(today, 7 * weeks)).collect(),
            SpikeRule::DailyAverage if self.days < DAYS_MIN as u64 => Vec::new(),
            SpikeRule::DailyAverage => vec![(day_before(today, self.days).0, today)],
        };
        let mut samples = Vec::new();
        for period in periods {
            samples.push(self.groups(costs, filter, period).await?);
        }
        let is_known = !samples.is_empty() && samples.iter().all(Groups::is_complete);
        self.usual_of_others = is_known.then_some(PicoUsd::ZERO);
        for (key, _) in samples.iter().flat_map(Groups::iter) {
            let usual = self.usual_in(&samples, key);
            if usual != self.usual_of_others {
                self.usual.insert(key.to_owned(), usual);
            }
        }
        Ok(self)
    }

    async fn groups<S: Source>(
        &self,
        costs: &CostHistory<'_, S>,
        filter: &[Condition<'_>],
        (from, to): (TimestampMs, TimestampMs),
    ) -> Result<Groups, S::Error> {
        let by: Vec<_> = self.by.iter().copied().map(Dimension::Attribute).collect();
        Ok(costs.breakdown(&Breakdown { from, to, by: &by, filter, limit: None }).await?.groups)
    }

    pub fn is_for(&self, now: TimestampMs) -> bool {
        self.today == day_before(now, 0)
    }

    /// For the weekday rule there is a sample for each day, and otherwise one for all days. Returns `None` if a sample
    /// had too many groups to know this one.
    fn usual_in(&self, samples: &[Groups], key: &str) -> Option<PicoUsd> {
        let samples = samples.iter().map(|groups| Some(groups.cost_of(key)?.0.max(0)));
        let mut samples: Vec<i128> = samples.collect::<Option<_>>()?;
        samples.sort_unstable();
        let middle =
            samples.get(samples.len().checked_sub(1)? / 2)?.midpoint(*samples.get(samples.len() / 2)?);
        match self.rule {
            SpikeRule::Weekday => Some(PicoUsd(middle)),
            SpikeRule::DailyAverage => middle.checked_div(self.days.into()).map(PicoUsd),
        }
    }

    /// Returns the groups that cost more today than usual, those with the largest increase first.
    async fn increases<S: Source>(
        &self,
        costs: &CostHistory<'_, S>,
        filter: &[Condition<'_>],
    ) -> Result<Vec<Spike>, S::Error> {
        if self.usual.is_empty() && self.usual_of_others.is_none() {
            return Ok(Vec::new());
        }
        let today = self.groups(&costs.by_call_date(Vec::new()), filter, self.today).await?;
        let above = today.iter().filter_map(|(key, sums)| {
            let usual = self
                .usual
                .get(key)
                .copied()
                .unwrap_or(self.usual_of_others)
                .filter(|usual| *usual < sums.cost)?;
            Some(Spike { key: key.to_owned(), spent: sums.cost, usual })
        });
        let mut above: Vec<_> = above.collect();
        above.sort_by_key(|spike| std::cmp::Reverse(spike.increase()));
        Ok(above)
    }

    /// Returns today's spikes, those with the largest increase first.
    pub async fn spikes<S: Source>(
        &self,
        costs: &CostHistory<'_, S>,
        threshold: Threshold,
    ) -> Result<Vec<Spike>, S::Error> {
        let mut spikes = self.increases(costs, &[]).await?;
        spikes.retain(|spike| {
            spike.spent.0.saturating_mul(100) > spike.usual.0.saturating_mul(threshold.percent.into())
                && spike.increase() >= threshold.increase_min
        });
        Ok(spikes)
    }

    /// Returns the values of `attribute` whose costs rose within a spike's group, those with the largest increase first.
    /// So somebody who always spends much is not blamed for another's spike.
    pub async fn causes<S: Source>(
        &self,
        costs: &CostHistory<'_, S>,
        spike: &Spike,
        attribute: Attribute,
    ) -> Result<Vec<Cause>, S::Error> {
        let values = self.by.iter().zip(only1mcp_totals::key_values(&spike.key, self.by.len()));
        let filter: Vec<_> =
            values.map(|(by, value)| Condition { dimension: Dimension::Attribute(*by), value }).collect();
        let costs = &by_call_date(costs, self.today.0, self.today.0).await?;
        let within =
            Self { by: vec![attribute], usual: BTreeMap::new(), ..*self }.filled(costs, &filter).await?;
        let risen = within.increases(costs, &filter).await?.into_iter();
        Ok(risen.map(|one| Cause { increase: one.increase(), value: one.key }).collect())
    }
}

impl Spike {
    pub fn increase(&self) -> PicoUsd {
        PicoUsd(self.spent.0.saturating_sub(self.usual.0))
    }
}
