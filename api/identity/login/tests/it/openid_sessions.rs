//! What a provider says after the login: renewals, back-channel logouts, and its own access tokens.

use http::StatusCode;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits::LOGIN_MS_DEFAULT;
use only1mcp_domain::model::{Principal, Provider};
use only1mcp_identity::{Token, TokenError};
use serde_json::{Value, json};

use crate::idp::{IDP, NOW_S, Setup, changed, provider};
use crate::world::logins;

#[tokio::test]
async fn refusal_at_renewal_ends_the_login() {
    let setup = Setup::new().await;
    for error in ["invalid_grant", "interaction_required", "consent_required", "login_required"] {
        setup.script().responses.clear();
        let token = setup.renew(&setup.succeeds().await).await.unwrap();
        setup.script().respond("/token", 400, json!({"error": error}));
        assert_eq!(setup.renew(&token).await, None, "{error}");
        assert!(!setup.world.is_developer(), "{error}");
    }
}

#[tokio::test]
async fn outage_at_renewal_keeps_login_and_roles() {
    let setup = Setup::new().await;
    let mut token = setup.succeeds().await;
    setup.script().claims = json!({"groups": null});
    for (path, status, error) in [
        ("/token", 0, ""),
        ("/token", 503, "temporarily_unavailable"),
        ("/token", 502, "access_denied"),
        ("/token", 429, "access_denied"),
        ("/token", 401, "access_denied"),
        ("/token", 400, "invalid_client"),
        ("/userinfo", 500, ""),
    ] {
        setup.script().respond(path, status, json!({"error": error}));
        token = setup.renew(&token).await.unwrap_or_else(|| panic!("ended by {path} {status}"));
        assert!(setup.world.is_developer(), "{path} {status}");
        setup.script().responses.clear();
    }
    setup.renew(&token).await.unwrap();
    assert!(!setup.world.is_developer(), "the provider is asked again, and no longer lists the group");
}

async fn log_out(setup: &Setup, changes: Value) -> StatusCode {
    let events = json!({"http://schemas.openid.net/event/backchannel-logout": {}});
    let usual = json!({"iss": IDP, "aud": "gateway", "iat": NOW_S, "sid": "laptop", "events": events});
    let token = setup.script().key.sign(&changed(usual, &changes));
    setup.world.post("logout/company", "", &[("logout_token", &token)]).await.status
}

#[tokio::test]
async fn logout_by_session_id_ends_only_that_session() {
    let setup = Setup::new().await;
    setup.script().claims = json!({"sid": "laptop"});
    let laptop = setup.succeeds().await;
    setup.script().claims = json!({"sid": "phone"});
    let phone = setup.succeeds().await;
    for refused in [
        json!({"iat": NOW_S - 360}),
        json!({"iat": null}),
        json!({"exp": NOW_S - 60}),
        json!({"sid": null}),
        json!({"aud": "other"}),
        json!({"nonce": "n"}),
        json!({"events": null}),
    ] {
        assert_eq!(log_out(&setup, refused.clone()).await, StatusCode::BAD_REQUEST, "{refused}");
    }
    let laptop = setup.renew(&laptop).await.unwrap();
    assert_eq!(log_out(&setup, json!({"iat": NOW_S - 359})).await, StatusCode::OK);
    assert_eq!(setup.renew(&laptop).await, None);
    let phone = setup.renew(&phone).await.unwrap();
    assert_eq!(log_out(&setup, json!({"sid": null, "sub": "u1"})).await, StatusCode::OK);
    assert_eq!(setup.renew(&phone).await, None);
}

#[tokio::test]
async fn session_id_is_kept_without_a_refresh_token() {
    let setup = Setup::new().await;
    setup.script().claims = json!({"sid": "laptop"});
    setup.script().tokens = json!({"refresh_token": null});
    let token = setup.renew(&setup.succeeds().await).await.unwrap();
    assert_eq!(log_out(&setup, Value::Null).await, StatusCode::OK);
    assert_eq!(setup.renew(&token).await, None);
}

async fn trusting_tokens() -> Setup {
    let setup = Setup::new().await;
    setup.world.cluster.put(Provider {
        r#type: "tokens".to_owned(),
        issuer: IDP.to_owned(),
        audience: "agents".to_owned(),
        roles: provider().roles,
        ..Provider::new(TenantId::system(), RecordId::new("cognito").unwrap())
    });
    setup
}

#[tokio::test]
async fn token_from_before_a_pause_stays_refused() {
    let setup = trusting_tokens().await;
    let logins = logins(&setup.world.cluster, setup.idp.clone());
    let usual =
        json!({"iss": IDP, "sub": "agent", "aud": "agents", "scope": "engineering", "exp": 2 * NOW_S});
    let call = async |times: Value| {
        let token = setup.script().key.sign(&changed(usual.clone(), &times));
        logins.by_foreign_token(&TenantId::system(), &Token::parse(&token).unwrap(), None).await.map(drop)
    };
    assert_eq!(call(json!({"iat": NOW_S})).await, Ok(()));
    for enabled in [false, true] {
        setup.world.cluster.put(Principal { enabled, ..setup.world.person() });
    }
    for (ms, undated) in [(LOGIN_MS_DEFAULT, Err(TokenError::LoginEnded)), (1, Ok(()))] {
        setup.world.pass_ms(ms);
        for claim in ["iat", "nbf"] {
            assert_eq!(call(json!({claim: NOW_S})).await, Err(TokenError::LoginEnded));
            assert_eq!(call(json!({claim: NOW_S + 1})).await, Ok(()));
        }
        assert_eq!(call(Value::Null).await, undated);
    }
}

#[tokio::test]
async fn assertion_is_no_access_token() {
    let setup = trusting_tokens().await;
    let logins = logins(&setup.world.cluster, setup.idp.clone());
    let claims = json!({"iss": IDP, "sub": "a", "aud": "agents", "scope": "engineering", "exp": NOW_S + 60});
    let token = setup.script().key.sign_as("oauth-id-jag+jwt", &claims);
    let found = logins.by_foreign_token(&TenantId::system(), &Token::parse(&token).unwrap(), None).await;
    assert_eq!(found.map(drop), Err(TokenError::Assertion));
}

#[tokio::test]
async fn cognito_names_its_client_instead_of_an_audience() {
    let setup = trusting_tokens().await;
    let logins = logins(&setup.world.cluster, setup.idp.clone());
    let usual = json!({
        "iss": IDP, "sub": "agents", "client_id": "agents", "token_use": "access", "scope": "engineering", "exp": NOW_S + 60,
    });
    for (changes, expected) in [
        (Value::Null, Ok(())),
        (json!({"client_id": "other"}), Err(TokenError::Audience)),
        (json!({"cnf": {"jkt": "thumbprint"}}), Err(TokenError::KeyBound)),
        (json!({"token_use": "id"}), Err(TokenError::Audience)),
        (json!({"token_use": null}), Err(TokenError::Audience)),
        (json!({"aud": "https://other.example"}), Err(TokenError::Audience)),
    ] {
        let token = setup.script().key.sign(&changed(usual.clone(), &changes));
        let found = logins.by_foreign_token(&TenantId::system(), &Token::parse(&token).unwrap(), None).await;
        assert_eq!(found.map(drop), expected, "{changes}");
    }
}
