//! A person's login at an upstream whose authorization server does not advertise PKCE.

use only1mcp_domain::model::{Flow, OAuth, Transport};
use serde_json::{Value, json};

use crate::idp::{IDP, Setup};
use crate::records;
use crate::world::{ISSUER, Page, SITE};

/// Logs in at the gateway, and returns the response that would send the person to the upstream's server.
async fn begin(setup: &Setup, client_id: &str) -> Page {
    let mut upstream = records::upstream("system", "wiki");
    upstream.transport = Transport::Http { url: "https://wiki.example/mcp".to_owned() };
    let (issuer, client_id, address) = (IDP.to_owned(), client_id.to_owned(), SITE.to_owned());
    upstream.handling.oauth = Some(Box::new(OAuth { issuer, client_id, address, ..OAuth::new(Flow::Login) }));
    setup.world.cluster.command(records::operator(), records::put_upstream(upstream));
    setup.continue_from(setup.world.get(&format!("{ISSUER}/upstreams/wiki"), "").await).await.page
}

fn publish(setup: &Setup, methods: Value) {
    let metadata = json!({
        "issuer": IDP,
        "authorization_endpoint": "https://login.example/authorize",
        "token_endpoint": "https://login.example/token",
        "client_id_metadata_document_supported": true,
        "code_challenge_methods_supported": methods,
    });
    setup.script().respond("/.well-known/oauth-authorization-server", 200, metadata);
}

#[tokio::test]
async fn pkce_is_assumed_only_for_a_configured_client_of_a_silent_server() {
    let setup = Setup::new().await;
    for (methods, client_id, is_sent) in [
        (Value::Null, "wiki", true),
        (Value::Null, "", false),
        (json!(["plain"]), "wiki", false),
        (json!(["S256"]), "", true),
    ] {
        publish(&setup, methods.clone());
        let page = begin(&setup, client_id).await;
        if is_sent {
            assert_eq!(page.parameter("code_challenge_method"), "S256", "{methods} {client_id}");
        } else {
            assert!(page.to.is_empty() && page.text.contains("--authorize-url"), "{}", page.text);
        }
    }
}

#[tokio::test]
async fn person_sees_the_error_of_the_upstreams_server() {
    let setup = Setup::new().await;
    publish(&setup, Value::Null);
    let away = begin(&setup, "wiki").await;
    let query =
        format!("state={}&error=access_denied&error_description=not+assigned", away.parameter("state"));
    let back =
        setup.world.get(&format!("{ISSUER}/upstreams/wiki/callback?{query}"), &away.cookies.join("; ")).await;
    assert!(back.text.contains("access_denied: not assigned"), "{}", back.text);
}
