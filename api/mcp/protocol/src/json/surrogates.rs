//! Repairs strings that a server has cut in the middle of a UTF-16 surrogate pair. JavaScript reads them, but parsers in
//! Python and Rust reject the whole message, and with it the items of every other upstream in a merged list.

use std::borrow::Cow;
use std::ops::Range;

use serde_json::value::RawValue;

const HIGH: Range<u16> = 0xd800..0xdc00;
const LOW: Range<u16> = 0xdc00..0xe000;
const REPLACEMENT: &str = r"\ufffd";

/// Replaces each escape of an unpaired surrogate with that of U+FFFD.
pub(crate) fn well_formed(value: &RawValue) -> Cow<'_, RawValue> {
    let (text, mut repaired, mut read_to) = (value.get(), None::<String>, 0);
    let unit =
        |at: usize| u16::from_str_radix(text.get(at..at + REPLACEMENT.len())?.strip_prefix(r"\u")?, 16).ok();
    for at in memchr::memchr_iter(b'\\', text.as_bytes()) {
        if at < read_to {
            continue;
        }
        let next = at + REPLACEMENT.len();
        read_to = at + 2;
        match unit(at) {
            Some(first)
                if HIGH.contains(&first) && unit(next).is_some_and(|second| LOW.contains(&second)) =>
            {
                read_to = next + 2
            }
            Some(lone) if HIGH.contains(&lone) || LOW.contains(&lone) => {
                repaired.get_or_insert_with(|| text.to_owned()).replace_range(at..next, REPLACEMENT);
            }
            Some(_) | None => {}
        }
    }
    repaired.and_then(|text| RawValue::from_string(text).ok()).map_or(Cow::Borrowed(value), Cow::Owned)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unpaired_surrogates_are_replaced() {
        for (text, expected) in [
            (r#""a\ud83d""#, r#""a\ufffd""#),
            (r#""\uDE00\ud83d\ud83d\ude00""#, r#""\ufffd\ufffd\ud83d\ude00""#),
            (r#"{"\ud83d\n":"\\\ud83d"}"#, r#"{"\ufffd\n":"\\\ufffd"}"#),
            (r#""\\ud83d \u00e9 é""#, r#""\\ud83d \u00e9 é""#),
        ] {
            assert_eq!(well_formed(serde_json::from_str(text).unwrap()).get(), expected);
        }
    }
}
