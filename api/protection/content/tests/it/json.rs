//! The readers that work in blocks, against those that read byte by byte.

use only1mcp_content::json::{string_end, valid_prefix};
use only1mcp_content::{unescape, unescaped_view};
use proptest::prelude::*;
use serde_json::value::RawValue;

const VALID: [&str; 13] =
    [r"\n", r"\t", r"\r", r"\/", r"\b\f", "\\\"", r"\\", r"\u00e9", r"\ud83d", r"\ude00", "é", "n", "\u{7f}"];
const OTHER: [&str; 10] = ["\"", "\\", "\n", "\0", "\u{1f}", r"\u12", r"\xc3\xa9", r"\'", r"\é", r"\u0000"];

fn assert_valid_as_in_serde_json(text: &str) {
    let ours = valid_prefix(text, &mut |_| {})
        .filter(|value| text[value.len()..].trim_matches([' ', '\t', '\r', '\n']).is_empty());
    assert_eq!(
        ours.map(str::trim_start),
        serde_json::from_str::<&RawValue>(text).ok().map(RawValue::get),
        "{text:?}"
    );
}

fn check_string(content: &str) {
    let text = format!("\"{content}\"");
    assert_valid_as_in_serde_json(&text);
    let mut is_escaped = true;
    let closing = text.bytes().position(|byte| {
        let ends = !is_escaped && byte == b'"';
        is_escaped = !is_escaped && byte == b'\\';
        ends
    });
    assert_eq!(string_end(&text, 0), closing.map(|at| at + 1), "{text:?}");
    unescaped_view(content, &mut |view| {
        assert_eq!(unescape(content).as_deref(), Some(view.text).filter(|text| *text != content), "{text:?}");
    });
}

#[test]
fn an_escape_is_read_at_every_offset_of_a_block() {
    for piece in VALID.iter().chain(&OTHER) {
        for (before, after) in (0..100).flat_map(|before| [(before, 0), (before, 70)]) {
            check_string(&format!("{}{piece}{}", "a".repeat(before), "a".repeat(after)));
        }
    }
    for character in '\0'..='\u{80}' {
        for mark in ["", "\\"] {
            check_string(&format!("{0}{mark}{character}{0}", "a".repeat(50)));
        }
    }
}

#[test]
fn all_short_sequences_of_tokens_are_read_as_serde_json_reads_them() {
    let structure = ["[", "]", "{", "}", ",", "\"a\":", "\"\"", "1"];
    let numbers = ["-", "+", "0", "1", ".", "e", "E", " "];
    let words = ["true", "false", "null", "nul", "\t\r\n", "\u{c}", "\0", ":"];
    for (tokens, length_max) in [(structure, 5), (numbers, 5), (words, 3)] {
        for length in 0..=length_max {
            for choice in 0..1_usize << (3 * length) {
                assert_valid_as_in_serde_json(&String::from_iter(
                    (0..length).map(|at| tokens[(choice >> (3 * at)) & 7]),
                ));
            }
        }
    }
    for closing in ["}]", "]}"] {
        assert_valid_as_in_serde_json(&format!(
            "{}1{}",
            "[0,{\"a\":1,\"b\":".repeat(5_000),
            closing.repeat(5_000)
        ));
    }
}

proptest! {
    #[test]
    fn strings_are_read_as_byte_by_byte(
        pieces in prop::collection::vec(
            (
                prop_oneof![3 => Just(0_usize), 1 => 0..90_usize],
                prop_oneof![20 => prop::sample::select(&VALID[..]), 1 => prop::sample::select(&OTHER[..])],
            ),
            0..40,
        )
    ) {
        check_string(&String::from_iter(pieces.into_iter().map(|(gap, piece)| "a".repeat(gap) + piece)));
    }
}
