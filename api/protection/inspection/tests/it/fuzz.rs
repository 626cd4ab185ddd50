//! Random content for the JSON walker and the detectors, and random schemas.

use only1mcp_detectors::{DetectorSet, mask};
use only1mcp_domain::model::{Detector, Place};
use only1mcp_inspection::{Part, Schema, Verdict, rewrite};
use only1mcp_test_support::fuzz::{JSON_WORDS, fuzz};
use serde_json::value::RawValue;
use serde_json::{Value, json};

const CARD: &str = "4111111111111111";
const SENSITIVE: &[&str] = &[
    CARD,
    r#""é \u0034111111111111111\n""#,
    r#""{\"n\": 4111111111111111, \"t\": \"[\\\"4111111111111111\\\"]\"}""#,
    r#""IBAN DE89 3704 0044 0532 0130 00""#,
    r#""MRN 884512, SSN 219-09-9999""#,
    r#""postgres://app:made-up@db.example/x""#,
];
const KEYWORDS: &str = "type properties items prefixItems required enum const allOf anyOf oneOf not if then else $ref \
    pattern patternProperties additionalProperties unevaluatedProperties unevaluatedItems propertyNames contains \
    dependencies minimum exclusiveMaximum multipleOf minLength maxItems uniqueItems";
const OPERANDS: &[&str] = &[
    "false",
    "1",
    "1e308",
    r#""integer""#,
    r#""^(a+)+$""#,
    r##""#/%61""##,
    r#"["a","string"]"#,
    r#"{"type":"object"}"#,
    r#"{"a":{"minimum":1}}"#,
    r##"{"$ref":"#"}"##,
];

/// The member names and strings, in order.
fn strings(value: &Value) -> Vec<String> {
    match value {
        Value::String(text) => vec![text.clone()],
        Value::Array(all) => all.iter().flat_map(strings).collect(),
        Value::Object(all) => {
            all.iter().flat_map(|(name, one)| [vec![name.clone()], strings(one)].concat()).collect()
        }
        _ => Vec::new(),
    }
}

#[test]
fn fuzz_parser_inspection_sees_every_string_and_masks_without_breaking_json() {
    let detectors = DetectorSet::new(Detector::ALL, &[], &[]).unwrap();
    let is_json = |text: &str| serde_json::from_str::<&RawValue>(text).is_ok();
    fuzz(200, |rng| {
        let intact = format!("[{}]", rng.json(3, &["mrn", CARD], SENSITIVE));
        let text = rng.varied(&intact, JSON_WORDS);
        let found = detectors.find(&text);
        assert!(found.iter().all(|one| text.get(one.range.clone()).is_some()), "{text}");
        assert!(found.windows(2).all(|pair| pair[0].range.end <= pair[1].range.start), "{text}");
        let as_text = mask(&text, &found);

        let mut seen = Vec::new();
        let walked = rewrite(&text, Place::Arguments, &mut |value| {
            seen.extend((value.part != Part::Number).then(|| value.text.to_owned()));
            let found = detectors.find_in_field(value.field, value.text);
            (!found.is_empty()).then(|| mask(value.text, &found))
        });
        let Ok(walked) = walked else { return assert_ne!(text, intact) };
        if let Ok(value) = serde_json::from_str::<Value>(&text) {
            seen.sort();
            assert!(strings(&value).iter().all(|one| seen.binary_search(one).is_ok()), "{text}");
        }
        for masked in [&as_text, walked.as_ref().unwrap_or(&text)] {
            assert!(is_json(masked) || !is_json(&text) || !text.starts_with('['), "{text}\n{masked}");
            assert!(text != intact || !masked.contains(&CARD[1..]), "{text}\n{masked}");
            assert!(masked.len() <= 20 * text.len(), "{text}");
        }
    });
}

fn fits(schema: &Value, value: &str) -> Option<bool> {
    match Schema::new(&schema.to_string()).check(value) {
        Verdict::Valid => Some(true),
        Verdict::Breaks(_) => Some(false),
        Verdict::Incomplete(_) | Verdict::Unknown(_) => None,
    }
}

#[test]
fn fuzz_parser_schemas_keep_their_verdict_when_reordered_or_combined() {
    let keywords: Vec<&str> = KEYWORDS.split_whitespace().collect();
    let mut verdicts = [0; 2];
    fuzz(800, |rng| {
        let (schema, value) = (rng.json(2, &keywords, OPERANDS), rng.json(2, &[], &[]));
        let (schema, value) = match rng.percent(50) {
            true => (rng.varied(&schema, JSON_WORDS), value),
            false => (schema, rng.varied(&value, JSON_WORDS)),
        };
        let Ok(mut schema @ Value::Object(_)) = serde_json::from_str(&schema) else { return };
        // With an id, its references keep their meaning inside another schema.
        schema["$id"] = "inner".into();
        let Some(verdict) = fits(&schema, &value) else { return };
        schema.sort_all_objects();
        for (combined, expected) in [
            (json!({"not": schema}), !verdict),
            (json!({"if": schema, "else": false}), verdict),
            (json!({"oneOf": [schema, schema]}), false),
        ] {
            assert_ne!(fits(&combined, &value), Some(!expected), "{combined}\n{value}");
        }
        verdicts[usize::from(verdict)] += 1;
    });
    assert!(verdicts.iter().all(|count| *count >= 10), "{verdicts:?}");
}
