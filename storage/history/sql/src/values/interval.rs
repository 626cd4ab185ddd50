//! Intervals: months, days and a time, which are kept apart but compared by their total length.

use std::fmt;

use datafusion::error::Result;

use super::number::nearest;
use super::time::{self, DAY_US, Unit, split_while};
use crate::errors::{fit, invalid, overflow, unsupported};

#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(crate) struct Interval {
    pub(crate) months: i64,
    pub(crate) days: i64,
    pub(crate) micros: i64,
}

/// The longest part, about 27,000 years.
const DAYS_MAX: u64 = 10_000_000;

impl Interval {
    pub(crate) fn new(months: i64, days: i64, micros: i64) -> Result<Self> {
        let fits = [months.saturating_mul(30), days, micros / DAY_US]
            .iter()
            .all(|days| days.unsigned_abs() <= DAYS_MAX);
        fits.then_some(Self { months, days, micros }).ok_or_else(overflow)
    }

    /// Returns a length as days and a time.
    pub(crate) fn of_length(micros: i64) -> Result<Self> {
        Self::new(0, micros / DAY_US, micros % DAY_US)
    }

    /// A month counts as 30 days.
    pub(crate) fn length_us(self) -> i64 {
        (self.months * 30 + self.days) * DAY_US + self.micros
    }

    /// Returns an integer that sorts by length and can be summed, so that `min`, `max` and `sum` need no special case.
    pub(super) fn pack(self) -> i128 {
        (i128::from(self.length_us()) << 64) + (i128::from(self.months) << 32) + i128::from(self.days)
    }

    pub(super) fn unpack(packed: i128) -> Result<Self> {
        let split = |number: i128| {
            let high = (number + (1 << 31)) >> 32;
            (high, number - (high << 32))
        };
        let (rest, days) = split(packed);
        let (length, months) = split(rest);
        Self::new(fit(months)?, fit(days)?, fit(length - (months * 30 + days) * i128::from(DAY_US))?)
    }

    pub(crate) fn plus(self, other: Self) -> Result<Self> {
        Self::new(self.months + other.months, self.days + other.days, self.micros + other.micros)
    }

    pub(crate) fn negated(self) -> Self {
        Self { months: -self.months, days: -self.days, micros: -self.micros }
    }

    /// Multiplies or divides each part. Fractions of months become days, and fractions of days become time.
    pub(crate) fn scaled(self, scale: impl Fn(f64) -> f64) -> Result<Self> {
        let six_decimals = |value: f64| (value * 1e6).round_ties_even() / 1e6;
        let (months, days) = (scale(self.months as f64), scale(self.days as f64));
        let more_days = six_decimals(months.fract() * 30.0);
        let seconds = six_decimals((days.fract() + more_days.fract()) * 86_400.0);
        let days = days.trunc() + more_days.trunc() + (seconds / 86_400.0).trunc();
        Self::new(
            nearest(months.trunc())?,
            nearest(days)?,
            nearest(scale(self.micros as f64) + seconds % 86_400.0 * 1e6)?,
        )
    }

    /// A day that the new month lacks becomes its last.
    pub(crate) fn after(self, mut at: i64) -> Result<i64> {
        if self.months != 0 {
            let from = time::civil(at)?;
            let start = time::month_start(time::month_number(from) + self.months)?;
            let day = from.day().min(time::civil(start)?.days_in_month());
            at = start + i64::from(day - 1) * DAY_US + at.rem_euclid(DAY_US);
        }
        Ok(at + self.days * DAY_US + self.micros)
    }

    pub(crate) fn parse(text: &str) -> Result<Self> {
        Self::parse_parts(text.trim()).or_else(|_| {
            unsupported(format!("'{text}' as an interval"), "write it like '1 month 2 days 03:00:00'")
        })
    }

    fn parse_parts(text: &str) -> Result<Self> {
        let (mut rest, mut total) = (text.strip_suffix(" ago").unwrap_or(text), Self::default());
        loop {
            let (amount, after) = split_while(rest, |next| next.is_ascii_digit() || "+-.:".contains(next));
            let (unit, after) = split_while(after.trim_start(), |next| next.is_ascii_alphabetic());
            rest = after.trim_start_matches([' ', ',']);
            let sign = if amount.starts_with('-') { -1 } else { 1 };
            total = total.plus(match (time::parse_clock(amount.trim_start_matches('-')), unit) {
                (Some(clock), "") if rest.is_empty() && total.micros == 0 => Self::new(0, 0, sign * clock)?,
                (_, "") if rest.is_empty() => Self::of_unit(amount, "second")?,
                _ => Self::of_unit(amount, unit)?,
            })?;
            if rest.is_empty() {
                return Ok(if text.ends_with(" ago") { total.negated() } else { total });
            }
        }
    }

    fn of_unit(amount: &str, unit: &str) -> Result<Self> {
        let amount: f64 = amount.parse().map_err(invalid)?;
        let with_days = |months: f64, days: f64| {
            Self::new(nearest(months)?, nearest(days.trunc())?, nearest(days.fract() * DAY_US as f64)?)
        };
        match Unit::parse(unit)? {
            Unit::Months(1) => with_days(amount.trunc(), amount.fract() * 30.0),
            Unit::Months(months) => with_days(amount * months as f64, 0.0),
            Unit::Micros(micros @ DAY_US..) => with_days(0.0, amount * (micros / DAY_US) as f64),
            Unit::Micros(micros) => Self::new(0, 0, nearest(amount * micros as f64)?),
        }
    }
}

impl fmt::Display for Interval {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (mut parts, mut follows_negative) = (Vec::new(), false);
        let mut sign = |amount: i64| match std::mem::replace(&mut follows_negative, amount < 0) {
            _ if amount < 0 => "-",
            true => "+",
            false => "",
        };
        for (amount, unit) in [(self.months / 12, "year"), (self.months % 12, "mon"), (self.days, "day")] {
            if amount != 0 {
                let plural = if amount == 1 { "" } else { "s" };
                parts.push(format!("{}{} {unit}{plural}", sign(amount), amount.abs()));
            }
        }
        if self.micros != 0 || parts.is_empty() {
            parts.push(format!("{}{}", sign(self.micros), time::clock_text(self.micros.abs())));
        }
        out.write_str(&parts.join(" "))
    }
}
