//! Documents with too many values to label.

use only1mcp_domain::model::{InspectionAction, InspectionRule, NotChecked, Place};
use only1mcp_inspection::Examination;

use crate::rules::{compile, findings, rule};

#[test]
fn extended_values_beyond_the_bound_on_labels_are_still_masked() {
    let cards = |id: &str, choice| InspectionRule {
        detectors: vec!["payment_card".into()],
        not_checked: Some(choice),
        ..rule(id, InspectionAction::Mask, &[])
    };
    let json = format!(r#"{{"rows":[{}["card 4532015112830366"]]}}"#, "[],".repeat(2_000_000));
    let mut examination = Examination::default();
    examination.scan(
        &compile(&[cards("a", NotChecked::Allow), cards("r", NotChecked::Refuse)]),
        Place::Results,
        &json,
    );
    assert!(examination.current(&json).ends_with(r#"["card [masked:payment_card]"]]}"#));
    assert_eq!(findings(&examination)[..2], ["a not_checked 1 partly_read", "a payment_card 1 /rows/*/*"]);
    assert_eq!(examination.failed.unwrap().0.as_str(), "r");
}
