//! Tests of callers who present the secret of a key.

use only1mcp_domain::activity::{ItemKind, Record};
use only1mcp_domain::command::Secret32;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{ApiKey, Glob, TokenRule};
use only1mcp_domain::secret;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Duration, sleep};

use crate::world::World;

/// Returns a key of `ann`, and its text.
fn key_with_text() -> (ApiKey, String) {
    let (id, text) = (secret::key_id([7; 8]), secret::format_key(&secret::key_id([7; 8]), &[8; 32]));
    let key = ApiKey {
        id,
        tenant: TenantId::new("acme").unwrap(),
        principal: PrincipalId::new("ann").unwrap(),
        mac: secret::mac(&Secret32([1; 32]), secret::parse_key(&text).unwrap().1),
        label: String::new(),
        created_at: TimestampMs(0),
        expires_at: None,
        revoked_at: None,
        projects: Vec::new(),
        tools: Vec::new(),
        last_used_at: None,
        rotated_from: None,
        token: None,
        login: None,
        run_as: None,
        self_service: None,
        terms: None,
    };
    (key, text)
}

#[tokio::test]
async fn key_that_tokens_prove_is_not_opened_by_a_secret() {
    let (key, text) = key_with_text();
    let rule = TokenRule {
        issuer: "https://tokens.example.com".to_owned(),
        audience: "gateway".to_owned(),
        claims: [("sub".to_owned(), Glob::new("build").unwrap())].into(),
        jwks: String::new(),
    };
    for (token, expected) in [(None, Ok(())), (Some(Box::new(rule)), Err(Reason::KeyUnknown))] {
        let stored = Versioned { revision: 1, value: ApiKey { token, ..key.clone() } };
        let world = World::new(|state| drop(state.api_keys.insert(key.id.clone(), stored))).await;
        assert_eq!(world.enforcer.authenticate(&text, None).map(drop), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn revoked_key_is_recorded_once_a_minute_and_only_with_its_secret() {
    let (key, text) = key_with_text();
    let guessed = secret::format_key(&key.id, &[9; 32]);
    let revoked =
        Versioned { revision: 1, value: ApiKey { revoked_at: Some(TimestampMs(1)), ..key.clone() } };
    let world = World::new(|state| {
        state.api_keys.insert(key.id.clone(), revoked);
    })
    .await;
    for (presented, expected) in [&guessed, &text, &text].into_iter().zip([0, 1, 2]) {
        (0..20).for_each(|_| assert!(world.enforcer.authenticate(presented, None).is_err()));
        sleep(Duration::from_secs(60)).await;
        let records = world.cluster.records.lock();
        let is_of_key =
            |record: &&Record| matches!(record, Record::Refusal(one) if one.kind == ItemKind::ApiKey);
        assert_eq!(records.iter().filter(is_of_key).count(), expected);
    }
}
