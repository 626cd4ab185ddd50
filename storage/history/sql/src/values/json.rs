//! JSON values, which are stored as text. Members stay unparsed, so that a number keeps its digits.

use std::collections::BTreeMap;

use bigdecimal::num_bigint::Sign;
use datafusion::common::exec_err;
use datafusion::error::Result;
use serde_json::value::RawValue;

use super::number;
use crate::errors::invalid;

pub(crate) fn quote(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}

pub(crate) fn members(json: &str) -> Option<BTreeMap<String, &RawValue>> {
    serde_json::from_str(json).ok()
}

pub(crate) fn items(json: &str) -> Option<Vec<&RawValue>> {
    serde_json::from_str(json).ok()
}

pub(crate) fn parse(text: &str) -> Result<String> {
    match serde_json::from_str::<serde_json::Value>(text) {
        Ok(_) => Ok(text.trim().to_owned()),
        Err(error) => exec_err!("the text is not valid JSON: {error}"),
    }
}

/// Returns the text of a `jsonb`, in which shorter keys come first.
pub(crate) fn canonical(json: &str) -> Result<String> {
    if let Some(members) = members(json) {
        let mut members: Vec<_> = members.into_iter().collect();
        members.sort_by_key(|(key, _)| key.len());
        let members =
            members.iter().map(|(key, value)| Ok(format!("{}: {}", quote(key), canonical(value.get())?)));
        return Ok(format!("{{{}}}", members.collect::<Result<Vec<_>>>()?.join(", ")));
    }
    if let Some(items) = items(json) {
        let items: Result<Vec<_>> = items.iter().map(|item| canonical(item.get())).collect();
        return Ok(format!("[{}]", items?.join(", ")));
    }
    Ok(match type_name(json) {
        "string" => quote(&serde_json::from_str::<String>(json).map_err(invalid)?),
        "number" => number::parse(json)?.to_plain_string(),
        _ => json.to_owned(),
    })
}

/// Returns a text that compares as the `jsonb` does: by type, then by size, then by content.
pub(crate) fn sort_key(json: &str) -> Result<String> {
    // At the top, an empty array precedes everything.
    if items(json).is_some_and(|items| items.is_empty()) { Ok(String::new()) } else { nested_key(json) }
}

/// No key begins with another, so keys can be joined.
pub(crate) fn nested_key(json: &str) -> Result<String> {
    let string = |text: &str| format!("1{}\0\0", text.replace('\0', "\0\x01"));
    match type_name(json) {
        "null" => Ok("0".to_owned()),
        "string" => Ok(string(&serde_json::from_str::<String>(json).map_err(invalid)?)),
        "number" => number_key(json),
        "boolean" => Ok(format!("5{json}")),
        "array" => {
            let items = items(json).unwrap_or_default();
            items
                .iter()
                .try_fold(format!("6{:08x}", items.len()), |out, item| Ok(out + &nested_key(item.get())?))
        }
        _ => {
            let mut members: Vec<_> = members(json).into_iter().flatten().collect();
            members.sort_by_key(|(key, _)| key.len());
            members.iter().try_fold(format!("7{:08x}", members.len()), |out, (key, value)| {
                Ok(out + &string(key) + &nested_key(value.get())?)
            })
        }
    }
}

fn number_key(json: &str) -> Result<String> {
    let number = number::parse(json)?.normalized();
    let digits = number.abs().to_plain_string();
    let magnitude = format!("{:08}{digits} ", digits.find('.').unwrap_or(digits.len()));
    Ok(match number.sign() {
        Sign::Minus => {
            ['2'].into_iter().chain(magnitude.bytes().map(|byte| char::from(0x7f - byte))).collect()
        }
        Sign::NoSign => "3".to_owned(),
        Sign::Plus => format!("4{magnitude}"),
    })
}

pub(crate) fn type_name(json: &str) -> &'static str {
    match json.chars().next() {
        Some('{') => "object",
        Some('[') => "array",
        Some('"') => "string",
        Some('t' | 'f') => "boolean",
        Some('n') => "null",
        _ => "number",
    }
}

/// Removes the trailing zeros of decimals.
pub(crate) fn trim_numbers(json: &str) -> String {
    let (mut out, mut in_string, mut is_escaped, mut in_fraction) = (String::new(), false, false, false);
    for next in json.chars().chain([' ']) {
        if in_fraction && !next.is_ascii_digit() {
            out.truncate(out.trim_end_matches('0').trim_end_matches('.').len());
        }
        in_string ^= next == '"' && !is_escaped;
        is_escaped = next == '\\' && !is_escaped;
        in_fraction = !in_string && (next == '.' || in_fraction && next.is_ascii_digit());
        out.push(next);
    }
    out.pop();
    out
}
