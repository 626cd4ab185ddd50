//! Reads a configuration into its type.

use serde::de::DeserializeOwned;
use serde_path_to_error::{Deserializer, Track};
use serde_saphyr::{Error, with_deserializer_from_str_with_options};

use crate::ambiguity::find_ambiguity;
use crate::parser::{message, options, with_stack};

/// Parses YAML or JSON. Generators write `5000.0` for an integer and `null` for an empty collection, so both are accepted.
///
/// Errors: a message with the field, the line and the column.
pub fn from_str<T: DeserializeOwned>(text: &str) -> Result<T, String> {
    if let Some((at, problem)) = find_ambiguity(text) {
        return Err(format!("line {}, column {} {problem}", at.line(), at.col() + 1));
    }
    let mut text = text.to_owned();
    loop {
        let mut track = Track::new();
        let parsed = with_stack(|| {
            with_deserializer_from_str_with_options(&text, options(&text), |yaml| {
                T::deserialize(Deserializer::new(yaml, &mut track))
            })
        });
        let error = match parsed {
            Ok(value) => return Ok(value),
            Err(error) => error,
        };
        text = respell_refused_value(&text, &error).ok_or_else(|| describe(&text, track, &error))?;
    }
}

/// Only the refused value is rewritten, because `1.0` in a string field must stay. Padding keeps the columns.
fn respell_refused_value(text: &str, error: &Error) -> Option<String> {
    let (Error::InvalidScalar { location, .. } | Error::Unexpected { location, .. }) = error.original_error()
    else {
        return None;
    };
    let (before, rest) = text.split_at_checked(location.span().byte_offset()?.try_into().ok()?)?;
    let (value, after) = rest.split_at_checked(location.span().byte_len()?.try_into().ok()?)?;
    let respelled = match value {
        "null" | "Null" | "NULL" | "~" => String::new(),
        _ if value.contains(['.', 'e', 'E']) => only1mcp_text::whole_number(value)?.to_string(),
        _ => return None,
    };
    let padding = " ".repeat(value.len().saturating_sub(respelled.len()));
    Some([before, &respelled, &padding, after].concat())
}

fn describe(text: &str, track: Track, error: &Error) -> String {
    let (path, problem) = (track.path(), message(text, error));
    let is_syntax_error = matches!(error, Error::ExternalMessage { .. });
    if is_syntax_error || path.iter().next().is_none() {
        return problem;
    }
    format!("{}: {problem}", only1mcp_text::visible(&path.to_string()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Deserialize;

    use super::*;

    #[derive(Debug, Default, PartialEq, Deserialize)]
    #[serde(default, deny_unknown_fields)]
    struct Settings {
        name: String,
        size: u64,
        address: Option<std::net::IpAddr>,
        labels: BTreeMap<String, String>,
        parts: Vec<Settings>,
    }

    #[test]
    fn json_is_read() {
        let long_key = "k".repeat(2_000);
        let text = format!("{{\n\t\"a\": \"\\ud83d\\ude00\\/\",\n\t\"{long_key}\"\n:\"b\", # note\n}}");
        let read: BTreeMap<String, String> = from_str(&text).unwrap();
        assert_eq!((&*read["a"], &*read[&long_key]), ("\u{1f600}/", "b"));
    }

    #[test]
    fn generated_spellings_are_read_and_strings_keep_theirs() {
        let expected = Settings { name: "1.0".into(), size: 5_000, ..Default::default() };
        for text in [
            r#"{"name": 1.0, "size": 5000.0, "labels": null, "parts":null}"#,
            "# Köln\nname: 1.0\nsize: 5.0e+3\nlabels: ~\nparts:\n",
            "name: '1.0'\nsize: 5e3 # note\nparts: null",
        ] {
            assert_eq!(from_str::<Settings>(text).unwrap(), expected, "{text}");
        }
        for size in ["5000.5", "-1.0", "1e20", "null", "'5.0'", "0755"] {
            assert!(from_str::<Settings>(&format!("size: {size}")).is_err(), "{size}");
        }
    }

    #[test]
    fn errors_name_field_line_and_column() {
        for (text, start, end) in [
            ("parts:\n- size: hush\n", "parts[0].size: invalid u64", "line 2, column 9"),
            ("name: a\naddress: hush\n", "address: invalid IP address", "line 2, column 10"),
            ("name: a\nnmae: hush\n", "nmae: unknown field", "line 2, column 1"),
            ("labels: {a: hush, a: b}", "labels", "line 1, column 19"),
            ("{\"size\": 1.0, \"name\": \"hush\"\n \"parts\": []}", "", "line 2, column 2"),
            ("labels:\n\ta: hush\n", "", "line 2 is indented with a tab: YAML takes spaces only"),
        ] {
            let error = from_str::<Settings>(text).unwrap_err();
            assert!(error.starts_with(start) && error.ends_with(end) && !error.contains("hush"), "{error}");
        }
    }
}
