//! The keywords that look at a value without another schema.

use std::cmp::Ordering;
use std::collections::HashSet;

use serde_json::{Map, Number, Value};

/// Writes whole numbers as integers, because `1.0` and `1` are the same to a schema.
pub(super) fn normalize(value: &mut Value) {
    match value {
        Value::Number(number) if number.is_f64() => {
            let whole = number.as_f64().filter(|float| float.fract() == 0.0 && float.abs() < 2e19);
            let whole =
                whole.and_then(|float| format!("{float:.0}").parse().ok()).and_then(Number::from_i128);
            if let Some(whole) = whole {
                *number = whole;
            }
        }
        Value::Array(elements) => elements.iter_mut().for_each(normalize),
        Value::Object(members) => members.values_mut().for_each(normalize),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Returns the steps that it takes to go through a value once.
fn weight(value: &Value) -> usize {
    1 + match value {
        Value::String(text) => text.len() / 64,
        Value::Array(elements) => elements.iter().map(weight).sum(),
        Value::Object(members) => members.iter().map(|(name, member)| name.len() / 64 + weight(member)).sum(),
        Value::Null | Value::Bool(_) | Value::Number(_) => 0,
    }
}

/// False for a constraint of another dialect, or with a value of the wrong form. Any other keyword that is not known is
/// an annotation, as `format` is.
pub(super) fn is_supported(keyword: &str, wanted: &Value) -> bool {
    const TYPES: [&str; 7] = ["string", "object", "integer", "number", "boolean", "array", "null"];
    match keyword {
        "type" => {
            let (names, is_type) = (one_or_all(wanted), |name: &Value| TYPES.iter().any(|one| name == one));
            names.len() <= 2 * TYPES.len() && names.iter().all(is_type)
        }
        // Some generators write all keywords that are not set.
        _ if wanted.is_null() => true,
        "minLength" | "maxLength" | "minItems" | "maxItems" | "minProperties" | "maxProperties"
        | "minContains" | "maxContains" => wanted.is_u64(),
        "minimum" | "maximum" | "multipleOf" => wanted.is_number(),
        "exclusiveMinimum" | "exclusiveMaximum" => wanted.is_number() || wanted.is_boolean(),
        "pattern" => wanted.is_string(),
        "uniqueItems" => wanted.is_boolean(),
        "properties" | "patternProperties" | "dependencies" | "dependentRequired" | "dependentSchemas" => {
            // PHP writes an empty object as a list.
            wanted.is_object() || wanted.as_array().is_some_and(Vec::is_empty)
        }
        "divisibleBy"
        | "disallow"
        | "extends"
        | "formatMinimum"
        | "formatMaximum"
        | "formatExclusiveMinimum"
        | "formatExclusiveMaximum"
        | "patternRequired"
        | "propertyDependencies" => false,
        _ => true,
    }
}

/// Returns whether the keyword holds, and the steps that this took. One that is not known holds.
pub(super) fn holds(
    schema: &Map<String, Value>,
    keyword: &str,
    wanted: &Value,
    value: &Value,
) -> (bool, usize) {
    let is_set = |name: &str| schema.get(name) == Some(&Value::Bool(true));
    let within = |length: usize| match wanted.as_u64() {
        Some(bound) if keyword.starts_with("min") => length as u64 >= bound,
        Some(bound) => length as u64 <= bound,
        None => true,
    };
    let holds = match (keyword, value) {
        ("type", Value::Null) if is_set("nullable") => true,
        ("type", _) => one_or_all(wanted).iter().any(|name| is_of_type(name, value)),
        ("const", _) => wanted == value,
        ("enum", _) => one_or_all(wanted).contains(value),
        ("required", Value::Object(members)) => has_all(members, wanted),
        ("minProperties" | "maxProperties", Value::Object(members)) => within(members.len()),
        ("minItems" | "maxItems", Value::Array(elements)) => within(elements.len()),
        ("minLength" | "maxLength", Value::String(text)) => {
            return (within(text.chars().count()), weight(value));
        }
        ("uniqueItems", Value::Array(elements)) if is_set(keyword) => {
            return (elements.iter().collect::<HashSet<_>>().len() == elements.len(), weight(value));
        }
        ("minimum", _) if is_set("exclusiveMinimum") => compare(value, wanted).is_none_or(Ordering::is_gt),
        ("maximum", _) if is_set("exclusiveMaximum") => compare(value, wanted).is_none_or(Ordering::is_lt),
        ("minimum", _) => compare(value, wanted).is_none_or(Ordering::is_ge),
        ("maximum", _) => compare(value, wanted).is_none_or(Ordering::is_le),
        ("exclusiveMinimum", _) => compare(value, wanted).is_none_or(Ordering::is_gt),
        ("exclusiveMaximum", _) => compare(value, wanted).is_none_or(Ordering::is_lt),
        ("multipleOf", Value::Number(number)) => {
            wanted.as_number().and_then(|of| is_multiple(number, of)).unwrap_or(true)
        }
        _ => return (true, 0),
    };
    (holds, weight(wanted))
}

pub(super) fn has_all(members: &Map<String, Value>, names: &Value) -> bool {
    one_or_all(names).iter().filter_map(Value::as_str).all(|name| members.contains_key(name))
}

pub(super) fn one_or_all(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn is_of_type(name: &Value, value: &Value) -> bool {
    match (name.as_str().unwrap_or_default(), value) {
        ("integer", Value::Number(number)) => number.as_f64().is_some_and(|float| float.fract() == 0.0),
        ("null", Value::Null)
        | ("boolean", Value::Bool(_))
        | ("number", Value::Number(_))
        | ("string", Value::String(_))
        | ("array", Value::Array(_))
        | ("object", Value::Object(_)) => true,
        _ => false,
    }
}

/// `None` unless both are numbers.
fn compare(value: &Value, bound: &Value) -> Option<Ordering> {
    let (value, bound) = (value.as_number()?, bound.as_number()?);
    match (value.as_i128(), bound.as_i128()) {
        (Some(value), Some(bound)) => Some(value.cmp(&bound)),
        _ => value.as_f64()?.partial_cmp(&bound.as_f64()?),
    }
}

fn is_multiple(number: &Number, of: &Number) -> Option<bool> {
    if let (Some(number), Some(of)) = (number.as_i128(), of.as_i128()) {
        return Some(number.checked_rem(of)? == 0);
    }
    // 19.99 is a multiple of 0.01, though not in binary.
    let times = number.as_f64()? / of.as_f64()?;
    Some((times - times.round()).abs() <= times.abs() * 4.0 * f64::EPSILON)
}
