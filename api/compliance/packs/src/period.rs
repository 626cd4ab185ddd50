//! The period of a pack: whole calendar months in UTC.

use std::ops::Range;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::TimeZone;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Period {
    /// As `2026`, `2026-Q4`, `2026-11` or `2026-04..2027-03`.
    pub name: String,
    pub from_ms: u64,
    /// Exclusive.
    pub to_ms: u64,
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
#[error(
    "{0:?} is not a period: write 2026, 2026-Q4, 2026-11, a range such as 2026-04..2027-03, or this- or last- with year, quarter or month"
)]
pub struct NotAPeriod(String);

impl Period {
    /// `now_ms` is the time that names like `last-quarter` refer to.
    pub fn parse(text: &str, now_ms: u64) -> Result<Self, NotAPeriod> {
        let parse = || {
            let (first, last) = text.split_once("..").unwrap_or((text, text));
            let months = months_of(first, now_ms)?.start..months_of(last, now_ms)?.end;
            let (from_ms, to_ms) = (start_ms(months.start)?, start_ms(months.end)?);
            (from_ms < to_ms).then(|| Self { name: name(&months), from_ms, to_ms })
        };
        parse().ok_or_else(|| NotAPeriod(text.to_owned()))
    }
}

/// Months are counted from January of the year 0.
fn months_of(text: &str, now_ms: u64) -> Option<Range<i32>> {
    let number =
        |digits: &str, max: i32| digits.parse::<i32>().ok().filter(|number| (1..=max).contains(number));
    let (start, length) = match text.split_once('-') {
        None => (number(text, 9_998)? * 12, 12),
        Some((which @ ("this" | "last"), unit)) => {
            let length =
                [("year", 12), ("quarter", 3), ("month", 1)].into_iter().find(|(name, _)| *name == unit)?.1;
            let now = Timestamp::from_millisecond(i64::try_from(now_ms).ok()?)
                .ok()?
                .to_zoned_datetime(TimeZone::UTC);
            let month = i32::from(now.year()) * 12 + i32::from(now.month()) - 1;
            ((month / length - i32::from(which == "last")) * length, length)
        }
        Some((year, part)) => match part.strip_prefix(['Q', 'q']) {
            Some(quarter) => (number(year, 9_998)? * 12 + (number(quarter, 4)? - 1) * 3, 3),
            None => (number(year, 9_998)? * 12 + number(part, 12)? - 1, 1),
        },
    };
    Some(start..start + length)
}

fn start_ms(month: i32) -> Option<u64> {
    let date = Date::new(i16::try_from(month / 12).ok()?, i8::try_from(month % 12 + 1).ok()?, 1).ok()?;
    u64::try_from(date.to_zoned_datetime(TimeZone::UTC).ok()?.timestamp().as_millisecond()).ok()
}

fn name(months: &Range<i32>) -> String {
    let month = |month: i32| format!("{}-{:02}", month / 12, month % 12 + 1);
    let (year, first) = (months.start / 12, months.start % 12);
    match months.end - months.start {
        12 if first == 0 => year.to_string(),
        3 if first % 3 == 0 => format!("{year}-Q{}", first / 3 + 1),
        1 => month(months.start),
        _ => format!("{}..{}", month(months.start), month(months.end - 1)),
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_files::values::time_text;

    use super::*;

    /// 2027-01-15.
    const NOW_MS: u64 = 1_800_000_000_000;

    #[test]
    fn periods_are_whole_months() {
        for (text, name, from, to) in [
            ("2026", "2026", "2026-01-01", "2027-01-01"),
            ("2026-q4", "2026-Q4", "2026-10-01", "2027-01-01"),
            ("2026-2", "2026-02", "2026-02-01", "2026-03-01"),
            ("2026-Q2..2027-03", "2026-04..2027-03", "2026-04-01", "2027-04-01"),
            ("last-quarter", "2026-Q4", "2026-10-01", "2027-01-01"),
            ("last-year..this-month", "2026-01..2027-01", "2026-01-01", "2027-02-01"),
        ] {
            let period = Period::parse(text, NOW_MS).unwrap();
            let midnight = |date: &str| format!("{date}T00:00:00.000Z");
            assert_eq!(period.name, name);
            assert_eq!((time_text(period.from_ms), time_text(period.to_ms)), (midnight(from), midnight(to)));
        }
        for text in ["", "26", "2026-13", "2026-Q5", "2026-11-01", "2027..2026", "this-week", "99999999999"] {
            assert!(Period::parse(text, NOW_MS).is_err(), "{text}");
        }
    }
}
