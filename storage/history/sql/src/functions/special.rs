//! The entry point for calls, and the functions that a fixed list of parameter types cannot describe.

use datafusion::error::Result;
use datafusion::functions::core::expr_fn::{greatest, least};
use datafusion::functions::datetime;
use datafusion::logical_expr::lit;
use only1mcp_tables::TIME_COLUMN;

use super::casts::{convert, output, to_numeric};
use super::{Typed, catalog, conditional, date_format, date_parts, json, scalar, texts};
use crate::errors::unsupported;
use crate::values::Kind::{
    self, Array, Bigint, Date, Int, Jsonb, Real, Text, Timestamp, Timestamptz, Unknown,
};

/// Plans a call of a scalar function or an operator.
pub(crate) fn call(name: &str, arguments: Vec<Typed>) -> Result<Typed> {
    let outputs = |arguments: Vec<Typed>| arguments.into_iter().map(output).collect::<Result<Vec<_>>>();
    let is_strftime = |pattern: &Typed| pattern.as_str().is_some_and(date_format::is_strftime);
    match (name, arguments.as_slice()) {
        ("coalesce", [_, ..]) | ("nvl" | "ifnull", [_, _]) => conditional::coalesce(arguments),
        ("nvl2", [value, present, absent]) => {
            conditional::case(&[value.expr.clone().is_not_null()], vec![present.clone(), absent.clone()])
        }
        ("nullif", [value, other]) => conditional::nullif(value, other),
        ("greatest", [_, ..]) => conditional::extreme(arguments, greatest),
        ("least", [_, ..]) => conditional::extreme(arguments, least),
        ("concat", [_, ..]) => call("concat_ws", [Typed::string("")].into_iter().chain(arguments).collect()),
        ("concat_ws", [_, _, ..]) => Ok(scalar::lenient(name, outputs(arguments)?, Text, texts::concat_ws)),
        ("format", [_, ..]) => Ok(scalar::lenient(name, outputs(arguments)?, Text, texts::format)),
        ("||", [left, right]) => match (left.kind, right.kind) {
            (Array(_), _) | (_, Array(_)) | (Jsonb, Jsonb | Unknown) | (Unknown, Jsonb) => {
                unsupported("|| on arrays and JSON values", "cast them to text, or use jsonb_build_object")
            }
            (Kind::Bytea, Kind::Bytea | Unknown) | (Unknown, Kind::Bytea) => {
                let halves = vec![convert(left.clone(), Kind::Bytea)?, convert(right.clone(), Kind::Bytea)?];
                Ok(scalar::strict(name, halves, Kind::Bytea, |row| {
                    Ok([row.text(0)?, row.text(1)?.trim_start_matches("\\x")].concat().into())
                }))
            }
            _ => catalog::call(
                name,
                arguments.into_iter().map(|value| convert(value, Text)).collect::<Result<_>>()?,
            ),
        },
        ("->>", [text, key]) if matches!(text.kind, Text | Unknown) => {
            catalog::call(name, vec![Typed::new(text.expr.clone(), Jsonb), key.clone()])
        }
        ("to_jsonb" | "to_json", [_])
        | ("jsonb_build_object" | "json_build_object" | "jsonb_build_array" | "json_build_array", _) => {
            json::build(name, arguments)
        }
        ("log", [base, value]) if [base.kind, value.kind].contains(&Kind::Double) => {
            convert(call(name, vec![to_numeric(base.clone())?, to_numeric(value.clone())?])?, Kind::Double)
        }
        ("encode", [text, encoding]) if text.kind == Text => {
            call(name, vec![convert(text.clone(), Kind::Bytea)?, encoding.clone()])
        }
        ("date", [value]) => convert(value.clone(), Date),
        ("extract", [field, value]) => date_parts::extract(field, value.clone(), false),
        ("date_part" | "datepart", [field, value]) => {
            let kind = if matches!(value.kind, Date | Unknown) { Timestamp } else { value.kind };
            date_parts::extract(field, convert(value.clone(), kind)?, true)
        }
        // DataFusion's is much faster, but ends with the year 2262, which the time of a record does not reach.
        ("date_trunc", [unit, time])
            if matches!(
                unit.as_str(),
                Some("minute" | "hour" | "day" | "week" | "month" | "quarter" | "year")
            ) && time.expr.try_as_col().is_some_and(|column| column.name() == TIME_COLUMN) =>
        {
            Ok(Typed::new(datetime::date_trunc().call(scalar::exprs(arguments)), Timestamptz))
        }
        ("date_trunc" | "datetrunc", _) => catalog::call("date_trunc", arguments),
        ("to_char" | "date_format", [value, pattern])
            if is_strftime(pattern) && (value.kind.has_date() || value.kind == Kind::Time) =>
        {
            Ok(Typed::stored_as(
                datetime::to_char().call(vec![
                    value.expr.clone(),
                    lit(date_format::with_zone(pattern.as_str().unwrap_or_default(), value.kind)?),
                ]),
                Text,
            ))
        }
        ("to_date", [_, pattern, ..]) if is_strftime(pattern) => {
            Ok(Typed::stored_as(datetime::to_date().call(scalar::exprs(arguments)), Date))
        }
        ("to_timestamp", [_, pattern, ..]) if is_strftime(pattern) => {
            Ok(Typed::stored_as(datetime::expr_fn::to_timestamp(scalar::exprs(arguments)), Timestamptz))
        }
        ("to_time", [_, ..]) => {
            Ok(Typed::stored_as(datetime::to_time().call(scalar::exprs(arguments)), Kind::Time))
        }
        ("to_unixtime", [value, ..]) if value.kind != Timestamptz => {
            call(name, vec![call("to_timestamp", arguments)?])
        }
        (
            "to_timestamp_seconds" | "to_timestamp_millis" | "to_timestamp_micros" | "to_timestamp_nanos",
            [value, ..],
        ) if !value.kind.is_number() => {
            let unit = match name {
                "to_timestamp_seconds" => "second",
                "to_timestamp_millis" => "millisecond",
                _ => "microsecond",
            };
            call("date_trunc", vec![Typed::string(unit), call("to_timestamp", arguments)?])
        }
        ("to_date", [value]) => convert(value.clone(), Date),
        ("to_timestamp", [value])
            if !value.kind.is_number() && value.as_str().is_none_or(|text| text.parse::<f64>().is_err()) =>
        {
            convert(value.clone(), Timestamptz)
        }
        ("round" | "trunc" | "to_char", [value, second])
            if matches!(value.kind, Int | Bigint) || value.kind == Unknown && name != "to_char" =>
        {
            catalog::call(name, vec![to_numeric(value.clone())?, second.clone()])
        }
        ("to_char", [value, _]) if value.kind == Real => {
            unsupported("to_char of a real", "cast it to numeric")
        }
        ("substring", [_, pattern, ..])
            if matches!(pattern.kind, Text | Unknown) && *pattern != Typed::null() =>
        {
            unsupported("substring with a pattern", "use split_part, or substr with strpos")
        }
        ("+" | "-" | "*" | "/" | "abs", _)
            if arguments.iter().any(|value| value.kind == Real)
                && arguments.iter().all(|value| matches!(value.kind, Real | Unknown)) =>
        {
            let reals = arguments.into_iter().map(|value| convert(value, Real));
            convert(catalog::call(name, reals.collect::<Result<_>>()?)?, Real)
        }
        _ => catalog::call(name, arguments),
    }
}
