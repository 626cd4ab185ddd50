//! Tests of callers who present the secret of a key.

use only1mcp_domain::command::Secret32;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{ApiKey, Glob, TokenRule};
use only1mcp_domain::secret;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;

use crate::world::World;

#[tokio::test]
async fn key_that_tokens_prove_is_not_opened_by_a_secret() {
    let (id, text) = (secret::key_id([7; 8]), secret::format_key(&secret::key_id([7; 8]), &[8; 32]));
    let key = |token| ApiKey {
        id: id.clone(),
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
        token,
        login: None,
        run_as: None,
        self_service: None,
    };
    let rule = TokenRule {
        issuer: "https://tokens.example.com".to_owned(),
        audience: "gateway".to_owned(),
        claims: [("sub".to_owned(), Glob::new("build").unwrap())].into(),
        jwks: String::new(),
    };
    for (token, expected) in [(None, Ok(())), (Some(Box::new(rule)), Err(Reason::KeyUnknown))] {
        let stored = Versioned { revision: 1, value: key(token) };
        let world = World::new(|state| drop(state.api_keys.insert(id.clone(), stored))).await;
        assert_eq!(world.enforcer.authenticate(&text, None).map(drop), expected);
    }
}
