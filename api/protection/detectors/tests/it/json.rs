//! Finding and masking in JSON that is embedded in text.

use only1mcp_detectors::{Match, mask};
use only1mcp_domain_test_support::secrets::Generator;
use proptest::prelude::*;
use serde_json::{Value, json};

use crate::all_detectors;

fn masked(text: &str) -> String {
    mask(text, &all_detectors().find(text))
}

/// Wraps a document in `levels` others, each of which holds the previous one as a string.
fn nested(document: &Value, levels: usize) -> String {
    (0..levels).fold(document.to_string(), |inner, _| json!({"body": inner}).to_string())
}

#[test]
fn masked_json_stays_valid_at_every_level() {
    let key = Generator(1).private_key();
    let document =
        json!({"file": format!("é\n{key}\n"), "paid": [4_111_111_111_111_111_u64, 1.50], "mrn": "884512"});
    let expected = json!({
        "file": "é\n[masked:private_key]\n",
        "paid": ["[masked:payment_card]", 1.50],
        "mrn": "[masked:medical_record_number]",
    });
    for levels in 0..3 {
        assert_eq!(masked(&nested(&document, levels)), nested(&expected, levels));
    }
}

#[test]
fn escapes_hide_nothing_up_to_eight_levels() {
    for (levels, count) in [(7, 1), (8, 0)] {
        let set = all_detectors();
        let found = set.search("", &[], &nested(&json!(["\n4111111111111111"]), levels));
        assert_eq!((found.matches.len(), found.not_checked.is_some()), (count, count == 0));
    }
    let text = r#"["\ud83d\ude00 \u0034111111111111111 \ud83d \/"]"#;
    assert_eq!(masked(text), r#"["\ud83d\ude00 [masked:payment_card] \ud83d \/"]"#);
}

#[test]
fn json_is_recognized_in_prose_and_when_truncated() {
    for (text, expected) in [
        ("[see] CARD", "[see] MASK"),
        (
            "Rows:\n{\"n\": CARD}\n{\"n\":CARD} and CARD",
            "Rows:\n{\"n\": \"MASK\"}\n{\"n\":\"MASK\"} and MASK",
        ),
        (r#"[{"n": CARD, "note": "CARD"#, r#"[{"n": "MASK", "note": "MASK"#),
        (r#""{\"n\": CARD}""#, r#""{\"n\": \"MASK\"}""#),
    ] {
        assert_eq!(
            masked(&text.replace("CARD", "4111111111111111")),
            expected.replace("MASK", "[masked:payment_card]")
        );
    }
}

#[test]
fn overlapping_matches_are_masked_once() {
    let matches = [Match { kind: "b", range: 2..5 }, Match { kind: "a", range: 1..3 }];
    assert_eq!(mask("0123456", &matches), "0[masked:a]56");
}

fn any_document() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![
        any::<i32>().prop_map(Value::from),
        "[a\"\\\\\n\u{1}é😀\\[{ ]{0,6}".prop_map(Value::from)
    ];
    leaf.prop_recursive(3, 16, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..3).prop_map(Value::from),
            inner.clone().prop_map(|value| json!({"k": value})),
            inner.prop_map(|value| Value::from(value.to_string())),
        ]
    })
}

proptest! {
    #[test]
    fn any_range_can_be_masked_without_breaking_json(
        document in any_document(),
        ranges in prop::collection::vec((0..80_usize, 0..20_usize), 0..4),
    ) {
        let inner = json!([document]).to_string();
        let text = json!([inner]).to_string();
        let matches: Vec<_> =
            ranges.iter().map(|(start, length)| Match { kind: "\"k\\", range: *start..start + length }).collect();
        let [masked_inner]: [String; 1] = serde_json::from_str(&mask(&text, &matches)).unwrap();
        prop_assert!(serde_json::from_str::<Value>(&masked_inner).is_ok(), "{}", masked_inner);
    }

    #[test]
    fn matches_lie_on_character_boundaries(
        text in "(\\\\|\\\\u00e9|\\\\n|é|\"|4111111111111111|MRN |DE89|://a:|@| ){0,12}",
    ) {
        for found in all_detectors().find(&text) {
            prop_assert!(text.get(found.range).is_some());
        }
    }
}
