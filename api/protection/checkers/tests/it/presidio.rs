//! The text that Presidio gets, and how its entities are mapped back.

use only1mcp_checkers::{CheckError, Checked};
use only1mcp_domain::model::InspectionAction::{Mask, Refuse};
use only1mcp_domain::model::{Checker, CheckerType};
use serde_json::{Value, json};

use crate::{check, checker};

/// Reports the first occurrence of each value, in code points.
pub fn finding(values: &[&str]) -> impl FnMut(Value) -> String {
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
    let text = "to: a\n\nbody: René\n\n";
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
fn values_in_text_are_sent_with_their_labels_and_masked_in_place() {
    for (template, written) in [
        (r#"[{"id":7,"owner":"NAME","state":"open"}]"#, "René Roy"),
        (r#"{"body":"{\"owner\":\"NAME\"}"}"#, r"Ren\\u00e9 Roy"),
        ("[{'id': 7, 'owner': 'NAME'}]", "René Roy"),
        ("id,owner,state\n7,NAME,open\n8,nobody,open\n", "René Roy"),
        ("| id | owner |\n|---|---|\n| 7 | NAME |\n", "René Roy"),
        ("<row><id>7</id><owner>NAME</owner></row>", "Ren&#233; Roy"),
        (r#"<row id="7" owner="NAME"/>"#, "René Roy"),
    ] {
        let with = |name: &str| json!({"text": template.replace("NAME", name)}).to_string();
        let checked = check(&checker(CheckerType::Presidio), Mask, &with(written), |request| {
            assert!(request["text"].as_str().unwrap().contains("owner: René Roy\n"), "{request}");
            finding(&["René Roy"])(request)
        });
        assert_eq!(checked.unwrap().0, Checked::Masked(with("[masked:presidio.PERSON]")));
    }
}

#[test]
fn keys_and_first_rows_that_are_data_are_analyzed() {
    for template in [r#"{"NAME":3}"#, "NAME,Lyon,open\nnobody,Paris,open\n", "NAME: good morning\n"] {
        let arguments = json!({"text": template.replace("NAME", "Ann Roy")}).to_string();
        let checked = check(&checker(CheckerType::Presidio), Mask, &arguments, finding(&["Ann Roy"]));
        assert!(matches!(checked, Ok((Checked::Masked(json), _)) if !json.contains("Roy")), "{template}");
    }
}

#[test]
fn keys_with_more_digits_than_a_year_are_analyzed() {
    for (key, findings) in [("sales_2024", 0), ("d12345", 1), ("de89370400440532013000", 1)] {
        let arguments = json!({"text": json!({key: 3}).to_string()}).to_string();
        let checked = check(&checker(CheckerType::Presidio), Mask, &arguments, finding(&[key]));
        assert_eq!(checked.unwrap().1.len(), findings, "{key}");
    }
}

#[test]
fn headers_are_only_labels() {
    let arguments =
        json!({"text": "Full Name,Email,cost_center\nAnn,a@example.com,7\nBob,b@example.com,8\n"});
    let headers = finding(&["Full Name", "Email", "cost_center"]);
    let checked = check(&checker(CheckerType::Presidio), Mask, &arguments.to_string(), headers);
    assert_eq!(checked, Ok((Checked::Unchanged, Vec::new())));
}

#[test]
fn copies_of_a_long_string_are_analyzed_once() {
    let text = format!("Ask Bob. {}", "It is urgent. ".repeat(20));
    let arguments = json!({"a": text, "b": text}).to_string();
    let checked = check(&checker(CheckerType::Presidio), Mask, &arguments, |request| {
        assert_eq!(request.to_string().matches("Bob").count(), 1);
        finding(&["Bob"])(request)
    });
    assert_eq!(checked.unwrap().0, Checked::Masked(arguments.replace("Bob", "[masked:presidio.PERSON]")));
}

#[test]
fn entity_at_the_end_of_a_piece_is_found_once() {
    for words in [33_300, 33_331, 33_400] {
        let arguments =
            json!({"a": format!("{}Ann Roy {}", "é ".repeat(words), "é ".repeat(200))}).to_string();
        let mut requests = 0;
        let checked = check(&checker(CheckerType::Presidio), Mask, &arguments, |request| {
            requests += 1;
            let text = request["text"].as_str().unwrap();
            assert!(text.len() <= 100_000);
            if text.contains("Ann Roy") { finding(&["Ann Roy"])(request) } else { "[]".to_owned() }
        });
        let masked = Checked::Masked(arguments.replace("Ann Roy", "[masked:presidio.PERSON]"));
        assert!(checked == Ok((masked, vec!["mask presidio.PERSON /a 1".to_owned()])), "{words}");
        assert_eq!(requests, 2);
    }
}

#[test]
fn entities_may_cover_the_text_sixteen_times() {
    let with = |times: usize| {
        check(&checker(CheckerType::Presidio), Mask, r#"{"a": "Bob"}"#, finding(&vec!["a: Bob\n\n"; times]))
    };
    assert!(with(16).is_ok());
    assert!(matches!(with(17), Err(CheckError::InvalidResponse(_))));
}

#[test]
fn extended_text_may_have_four_mib() {
    let with = |bytes: usize| {
        let text = format!("x{}", "!".repeat(bytes - "a: x\n\n".len()));
        check(&checker(CheckerType::Presidio), Mask, &format!(r#"{{"a": "{text}"}}"#), |_| "[]".to_owned())
    };
    assert!(with(4 << 20).is_ok());
    assert_eq!(with((4 << 20) + 1), Err(CheckError::TooLarge { mib_max: 4 }));
}
