//! The stored forms of data declarations, agreements and accesses to declared data, which feature level 24 adds.

use only1mcp_domain::activity::{Admission, Completion, Record, RulesMet};
use only1mcp_domain::data_access::{DataAccess, SubjectHash};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{Agreement, AnyRecord, DataClass, DataDeclaration, Glob};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin;
use only1mcp_proto::codec::{decode_records, decode_row, encode_records, encode_row};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

#[test]
fn records_keep_their_bytes() {
    let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("ehr").unwrap());
    let declaration = DataDeclaration {
        except_tools: vec![Glob::new("ehr__status").unwrap()],
        arguments: vec!["/note".into()],
        results: vec!["/diagnosis".into()],
        subject_arguments: vec!["/patient_id".into()],
        subject_results: vec!["/patients/*/id".into()],
        purposes: vec!["treatment".into()],
        require_purpose: true,
        description: "all fields".into(),
        ..DataDeclaration::new(tenant.clone(), id.clone(), Glob::new("ehr__*").unwrap(), DataClass::Health)
    };
    let agreement = Agreement {
        party: "Example Health".into(),
        reference: "BAA-7".into(),
        upstreams: vec!["ehr".into()],
        sinks: vec!["siem".into()],
        checkers: vec!["names".into()],
        starts_at: Some(TimestampMs(1_000)),
        expires_at: Some(TimestampMs(9_000)),
        remind_before_ms: 2_000,
        description: "all fields".into(),
        ..Agreement::new(tenant, id)
    };
    for (name, value) in [("data_declaration", AnyRecord::from(declaration)), ("agreement", agreement.into())]
    {
        let row = RowValue::from(Versioned { revision: 7, value });
        let stored = golden(format!("row.{name}.v1.hex"), &encode_row(&row));
        assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
    }
}

#[test]
fn incomplete_accesses_keep_their_bytes() {
    let classes = [DataClass::Health, DataClass::Personal].map(|class| (class, Default::default())).into();
    let access = DataAccess { classes, incomplete: [DataClass::Personal].into(), ..DataAccess::default() };
    let records =
        [Record::Completion(Completion { data: Some(Box::new(access)), ..Gen::full().completion() })];
    let stored = golden("record.data_access_incomplete.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn accesses_keep_their_bytes() {
    let patients = [SubjectHash([1; 16]), SubjectHash([2; 16])].into();
    let classes = [(DataClass::Health, patients), (DataClass::Personal, Default::default())].into();
    let access = DataAccess { classes, purpose: "treatment".into(), ..DataAccess::default() };
    let mut generator = Gen::full();
    let rules = RulesMet { data: Some(Box::new(access.without_subjects())), ..RulesMet::default() };
    let records = [
        Record::Admission(Box::new(Admission { rules, ..generator.admission() })),
        Record::Completion(Completion { data: Some(Box::new(access)), ..generator.completion() }),
    ];
    let stored = golden("record.data_access.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn request_for_an_access_report_does_not_print_the_id() {
    let request = admin::ListDataAccessRequest { subject_id: "P-1001".into(), ..Default::default() };
    assert!(!format!("{request:?}").contains("P-1001"));
}
