//! Exemptions from the findings of checkers.

use std::sync::Arc;

use only1mcp_checkers::Checked;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::InspectionAction::Mask;
use only1mcp_domain::model::{CheckerType, Glob, InspectionExemption, ValueDigest};
use only1mcp_domain::time::TimestampMs;
use only1mcp_inspection::Exemptions;
use serde_json::json;

use crate::presidio::finding;
use crate::{check_except, checker};

fn exempt(kind: &str, pointer: &str, value: Option<&str>) -> Exemptions {
    let exemption = InspectionExemption {
        tenant: TenantId::new("acme").unwrap(),
        id: RecordId::new("e").unwrap(),
        rule: RecordId::new("r").unwrap(),
        tools: Glob::new("*").unwrap(),
        place: None,
        kind: kind.into(),
        pointer: pointer.into(),
        value: value.map(|value| ValueDigest::with_salt("salt", value)),
        reason: "Sample".into(),
        expires_at: None,
    };
    Exemptions::new(&[Arc::new(exemption)], None, TimestampMs(0))
}

#[test]
fn presidio_masks_all_but_the_exempt_value_or_finding() {
    let with = |[a, b, c]: [&str; 3]| json!({"a": a, "b": format!("{b} and {c}")}).to_string();
    let (ann, bob, masked) = ("Ann Roy", "Bob Lee", "[masked:presidio.PERSON]");
    for (exemptions, expected) in [
        (exempt("", "", Some(ann)), [ann, ann, masked]),
        (exempt("", "", Some("Ann")), [masked; 3]),
        (exempt("presidio.PERSON", "/a", None), [ann, masked, masked]),
        (exempt("presidio.URL", "/a", None), [masked; 3]),
    ] {
        let presidio = checker(CheckerType::Presidio);
        let checked = check_except(exemptions, &presidio, Mask, &with([ann, ann, bob]), finding(&[ann, bob]));
        assert_eq!(checked.unwrap().0, Checked::Masked(with(expected)));
    }
}

#[test]
fn finding_of_a_webhook_is_exempt_under_its_recorded_kind() {
    for decision in ["refuse", "change"] {
        let answered = |kind: &str| {
            let respond = |_| json!({"decision": decision, "kind": kind, "content": {}}).to_string();
            let exemptions = exempt("webhook.trade_secret", "", None);
            check_except(exemptions, &checker(CheckerType::Webhook), Mask, r#"{"a": 1}"#, respond).unwrap()
        };
        assert_eq!(answered("trade secret"), (Checked::Unchanged, Vec::new()));
        assert_eq!(answered("other").1.len(), 1);
    }
}
