//! What OpenID providers send during a login: the forms that are accepted, and those that are refused.

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::cost::{CostOwner, Spender};
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{Attribution, Provider};
use only1mcp_login::LoginPort as _;
use serde_json::{Value, json};

use crate::idp::{IDP, Key, NOW_S, SECRET, Setup, provider};
use crate::world::ISSUER;

const FORGED: &str = "no key of the provider signed it";

#[tokio::test]
async fn claims_and_token_responses_may_have_unusual_types() {
    let setup = Setup::new().await;
    setup.script().claims = json!({
        "updated_at": "2026-01-01T00:00:00.000Z", "email_verified": "True", "address": "Main Street", "amr": "pwd",
        "exp": format!("{}", NOW_S + 600), "iat": 1.8e9 + 0.5, "auth_time": "yesterday", "groups": "engineering",
    });
    setup.script().tokens = json!({"expires_in": "3599", "token_type": null, "scope": ["openid"]});
    setup.succeeds().await;
    assert_eq!(setup.world.person().email, "ann@example.com");
    assert!(setup.world.is_developer());
}

#[tokio::test]
async fn roles_may_be_the_members_of_an_object() {
    let setup = Setup::new().await;
    for (role, is_held) in [(json!({"1": "acme.example"}), true), (json!(false), false), (json!(true), true)]
    {
        setup.script().claims = json!({"groups": {"engineering": role}});
        setup.succeeds().await;
        assert_eq!(setup.world.is_developer(), is_held, "{role}");
    }
}

#[tokio::test]
async fn several_audiences_need_this_client_as_authorized_party() {
    let setup = Setup::new().await;
    for accepted in [json!({"aud": ["gateway"]}), json!({"aud": ["project", "gateway"], "azp": "gateway"})] {
        setup.script().claims = accepted;
        setup.succeeds().await;
    }
    for azp in [Value::Null, json!("project")] {
        setup.script().claims = json!({"aud": ["project", "gateway"], "azp": azp});
        setup.fails("azp is not this client_id").await;
    }
    setup.script().claims = json!({"aud": ["project"], "azp": "gateway"});
    setup.fails("its audience").await;
}

#[tokio::test]
async fn id_token_must_belong_to_this_login() {
    let setup = Setup::new().await;
    for (claims, cause) in [
        (json!({"nonce": "other"}), "nonce"),
        (json!({"nonce": null}), "nonce"),
        (json!({"iss": format!("{IDP}/other")}), "issuer"),
        (json!({"iss": null}), "issuer"),
        (json!({"aud": null}), "audience"),
        (json!({"exp": NOW_S - 60}), "has expired"),
        (json!({"exp": null}), "no time of expiry"),
        (json!({"exp": "inf"}), "no time of expiry"),
        (json!({"nbf": NOW_S + 61}), "not valid yet"),
        (json!({"sub": null}), "no subject"),
    ] {
        setup.script().claims = claims;
        setup.fails(cause).await;
    }
    setup.script().claims = json!({"exp": NOW_S - 59, "nbf": NOW_S + 60});
    setup.succeeds().await;
}

fn signing_input(algorithm: &str, claims: &Value) -> String {
    [&json!({"alg": algorithm}), claims].map(|part| URL_SAFE_NO_PAD.encode(part.to_string())).join(".")
}

fn sign_with_secret(setup: &Setup, secret: &str) {
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    setup.script().sign = Some(Box::new(move |claims| {
        let input = signing_input("HS256", claims);
        format!("{input}.{}", URL_SAFE_NO_PAD.encode(hmac::sign(&key, input.as_bytes())))
    }));
}

#[tokio::test]
async fn id_token_must_be_signed_by_the_provider() {
    let setup = Setup::new().await;
    setup.script().metadata = json!({"id_token_signing_alg_values_supported": ["ES256", "none"]});
    let other = Key::new("first");
    setup.script().sign = Some(Box::new(move |claims| other.sign(claims)));
    setup.fails(FORGED).await;
    setup.script().sign = Some(Box::new(|claims| signing_input("none", claims) + "."));
    setup.fails(FORGED).await;
    sign_with_secret(&setup, SECRET);
    setup.fails(FORGED).await;
}

