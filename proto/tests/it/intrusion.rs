//! The stored forms that intrusion detection adds at feature level 23, other than its record kinds.

use only1mcp_domain::activity::{ItemKind, Record, Refusal};
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{ApiKeyId, AuditIndex, NodeId, RecordId, TenantId};
use only1mcp_domain::model::{Alert, AlertEvaluation, AlertSource, Baseline, KeyRevocation};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_entry, decode_records, encode_entry, encode_records};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

#[test]
fn evaluation_with_baselines_and_a_revocation_keeps_its_bytes() {
    let tenant = TenantId::new("acme").unwrap();
    let alert = Alert::new(tenant.clone(), RecordId::new("networks").unwrap(), AlertSource::NewNetwork);
    let key = ApiKeyId::new("k1").unwrap();
    let found = AlertEvaluation {
        baselines: vec![Baseline {
            last_index: 4,
            values: vec![5, u64::MAX],
            ..Baseline::new(&alert, "acme k1", 3)
        }],
        forgotten_baselines: vec![RecordId::under(&alert.id, "acme k2")],
        revocation: Some(KeyRevocation {
            tenant,
            key,
            cause: AuditIndex(4),
            evidence: "A new network.".into(),
        }),
        ..AlertEvaluation::new(&alert, 1, AuditIndex(2))
    };
    let entry = Entry::of_node(NodeId(1), TimestampMs(6), Command::ReportAlertEvaluation(Box::new(found)));
    let stored = golden("command.report_findings_revocation.v1.hex", &encode_entry(&entry));
    assert_eq!(decode_entry(&stored).unwrap(), entry);
}

#[test]
fn refused_key_keeps_its_bytes() {
    let refusal = Refusal {
        kind: ItemKind::ApiKey,
        item: "k1".to_owned(),
        reason: Reason::DecoyKey,
        ..Gen::full().refusal()
    };
    let records = [Record::Refusal(Box::new(refusal))];
    let stored = golden("record.refusal_api_key.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}
