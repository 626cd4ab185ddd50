//! `provider test` reports a problem where a login would fail, and a warning where it would work.

use only1mcp_domain::model::Provider;
use only1mcp_domain::time::TimestampMs;
use only1mcp_identity::{Diagnosis, try_provider};
use serde_json::json;

use crate::idp::{NOW_S, Script, Setup, provider};
use crate::saml;

async fn diagnose(provider: Provider, change: impl FnOnce(&mut Script)) -> Diagnosis {
    let setup = Setup::new().await;
    change(&mut setup.script());
    try_provider(&provider, setup.idp.clone(), TimestampMs(NOW_S * 1_000)).await
}

#[track_caller]
fn assert_only(found: &[String], words: &str) {
    assert!(matches!(found, [only] if only.contains(words)), "not only {words:?}: {found:?}");
}

#[tokio::test]
async fn working_provider_has_no_findings() {
    assert_eq!(diagnose(provider(), |_| {}).await, Diagnosis::default());
    assert_eq!(diagnose(provider(), |idp| idp.wants_secret_in_form = true).await, Diagnosis::default());
    let only_for_browsers = diagnose(provider(), |idp| idp.respond("/authorize", 0, "")).await;
    assert_eq!(only_for_browsers, Diagnosis::default());
}

#[tokio::test]
async fn what_fails_a_login_is_a_problem() {
    type Change = fn(&mut Script);
    let cases: [(Change, &str); 6] = [
        (|idp| idp.respond("/authorize", 400, ""), "register the redirect URI"),
        (|idp| idp.rejected_scope = Some(("openid", "unauthorized_client")), "unauthorized_client: rule"),
        (|idp| idp.respond("/keys", 404, ""), "its keys at"),
        (|idp| idp.respond("/keys", 200, json!({"keys": []})), "publishes no key"),
        (|idp| idp.metadata = json!({"token_endpoint": null}), "has no token_endpoint"),
        (
            |idp| idp.metadata = json!({"id_token_signing_alg_values_supported": ["ES512"]}),
            "no supported algorithm",
        ),
    ];
    for (change, words) in cases {
        assert_only(&diagnose(provider(), change).await.problems, words);
    }
    let stale = Provider { client_secret: "stale".to_owned(), ..provider() };
    assert_only(&diagnose(stale, |_| {}).await.problems, "invalid_client: wrong secret");
}

#[tokio::test]
async fn unlisted_scope_of_a_preset_is_a_warning() {
    let found = diagnose(Provider { preset: "okta".to_owned(), ..provider() }, |idp| {
        idp.metadata = json!({"scopes_supported": ["openid", "email", "profile", "offline_access"]});
        idp.rejected_scope = Some(("groups", "invalid_scope"));
    });
    let Diagnosis { problems, warnings } = found.await;
    assert_eq!(problems, [""; 0]);
    assert_only(&warnings, "\"groups\"");
}

#[tokio::test]
async fn saml_findings_are_split_likewise() {
    let mut provider = saml::provider("HTTP-Redirect");
    provider.metadata = provider.metadata.replace(
        "<IDPSSODescriptor",
        "<IDPSSODescriptor WantAuthnRequestsSigned='1' validUntil='2020-01-01T00:00:00Z'",
    );
    let Diagnosis { problems, warnings } = diagnose(provider, |_| {}).await;
    assert_only(&problems, "no service key");
    assert_only(&warnings, "was valid until");
}
