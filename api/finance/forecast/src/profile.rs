//! The expected use on each day of the week, with a range, and what follows from it for any span of time.
//!
//! Use is spread evenly over a day. Amounts saturate, which no real one comes near.

use only1mcp_domain::time::{DAY_MS, HOUR_MS, TimestampMs};

use crate::history::History;

/// Fewer days give no forecast.
pub(crate) const DAYS_MIN: usize = 3;
const WEEK: usize = 7;
const WEEK_MS: u64 = 7 * DAY_MS;

/// What a profile is based on.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Method {
    /// The mean of the same weekdays.
    Weekday,
    /// The mean of all days, because the history lacks some weekdays.
    DailyAverage,
    /// The average rate since a budget's period began. It has no range.
    PeriodRate,
}

impl Method {
    pub fn name(self) -> &'static str {
        match self {
            Self::Weekday => "weekday",
            Self::DailyAverage => "daily_average",
            Self::PeriodRate => "period_rate",
        }
    }
}

/// A value for the lowest, the expected and the highest use.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Estimate<T> {
    pub low: T,
    pub expected: T,
    pub high: T,
}

impl<T> Estimate<T> {
    pub fn map<U>(self, convert: impl Fn(T) -> U) -> Estimate<U> {
        Estimate { low: convert(self.low), expected: convert(self.expected), high: convert(self.high) }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Profile {
    pub method: Method,
    /// The days of history behind it.
    pub days: usize,
    weeks: Estimate<Week>,
}

impl Profile {
    /// Returns the profile of a history that ends before the day of `now`; `None` if it is too short.
    pub fn of(history: &History, now: TimestampMs) -> Option<Self> {
        let days = history.days();
        if days.len() < DAYS_MIN {
            return None;
        }
        let today = now.0 / DAY_MS;
        // The days comparable to a weekday: the same weekdays if there are `weeks` of each, and otherwise all.
        let comparable = |weekday: usize, weeks: usize| {
            let dated = (1..).zip(days).map(move |(ago, amount)| (today.saturating_sub(ago), *amount));
            let all = days.len() < weeks * WEEK;
            dated.filter(move |(day, _)| all || day % 7 == weekday as u64).map(|(_, amount)| amount)
        };
        let week = |amount: &dyn Fn(usize) -> Option<i128>| {
            Week(std::array::from_fn(|weekday| amount(weekday).unwrap_or(0)))
        };
        let weeks = Estimate {
            // One day has no range.
            low: week(&|weekday| comparable(weekday, 2).min()),
            expected: week(&|weekday| mean(comparable(weekday, 1))),
            high: week(&|weekday| comparable(weekday, 2).max()),
        };
        let method = if days.len() < WEEK { Method::DailyAverage } else { Method::Weekday };
        Some(Self { method, days: days.len(), weeks })
    }

    /// Returns the profile of a constant rate; `None` if it was observed for less than an hour.
    pub fn steady(amount: i128, elapsed_ms: u64) -> Option<Self> {
        if elapsed_ms < HOUR_MS {
            return None;
        }
        let week = Week([scale(amount.max(0), DAY_MS, elapsed_ms); WEEK]);
        let days = usize::try_from(elapsed_ms / DAY_MS).unwrap_or(usize::MAX);
        Some(Self {
            method: Method::PeriodRate,
            days,
            weeks: Estimate { low: week, expected: week, high: week },
        })
    }

    /// Returns what `used` grows to in `from..to`.
    pub fn project(&self, used: i128, from: TimestampMs, to: TimestampMs) -> Estimate<i128> {
        self.weeks.map(|week| used.saturating_add(week.use_in(from, to)))
    }

    /// Returns the first time before `until` at which the use since `from` has reached `amount`.
    pub fn reaches(
        &self,
        amount: i128,
        from: TimestampMs,
        until: TimestampMs,
    ) -> Estimate<Option<TimestampMs>> {
        self.weeks.map(|week| week.reaches(amount, from, until))
    }
}

/// The use on each day, by the number of the day since the Unix epoch modulo seven.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Week([i128; WEEK]);

impl Week {
    /// Never decreases as `to` grows.
    fn use_in(&self, from: TimestampMs, to: TimestampMs) -> i128 {
        let start = from.0 - from.0 % WEEK_MS;
        let since_start = |at: u64| {
            let (weeks, rest_ms) = ((at - start) / WEEK_MS, (at - start) % WEEK_MS);
            let days = (0_u64..).zip(self.0).map(|(day, amount)| {
                let part_ms = rest_ms.saturating_sub(day * DAY_MS).min(DAY_MS);
                amount.saturating_mul(weeks.into()).saturating_add(scale(amount, part_ms, DAY_MS))
            });
            days.fold(0, i128::saturating_add)
        };
        since_start(to.max(from).0).saturating_sub(since_start(from.0))
    }

    fn reaches(&self, amount: i128, from: TimestampMs, until: TimestampMs) -> Option<TimestampMs> {
        let (mut earliest, mut latest) = (from.0, until.0.checked_sub(1)?);
        if earliest > latest || self.use_in(from, TimestampMs(latest)) < amount {
            return None;
        }
        while earliest < latest {
            let middle = earliest.midpoint(latest);
            if self.use_in(from, TimestampMs(middle)) < amount {
                earliest = middle + 1;
            } else {
                latest = middle;
            }
        }
        Some(TimestampMs(earliest))
    }
}

/// Returns `amount * numerator / denominator`, rounded down. `amount` is not negative.
fn scale(amount: i128, numerator: u64, denominator: u64) -> i128 {
    let (numerator, denominator) = (i128::from(numerator), i128::from(denominator.max(1)));
    let rest = (amount % denominator).saturating_mul(numerator) / denominator;
    (amount / denominator).saturating_mul(numerator).saturating_add(rest)
}

fn mean(amounts: impl Iterator<Item = i128>) -> Option<i128> {
    let (sum, count) =
        amounts.fold((0_i128, 0), |(sum, count), amount| (sum.saturating_add(amount), count + 1));
    sum.checked_div(count)
}
