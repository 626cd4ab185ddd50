//! Reads a document into the tree that it would give as JSON.

use std::fmt;

use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess};
use serde_json::{Map, Value};
use serde_saphyr::{DuplicateKeyPolicy, Options};

use crate::controls::{mask_controls, unmask_controls};
use crate::parser::{message, options, with_stack};

/// A key must not repeat, and `!tag value` becomes `{"tag": value}`. Errors: a message that quotes no value.
pub fn to_value(text: &str) -> Result<Value, String> {
    parse(text, options(text))
}

/// For documents that the user cannot correct: the last of two equal keys counts, and tags are ignored.
pub fn to_value_leniently(text: &str) -> Result<Value, String> {
    let mut options = options(text);
    options.duplicate_keys = DuplicateKeyPolicy::PassThrough;
    options.local_tags_as_maps = false;
    parse(text, options)
}

fn parse(text: &str, options: Options) -> Result<Value, String> {
    let parsed = with_stack(|| serde_saphyr::from_str_with_options(&mask_controls(text), options));
    parsed.map(|Json(value)| value).map_err(|error| message(text, &error))
}

/// Unlike `Value` itself, this accepts integers beyond 64 bits, such as JavaScript's `-9223372036854776000`.
struct Json(Value);

impl<'de> Deserialize<'de> for Json {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(Visitor).map(Json)
    }
}

struct Visitor;

macro_rules! visit_scalars {
    ($($method:ident($type:ty as $stored:ty)),*) => {
        $(fn $method<E>(self, value: $type) -> Result<Value, E> {
            Ok(Value::from(value as $stored))
        })*
    };
}

impl<'de> de::Visitor<'de> for Visitor {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a YAML value")
    }

    visit_scalars!(visit_bool(bool as bool), visit_i64(i64 as i64), visit_u64(u64 as u64));
    visit_scalars!(visit_f64(f64 as f64), visit_i128(i128 as f64), visit_u128(u128 as f64));

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(unmask_controls(text).into())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(Json(item)) = access.next_element()? {
            items.push(item);
        }
        Ok(items.into())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut access: A) -> Result<Value, A::Error> {
        let mut map = Map::new();
        while let Some((key, Json(value))) = access.next_entry::<String, _>()? {
            map.insert(unmask_controls(&key).into_owned(), value);
        }
        Ok(map.into())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::TOO_LARGE;

    fn repeated(value: &str, times: usize) -> String {
        format!("a: &a {value}\nb: [{}]\n", vec!["*a"; times].join(", "))
    }

    #[test]
    fn expansion_is_bounded_on_both_sides() {
        let megabyte = "z".repeat(1 << 20);
        assert!(crate::from_str::<de::IgnoredAny>(&repeated(&megabyte, 63)).is_ok());
        for value in [
            format!("!tag [{megabyte}]"),
            format!("{{? {megabyte} : 1}}"),
            format!("0.{}", "1".repeat(1 << 20)),
            megabyte,
        ] {
            let text = repeated(&value, 65);
            let error =
                serde_saphyr::from_str_with_options::<de::IgnoredAny>(&text, options(&text)).unwrap_err();
            let error = message(&text, &error);
            assert!(error.ends_with(TOO_LARGE), "{value:.9}: {error:.99}");
        }
    }

    #[test]
    fn depth_is_bounded_on_both_sides_whatever_stack_the_caller_has_left() {
        let read = |depth: usize| {
            let text = format!("{}1{}", "{a: ".repeat(depth), "}".repeat(depth));
            let both = move || [to_value(&text), crate::from_str(&text)].map(|read| read.map(drop));
            std::thread::Builder::new().stack_size(256 << 10).spawn(both).unwrap().join().unwrap()
        };
        assert_eq!(read(128), [Ok(()), Ok(())]);
        for error in read(129).map(Result::unwrap_err) {
            assert!(error.ends_with("it is nested deeper than 128 levels"), "{error}");
        }
    }

    #[test]
    fn only_lenient_reading_drops_repeated_keys_and_tags() {
        assert!(to_value("a: 1\na: 2").unwrap_err().contains("duplicate mapping key `a`"));
        assert_eq!(to_value_leniently("a: 1\na: 2"), Ok(json!({"a": 2})));
        assert_eq!(to_value("a: !env KEY"), Ok(json!({"a": {"env": "KEY"}})));
        assert_eq!(to_value_leniently("a: !env KEY"), Ok(json!({"a": "KEY"})));
    }

    #[test]
    fn json_with_any_character_is_read_as_written() {
        let text: String = ('\0'..='\u{ff}').chain("\u{2028} \u{feff}\u{ffff}😀".chars()).collect();
        let document = json!({&text: [&text]});
        assert_eq!(to_value(&format!("{document:#}")), Ok(document));
    }
}
