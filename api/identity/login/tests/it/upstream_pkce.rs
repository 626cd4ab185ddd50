//! A person's login at an upstream whose authorization server does not advertise PKCE.

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::model::{ApiKey, Flow, LoginPolicy, OAuth, Transport};
use only1mcp_domain::secret;
use only1mcp_login::LoginPort as _;
use serde_json::{Value, json};

use crate::idp::{IDP, Setup};
use crate::records;
use crate::world::{ISSUER, Page, SITE};

fn put_upstream(setup: &Setup, client_id: &str) {
    let mut upstream = records::upstream("system", "wiki");
    upstream.transport = Transport::Http { url: "https://wiki.example/mcp".to_owned() };
    let (issuer, client_id, address) = (IDP.to_owned(), client_id.to_owned(), SITE.to_owned());
    upstream.handling.oauth = Some(Box::new(OAuth { issuer, client_id, address, ..OAuth::new(Flow::Login) }));
    setup.world.cluster.command(records::operator(), records::put_upstream(upstream));
}

/// Logs in at the gateway, and returns the response that would send the person to the upstream's server.
async fn begin(setup: &Setup, client_id: &str) -> Page {
    put_upstream(setup, client_id);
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
async fn pkce_is_sent_unless_the_server_lists_only_other_methods() {
    let setup = Setup::new().await;
    for (methods, client_id, is_sent) in [
        (Value::Null, "wiki", true),
        (Value::Null, "", true),
        (json!(["plain"]), "wiki", false),
        (json!(["S256"]), "", true),
    ] {
        publish(&setup, methods.clone());
        let page = begin(&setup, client_id).await;
        if is_sent {
            assert_eq!(page.parameter("code_challenge_method"), "S256", "{methods} {client_id}");
        } else {
            assert!(page.to.is_empty() && page.text.contains("--issuer"), "{}", page.text);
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

#[tokio::test]
async fn self_service_key_connects_no_account() {
    let setup = Setup::new().await;
    let world = &setup.world;
    publish(&setup, Value::Null);
    put_upstream(&setup, "wiki");
    let policy = LoginPolicy::new(TenantId::system(), RecordId::new("default").unwrap());
    world.cluster.put(LoginPolicy { own_keys_max: 1, ..policy });
    let (state, now) = world.cluster.state();
    for (byte, is_self_service) in [(1, false), (2, true)] {
        let id = secret::key_id([byte; 8]);
        let text = secret::format_key(&id, &[byte; 32]);
        let key = ApiKey {
            mac: secret::mac(
                &state.cluster.as_ref().unwrap().key_hash_key,
                secret::parse_key(&text).unwrap().1,
            ),
            expires_at: Some(now.plus_ms(3_600_000)),
            self_service: is_self_service.then(Box::default),
            ..records::key("system", "root", id.as_str())
        };
        world.cluster.command(records::operator(), Command::Record(RecordCommand::CreateApiKey(key)));
        let first = world.get(&format!("{ISSUER}/upstreams/wiki"), "").await;
        let request = first.request();
        let form = [("request", request.as_str()), ("key", text.as_str())];
        let page = world.post("upstreams/wiki", &first.cookies.join("; "), &form).await;
        assert_eq!(page.to.is_empty(), is_self_service, "{}", page.text);
    }
}
