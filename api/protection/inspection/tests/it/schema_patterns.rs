//! The regular expressions of schemas, and what follows when a part of a schema cannot be checked.

use only1mcp_inspection::{Schema, SchemaGap, Undecided, Verdict};
use serde_json::{Value, json};

const BACKREFERENCE: &str = r"(.)\1";

fn check(schema: &Value, value: &Value) -> Verdict {
    Schema::new(&schema.to_string()).check(&value.to_string())
}

fn matches(pattern: &str, text: &str) -> Result<bool, Undecided> {
    match check(&json!({"pattern": pattern}), &json!(text)) {
        Verdict::Valid => Ok(true),
        Verdict::Breaks(_) => Ok(false),
        Verdict::Incomplete(why) | Verdict::Unknown(why) => Err(why),
    }
}

#[test]
fn patterns_of_generators_are_checked() {
    for (pattern, good, bad) in [
        (r"^(?!\.)(?!.*\.\.)[\w.'+\-]+@[a-z]+\.[a-z]{2,}$", "a.b@example.com", "a..b@example.com"),
        (r"^(?=.*\d)(?=.*[A-Z]).{8,}$", "abcdefG1", "abcdefg1"),
        (r"^((?!-)[a-z-]{1,63}(?<!-)\.){1,127}$", "a-b.c.", "a.b-."),
        (r"(?<=^a+(?=b).)c", "aabc", "aaxc"),
        (r"^\p{L}[\p{Script=Greek}\P{L}]+$", "éλ7", "éa"),
        (r"^\p{Extended_Pictographic}$", "😀", "a"),
        (r"^\u00e9\u{e9}\xe9\uD83D\uDE00\cJ\0\/$", "ééé😀\n\0/", "é"),
        (r"^(?<year>\d{4})-(?P<month>\d\d)$", "2026-01", "٢٠٢٦-01"),
        (r"^\w\s\b.$", "a\u{a0}b", "é b"),
        (r"^.$", "😀", "\r"),
        (r"^a$", "a", "a\n"),
        (r"^[^][\w-.]$|[]", "\n-", "a,"),
        (r"a.{2,3}?b", "aaxxxb", "axxxxab"),
        (r"^(a*)*(|b)+{x}$", "aab{x}", "ba{x}"),
        (r"(?i)\A[^]a][[:alpha:]]é\Z", "bcÉ", "AcÉ"),
        ("(?xms) ^ a . b $ # comment", "x\na\nb\ny", "a b c"),
    ] {
        assert_eq!([good, bad].map(|text| matches(pattern, text)), [Ok(true), Ok(false)], "{pattern}");
    }
}

#[test]
fn large_repetitions_are_exact() {
    for (pattern, longest) in [("^[ab]{1,70000}$", 35_000), ("^(?:ab){1,4000}$", 4_000)] {
        assert_eq!(matches(pattern, &"ab".repeat(longest)), Ok(true));
        assert_eq!(matches(pattern, &"ab".repeat(longest + 1)), Ok(false));
    }
}

#[test]
fn steps_are_linear_and_bounded() {
    let text = "a".repeat(20_000);
    for pattern in ["^(a+)+b", "(?=.*b)a", "(?<=b.*)a", "a{5000,9000}b"] {
        assert_eq!(matches(pattern, &text), Ok(false), "{pattern}");
    }
    assert_eq!(matches("(aa){9000}b", &text[..6_000]), Err(Undecided::TooManySteps));
}

#[test]
fn patterns_beyond_the_bounds_are_not_checked() {
    let nested = |depth: usize| format!("{}a{}", "(".repeat(depth), ")+".repeat(depth));
    for pattern in [&nested(50), &"(?=a)".repeat(64), "(ab){0,33000}"] {
        assert_eq!(matches(pattern, "a"), Ok(true), "{pattern}");
    }
    let invalid = [BACKREFERENCE, "(", ")", "[b-a]", "a{2,1}", "a++", r"\p{Nothing}", r"\uD83D", "[a&&[b]]"];
    for pattern in
        [&nested(51), &"(?=a)".repeat(65), "(ab){0,34000}", "(){9999999999}"].into_iter().chain(invalid)
    {
        assert_eq!(matches(pattern, "a"), Err(Undecided::UnsupportedPattern), "{pattern}");
    }
}

#[test]
fn unchecked_part_is_neither_a_pass_nor_a_violation() {
    let (gap, text, list, object) =
        (json!({"pattern": BACKREFERENCE}), json!("a"), json!(["a"]), json!({"a": "a"}));
    for (schema, value, expected) in [
        (gap.clone(), &text, "Incomplete"),
        (gap.clone(), &list, "Valid"),
        (json!({"not": gap}), &text, "Unknown"),
        (json!({"allOf": [gap, false]}), &text, "Breaks"),
        (json!({"allOf": [gap, {"$ref": "other.json"}]}), &text, "Unknown(OutsideReference)"),
        (json!({"$ref": "other.json", "type": "array"}), &text, "Breaks"),
        (json!({"anyOf": [gap, {"$ref": "other.json"}]}), &text, "Unknown(OutsideReference)"),
        (json!({"anyOf": [gap, true]}), &text, "Valid"),
        (json!({"anyOf": [gap, false]}), &text, "Incomplete"),
        (json!({"oneOf": [gap, true]}), &text, "Unknown"),
        (json!({"oneOf": [gap, true, true]}), &text, "Breaks"),
        (json!({"if": gap, "then": true}), &text, "Valid"),
        (json!({"if": gap, "then": false}), &text, "Unknown"),
        (json!({"if": gap, "else": false}), &text, "Incomplete"),
        (json!({"if": gap, "then": false, "else": false}), &text, "Breaks"),
        (json!({"contains": gap}), &list, "Incomplete"),
        (json!({"contains": gap, "minContains": 2}), &list, "Breaks"),
        (json!({"contains": gap, "minContains": 0, "unevaluatedItems": false}), &list, "Incomplete"),
        (json!({"propertyNames": gap}), &object, "Incomplete"),
        (json!({"patternProperties": {BACKREFERENCE: true}}), &object, "Valid"),
        (json!({"patternProperties": {BACKREFERENCE: false}}), &object, "Unknown"),
        (
            json!({"patternProperties": {BACKREFERENCE: true}, "additionalProperties": false}),
            &object,
            "Unknown",
        ),
        (
            json!({"anyOf": [{"properties": {"a": gap}}, true], "unevaluatedProperties": false}),
            &object,
            "Incomplete",
        ),
        (json!({"minLength": "2"}), &text, "Incomplete(UnsupportedKeyword)"),
        (json!({"items": "string"}), &list, "Incomplete(UnsupportedKeyword)"),
        (json!({"type": "str"}), &text, "Unknown(UnsupportedKeyword)"),
    ] {
        let verdict = format!("{:?}", check(&schema, value));
        assert!(verdict.starts_with(expected), "{schema}: {verdict}");
        assert_eq!(gaps(&schema).len(), 1, "{schema}");
    }
}

fn gaps(schema: &Value) -> Vec<SchemaGap> {
    SchemaGap::find([("tool", json!({"inputSchema": schema}).to_string().as_str())])
}

#[test]
fn only_what_a_value_can_reach_is_a_gap() {
    let gap = json!({"pattern": BACKREFERENCE});
    let mut schema = json!({"default": gap, "$defs": {"gap": gap}, "properties": {"pattern": {"$ref": "#"}}});
    assert_eq!(gaps(&schema), []);
    schema["items"] = json!({"$ref": "#/$defs/gap"});
    assert_eq!(gaps(&schema)[0].why, Undecided::UnsupportedPattern);
}
