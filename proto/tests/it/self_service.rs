//! The stored form of a self-service key, which feature level 22 adds.

use only1mcp_domain::ids::{ApiKeyId, Digest, PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{ApiKey, SelfService};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_test_support::golden::golden;

#[test]
fn self_service_key_keeps_its_bytes() {
    let origin = SelfService { provider: RecordId::new("company").ok(), parent: ApiKeyId::new("k1").ok() };
    let key = ApiKey {
        id: ApiKeyId::new("k2").unwrap(),
        tenant: TenantId::new("acme").unwrap(),
        principal: PrincipalId::new("ann").unwrap(),
        mac: Digest([9; 32]),
        label: "laptop".into(),
        created_at: TimestampMs(1),
        expires_at: Some(TimestampMs(2)),
        revoked_at: None,
        projects: Vec::new(),
        tools: Vec::new(),
        last_used_at: None,
        rotated_from: None,
        token: None,
        login: None,
        run_as: None,
        self_service: Some(Box::new(origin)),
        terms: None,
    };
    let row = RowValue::from(Versioned { revision: 7, value: key });
    let stored = golden("row.self_service_key.v1.hex", &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}
