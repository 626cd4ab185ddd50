//! The stored forms of a self-service key, which feature level 22 adds, and of a run, which level 36 adds.

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::ids::{ApiKeyId, Digest, PrincipalId, RecordId, RoleId, TenantId};
use only1mcp_domain::model::{ApiKey, Glob, Run, RunScope, RunUsage, SelfService};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_row, encode_row};
use only1mcp_test_support::golden::golden;

#[test]
fn self_service_key_keeps_its_bytes() {
    assert_stored("row.self_service_key.v1.hex", None);
}

#[test]
fn run_keeps_its_bytes() {
    let scope =
        RunScope { tools: vec![Glob::new("a__*").unwrap()], models: vec![Glob::new("b__m").unwrap()] };
    let usage = RunUsage {
        cost_pico_usd: 1,
        model_calls: 2,
        tool_calls: 3,
        refusals: 4,
        priced_calls: 5,
        settled_calls: 6,
        unpriced_calls: 7,
    };
    let run = Run {
        ancestors: vec![ApiKeyId::new("k1").unwrap()],
        budget_pico_usd: Some(8),
        scopes: vec![scope],
        roles: vec![RoleId::new("developer").unwrap()],
        second_factor: true,
        agent: Some(AgentId::named("bot")),
        usage,
    };
    assert_stored("row.run.v1.hex", Some(Box::new(run)));
}

fn assert_stored(file: &str, run: Option<Box<Run>>) {
    let origin =
        SelfService { provider: RecordId::new("company").ok(), parent: ApiKeyId::new("k1").ok(), run };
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
    let stored = golden(file, &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}
