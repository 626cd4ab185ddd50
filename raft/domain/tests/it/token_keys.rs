//! API keys that tokens of another issuer prove, from feature level 10 on.

use only1mcp_domain::Rejection;
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::limits::{ISSUER_KEYS_BYTES_MAX, TOKEN_CLAIMS_MAX, release_17};
use only1mcp_domain::model::{ApiKey, ClusterSettings, TokenRule};
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::limits::{assert_maximum, letters};

const ISSUER: &str = "https://tokens.example.com";

fn at_level(feature_level: u32) -> World {
    let mut world = World::with_acme();
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
    world
}

fn rule() -> TokenRule {
    TokenRule {
        issuer: ISSUER.to_owned(),
        audience: "https://mcp.example.com".to_owned(),
        claims: [("sub".to_owned(), glob("repo:acme/app:*"))].into(),
        jwks: String::new(),
    }
}

fn create(id: &str, rule: TokenRule) -> Command {
    let key = ApiKey { token: Some(Box::new(rule)), ..key("acme", "bot", id) };
    Command::Record(RecordCommand::CreateApiKey(key))
}

#[test]
fn token_keys_are_found_by_issuer_and_have_no_secret_to_replace() {
    let mut world = at_level(release_17::TOKENS);
    world.must(create("k1", rule()));
    world.must(create("k2", TokenRule { issuer: "https://other.example.com".to_owned(), ..rule() }));
    let reported = world.events.iter().find(|event| event.resource.id == "k1");
    let reported = reported.and_then(|event| event.after_state.clone()).unwrap();
    assert!(reported.contains(r#""claims":["sub=repo:acme/app:*"]"#), "{reported}");

    let found = |world: &World, tenant: &str| -> Vec<String> {
        let (tenant, issuer) = (tenant_id(tenant), ISSUER.to_owned());
        world.state.lookup.keys_by_issuer(&tenant, &issuer).map(ToString::to_string).collect()
    };
    assert_eq!((found(&world, "acme"), found(&world, "system")), (vec!["k1".to_owned()], Vec::new()));
    let (new, overlap_until) = (key("acme", "bot", "k3"), TimestampMs(START_MS));
    let refused = world.refused(Command::RotateApiKey { old: key_id("k1"), new, overlap_until });
    assert!(refused.to_string().contains("has no secret"), "{refused}");
    world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id("k1") });
    world.assert_mirrored();
}

#[test]
fn unsafe_token_rules_are_refused() {
    let mut world = at_level(release_17::TOKENS);
    let given = r#"{"keys":[]}"#.to_owned();
    for (wrong, why) in [
        (TokenRule { issuer: "tokens.example.com".to_owned(), ..rule() }, "is not an http or https address"),
        (TokenRule { issuer: "http://tokens.example.com".to_owned(), ..rule() }, "its keys must be given"),
        (TokenRule { issuer: "http://127.0.0.1.example.com".to_owned(), ..rule() }, "its keys must be given"),
        (TokenRule { audience: String::new(), ..rule() }, "token.audience"),
        (TokenRule { claims: Default::default(), ..rule() }, "every token of the issuer would do"),
        (TokenRule { claims: [("sub".to_owned(), glob("**"))].into(), ..rule() }, "that everything matches"),
    ] {
        let refused = world.refused(create("k1", wrong));
        assert!(
            matches!(refused, Rejection::Invalid { .. }) && refused.to_string().contains(why),
            "{refused}"
        );
    }
    world.must(create("k1", TokenRule { issuer: "http://localhost:8080/realm".to_owned(), ..rule() }));
    world.must(create("k2", TokenRule { issuer: "http://inside".to_owned(), jwks: given, ..rule() }));
    let mut older = at_level(release_17::TOKENS - 1);
    let refused = older.refused(create("k1", rule()));
    assert!(refused.to_string().contains("needs feature level 10"), "{refused}");
}

#[test]
fn token_rules_are_bounded() {
    let world = at_level(release_17::TOKENS);
    let claims = |count: usize| (0..count).map(|number| (format!("c{number}"), glob("x"))).collect();
    assert_maximum(&world, TOKEN_CLAIMS_MAX, |count| {
        create("k1", TokenRule { claims: claims(count), ..rule() })
    });
    assert_maximum(&world, ISSUER_KEYS_BYTES_MAX, |bytes| {
        create("k1", TokenRule { jwks: letters(bytes), ..rule() })
    });
}
