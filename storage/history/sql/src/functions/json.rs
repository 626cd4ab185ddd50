//! Functions and operators that build and read JSON.

use std::collections::BTreeMap;

use datafusion::common::{exec_err, plan_err};
use datafusion::error::Result;

use super::catalog::Body::Rows;
use super::catalog::Overload;
use super::{Typed, casts, scalar};
use crate::errors::{fit, unsupported};
use crate::values::Kind::{self, Bigint, Bool, Int, Json, Jsonb, Text};
use crate::values::{Row, Value, json};

#[rustfmt::skip]
pub(super) const OVERLOADS: &[Overload] = &[
    ("->", &[Jsonb, Text], Jsonb, Rows(member)),
    ("->", &[Jsonb, Bigint], Jsonb, Rows(member)),
    ("->", &[Json, Text], Json, Rows(member)),
    ("->", &[Json, Bigint], Json, Rows(member)),
    ("->>", &[Jsonb, Text], Text, Rows(member)),
    ("->>", &[Jsonb, Bigint], Text, Rows(member)),
    ("->>", &[Json, Text], Text, Rows(member)),
    ("->>", &[Json, Bigint], Text, Rows(member)),
    ("?", &[Jsonb, Text], Bool, Rows(has_key)),
    ("@>", &[Jsonb, Jsonb], Bool, Rows(|row| Ok(contains(row.text(0)?, row.text(1)?)?.into()))),
    ("jsonb_typeof", &[Jsonb], Text, Rows(|row| Ok(json::type_name(row.text(0)?).to_owned().into()))),
    ("jsonb_array_length", &[Jsonb], Int, Rows(array_length)),
];

fn member(row: &Row<'_>) -> Result<Value> {
    let (whole, is_binary) = (row.text(0)?, row.kind(0) == Jsonb);
    let found = match *row.value(1) {
        // A `jsonb` scalar acts as an array of one item.
        Value::Int(0 | -1) if is_binary && !whole.starts_with(['{', '[']) => Some(whole),
        Value::Int(position) => {
            let mut items = json::items(whole).unwrap_or_default().into_iter().map(|item| item.get());
            if position < 0 { items.nth_back(fit(-(position + 1))?) } else { items.nth(fit(position)?) }
        }
        ref key => json::members(whole).unwrap_or_default().remove(key.text()?).map(|member| member.get()),
    };
    match found {
        Some(found) if row.result == Text => unquoted(found, is_binary).map(Value::from),
        _ => Ok(found.map(str::to_owned).into()),
    }
}

/// Returns a value as `->>` does.
pub(super) fn unquoted(json: &str, is_binary: bool) -> Result<Option<String>> {
    match serde_json::from_str::<Option<String>>(json) {
        Ok(text) => Ok(text),
        Err(_) if is_binary => json::canonical(json).map(Some),
        Err(_) if json.starts_with(['{', '[']) => unsupported("the text of a json value", "use jsonb"),
        Err(_) => Ok(Some(json.to_owned())),
    }
}

fn has_key(row: &Row<'_>) -> Result<Value> {
    let key = row.text(1)?;
    Ok(Value::Bool(match serde_json::from_str(row.text(0)?).unwrap_or_default() {
        serde_json::Value::Object(members) => members.contains_key(key),
        serde_json::Value::Array(items) => items.iter().any(|item| item == key),
        scalar => scalar == key,
    }))
}

fn contains(whole: &str, part: &str) -> Result<bool> {
    fn within(whole: &str, part: &str) -> bool {
        match (json::members(whole).zip(json::members(part)), json::items(whole).zip(json::items(part))) {
            (Some((whole, part)), _) => part
                .iter()
                .all(|(key, part)| whole.get(key).is_some_and(|whole| within(whole.get(), part.get()))),
            (_, Some((whole, part))) => {
                part.iter().all(|part| whole.iter().any(|whole| within(whole.get(), part.get())))
            }
            _ => whole == part,
        }
    }
    let (whole, part) =
        (json::trim_numbers(&json::canonical(whole)?), json::trim_numbers(&json::canonical(part)?));
    // At the top, an array also contains its scalars.
    Ok(within(&whole, &part) || !part.starts_with(['{', '[']) && within(&whole, &format!("[{part}]")))
}

fn array_length(row: &Row<'_>) -> Result<Value> {
    let Some(items) = json::items(row.text(0)?) else {
        return exec_err!("jsonb_array_length takes an array");
    };
    fit(items.len()).map(Value::Int)
}

/// Returns the type of the result of a function that exists for both JSON types.
pub(super) fn kind_of(function: &str) -> Kind {
    if function.contains("jsonb") { Jsonb } else { Json }
}

pub(super) fn build(name: &str, arguments: Vec<Typed>) -> Result<Typed> {
    let arguments: Vec<Typed> = arguments.into_iter().map(exact).collect();
    Ok(match name.rsplit('_').next() {
        Some("object") if !arguments.len().is_multiple_of(2) => {
            return plan_err!("{name} takes pairs of a key and a value");
        }
        Some("object") => scalar::lenient(name, arguments, kind_of(name), object),
        Some("array") => scalar::lenient(name, arguments, kind_of(name), array),
        _ => scalar::strict(name, arguments, kind_of(name), |row| {
            encode(row.value(0), row.kind(0)).map(Value::Text)
        }),
    })
}

/// Passes a numeric with its trailing zeros, if they are known.
fn exact(value: Typed) -> Typed {
    Typed::new(value.printed.unwrap_or(value.expr), value.kind)
}

/// The kinds of the row repeat if it has more values, as in an aggregate.
fn encode_all(row: &Row<'_>) -> Result<Vec<String>> {
    row.values.iter().zip(row.kinds.iter().cycle()).map(|(value, kind)| encode(value, *kind)).collect()
}

pub(super) fn array(row: &Row<'_>) -> Result<Value> {
    Ok(format!("[{}]", encode_all(row)?.join(",")).into())
}

pub(super) fn object(row: &Row<'_>) -> Result<Value> {
    let (encoded, mut members) = (encode_all(row)?, Vec::new());
    let pairs = encoded.as_chunks().0.iter().enumerate();
    let last: BTreeMap<_, _> = pairs.clone().map(|(position, [key, _])| (key, position)).collect();
    for (_, [key, value]) in
        pairs.filter(|(position, [key, _])| row.result == Json || last.get(key) == Some(position))
    {
        members.push(match json::type_name(key) {
            "string" => format!("{key}:{value}"),
            "number" | "boolean" => format!("\"{key}\":{value}"),
            other => return exec_err!("a key of a JSON object cannot be {other}"),
        });
    }
    Ok(format!("{{{}}}", members.join(",")).into())
}

fn encode(value: &Value, kind: Kind) -> Result<String> {
    let text = || casts::text(value, kind);
    Ok(match (value, kind) {
        (Value::Null, _) => "null".to_owned(),
        (_, Json | Jsonb) => value.text()?.to_owned(),
        (_, Kind::Array(_)) => return unsupported("an array in JSON", "use jsonb_agg"),
        (_, Kind::Timestamp) => json::quote(&text()?.replace(' ', "T")),
        (_, Kind::Timestamptz) => json::quote(&(text()?.replace(' ', "T") + ":00")),
        (Value::Double(value), _) if !value.is_finite() => json::quote(&text()?),
        _ if kind.is_number() || kind == Bool => text()?,
        _ => json::quote(&text()?),
    })
}
