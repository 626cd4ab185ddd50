//! `extract` and `date_trunc`.

use datafusion::common::{exec_err, plan_err};
use datafusion::error::Result;
use datafusion::logical_expr::preimage::PreimageResult;
use datafusion::logical_expr::{Expr, interval_arithmetic};
use datafusion::scalar::ScalarValue;
use only1mcp_tables::TIME_COLUMN;

use super::{Typed, scalar};
use crate::errors::unsupported;
use crate::values::time::{
    self, DAY_US, FIRST_US, HOUR_US, MILLISECOND_US, MINUTE_US, SECOND_US, Unit, WEEK_US,
};
use crate::values::{Interval, Kind, Row, Value, zone};

pub(super) fn extract(field: &Typed, value: Typed, as_float: bool) -> Result<Typed> {
    let Some(field) = field.as_str().map(str::to_lowercase) else {
        return unsupported("a computed field of a date", "write it as a literal, such as 'month'");
    };
    if !value.kind.has_date() && !matches!(value.kind, Kind::Time | Kind::Interval) {
        return plan_err!("extract takes a date, a time or an interval, not {}", value.kind);
    }
    let scale = match Unit::parse(&field) {
        _ if field == "epoch" && value.kind != Kind::Date => 6,
        Ok(Unit::Micros(SECOND_US)) => 6,
        Ok(Unit::Micros(MILLISECOND_US)) => 3,
        _ => 0,
    };
    let arguments = vec![Typed::string(&field), value, Typed::integer(10_i64.pow(scale.into()))];
    Ok(scalar::strict(
        "extract",
        arguments,
        if as_float { Kind::Double } else { Kind::numeric(13, scale, true) },
        |row| {
            let units = match (row.text(0)?, row.kind(1)) {
                (field, Kind::Interval) => of_interval(field, row.interval(1)?)?,
                (field, Kind::Time) => of_interval(field, Interval::new(0, 0, row.int(1)?)?)?,
                ("epoch", Kind::Date) => row.int(1)? / SECOND_US,
                (field, _) => of_timestamp(field, row.int(1)?)?,
            };
            Ok(if row.result == Kind::Double {
                (units as f64 / row.int(2)? as f64).into()
            } else {
                units.into()
            })
        },
    ))
}

/// Returns the period in which `extract(year FROM timestamp)` has a value, so that the node can skip other rows.
pub(super) fn period_of_year(arguments: &[Expr], year: &Expr) -> Option<PreimageResult> {
    let [field, time @ Expr::Column(column), _] = arguments else { return None };
    if column.name() != TIME_COLUMN || *field != Typed::string("year").expr {
        return None;
    }
    let year = year.as_literal()?.cast_to(&Kind::Text.data_type()).ok()?.to_string();
    let year: i16 = year.trim_end_matches(".0").parse().ok()?;
    let start = |later| {
        Some(ScalarValue::TimestampMicrosecond(
            Some(time::midnight(i64::from(year) + later, 1, 1).ok()?),
            None,
        ))
    };
    let interval = interval_arithmetic::Interval::try_new(start(0)?, start(1)?).ok()?;
    Some(PreimageResult::Range { expr: time.clone(), interval: Box::new(interval) })
}

/// Units: microseconds for `epoch`, `second` and shorter fields.
pub(super) fn of_timestamp(field: &str, at: i64) -> Result<i64> {
    let date = time::civil(at)?.date();
    Ok(match field {
        "epoch" => at,
        "dow" => date.weekday().to_sunday_zero_offset().into(),
        "isodow" => date.weekday().to_monday_one_offset().into(),
        "doy" => date.day_of_year().into(),
        "isoyear" => date.iso_week_date().year().into(),
        "timezone" | "timezone_hour" | "timezone_minute" => 0,
        _ => match Unit::parse(field)? {
            Unit::Micros(DAY_US) => date.day().into(),
            Unit::Micros(WEEK_US) => date.iso_week_date().week().into(),
            Unit::Micros(unit) => of_clock(unit, at.rem_euclid(DAY_US)),
            Unit::Months(months @ ..12) => i64::from(date.month() - 1) / months + 1,
            Unit::Months(months @ (12 | 120)) => i64::from(date.year()) * 12 / months,
            Unit::Months(months) => i64::from(date.year() - 1) * 12 / months + 1,
        },
    })
}

fn of_interval(field: &str, interval: Interval) -> Result<i64> {
    if field == "epoch" {
        // A year has 365.25 days here, where twelve months have 360.
        return Ok(interval.length_us() + interval.months / 12 * (5 * DAY_US + 6 * HOUR_US));
    }
    Ok(match Unit::parse(field)? {
        Unit::Micros(DAY_US) => interval.days,
        Unit::Micros(WEEK_US) => return exec_err!("an interval has no weeks"),
        Unit::Micros(unit) => of_clock(unit, interval.micros),
        Unit::Months(1) => interval.months % 12,
        Unit::Months(3) => interval.months % 12 / 3 + 1,
        Unit::Months(months) => interval.months / months,
    })
}

fn of_clock(unit_us: i64, time: i64) -> i64 {
    match unit_us {
        HOUR_US => time / HOUR_US,
        MINUTE_US => time / MINUTE_US % 60,
        _ => time % MINUTE_US,
    }
}

fn start_of(unit: Unit, at: i64) -> Result<i64> {
    match unit {
        Unit::Micros(unit) => Ok(at - (at - FIRST_US).rem_euclid(unit)),
        Unit::Months(unit) => {
            // Centuries start with the year 1, but decades with the year 0.
            let (month, first) = (time::month_number(time::civil(at)?), if unit > 120 { 12 } else { 0 });
            time::month_start(month - (month - first) % unit)
        }
    }
}

pub(super) fn truncate(row: &Row<'_>) -> Result<Value> {
    start_of(Unit::parse(row.text(0)?)?, row.int(1)?).map(Value::Int)
}

pub(super) fn truncate_in_zone(row: &Row<'_>) -> Result<Value> {
    let (unit, at, zone) = (Unit::parse(row.text(0)?)?, row.int(1)?, zone::parse(row.text(2)?)?);
    let local = zone::to_local(&zone, at)?;
    Ok(Value::Int(match unit {
        Unit::Micros(..DAY_US) => start_of(unit, local)? - (local - at),
        _ => zone::to_utc(&zone, start_of(unit, local)?)?,
    }))
}

pub(super) fn truncate_interval(row: &Row<'_>) -> Result<Value> {
    let Interval { months, days, micros } = row.interval(1)?;
    Ok(Value::Interval(match Unit::parse(row.text(0)?)? {
        Unit::Micros(WEEK_US) => return exec_err!("an interval has no weeks"),
        Unit::Micros(DAY_US) => Interval { months, days, micros: 0 },
        Unit::Micros(unit) => Interval { months, days, micros: micros - micros % unit },
        Unit::Months(unit) => Interval { months: months - months % unit, days: 0, micros: 0 },
    }))
}
