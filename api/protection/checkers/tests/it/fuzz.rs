//! Random content with random responses of both protocols.

use only1mcp_checkers::Checked;
use only1mcp_domain::model::CheckerType;
use only1mcp_domain::model::InspectionAction::Mask;
use only1mcp_test_support::fuzz::{JSON_WORDS, Rng, fuzz};
use serde::de::IgnoredAny;
use serde_json::{Value, json};

use crate::{check, checker};

/// One name: plain, escaped, and inside JSON in a string.
const LEAVES: &[&str] = &[r#""😀 Zoëlle""#, r#""\u005ao\u00eblle\n""#, r#""[\"Zo\\u00eblle\", \"\\\\\"]""#];

/// Reports every occurrence of the name, among ranges that overlap it or span several strings.
fn entities(rng: &mut Rng, text: &str) -> String {
    let length = text.chars().count();
    let names = text.match_indices("Zoëlle").map(|(at, _)| (text[..at].chars().count(), 6));
    let others = (0..rng.below(4)).map(|_| (rng.below(length), 1 + rng.below(20)));
    let entity = |(start, count): (usize, usize)| json!({"entity_type": "PERSON", "start": start, "end": length.min(start + count)});
    Value::from_iter(others.chain(names).map(entity)).to_string()
}

#[test]
fn fuzz_parser_checkers_mask_what_is_reported_and_leave_valid_json() {
    let (presidio, webhook) = (checker(CheckerType::Presidio), checker(CheckerType::Webhook));
    fuzz(300, |rng| {
        let arguments = format!(r#"{{"to": {}, "more": {}}}"#, rng.pick(LEAVES), rng.json(3, &[], LEAVES));
        let mut reported = String::new();
        let masked = check(&presidio, Mask, &arguments, |request| {
            reported = entities(rng, request["text"].as_str().unwrap());
            reported.clone()
        });
        assert!(matches!(&masked, Ok((Checked::Masked(json), _)) if !json.contains("lle")), "{masked:?}");
        let changed = format!(r#"{{"decision": "change", "kind": "a", "content": {arguments}}}"#);
        let varied = [(&presidio, reported), (&webhook, changed)].map(|(checker, response)| {
            check(checker, Mask, &arguments, |_| rng.varied(&response, JSON_WORDS))
        });
        for (checked, _) in varied.into_iter().chain([masked]).flatten() {
            assert!(!matches!(&checked, Checked::Replaced(json) if json.contains(['\n', '\r'])));
            if let Checked::Masked(json) | Checked::Replaced(json) = checked {
                assert!(json.starts_with('{') && serde_json::from_str::<IgnoredAny>(&json).is_ok(), "{json}");
            }
        }
    });
}