#[tokio::test]
async fn advertised_hs256_takes_only_the_client_secret() {
    let setup = Setup::new().await;
    let published = json!({"keys": [{"kty": "oct", "k": URL_SAFE_NO_PAD.encode("published")}]});
    setup.script().metadata = json!({"id_token_signing_alg_values_supported": ["HS256"]});
    setup.script().respond("/keys", 200, published);
    for secret in ["published", ""] {
        sign_with_secret(&setup, secret);
        setup.fails(FORGED).await;
    }
    sign_with_secret(&setup, SECRET);
    setup.succeeds().await;
}

#[tokio::test]
async fn rotated_key_works_while_the_metadata_is_cached() {
    let setup = Setup::new().await;
    setup.succeeds().await;
    setup.script().key = Key::new("second");
    setup.succeeds().await;
    assert!(setup.world.is_developer());
}

#[tokio::test]
async fn issuer_may_differ_only_by_a_trailing_slash() {
    for (configured, published) in [("", "/"), ("/", "")] {
        let setup = Setup::with(Provider { issuer: format!("{IDP}{configured}"), ..provider() }).await;
        setup.script().metadata = json!({"issuer": format!("{IDP}{published}")});
        setup.succeeds().await;
    }
    let setup = Setup::new().await;
    setup.script().metadata = json!({"issuer": format!("{IDP}/other")});
    setup.fails("its OpenID configuration is that of").await;
}

#[tokio::test]
async fn client_secret_goes_where_the_provider_wants_it() {
    let (form, both) = (json!(["client_secret_post"]), json!(["client_secret_post", "client_secret_basic"]));
    for (methods, wants_form, sent_in_form) in [
        (&form, true, &[true][..]),
        (&both, false, &[false]),
        (&both, true, &[false, true]),
        (&form, false, &[true, false]),
    ] {
        let setup = Setup::new().await;
        setup.script().metadata = json!({"token_endpoint_auth_methods_supported": methods});
        setup.script().wants_secret_in_form = wants_form;
        setup.succeeds().await;
        assert_eq!(setup.script().secrets_in_form, sent_in_form, "{methods}");
    }
    let setup = Setup::with(Provider { client_secret: "stale".to_owned(), ..provider() }).await;
    setup.fails("invalid_client: wrong secret").await;
}

