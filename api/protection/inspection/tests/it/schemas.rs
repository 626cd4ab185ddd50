//! What callers are told about arguments that do not fit the input schema.

use only1mcp_domain::model::{InspectionAction, InspectionRule, NotChecked};
use only1mcp_inspection::{Examination, Schema};

use crate::rules::{compile, findings, objections, rule};

const SCHEMA: &str = r#"{
    "type": "object",
    "required": ["path"],
    "properties": {
        "limit": {"type": "integer", "minimum": 1},
        "mode": {"enum": ["r", "w"]},
        "path": {"type": "string"},
        "tags": {"items": {"type": "string"}}
    },
    "additionalProperties": false
}"#;

/// Returns the findings and the objections.
fn validate(action: InspectionAction, schema: &str, arguments: &str) -> (Vec<String>, Vec<String>) {
    let scanners = compile(&[InspectionRule { input_schema: true, ..rule("r", action, &[]) }]);
    let mut examination = Examination::default();
    examination.validate(&scanners, &Schema::new(schema), arguments);
    (findings(&examination), objections(&examination, &scanners))
}

#[test]
fn valid_arguments_leave_no_finding() {
    let arguments = r#"{"path": "/a", "limit": 1.0, "tags": []}"#;
    assert_eq!(validate(InspectionAction::Refuse, SCHEMA, arguments), (Vec::new(), Vec::new()));
}

#[test]
fn advice_says_what_to_change() {
    for (arguments, finding, advice) in [
        ("", "required 1 ", r#"the arguments object lacks the required "path" (string)"#),
        (r#"{"path": "", "limit": "5"}"#, "type 1 /limit", "/limit must be of type integer, not string"),
        (r#"{"path": "", "limit": 0}"#, "minimum 1 /limit", "/limit must be at least 1"),
        (r#"{"path": "", "mode": "x"}"#, "enum 1 /mode", r#"/mode must be one of ["r","w"]"#),
        (r#"{"path": "", "tags": ["a", 2]}"#, "type 1 /tags/*", "/tags/1 must be of type string, not number"),
        (
            r#"{"path": "", "ann@example.com": 1}"#,
            "additionalProperties 1 /*",
            r#"/ann@example.com is not a known field; use "limit", "mode", "path", "tags""#,
        ),
    ] {
        let (findings, objections) = validate(InspectionAction::Refuse, SCHEMA, arguments);
        assert_eq!(findings, [format!("r schema.{finding}")]);
        assert_eq!(objections, [format!("inspection:r invalid_arguments: {advice}")]);
        assert_eq!(validate(InspectionAction::Observe, SCHEMA, arguments), (findings, Vec::new()));
    }
}

#[test]
fn valid_member_does_not_cover_for_an_earlier_one() {
    let arguments = r#"{"path": "/a", "limit": "all", "l\u0069mit": 1}"#;
    let (findings, objections) = validate(InspectionAction::Refuse, SCHEMA, arguments);
    assert_eq!(findings, ["r schema.duplicate 1 "]);
    assert_eq!(
        objections,
        ["inspection:r invalid_arguments: an object in the arguments has the same member twice"]
    );
}

#[test]
fn rule_says_whether_unchecked_arguments_are_refused() {
    use InspectionAction::{Observe, Refuse};
    let (skipped, negated) = (r#"{"pattern": "(.)\\1"}"#, r#"{"not": {"pattern": "(.)\\1"}}"#);
    for (action, not_checked, schema, effect) in [
        (Refuse, None, skipped, Observe),
        (Refuse, None, negated, Refuse),
        (Refuse, Some(NotChecked::Refuse), skipped, Refuse),
        (Refuse, Some(NotChecked::Allow), negated, Observe),
        (Observe, None, negated, Observe),
    ] {
        let scanners =
            compile(&[InspectionRule { input_schema: true, not_checked, ..rule("r", action, &[]) }]);
        let mut examination = Examination::default();
        examination.validate(&scanners, &Schema::new(schema), r#""a""#);
        assert_eq!(findings(&examination), ["r not_checked 1 schema_pattern"]);
        assert_eq!(examination.findings[0].action, effect);
        let refusal =
            "inspection:r inspection_failed: the tool's input schema has a pattern that is not supported";
        assert_eq!(
            objections(&examination, &scanners),
            Vec::from_iter((effect == Refuse).then_some(refusal))
        );
    }
}

#[test]
fn undecidable_schema_fails_closed() {
    let (findings, objections) = validate(InspectionAction::Refuse, r#"{"$ref": "other.json"}"#, "{}");
    assert_eq!(findings, ["r not_checked 1 schema_reference"]);
    assert_eq!(
        objections,
        ["inspection:r inspection_failed: the tool's input schema refers to something outside it"]
    );
}
