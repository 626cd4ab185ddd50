//! The stored form of an incident, which feature level 24 adds.

use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::Incident;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_test_support::golden::golden;

#[test]
fn incident_keeps_its_bytes() {
    let incident = Incident {
        description: "all fields".into(),
        api_key: "k0123456789abcdef".into(),
        principal: "ann".into(),
        upstream: "crm".into(),
        since_ms: 1,
        until_ms: 2,
        notified_at_ms: 5,
        closed_at_ms: 6,
        resolution: "revoked".into(),
        legal_holds: vec!["ann".into()],
        sinks: vec!["jira".into()],
        created_at_ms: 4,
        ..Incident::new(TenantId::new("acme").unwrap(), RecordId::new("leak").unwrap(), 3)
    };
    let row = RowValue::from(Versioned { revision: 7, value: incident });
    let stored = golden("row.incident.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}
