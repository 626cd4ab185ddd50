//! The stored forms of inspection rules and findings, which feature level 23 adds.

use only1mcp_domain::activity::{Admission, Completion, Record, Refusal, RulesMet};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{RecordId, RoleId, TenantId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{Approvers, CustomDetector, Glob, InspectionAction, InspectionRule, Place};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::codec::{decode_records, decode_row, encode_records, encode_row};

use crate::golden_file::golden;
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
    };
    let row = RowValue::from(Versioned { revision: 7, value: rule });
    let stored = golden("row.inspection_rule.v1.hex", &encode_row(&row));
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
