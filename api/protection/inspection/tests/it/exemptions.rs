//! What exemptions let through, and what they do not.

use std::sync::Arc;

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::InspectionAction::{Mask, Refuse};
use only1mcp_domain::model::{CustomDetector, Glob, InspectionExemption, InspectionRule, Place, ValueDigest};
use only1mcp_domain::time::TimestampMs;
use only1mcp_inspection::{Examination, Exemptions};
use serde_json::json;

use crate::rules::{compile, findings, rule};

const CARD: &str = "4532015112830366";

fn cards() -> InspectionRule {
    InspectionRule { detectors: vec!["payment_card".into()], ..rule("r", Mask, &[]) }
}

fn value(text: &str) -> InspectionExemption {
    InspectionExemption {
        tenant: TenantId::system(),
        id: RecordId::new("e").unwrap(),
        rule: RecordId::new("r").unwrap(),
        tools: Glob::new("shop__find").unwrap(),
        place: None,
        kind: String::new(),
        pointer: String::new(),
        value: Some(ValueDigest::with_salt("salt", text)),
        reason: "Sample".into(),
        expires_at: Some(TimestampMs(11)),
    }
}

fn found(rule: InspectionRule, exemption: InspectionExemption, text: &str) -> Vec<String> {
    let all = [value("first"), exemption, value("last")].map(Arc::new);
    let mut examination = Examination::new(Exemptions::new(&all, Some("shop__find"), TimestampMs(10)));
    examination.scan(&compile(&[rule]), Place::Arguments, &json!({"note": text}).to_string());
    findings(&examination)
}

#[test]
fn value_is_exempt_in_every_encoding() {
    for text in [
        "card 4532 0151 1283 0366",
        "card 4532\u{a0}0151\u{a0}1283\u{a0}0366",
        r#"{"card": "\u0034532015112830366"}"#,
        "name,card\nAnn,4532015112830366\n",
        "VGhlIGNhcmQgaXMgNDUzMjAxNTExMjgzMDM2NiBmb3IgdGhpcyBvcmRlcg==",
    ] {
        assert_eq!(found(cards(), value("other"), text), ["r payment_card 1 /note"], "{text}");
        assert!(found(cards(), value(CARD), text).is_empty(), "{text}");
    }
}

#[test]
fn exempt_match_hides_no_other() {
    for action in [Mask, Refuse] {
        let badges = || rule("r", action, &[r"B-\d+"]);
        assert!(found(badges(), value("B-1"), "B-1 and B-1").is_empty());
        assert_eq!(found(badges(), value("B-1"), "B-1 and B-12"), ["r pattern.1 1 /note"]);
        // The second match begins inside the first.
        let pairs = rule("r", action, &["drop [a-z]+"]);
        assert_eq!(found(pairs, value("drop drop"), "drop drop users"), ["r pattern.1 1 /note"]);
    }
    let line = CustomDetector { name: "line".into(), regex: r"card \d+".into(), keywords: Vec::new() };
    let (both, text) = (InspectionRule { custom_detectors: vec![line], ..cards() }, format!("card {CARD}"));
    assert_eq!(found(both.clone(), value(&text), &text), ["r payment_card 1 /note"]);
    assert_eq!(found(both, value(CARD), &text), ["r line 1 /note"]);
}

#[test]
fn finding_is_exempt_only_if_everything_agrees() {
    let finding = || InspectionExemption {
        place: Some(Place::Arguments),
        kind: "payment_card".into(),
        pointer: "/note".into(),
        value: None,
        ..value("")
    };
    let text = format!("card {CARD}");
    assert!(found(cards(), finding(), &text).is_empty());
    for other in [
        InspectionExemption { rule: RecordId::new("s").unwrap(), ..finding() },
        InspectionExemption { tools: Glob::new("shop__pay").unwrap(), ..finding() },
        InspectionExemption { place: Some(Place::Results), ..finding() },
        InspectionExemption { kind: "iban".into(), ..finding() },
        InspectionExemption { pointer: String::new(), ..finding() },
        InspectionExemption { expires_at: Some(TimestampMs(10)), ..finding() },
    ] {
        assert_eq!(found(cards(), other.clone(), &text).len(), 1, "{other:?}");
    }
}
