//! Bounds what YAML aliases expand to. A file of a few kilobytes can otherwise describe gigabytes.

use std::cell::Cell;
use std::fmt;

use serde::de::{self, DeserializeSeed, Deserializer, EnumAccess, MapAccess, SeqAccess, VariantAccess as _};

/// How much larger than its text a YAML document may be once its aliases are expanded.
pub const YAML_EXPANSION_BYTES_MAX: usize = 64 << 20;
/// What a value counts in addition to its text.
pub const YAML_VALUE_BYTES: usize = 32;
/// The error for a document beyond [`YAML_EXPANSION_BYTES_MAX`].
pub const YAML_TOO_LARGE: &str =
    "its YAML aliases expand to more than 64 MiB: use fewer aliases, or split the file (YAML_TOO_LARGE)";

/// Checks the expanded size without building the document. It uses the parser that later reads the text, so that both
/// see the same aliases. Errors: [`YAML_TOO_LARGE`], or a syntax error that ended the check.
pub fn check_yaml_aliases(text: &str) -> Result<(), String> {
    if !(text.contains('&') && text.contains('*')) {
        return Ok(());
    }
    let remaining = Cell::new(Some(YAML_EXPANSION_BYTES_MAX.saturating_add(text.len())));
    let budget = Budget { remaining: &remaining, number_bytes: longest_number(text) };
    let checked = budget.deserialize(serde_norway::Deserializer::from_str(text));
    remaining.get().ok_or(YAML_TOO_LARGE)?;
    checked.map_err(|error| crate::yaml_fault(text, error))
}

fn longest_number(text: &str) -> usize {
    let words = text.split(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '.' | '+' | '-'));
    let has_radix =
        |word: &str| matches!(word.trim_start_matches(['+', '-']).get(..2), Some("0x" | "0o" | "0b"));
    words.filter(|word| has_radix(word) || word.parse::<f64>().is_ok()).map(str::len).max().unwrap_or(0)
}

#[derive(Clone, Copy)]
struct Budget<'b> {
    /// `None` once the limit is exceeded.
    remaining: &'b Cell<Option<usize>>,
    /// What a number counts. The parser does not pass on its text, which a string field would keep.
    number_bytes: usize,
}

impl Budget<'_> {
    fn spend<E: de::Error>(self, bytes: usize) -> Result<(), E> {
        self.remaining.set(self.remaining.get().and_then(|remaining| remaining.checked_sub(bytes)));
        self.remaining.get().map(drop).ok_or_else(|| E::custom(YAML_TOO_LARGE))
    }
}

impl<'de> DeserializeSeed<'de> for Budget<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        self.spend(YAML_VALUE_BYTES)?;
        deserializer.deserialize_any(self)
    }
}

macro_rules! visit_numbers {
    ($($method:ident($type:ty)),*) => {
        $(fn $method<E: de::Error>(self, _: $type) -> Result<(), E> {
            self.spend(self.number_bytes)
        })*
    };
}

impl<'de> de::Visitor<'de> for Budget<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a YAML value")
    }

    visit_numbers!(visit_i64(i64), visit_u64(u64), visit_i128(i128), visit_u128(u128), visit_f64(f64));

    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }

    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_none<E>(self) -> Result<(), E> {
        Ok(())
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<(), E> {
        self.spend(text.len())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while entries.next_entry_seed(self, self)?.is_some() {}
        Ok(())
    }

    /// A value with a tag.
    fn visit_enum<A: EnumAccess<'de>>(self, tagged: A) -> Result<(), A::Error> {
        tagged.variant_seed(self)?.1.newtype_variant_seed(self)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn repeated(value: &str, times: usize) -> String {
        format!("a: &a {value}\nb: [{}]\n", vec!["*a"; times].join(", "))
    }

    #[test]
    fn expansion_is_bounded_on_both_sides() {
        let megabyte = "z".repeat(1 << 20);
        assert_eq!(check_yaml_aliases(&repeated(&megabyte, 63)), Ok(()));
        assert_eq!(check_yaml_aliases(&repeated(&megabyte, 65)), Err(YAML_TOO_LARGE.to_owned()));
    }

    #[test]
    fn tags_keys_and_unusual_values_do_not_hide_an_expansion() {
        let megabyte = "z".repeat(1 << 20);
        for value in [
            format!("!tag [{megabyte}]"),
            format!("{{? {megabyte} : 1}}"),
            format!("0.{}", "1".repeat(1 << 20)),
        ] {
            assert_eq!(
                check_yaml_aliases(&repeated(&value, 70)),
                Err(YAML_TOO_LARGE.to_owned()),
                "{:.9}",
                value
            );
        }
        for first in ["-9223372036854776000", "!!int x", "!!null y"] {
            let text = format!("first: {first}\n{}", repeated(&megabyte, 70));
            assert!(check_yaml_aliases(&text).is_err(), "{first}");
        }
    }
}
