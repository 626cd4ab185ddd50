//! Functions of text.

use datafusion::common::exec_err;
use datafusion::error::Result;
use datafusion::functions::{string, unicode};

use super::catalog::Body::{Native, Rows};
use super::catalog::Overload;
use super::number_format;
use crate::errors::{fit, unsupported};
use crate::values::Kind::{Bigint, Bool, Bytea, Char, Double, Int, Text};
use crate::values::{NUMERIC, Row, Value, bytes};

#[rustfmt::skip]
pub(super) const OVERLOADS: &[Overload] = &[
    ("||", &[Text, Text], Text, Rows(|row| Ok([row.text(0)?, row.text(1)?].concat().into()))),
    ("length char_length character_length", &[Text], Int, Native(unicode::character_length)),
    ("octet_length", &[Text], Int, Native(string::octet_length)),
    ("bit_length", &[Text], Int, Native(string::bit_length)),
    ("lower", &[Text], Text, Rows(|row| change_case(row, |_| false))),
    ("upper", &[Text], Text, Rows(|row| change_case(row, |_| true))),
    ("initcap", &[Text], Text, Rows(|row| change_case(row, |previous| !previous.is_alphanumeric()))),
    ("btrim", &[Text], Text, Native(string::btrim)),
    ("btrim", &[Text, Text], Text, Native(string::btrim)),
    ("ltrim", &[Text], Text, Native(string::ltrim)),
    ("ltrim", &[Text, Text], Text, Native(string::ltrim)),
    ("rtrim", &[Text], Text, Native(string::rtrim)),
    ("rtrim", &[Text, Text], Text, Native(string::rtrim)),
    ("left", &[Text, Bigint], Text, Native(unicode::left)),
    ("right", &[Text, Bigint], Text, Native(unicode::right)),
    ("lpad", &[Text, Bigint], Text, Rows(|row| pad(row, " ", true))),
    ("lpad", &[Text, Bigint, Text], Text, Rows(|row| pad(row, row.text(2)?, true))),
    ("rpad", &[Text, Bigint], Text, Rows(|row| pad(row, " ", false))),
    ("rpad", &[Text, Bigint, Text], Text, Rows(|row| pad(row, row.text(2)?, false))),
    ("substr substring", &[Text, Bigint], Text, Rows(|row| Ok(slice(row.text(0)?, row.int(1)?, i64::MAX)?.into()))),
    ("substr substring", &[Text, Bigint, Bigint], Text, Rows(|row| Ok(slice(row.text(0)?, row.int(1)?, row.int(2)?)?.into()))),
    ("overlay", &[Text, Text, Bigint], Text, Rows(|row| overlay(row, fit(row.text(1)?.chars().count())?))),
    ("overlay", &[Text, Text, Bigint, Bigint], Text, Rows(|row| overlay(row, row.int(3)?))),
    ("strpos instr position", &[Text, Text], Int, Native(unicode::strpos)),
    ("split_part", &[Text, Text, Bigint], Text, Rows(split_part)),
    ("replace", &[Text, Text, Text], Text, Native(string::replace)),
    ("translate", &[Text, Text, Text], Text, Native(unicode::translate)),
    ("repeat", &[Text, Bigint], Text, Native(string::repeat)),
    ("reverse", &[Text], Text, Native(unicode::reverse)),
    ("ascii", &[Text], Int, Native(string::ascii)),
    ("chr", &[Bigint], Text, Native(string::chr)),
    ("to_hex", &[Int], Text, Rows(|row| Ok(format!("{:x}", fit::<i32>(row.int(0)?)?).into()))),
    ("to_hex", &[Bigint], Text, Native(string::to_hex)),
    ("starts_with ^@", &[Text, Text], Bool, Rows(|row| Ok(row.text(0)?.starts_with(row.text(1)?).into()))),
    ("ends_with", &[Text, Text], Bool, Native(string::ends_with)),
    ("contains", &[Text, Text], Bool, Native(string::contains)),
    ("levenshtein", &[Text, Text], Int, Native(string::levenshtein)),
    ("find_in_set", &[Text, Text], Int, Native(unicode::find_in_set)),
    ("substr_index substring_index", &[Text, Text, Bigint], Text, Native(unicode::substr_index)),
    ("uuid gen_random_uuid", &[], Text, Native(string::uuid)),
    ("to_char", &[NUMERIC, Text], Text, Rows(number_format::to_char)),
    ("to_char", &[Double, Text], Text, Rows(number_format::to_char)),
    ("version", &[], Text, Rows(|_| Ok(concat!("Only1MCP ", env!("CARGO_PKG_VERSION")).to_owned().into()))),
    ("encode", &[Bytea, Text], Text, Rows(|row| Ok(bytes::encode(&bytes::parse(row.text(0)?)?, row.text(1)?)?.into()))),
    ("decode", &[Text, Text], Bytea, Rows(|row| Ok(bytes::text(&bytes::decode(row.text(0)?, row.text(1)?)?).into()))),
    ("length octet_length", &[Bytea], Int, Rows(|row| fit(bytes::parse(row.text(0)?)?.len()).map(Value::Int))),
    ("octet_length", &[Char], Int, Native(string::octet_length)),
];

