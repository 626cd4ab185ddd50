//! Malformed, repetitive and deeply nested texts.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use only1mcp_content::{Unread, replace, values, views};
use proptest::prelude::*;

const PARTS: &[&str] = &[
    "ssn",
    "\n",
    "\n\n",
    "\r",
    " ",
    "  ",
    "\t",
    ",",
    ";",
    "|",
    "│",
    ":",
    ": ",
    "=",
    "\"",
    "'",
    "\\",
    "\\n",
    "\\u00e9",
    "é",
    "１",
    "\u{200b}",
    "{",
    "}",
    "[",
    "]",
    "(",
    ")",
    "<ssn>",
    "</ssn>",
    "<a ",
    "/>",
    "<tr>",
    "<td>",
    "<![CDATA[",
    "&amp;",
    "%41",
    "- ",
    "-",
    "@@ -1 @@\n",
    "1",
    "1\t",
    "2\t",
    "a.b:1:",
    "> ",
    "# ",
    "\u{1b}[m",
    "value",
    "name",
    "a: |\n",
    "ssn,b\n",
    "PID|",
    "INSERT INTO t (ssn) VALUES (",
    "c3NuOiDDqSBhbmQgbW9yZSB0ZXh0",
];

/// Reads and replaces in every way. Returns the number of bytes that were visited.
fn exercise(text: &str) -> usize {
    let (mut visited, mut ranges) = (0, Vec::new());
    let _ = views(text, &mut |view| {
        visited += view.text.len();
        let labels: Vec<usize> = view.text.match_indices("ssn").map(|(at, _)| at).collect();
        ranges.extend(labels.iter().map(|at| view.to_source(*at..at + 3)));
        let _ = view.labeled(labels, &mut |field| {
            visited += field.text.len();
            ranges.push(field.to_source(0..field.text.len()));
        });
    });
    let _ = values(text, &mut |field| {
        visited += field.text.len();
        ranges.push(field.to_source(0..field.text.len()));
    });
    assert!(ranges.iter().all(|range| text.get(range.clone()).is_some()), "{text:?}");
    ranges.sort_by_key(|range| range.start);
    ranges.dedup_by(|next, kept| next.start < kept.end);
    let replaced =
        |ranges: Vec<_>| replace(text, &ranges.into_iter().map(|range| (range, "[x]")).collect::<Vec<_>>());
    assert!(replaced(ranges).len() <= 16 * text.len(), "{text:?}");
    let without_labels = replaced(text.match_indices("ssn").map(|(at, _)| at..at + 3).collect());
    assert!(!without_labels.contains("ssn"), "{text:?}");
    visited
}

proptest! {
    #[test]
    fn any_text_maps_back_and_is_replaced(parts in prop::collection::vec(prop::sample::select(PARTS), 0..24)) {
        exercise(&parts.concat());
    }
}

/// A quadratic reader would not finish these.
#[test]
fn extended_repetitive_texts_take_linear_work() {
    for unit in [
        "[",
        "ssn,\"\n",
        "\",\"ssn\n",
        "<ssn></a>",
        "ssn: |\n ",
        "INTO t (ssn",
        "COPY t(ssn)FROM stdin",
        "ssn%25",
        "@@ -7 @@ ssn,a\n",
        "ssn,a\nb\n",
        "ssn\n1\n\n",
        "ssn=",
        "ssn  ",
    ] {
        let text = unit.repeat((1 << 20) / unit.len());
        assert!(exercise(&text) <= 16 * text.len(), "{unit}");
    }
}

#[test]
fn extended_wide_header_is_not_read_again_for_each_sibling() {
    let (header, siblings) = ("1,".repeat(200_000), r#""a":[],"#.repeat(200_000));
    let text = format!(r#"{{"ssn":"7","columns":[{header}1],{siblings}"b":1}}"#);
    let mut found = Vec::new();
    views(&text, &mut |view| view.labeled(vec![2], &mut |field| found.push(field.text.to_owned())).unwrap())
        .unwrap();
    assert_eq!(found, ["7"]);
}

#[test]
fn eight_levels_of_base64_are_read() {
    for (levels, expected) in [(8, Ok(())), (9, Err(Unread))] {
        let text = (0..levels).fold("the innermost text".to_owned(), |text, _| STANDARD.encode(text));
        let mut is_seen = false;
        assert_eq!(views(&text, &mut |view| is_seen |= view.text == "the innermost text"), expected);
        assert_eq!(is_seen, expected.is_ok());
    }
}

#[test]
fn extended_two_million_values_are_labeled() {
    for (count, expected) in [(1_999_999, Ok(())), (2_000_000, Err(Unread))] {
        let text = format!("[{}]", "1,".repeat(count));
        views(&text, &mut |view| assert_eq!(view.labeled(vec![0], &mut |_| {}), expected)).unwrap();
    }
}
