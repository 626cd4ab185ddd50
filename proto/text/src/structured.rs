//! Parses configuration that people write as YAML or JSON.

use serde::de::DeserializeOwned;

use crate::aliases::check_yaml_aliases;
use crate::json::{looks_like_json, with_whole_numbers};
use crate::yaml::yaml_fault;

/// Parses YAML or JSON. Valid JSON is read by JSON's rules, and `5000.0` is accepted where an integer is expected.
///
/// Errors: a message with line and column, in the terms of the format that the text is written in.
pub fn from_yaml_or_json<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    let json_error = match looks_like_json(text).then(|| serde_json::from_str(&with_whole_numbers(text))) {
        Some(Ok(value)) => return Ok(value),
        Some(Err(error)) if error.is_data() => Some(error.to_string()),
        Some(Err(error)) => Some(format!("invalid JSON: {error}")),
        None => None,
    };
    // YAML accepts more: comments, trailing commas, and a number where a string is expected.
    check_yaml_aliases(text)?;
    serde_norway::from_str(text).or_else(|error| {
        let rounded = serde_norway::from_str(text).ok().map(round_whole_floats);
        let value = rounded.and_then(|value| serde_norway::from_value(value).ok());
        value.ok_or_else(|| json_error.unwrap_or_else(|| yaml_fault(text, error)))
    })
}

fn round_whole_floats(value: serde_norway::Value) -> serde_norway::Value {
    use serde_norway::Value::{Mapping, Number, Sequence};
    match value {
        Number(number) if number.is_f64() => {
            crate::whole_number(&number.to_string()).map_or(Number(number), |whole| Number(whole.into()))
        }
        Sequence(items) => Sequence(items.into_iter().map(round_whole_floats).collect()),
        Mapping(map) => Mapping(map.into_iter().map(|(key, item)| (key, round_whole_floats(item))).collect()),
        other => other,
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    #[test]
    fn json_that_is_not_yaml_is_read() {
        let long_key = "k".repeat(2_000);
        let text = format!("{{\n\t\"a\": \"\\ud83d\\ude00\u{7f}\",\n\t\"{long_key}\"\n:\"b\"}}");
        let read: BTreeMap<String, String> = from_yaml_or_json(&text).unwrap();
        assert_eq!(read["a"], "\u{1f600}\u{7f}");
        assert_eq!(read[&long_key], "b");
    }

    #[test]
    fn whole_floats_are_integers_in_both_formats() {
        for text in [r#"{"a": 5000.0, "b": 5e3}"#, "a: 5000.0\nb: 5.0e+3\n"] {
            let read: BTreeMap<String, u32> = from_yaml_or_json(text).unwrap();
            assert_eq!((read["a"], read["b"]), (5_000, 5_000), "{text}");
        }
        assert!(from_yaml_or_json::<BTreeMap<String, u32>>(r#"{"a": 5000.5}"#).is_err());
    }

    #[test]
    fn errors_use_the_terms_of_the_format() {
        let error = |text| from_yaml_or_json::<BTreeMap<String, u32>>(text).unwrap_err();
        assert_eq!(error("{\"a\": 1\n \"b\": 2}"), "invalid JSON: expected `,` or `}` at line 2 column 2");
        assert!(!error("{a: 1 b: 2}").contains("JSON"));
    }

    #[test]
    fn yaml_in_json_syntax_is_still_read() {
        let read: BTreeMap<String, String> = from_yaml_or_json("{\"a\": 1, # comment\n}").unwrap();
        assert_eq!(read["a"], "1");
    }
}
