//! What patterns find, and what each action makes of it.

use only1mcp_domain::limits::FINDINGS_MAX;
use only1mcp_domain::model::InspectionAction::{Mask, Observe, Refuse, RequireApproval};
use only1mcp_domain::model::{CustomDetector, InspectionRule, Place};
use only1mcp_inspection::{Examination, ordinary_matches};
use serde_json::{Map, Value, json};

use crate::rules::{compile, findings, objections, rule};

/// Returns the examination and its objections.
fn scan(rules: &[InspectionRule], place: Place, json: &str) -> (Examination, Vec<String>) {
    let (scanners, mut examination) = (compile(rules), Examination::default());
    examination.scan(&scanners, place, json);
    let objections = objections(&examination, &scanners);
    (examination, objections)
}

#[test]
fn patterns_see_decoded_values_and_not_names() {
    let rules = [rule("sql", Refuse, &["^never$", r"DROP\s+TABLE"])];
    let json = r#"{"DROP TABLE": 1, "steps": ["\u0044ROP\nTABLE hush", "DROP TABLE b"]}"#;
    let (examination, objections) = scan(&rules, Place::Arguments, json);
    assert_eq!(findings(&examination), ["sql pattern.2 2 /steps/*"]);
    assert_eq!(
        objections,
        ["inspection:sql content_not_allowed: found pattern.2 at /steps/* on line 1, column 1"]
    );
    assert!(!format!("{examination:?}").contains("hush"));
}

#[test]
fn each_action_has_its_effect() {
    for (action, changed, objection) in [
        (Observe, None, None),
        (Mask, Some(r#"{"a": "x [masked:pattern.1] y"}"#), None),
        (
            RequireApproval,
            None,
            Some("inspection:r approval_required: found pattern.1 at /a on line 1, column 3"),
        ),
        (Refuse, None, Some("inspection:r content_not_allowed: found pattern.1 at /a on line 1, column 3")),
    ] {
        let rules = [rule("r", action, &["hush"])];
        let (examination, objections) = scan(&rules, Place::Arguments, r#"{"a": "x hush y"}"#);
        assert_eq!(findings(&examination), ["r pattern.1 1 /a"]);
        assert_eq!(
            (examination.changed.as_deref(), objections.first().map(String::as_str)),
            (changed, objection)
        );
    }
}

#[test]
fn a_refusal_says_where_the_first_match_is() {
    let mut refusing = rule("r", Refuse, &["hush"]);
    refusing.detectors = vec!["url_password".to_owned()];
    let json = r#"{"content": "one\n\n\u00e9 hush\nhush\nredis://ann:Harbor2031@cache"}"#;
    let (_, objections) = scan(&[refusing], Place::Arguments, json);
    let found = "url_password at /content on line 5, column 13, pattern.1 at /content on line 3, column 3";
    assert_eq!(objections, [format!("inspection:r content_not_allowed: found {found}")]);
}

#[test]
fn masking_hides_nothing_from_other_rules() {
    let rules = [rule("first", Mask, &["hush"]), rule("second", Refuse, &["hush"])];
    let (_, objections) = scan(&rules, Place::Results, r#"{"a": "hush"}"#);
    assert_eq!(objections, ["inspection:second content_not_allowed: found pattern.1 at /a"]);
}

#[test]
fn rules_look_only_in_their_places() {
    let of_errors = InspectionRule { places: vec![Place::Errors], ..rule("errors", Refuse, &["hush"]) };
    let rules = [of_errors, rule("approval", RequireApproval, &["hush"])];
    assert!(scan(&rules, Place::Results, r#"{"a": "hush"}"#).0.findings.is_empty());
    assert_eq!(findings(&scan(&rules, Place::Errors, r#"{"a": "hush"}"#).0), ["errors pattern.1 1 /a"]);
}

#[test]
fn rule_that_cannot_check_fails_closed_unless_it_observes() {
    for (pattern, json, cause) in [
        ("(", "{}", "invalid_rule"),
        ("hush", "[}", "unreadable"),
        ("hush", &("[".repeat(999) + &"]".repeat(999)), "too_large"),
    ] {
        let (_, objections) = scan(&[rule("r", Mask, &[pattern])], Place::Arguments, json);
        assert!(objections[0].starts_with("inspection:r inspection_failed"), "{objections:?}");
        let (examination, objections) = scan(&[rule("r", Observe, &[pattern])], Place::Arguments, json);
        assert_eq!(findings(&examination), [format!("r not_checked 1 {cause}")]);
        assert!(objections.is_empty());
    }
}

#[test]
fn text_beyond_the_work_budget_is_masked_and_reported() {
    let json = json!({"a": "7".repeat(2_000) + " end"}).to_string();
    for (pattern, is_checked) in [(r"\d.*EUR|\d", true), (r"\d(?:.{50})*EUR|\d", false)] {
        let (examination, objections) = scan(&[rule("r", Mask, &[pattern])], Place::Results, &json);
        assert_eq!(examination.findings.iter().all(|one| one.cause().is_none()), is_checked);
        let changed = examination.changed.unwrap();
        assert_eq!((changed.contains('7'), changed.contains("end")), (false, is_checked));
        assert!(objections.is_empty(), "{objections:?}");
    }
}

#[test]
fn many_pointers_are_counted_in_few_findings() {
    let members: Map<String, Value> = (0..100).map(|n| (format!("field{n}"), json!("hush"))).collect();
    let json = Value::Object(members).to_string();
    let (examination, _) = scan(&[rule("r", Observe, &["hush"])], Place::Results, &json);
    assert!(examination.findings.len() <= FINDINGS_MAX);
    assert_eq!(examination.findings.iter().map(|one| one.count).sum::<u64>(), 100);
}

#[test]
fn detected_member_names_are_in_no_pointer() {
    let detector = CustomDetector { name: "code".into(), regex: "hush-[a-z]".into(), keywords: Vec::new() };
    let rules = [InspectionRule { custom_detectors: vec![detector], ..rule("r", Refuse, &["late"]) }];
    let json = r#"{"by": {"hush-a": {"state": "late"}, "hush-b": 1}}"#;
    let (examination, objections) = scan(&rules, Place::Results, json);
    assert_eq!(findings(&examination), ["r code 2 /by/*", "r pattern.1 1 /by/*/state"]);
    assert!(!objections.concat().contains("hush"), "{objections:?}");
}

#[test]
fn custom_detector_with_the_reserved_name_does_not_compile() {
    let detector = CustomDetector { name: "not_checked".into(), regex: "hush".into(), keywords: Vec::new() };
    let rules = [InspectionRule { custom_detectors: vec![detector], ..rule("r", Refuse, &[]) }];
    assert!(compile(&rules)[0].error().unwrap().contains("is reserved"));
    let (_, objections) = scan(&rules, Place::Arguments, r#"{"a": "hush"}"#);
    assert!(objections[0].starts_with("inspection:r inspection_failed"), "{objections:?}");
}

#[test]
fn broad_patterns_are_reported_with_examples() {
    let found = ordinary_matches(&rule("r", Refuse, &["(?i)exec", "/etc/passwd"]));
    assert_eq!(found.len(), 1);
    assert_eq!(found[0].pattern, "(?i)exec");
    assert_eq!(found[0].examples, ["executive summary", "execution time"]);
}
