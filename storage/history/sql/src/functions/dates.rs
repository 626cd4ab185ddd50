//! Arithmetic on dates, times and intervals.

use datafusion::common::exec_err;
use datafusion::error::Result;

use super::catalog::Body::Rows;
use super::catalog::Overload;
use super::{date_format, date_parts, numbers};
use crate::errors::overflow;
use crate::values::Kind::{self, Bigint, Date, Double, Int, Text, Time, Timestamp, Timestamptz};
use crate::values::time::{self, DAY_US, MILLISECOND_US, SECOND_US};
use crate::values::{Interval, Row, Value, number, zone};

const INTERVAL: Kind = Kind::Interval;

#[rustfmt::skip]
pub(super) const OVERLOADS: &[Overload] = &[
    ("+", &[Date, Bigint], Date, Rows(|row| shift(row.int(0)?, Interval::new(0, row.int(1)?, 0)?))),
    ("+", &[Bigint, Date], Date, Rows(|row| shift(row.int(1)?, Interval::new(0, row.int(0)?, 0)?))),
    ("-", &[Date, Bigint], Date, Rows(|row| shift(row.int(0)?, Interval::new(0, row.int(1)?, 0)?.negated()))),
    ("-", &[Date, Date], Int, Rows(|row| Ok(((row.int(0)? - row.int(1)?) / DAY_US).into()))),
    ("+", &[Date, INTERVAL], Timestamp, Rows(later)),
    ("+", &[Timestamp, INTERVAL], Timestamp, Rows(later)),
    ("+", &[Timestamptz, INTERVAL], Timestamptz, Rows(later)),
    ("+", &[Time, INTERVAL], Time, Rows(later)),
    ("+", &[INTERVAL, Date], Timestamp, Rows(|row| shift(row.int(1)?, row.interval(0)?))),
    ("+", &[INTERVAL, Timestamp], Timestamp, Rows(|row| shift(row.int(1)?, row.interval(0)?))),
    ("+", &[INTERVAL, Timestamptz], Timestamptz, Rows(|row| shift(row.int(1)?, row.interval(0)?))),
    ("+", &[Date, Time], Timestamp, Rows(|row| Ok((row.int(0)? + row.int(1)?).into()))),
    ("-", &[Date, INTERVAL], Timestamp, Rows(earlier)),
    ("-", &[Timestamp, INTERVAL], Timestamp, Rows(earlier)),
    ("-", &[Timestamptz, INTERVAL], Timestamptz, Rows(earlier)),
    ("-", &[Time, INTERVAL], Time, Rows(earlier)),
    ("-", &[Timestamp, Timestamp], INTERVAL, Rows(difference)),
    ("-", &[Timestamptz, Timestamptz], INTERVAL, Rows(difference)),
    ("-", &[Time, Time], INTERVAL, Rows(difference)),
    ("+", &[INTERVAL, INTERVAL], INTERVAL, Rows(|row| Ok(row.interval(0)?.plus(row.interval(1)?)?.into()))),
    ("-", &[INTERVAL, INTERVAL], INTERVAL, Rows(|row| Ok(row.interval(0)?.plus(row.interval(1)?.negated())?.into()))),
    ("-", &[INTERVAL], INTERVAL, Rows(|row| Ok(row.interval(0)?.negated().into()))),
    ("*", &[INTERVAL, Double], INTERVAL, Rows(|row| scale(row.interval(0)?, row.double(1)?, 1.0))),
    ("*", &[Double, INTERVAL], INTERVAL, Rows(|row| scale(row.interval(1)?, row.double(0)?, 1.0))),
    ("/", &[INTERVAL, Double], INTERVAL, Rows(|row| scale(row.interval(0)?, 1.0, numbers::divisor(row)?))),
    ("age", &[Timestamptz, Timestamptz], INTERVAL, Rows(|row| Ok(age(row.int(0)?, row.int(1)?)?.into()))),
    ("justify_hours", &[INTERVAL], INTERVAL, Rows(justify_hours)),
    ("timezone", &[Text, Timestamptz], Timestamp, Rows(at_time_zone)),
    ("timezone", &[Text, Timestamp], Timestamptz, Rows(at_time_zone)),
    ("timezone", &[INTERVAL, Timestamptz], Timestamp, Rows(at_time_zone)),
    ("timezone", &[INTERVAL, Timestamp], Timestamptz, Rows(at_time_zone)),
    ("date_trunc", &[Text, Timestamptz], Timestamptz, Rows(date_parts::truncate)),
    ("date_trunc", &[Text, Timestamp], Timestamp, Rows(date_parts::truncate)),
    ("date_trunc", &[Text, Timestamptz, Text], Timestamptz, Rows(date_parts::truncate_in_zone)),
    ("date_trunc", &[Text, Time], Time, Rows(date_parts::truncate)),
    ("date_trunc", &[Text, INTERVAL], INTERVAL, Rows(date_parts::truncate_interval)),
    ("date_bin", &[INTERVAL, Timestamptz, Timestamptz], Timestamptz, Rows(|row| bin(row, row.int(2)?))),
    ("date_bin", &[INTERVAL, Timestamp, Timestamp], Timestamp, Rows(|row| bin(row, row.int(2)?))),
    ("date_bin", &[INTERVAL, Timestamptz], Timestamptz, Rows(|row| bin(row, 0))),
    ("make_date", &[Bigint, Bigint, Bigint], Date, Rows(|row| Ok(day(row)?.into()))),
    ("make_time", &[Bigint, Bigint, Double], Time, Rows(|row| Ok(clock(row, 0)?.into()))),
    ("make_timestamp", &[Bigint, Bigint, Bigint, Bigint, Bigint, Double], Timestamp, Rows(|row| Ok((day(row)? + clock(row, 3)?).into()))),
    ("to_timestamp to_timestamp_seconds from_unixtime", &[Double], Timestamptz, Rows(|row| since_1970(row, SECOND_US))),
    ("to_timestamp_millis", &[Double], Timestamptz, Rows(|row| since_1970(row, MILLISECOND_US))),
    ("to_timestamp_micros", &[Double], Timestamptz, Rows(|row| since_1970(row, 1))),
    ("to_timestamp_nanos", &[Bigint], Timestamptz, Rows(|row| Ok(row.int(0)?.div_euclid(1_000).into()))),
    ("to_unixtime", &[Timestamptz], Bigint, Rows(|row| Ok(row.int(0)?.div_euclid(SECOND_US).into()))),
    ("to_local_time", &[Timestamptz], Timestamp, Rows(|row| Ok(row.value(0).clone()))),
    ("to_char", &[Timestamptz, Text], Text, Rows(date_format::to_char)),
    ("to_char", &[Timestamp, Text], Text, Rows(date_format::to_char)),
    ("to_char", &[INTERVAL, Text], Text, Rows(date_format::to_char)),
    ("to_char", &[Time, Text], Text, Rows(date_format::to_char)),
    ("to_date", &[Text, Text], Date, Rows(date_format::parse)),
    ("to_timestamp", &[Text, Text], Timestamptz, Rows(date_format::parse)),
];

