//! The stored forms of inspection rules and findings, which feature level 23 adds.

use only1mcp_domain::activity::{Admission, Completion, Record, Refusal, RulesMet};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, RoleId, TenantId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{
    Approvers, CustomDetector, Glob, InspectedCalls, InspectionAction, InspectionExemption, InspectionRule,
    NotChecked, Place, ValueDigest,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_records, decode_row, encode_records, encode_row};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

#[test]
fn inspection_rule_keeps_its_bytes() {
    let roles = |name: &str| vec![RoleId::new(name).unwrap()];
    let badge =
        CustomDetector { name: "badge".into(), regex: "B-[0-9]+".into(), keywords: vec!["B-".into()] };
    let rule = InspectionRule {
        tenant: TenantId::new("acme").unwrap(),
        id: RecordId::new("staff").unwrap(),
        tools: Glob::new("crm__*").unwrap(),
        roles: roles("agent"),
        except_roles: roles("privacy"),
        priority: 10,
        patterns: vec!["(?i)drop table".into()],
        detectors: vec!["secrets".into()],
        custom_detectors: vec![badge],
        input_schema: true,
        checker: "names".into(),
        places: vec![Place::Arguments],
        action: InspectionAction::RequireApproval,
        approvers: Approvers { roles: roles("lead"), ..Default::default() },
        approval_ms: 60_000,
        description: "all fields".into(),
        not_checked: None,
        allow_placeholders: false,
        only: None,
    };
    let newer =
        InspectionRule { not_checked: Some(NotChecked::Allow), allow_placeholders: true, ..rule.clone() };
    let limited = InspectionRule { only: Some(InspectedCalls::Models), ..newer.clone() };
    assert_row("row.inspection_rule.v3.hex", Versioned { revision: 7, value: limited }.into());
    assert_row("row.inspection_rule.v1.hex", Versioned { revision: 7, value: rule }.into());
    assert_row("row.inspection_rule.v2.hex", Versioned { revision: 7, value: newer }.into());
}

#[test]
fn inspection_exemption_keeps_its_bytes() {
    let value = InspectionExemption {
        tenant: TenantId::new("acme").unwrap(),
        id: RecordId::new("sample").unwrap(),
        rule: RecordId::new("staff").unwrap(),
        tools: Glob::new("crm__find").unwrap(),
        place: Some(Place::Results),
        kind: "badge".into(),
        pointer: "/rows/*".into(),
        value: Some(ValueDigest::with_salt(&"5a".repeat(32), "12-34 56")),
        reason: "all fields".into(),
        expires_at: Some(TimestampMs(9)),
    };
    assert_row("row.inspection_exemption.v1.hex", Versioned { revision: 7, value }.into());
}

fn assert_row(file: &str, row: RowValue) {
    let stored = golden(file, &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}

#[test]
fn findings_keep_their_bytes() {
    let findings = |action, place| {
        let (rule, kind, pointer) = (RecordId::new("staff").unwrap(), "badge".into(), "/rows/*".into());
        vec![Finding { rule, action, place, kind, pointer, count: 2 }]
    };
    let mut generator = Gen::full();
    let rules =
        RulesMet { findings: findings(InspectionAction::Mask, Place::Arguments), ..RulesMet::default() };
    let admission = Admission { rules, ..generator.admission() };
    let completion = Completion {
        findings: findings(InspectionAction::Observe, Place::Progress),
        ..generator.completion()
    };
    let refusal = Refusal {
        reason: Reason::ContentNotAllowed,
        findings: findings(InspectionAction::Refuse, Place::Arguments),
        ..generator.refusal()
    };
    let records = [
        Record::Admission(Box::new(admission)),
        Record::Completion(completion),
        Record::Refusal(Box::new(refusal)),
    ];
    let stored = golden("record.findings.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}
