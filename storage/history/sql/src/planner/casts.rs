//! The names of types, and the limits that a cast may add to them.

use datafusion::error::Result;
use sqlparser::ast::{self, DataType};

use crate::errors::{fit, unsupported};
use crate::functions::{Typed, call, casts, scalar};
use crate::values::{Kind, NUMERIC, time};

/// If `is_lenient`, as in `TRY_CAST`, a text that is not a value of the type becomes NULL.
pub(super) fn cast(mut value: Typed, target: &DataType, is_lenient: bool) -> Result<Typed> {
    let written = target.to_string().to_lowercase();
    let mut parts = written.splitn(3, ['(', ')']);
    let [before, limits, after] = [(); 3].map(|()| parts.next().unwrap_or_default());
    let name = [before, after].concat();
    let limits: Vec<i64> =
        limits.split_terminator(',').map(|limit| limit.trim().parse().unwrap_or(-1)).collect();
    let kind = match (name.as_str(), limits.as_slice()) {
        ("boolean" | "bool", []) => Kind::Bool,
        ("tinyint" | "smallint" | "int2" | "integer" | "int" | "int4", []) => Kind::Int,
        ("bigint" | "int8", []) => Kind::Bigint,
        ("numeric" | "decimal" | "dec", []) => NUMERIC,
        ("numeric" | "decimal" | "dec", &[digits @ 1..=1_000]) => {
            Kind::numeric(fit(digits).unwrap_or(u8::MAX), 0, true)
        }
        ("numeric" | "decimal" | "dec", &[digits @ 1..=1_000, scale @ 0..=40]) if scale <= digits => {
            Kind::numeric(fit(digits - scale).unwrap_or(u8::MAX), fit(scale)?, true)
        }
        ("real" | "float4", []) | ("float", [1..=24]) => Kind::Real,
        ("double precision" | "double" | "float8" | "float", []) | ("float", [25..=53]) => Kind::Double,
        ("text" | "string", []) | ("varchar" | "character varying", [] | [1..=i64::MAX]) => Kind::Text,
        ("char" | "character", [] | [1..=10_485_760]) => Kind::Char,
        ("bytea", []) => Kind::Bytea,
        ("date", []) => Kind::Date,
        ("time" | "time without time zone", []) => Kind::Time,
        ("timestamp" | "timestamp without time zone", [] | [0..=i64::MAX]) => Kind::Timestamp,
        ("timestamptz" | "timestamp with time zone", [] | [0..=i64::MAX]) => Kind::Timestamptz,
        ("interval", []) => Kind::Interval,
        ("json", []) => Kind::Json,
        ("jsonb", []) => Kind::Jsonb,
        _ => {
            return unsupported(
                format!("the type {written}"),
                "use text, varchar(n), bigint, numeric, double precision, boolean, date, time, timestamp, interval or jsonb",
            );
        }
    };
    if kind == Kind::Char {
        let length = Typed::integer(limits.first().copied().unwrap_or(1));
        return Ok(Typed::new(call("rpad", vec![casts::convert(value, Kind::Text)?, length])?.expr, kind));
    }
    if is_lenient && matches!(value.kind, Kind::Text | Kind::Unknown) {
        value = casts::if_valid(value, kind)?;
    }
    let value = if kind == NUMERIC { casts::to_numeric(value) } else { casts::convert(value, kind) }?;
    Ok(match (kind, limits.as_slice()) {
        (Kind::Int, _) if matches!(name.as_str(), "smallint" | "int2") => scalar::strict(
            "smallint",
            vec![value],
            kind,
            |row| Ok(i64::from(fit::<i16>(row.int(0)?)?).into()),
        ),
        (Kind::Int, _) if value.as_integer().is_some_and(|value| i32::try_from(value).is_ok()) => value,
        (Kind::Int, _) => {
            scalar::strict("integer", vec![value], kind, |row| Ok(i64::from(fit::<i32>(row.int(0)?)?).into()))
        }
        (Kind::Text, &[length]) => call("left", vec![value, Typed::integer(length)])?,
        (Kind::Timestamp | Kind::Timestamptz, &[decimals @ ..6]) => scalar::strict(
            "round",
            vec![value, Typed::integer(10_i64.pow(fit(6 - decimals)?))],
            kind,
            |row| {
                // Halves are rounded away from the year 2000.
                let (origin, unit) = (time::midnight(2000, 1, 1)?, row.int(1)?);
                let since = row.int(0)? - origin;
                Ok((origin + (since + since.signum() * unit / 2) / unit * unit).into())
            },
        ),
        _ => value,
    })
}

/// Plans `INTERVAL '1 day'` and `INTERVAL '1' DAY`.
pub(super) fn interval(value: Typed, interval: &ast::Interval) -> Result<Typed> {
    let amount = value.as_integer().or_else(|| value.as_str()?.parse().ok());
    let is_plain = interval.last_field.is_none()
        && interval.leading_precision.is_none()
        && interval.fractional_seconds_precision.is_none();
    match (&interval.leading_field, amount) {
        (None, _) if is_plain => casts::convert(value, Kind::Interval),
        (Some(unit), Some(amount)) if is_plain => {
            casts::convert(Typed::string(&format!("{amount} {unit}")), Kind::Interval)
        }
        _ => unsupported(interval, "write it like INTERVAL '1 day 02:30:00'"),
    }
}
