//! Identity assertions (ID-JAG): their forms, scopes and reuse, and the agents of the tokens that are issued here.

use only1mcp_domain::model::{ApiKey, LoginPolicy, Provider};
use only1mcp_login::LoginPort as _;
use serde_json::{Value, json};

use crate::browser::policy;
use crate::idp::{IDP, NOW_S, Setup, changed, provider};
use crate::records::key_id;
use crate::world::ISSUER;

/// Equal inputs give the same assertion id.
async fn redeem(setup: &Setup, changes: &Value, more: &[(&str, &str)]) -> Value {
    let usual = json!({
        "iss": IDP, "sub": "u1", "aud": ISSUER, "client_id": "editor", "groups": ["engineering"],
        "jti": format!("{changes} {more:?}"), "iat": NOW_S, "exp": NOW_S + 300,
    });
    let assertion = setup.script().key.sign_as("oauth-id-jag+jwt", &changed(usual, changes));
    let form = [("grant_type", "urn:ietf:params:oauth:grant-type:jwt-bearer"), ("assertion", &assertion)];
    setup.world.post("token", "", &[&form[..], more].concat()).await.json()
}

fn claims(response: &Value) -> Value {
    let token = response["access_token"].as_str().unwrap_or_else(|| panic!("{response}"));
    jsonwebtoken::dangerous::insecure_decode_claims(token).unwrap()
}

fn login(setup: &Setup, response: &Value) -> ApiKey {
    setup.world.cluster.state().0.api_keys[&key_id(claims(response)["sid"].as_str().unwrap())].value.clone()
}

fn with_scopes(scopes: &[(&str, &str)]) -> Provider {
    Provider {
        scope_tools: scopes.iter().map(|&(scope, tools)| (scope.into(), tools.into())).collect(),
        ..provider()
    }
}

#[tokio::test]
async fn every_form_gives_a_token_for_mcp_only() {
    let setup = Setup::new().await;
    let (mcp, admin, other) = (format!("{ISSUER}/mcp"), format!("{ISSUER}/admin"), "https://other.example");
    for form in [
        json!({}),
        json!({"resource": [other, admin, mcp]}),
        json!({"aud": [ISSUER]}),
        json!({"aud": format!("{ISSUER}/")}),
    ] {
        assert_eq!(claims(&redeem(&setup, &form, &[]).await)["aud"], mcp, "{form}");
    }
    let [wiki, desk] = ["wiki", "desk"].map(|name| format!("{ISSUER}/s/{name}/mcp"));
    for (permitted, requested, audience) in
        [(&mcp, &wiki, &wiki), (&wiki, &mcp, &wiki), (&wiki, &desk, &wiki)]
    {
        let given = redeem(&setup, &json!({"resource": [permitted]}), &[("resource", requested)]).await;
        assert_eq!(claims(&given)["aud"], *audience, "{permitted} {requested}");
    }
    for (form, requested, error) in [
        (json!({"resource": [other, admin]}), &mcp, "invalid_target"),
        (json!({}), &admin, "invalid_target"),
        (json!({"resource": [7]}), &mcp, "invalid_grant"),
        (json!({"aud": [other]}), &mcp, "invalid_grant"),
        (json!({"cnf": {"jkt": "thumbprint"}}), &mcp, "invalid_grant"),
    ] {
        assert_eq!(redeem(&setup, &form, &[("resource", requested)]).await["error"], error, "{form}");
    }
}

#[tokio::test]
async fn assertion_is_accepted_again_when_its_token_expires_unless_revoked() {
    let setup = Setup::new().await;
    setup.world.cluster.put(LoginPolicy { access_token_ms: 60_000, ..policy() });
    let mut last = Value::Null;
    for (after_ms, is_accepted) in [(0, true), (47_999, false), (1, true), (0, false), (61_000, true)] {
        setup.world.pass_ms(after_ms);
        last = redeem(&setup, &json!({}), &[]).await;
        assert_eq!(last["access_token"].is_string(), is_accepted, "{after_ms}: {last}");
    }
    setup.world.post("revoke", "", &[("token", last["access_token"].as_str().unwrap())]).await;
    setup.world.pass_ms(61_000);
    assert!(redeem(&setup, &json!({}), &[]).await.to_string().contains("its login was ended"));
}

#[tokio::test]
async fn scopes_narrow_once_the_provider_maps_them() {
    let setup = Setup::new().await;
    assert!(login(&setup, &redeem(&setup, &json!({"scope": "read"}), &[]).await).tools.is_empty());
    setup.world.cluster.put(with_scopes(&[("read", "a b"), ("write", "c")]));
    let mut issued = Vec::new();
    for (asserted, requested, scope, tools) in [
        ("read write other", "", "read write", "[a, b, c]"),
        ("read write", "write", "write", "[c]"),
        ("read", "read write", "read", "[a, b]"),
    ] {
        let response = redeem(&setup, &json!({"scope": asserted}), &[("scope", requested)]).await;
        assert_eq!(response["scope"], scope);
        assert_eq!(format!("{:?}", login(&setup, &response).tools), tools);
        issued.push(response);
    }
    for asserted in [Value::Null, json!("*"), json!("read"), json!(7)] {
        assert_eq!(
            redeem(&setup, &json!({"scope": asserted}), &[("scope", "write")]).await["error"],
            "invalid_scope"
        );
    }
    setup.world.cluster.put(with_scopes(&[("read", "a b"), ("*", "d")]));
    assert_eq!(
        Vec::from_iter(issued.iter().map(|one| login(&setup, one).revoked_at.is_some())),
        [true, true, false]
    );
    assert_eq!(format!("{:?}", login(&setup, &redeem(&setup, &json!({}), &[]).await).tools), "[d]");
}

#[tokio::test]
async fn tokens_name_their_agent() {
    let setup = Setup::new().await;
    for (form, agent) in [(json!({}), "editor"), (json!({"act": {"sub": "travel-agent"}}), "travel-agent")] {
        assert_eq!(claims(&redeem(&setup, &form, &[]).await)["act"]["sub"], agent);
    }
    let token = setup.succeeds().await;
    let form = [("grant_type", "refresh_token"), ("refresh_token", &token), ("client_id", &setup.client.id)];
    let refreshed = setup.world.post("token", "", &form).await.json();
    let agent = login(&setup, &refreshed).agent().unwrap().to_string();
    assert!(agent.starts_with("self-registered:") && !agent.contains("Editor"), "{agent}");
    assert_eq!(claims(&refreshed)["act"]["sub"], agent);
    let shown = login(&setup, &refreshed).name_of_agent(&agent, str::to_owned);
    assert_eq!(shown.as_deref(), Some("Editor (self-registered)"));
}