/// Maps each character to one character, so `ß` stays. `is_upper` sees the previous one.
fn change_case(row: &Row<'_>, is_upper: fn(char) -> bool) -> Result<Value> {
    let mut previous = ' ';
    let changed = row.text(0)?.chars().map(|next| match is_upper(std::mem::replace(&mut previous, next)) {
        true if next.to_uppercase().len() > 1 => next,
        true => next.to_uppercase().next().unwrap_or(next),
        false => next.to_lowercase().next().unwrap_or(next),
    });
    Ok(Value::Text(changed.collect()))
}

/// Positions start at 1, and those before it count towards the length.
fn slice(text: &str, start: i64, length: i64) -> Result<String> {
    if length < 0 {
        return exec_err!("the length of a substring cannot be negative");
    }
    Ok(text
        .chars()
        .take(fit(start.saturating_add(length).max(1) - 1)?)
        .skip(fit(start.max(1) - 1)?)
        .collect())
}

fn pad(row: &Row<'_>, fill: &str, is_left: bool) -> Result<Value> {
    let length = row.int(1)?.max(0);
    let text = slice(row.text(0)?, 1, length)?;
    let fill: String =
        fill.chars().cycle().take(fit::<u32>(length)? as usize - text.chars().count()).collect();
    Ok(if is_left { fill + &text } else { text + &fill }.into())
}

fn overlay(row: &Row<'_>, length: i64) -> Result<Value> {
    let (text, start) = (row.text(0)?, row.int(2)?);
    Ok((slice(text, 1, start.saturating_sub(1))?
        + row.text(1)?
        + &slice(text, start.saturating_add(length), i64::MAX)?)
        .into())
}

fn split_part(row: &Row<'_>) -> Result<Value> {
    let parts: Vec<&str> = match row.text(1)? {
        "" => vec![row.text(0)?],
        separator => row.text(0)?.split(separator).collect(),
    };
    let part = match row.int(2)? {
        0 => return exec_err!("split_part counts from 1, or from -1 at the end"),
        position @ 1.. => parts.get(fit::<usize>(position - 1)?),
        position => parts.iter().nth_back(fit(-(position + 1))?),
    };
    Ok(part.copied().unwrap_or_default().to_owned().into())
}

pub(super) fn concat_ws(row: &Row<'_>) -> Result<Value> {
    let Value::Text(separator) = row.value(0) else { return Ok(Value::Null) };
    let parts = row.values.iter().skip(1).filter(|value| !value.is_null()).map(Value::text);
    Ok(parts.collect::<Result<Vec<_>>>()?.join(separator).into())
}

pub(super) fn format(row: &Row<'_>) -> Result<Value> {
    let Value::Text(pattern) = row.value(0) else { return Ok(Value::Null) };
    let (mut out, mut pattern, mut values) = (String::new(), pattern.chars(), row.values.iter().skip(1));
    while let Some(next) = pattern.next() {
        match (next == '%').then(|| pattern.next()) {
            None | Some(Some('%')) => out.push(next),
            Some(Some('s')) => match values.next() {
                Some(Value::Null) => {}
                Some(value) => out.push_str(value.text()?),
                None => return exec_err!("format has too few arguments"),
            },
            _ => return unsupported("this specifier of format", "use %s, with lpad or rpad for a width"),
        }
    }
    Ok(out.into())
}