#[tokio::test]
async fn failing_userinfo_does_not_fail_a_login() {
    let setup = Setup::new().await;
    setup.script().claims = json!({"name": null});
    for (status, body) in [(403, ""), (0, ""), (200, "<html>"), (200, r#"{"error": "no scope"}"#)] {
        setup.script().respond("/userinfo", status, body);
        setup.succeeds().await;
        assert!(setup.world.is_developer(), "{status} {body}");
    }
    setup.script().respond("/userinfo", 200, json!({"sub": "u2", "name": "Bob"}));
    setup.fails("somebody else").await;
}

#[tokio::test]
async fn failing_userinfo_does_not_remove_a_mapped_attribute() {
    let attribute_mapping = [("contract".to_owned(), "employment".to_owned())].into();
    let setup = Setup::with(Provider { attribute_mapping, ..provider() }).await;
    setup.script().respond("/userinfo", 200, json!({"sub": "u1", "employment": "external"}));
    setup.succeeds().await;
    setup.script().respond("/userinfo", 503, "");
    setup.fails("HTTP status 503").await;
    assert_eq!(setup.world.person().attributes["contract"], "external");
}

#[tokio::test]
async fn cost_center_and_team_follow_the_claims_of_each_login() {
    let mapping = [("unit", "costCenter"), ("team", "org.team")];
    let attribute_mapping = mapping.map(|(ours, theirs)| (ours.to_owned(), theirs.to_owned())).into();
    let setup = Setup::with(Provider { attribute_mapping, ..provider() }).await;
    let tenant = provider().tenant;
    setup.world.cluster.put(Attribution {
        tenant: tenant.clone(),
        id: RecordId::new("tenant").unwrap(),
        cost_center: String::new(),
        team: String::new(),
        cost_center_attribute: "unit".to_owned(),
        team_attribute: "team".to_owned(),
        group: String::new(),
    });
    setup.script().respond("/userinfo", 200, json!({"sub": "u1"}));
    for (claims, expected) in [
        (json!({"costCenter": 4711, "org": {"team": "search"}}), ("4711", "search")),
        (json!({"costCenter": "4800", "org": {"team": ["ads", "search"]}}), ("4800", "ads")),
        (json!({"costCenter": "4800"}), ("4800", "")),
    ] {
        setup.script().claims = claims;
        setup.succeeds().await;
        let ((state, _), person) = (setup.world.cluster.state(), setup.world.person());
        let spender =
            Spender { tenant: &tenant, principal: &person.id, project: None, key: None, groups: &[] };
        let owner = CostOwner::of(&state, &tenant, spender, || Some(person.attributes.clone()));
        assert_eq!((owner.cost_center.as_str(), owner.team.as_str()), expected);
    }
}

#[tokio::test]
async fn signed_userinfo_counts_if_the_provider_signed_it() {
    let setup = Setup::new().await;
    setup.script().claims = json!({"groups": null});
    let more = json!({"sub": "u1", "groups": ["engineering"]});
    let genuine = setup.script().key.sign(&more);
    for (signed, counts) in [(Key::new("first").sign(&more), false), (genuine, true)] {
        setup.script().respond("/userinfo", 200, signed);
        setup.succeeds().await;
        assert_eq!(setup.world.is_developer(), counts);
    }
}

#[tokio::test]
async fn userinfo_verifies_only_its_own_address() {
    let setup = Setup::new().await;
    setup.script().claims = json!({"name": null});
    for (verified, kept) in [("other@example.com", ""), ("ann@example.com", "ann@example.com")] {
        setup.script().respond(
            "/userinfo",
            200,
            json!({"sub": "u1", "email": verified, "email_verified": true}),
        );
        setup.succeeds().await;
        assert_eq!(setup.world.person().email, kept);
    }
}

#[tokio::test]
async fn error_of_the_provider_reaches_client_person_and_trail() {
    const CAUSE: &str = "unauthorized_client: rule <17> 'denies' this";
    let setup = Setup::new().await;
    setup.script().rejected_scope = Some(("openid", "unauthorized_client"));
    let back = setup.log_in().await.page;
    assert_eq!([back.parameter("error"), back.parameter("state")], ["access_denied", "mine"]);
    assert!(back.parameter("error_description").contains(CAUSE), "{}", back.to);
    assert_eq!(setup.world.take_causes(), CAUSE);
    let account = setup.world.get(&format!("{ISSUER}/account"), "").await;
    setup.continue_from(account).await.says("unauthorized_client: rule &lt;17&gt;");
    assert_eq!(setup.world.take_causes(), CAUSE);
}

#[tokio::test]
async fn person_sees_refusals_but_not_faults_of_the_token_endpoint() {
    let setup = Setup::new().await;
    for (error, is_shown) in [("invalid_grant", true), ("invalid_client", false)] {
        setup.script().respond("/token", 400, json!({"error": error, "error_description": "E50076"}));
        assert_eq!(setup.log_in().await.page.text.contains("E50076"), is_shown, "{error}");
        assert!(setup.world.take_causes().contains(&format!("{error}: E50076")));
    }
}

#[tokio::test]
async fn rejected_scope_of_a_preset_is_left_out_once() {
    let setup = Setup::with(Provider { preset: "okta".to_owned(), ..provider() }).await;
    setup.script().metadata = json!({"scopes_supported": ["openid", "email", "profile", "offline_access"]});
    setup.script().rejected_scope = Some(("groups", "invalid_scope"));
    setup.succeeds().await;
    let both = ["openid email profile groups offline_access", "openid email profile offline_access"];
    assert_eq!(std::mem::take(&mut setup.script().scopes), both);
    setup.script().rejected_scope = Some(("profile", "invalid_scope"));
    setup.fails("invalid_scope").await;
    assert_eq!(std::mem::take(&mut setup.script().scopes), both);

    setup.world.cluster.put(Provider { scopes: vec!["groups".to_owned()], ..provider() });
    setup.script().rejected_scope = Some(("groups", "invalid_scope"));
    setup.fails("invalid_scope").await;
    assert_eq!(setup.script().scopes, ["openid groups"], "an administrator's scope is never left out");
}