fn shift(at: i64, by: Interval) -> Result<Value> {
    by.after(at).map(Value::Int)
}

fn later(row: &Row<'_>) -> Result<Value> {
    shift(row.int(0)?, row.interval(1)?)
}

fn earlier(row: &Row<'_>) -> Result<Value> {
    shift(row.int(0)?, row.interval(1)?.negated())
}

fn difference(row: &Row<'_>) -> Result<Value> {
    Interval::of_length(row.int(0)? - row.int(1)?).map(Value::Interval)
}

fn scale(interval: Interval, factor: f64, divisor: f64) -> Result<Value> {
    interval.scaled(|part| part * factor / divisor).map(Value::Interval)
}

fn justify_hours(row: &Row<'_>) -> Result<Value> {
    let Interval { months, days, micros } = row.interval(0)?;
    Ok(Interval { months, ..Interval::of_length(days * DAY_US + micros)? }.into())
}

/// Subtracts field by field. A borrowed month has the length of the earlier one.
fn age(end: i64, start: i64) -> Result<Interval> {
    if end < start {
        return age(start, end).map(Interval::negated);
    }
    let (to, from) = (time::civil(end)?, time::civil(start)?);
    let rest = i64::from(to.day() - from.day()) * DAY_US + end.rem_euclid(DAY_US) - start.rem_euclid(DAY_US);
    let borrowed = i64::from(rest < 0);
    let months = time::month_number(to) - time::month_number(from) - borrowed;
    Ok(Interval {
        months,
        ..Interval::of_length(rest + borrowed * i64::from(from.days_in_month()) * DAY_US)?
    })
}

fn at_time_zone(row: &Row<'_>) -> Result<Value> {
    let zone = match row.value(0) {
        Value::Interval(offset) => zone::fixed(offset.length_us())?,
        name => zone::parse(name.text()?)?,
    };
    let convert = if row.result == Timestamp { zone::to_local } else { zone::to_utc };
    convert(&zone, row.int(1)?).map(Value::Int)
}

fn bin(row: &Row<'_>, origin: i64) -> Result<Value> {
    let (stride, at) = (row.interval(0)?, row.int(1)?);
    if let Interval { months: step @ 1.., days: 0, micros: 0 } = stride {
        let months = time::month_number(time::civil(at)?) - time::month_number(time::civil(origin)?);
        let start = |months: i64| Interval::new(months - months.rem_euclid(step), 0, 0)?.after(origin);
        return start(months - i64::from(start(months)? > at)).map(Value::Int);
    }
    if stride.months != 0 || stride.length_us() <= 0 {
        return exec_err!("date_bin takes a positive interval of either months, or days and shorter units");
    }
    Ok((at - (at - origin).rem_euclid(stride.length_us())).into())
}

fn day(row: &Row<'_>) -> Result<i64> {
    time::midnight(row.int(0)?, row.int(1)?, row.int(2)?)
}

fn clock(row: &Row<'_>, first: usize) -> Result<i64> {
    time::time_of_day(row.int(first)?, row.int(first + 1)?, row.double(first + 2)?)
}

/// PostgreSQL rounds the time since the year 2000.
fn since_1970(row: &Row<'_>, unit_us: i64) -> Result<Value> {
    let origin = time::midnight(2000, 1, 1)?;
    let since = number::nearest((row.double(0)? - (origin / unit_us) as f64) * unit_us as f64)?;
    since.checked_add(origin).map(Value::Int).ok_or_else(overflow)
}
