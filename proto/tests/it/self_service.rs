//! The stored forms that feature level 22 adds: self-service keys, and their policy and the logo in a login policy.

use only1mcp_domain::ids::{ApiKeyId, Digest, PrincipalId, RecordId, TenantId};
use only1mcp_domain::model::{AnyRecord, ApiKey, LoginPolicy, SelfService};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_row, encode_row};

use crate::golden_file::golden;

fn assert_stored(file: &str, value: AnyRecord) {
    let row = RowValue::Record(Versioned { revision: 7, value });
    let stored = golden(file, &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}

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
    };
    assert_stored("row.self_service_key.v1.hex", key.into());
}

#[test]
fn policy_with_logo_and_own_keys_keeps_its_bytes() {
    let policy = LoginPolicy {
        logo: "data:image/png;base64,AAAA".into(),
        own_keys_max: 5,
        own_key_lifetime_ms: 3_600_000,
        ..LoginPolicy::new(TenantId::new("acme").unwrap(), RecordId::new("default").unwrap())
    };
    assert_stored("row.self_service_policy.v1.hex", policy.into());
}
