//! The stored form of a processing activity, which feature level 24 adds.

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::ProcessingActivity;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::codec::{decode_row, encode_row};

use crate::golden_file::golden;

#[test]
fn processing_activity_keeps_its_bytes() {
    let activity = ProcessingActivity {
        tenant: TenantId::new("acme").unwrap(),
        id: RecordId::new("support").unwrap(),
        purpose: "Answer customers".into(),
        legal_basis: "Contract".into(),
        controller: "Acme".into(),
        contact: "privacy@example.com".into(),
        upstreams: vec!["crm".into()],
        gateway: true,
        data_subjects: vec!["customers".into()],
        data_categories: vec!["orders".into()],
        recipients: vec!["model provider".into()],
        transfers: "none".into(),
        retention: "3 years".into(),
    };
    let row = RowValue::Record(Versioned { revision: 7, value: activity.into() });
    let stored = golden("row.processing_activity.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}
