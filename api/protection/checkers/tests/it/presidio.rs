//! The text that Presidio gets, and how its entities are mapped back.

use only1mcp_checkers::{CheckError, Checked};
use only1mcp_domain::model::InspectionAction::{Mask, Refuse};
use only1mcp_domain::model::{Checker, CheckerType};
use serde_json::{Value, json};

use crate::{check, checker};

/// Reports the first occurrence of each value, in code points.
fn finding(values: &[&str]) -> impl FnOnce(Value) -> String {
    move |request| {
        let text = request["text"].as_str().unwrap();
        let entity = |value: &&str| {
            let start = text[..text.find(*value).unwrap()].chars().count();
            json!({"entity_type": "PERSON", "start": start, "end": start + value.chars().count(), "score": 0.85})
        };
        Value::from_iter(values.iter().map(entity)).to_string()
    }
}

#[test]
fn request_has_decoded_strings_after_their_names() {
    let presidio = Checker {
        language: "de".into(),
        entities: vec!["PERSON".into()],
        score_percent_min: 50,
        ..checker(CheckerType::Presidio)
    };
    let arguments = r#"{"to": ["a", " "], "limit": 7, "body": "[\"Ren\\u00e9\"]"}"#;
    let text = "to: a\n\nbody: [\"René\"]\n\n";
    let checked = check(&presidio, Mask, arguments, |request| {
        assert_eq!(
            request,
            json!({"text": text, "language": "de", "entities": ["PERSON"], "score_threshold": 0.5})
        );
        "[]".to_owned()
    });
    assert_eq!(checked, Ok((Checked::Unchanged, Vec::new())));
    assert!(check(&presidio, Mask, r#"{"limit": 7}"#, |_| unreachable!("there is no text")).is_ok());
}

#[test]
fn entities_are_masked_wherever_their_value_occurs() {
    let arguments = json!({"note": "😀 Grüße, René!", "body": r#"{"by":"Ren\u00e9"}"#, "other": "Renée"});
    let masked = json!({
        "note": "😀 Grüße, [masked:presidio.PERSON]!",
        "body": r#"{"by":"[masked:presidio.PERSON]"}"#,
        "other": "Renée",
    });
    let checked =
        check(&checker(CheckerType::Presidio), Mask, &arguments.to_string(), finding(&["René", "ené"]));
    let findings = ["mask presidio.PERSON /note 1", "mask presidio.PERSON /body 1"].map(String::from);
    assert_eq!(checked, Ok((Checked::Masked(masked.to_string()), findings.into())));
}

#[test]
fn only_values_count_and_only_masking_rules_change_them() {
    let arguments = r#"{"Ann": "x", "a": "Bob", "b": "Lee"}"#;
    let checked =
        check(&checker(CheckerType::Presidio), Refuse, arguments, finding(&["Ann", "Bob\n\nb: Lee"]));
    let findings = ["refuse presidio.PERSON /a 1", "refuse presidio.PERSON /b 1"].map(String::from);
    assert_eq!(checked, Ok((Checked::Unchanged, findings.into())));
}

#[test]
fn invalid_responses_are_errors() {
    let entity =
        |start: i32, end: i32| json!([{"entity_type": "PERSON", "start": start, "end": end}]).to_string();
    for response in [String::new(), r#"{"error": "x"}"#.to_owned(), entity(0, 7), entity(2, 1), entity(-1, 1)]
    {
        let checked = check(&checker(CheckerType::Presidio), Mask, r#"{"a": "é"}"#, |_| response.clone());
        assert!(matches!(checked, Err(CheckError::InvalidResponse(_))), "{response}");
    }
}

#[test]
fn text_may_have_a_million_characters() {
    let with = |chars: usize| {
        let arguments = json!({"a": "x".repeat(chars - "a: \n\n".len())}).to_string();
        check(&checker(CheckerType::Presidio), Mask, &arguments, |_| "[]".to_owned())
    };
    assert!(with(1_000_000).is_ok());
    assert!(matches!(with(1_000_001), Err(CheckError::UnsupportedContent(_))));
}
