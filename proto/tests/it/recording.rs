//! The stored forms of recording, which feature level 23 adds.

use only1mcp_domain::activity::{Admission, AuditRead, AuditReadKind, Record, RulesMet};
use only1mcp_domain::ids::{RecordId, RoleId, TenantId};
use only1mcp_domain::model::{Glob, PartPlan, RecordingPlan, RecordingRule};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_records, decode_row, encode_records, encode_row};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

#[test]
fn recording_rule_keeps_its_bytes() {
    let rule = RecordingRule {
        tenant: TenantId::new("acme").unwrap(),
        id: RecordId::new("mail").unwrap(),
        tools: Glob::new("mail__*").unwrap(),
        except_tools: vec![Glob::new("mail__list").unwrap()],
        roles: vec![RoleId::new("agent").unwrap()],
        only: "arguments".into(),
        retention_ms: 60_000,
        bytes_max: 4_096,
        description: "Outgoing mail".into(),
    };
    let row = RowValue::from(Versioned { revision: 7, value: rule });
    let stored = golden("row.recording_rule.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}

#[test]
fn recorded_admission_and_read_keep_their_bytes() {
    let admission = Gen::full().admission();
    let part = |at, bytes_max| Some(PartPlan { expires_at: TimestampMs(at), bytes_max });
    let recording = Some(Box::new(RecordingPlan { arguments: part(1, 2), result: part(3, 4) }));
    let read = AuditRead {
        kind: AuditReadKind::Recording,
        caller: admission.caller.clone(),
        tenant: admission.tenant.clone(),
        everyone: false,
        asked: admission.call.to_string(),
        events: 0,
        count: 1,
        first_at: TimestampMs(5),
        last_at: TimestampMs(5),
    };
    let admission = Admission { rules: RulesMet { recording, ..RulesMet::default() }, ..admission };
    let records = [Record::Admission(Box::new(admission)), Record::AuditRead(Box::new(read))];
    let stored = golden("record.recording.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}
