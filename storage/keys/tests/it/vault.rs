//! Logins, redirects and misconfigurations, with a real Vault.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;
use std::path::Path;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_keys::{KeyError, KeyProvider as _, KeysConfig};
use only1mcp_keys_test_support::vault_server::{ROOT_TOKEN, Vault};
use serde_json::{Value, json};

use crate::{context, service};

fn with(section: &Value, field: &str, value: Value) -> Value {
    let mut section = section.clone();
    section["vault"][field] = value;
    section
}

async fn failure(section: &Value) -> String {
    service(section).generate(&context()).await.unwrap_err().to_string()
}

/// Serves HTTP on loopback. `respond` gets a request's head, and returns the response from its status code on.
fn serve(respond: impl Fn(&str) -> String + Send + 'static) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    std::thread::spawn(move || {
        for stream in listener.incoming() {
            let (mut stream, mut head) = (BufReader::new(stream.unwrap()), String::new());
            while stream.read_line(&mut head).unwrap() > 2 {}
            let length = head
                .lines()
                .find_map(|line| line.to_lowercase().strip_prefix("content-length: ")?.parse().ok());
            stream.read_exact(&mut vec![0; length.unwrap_or(0)]).unwrap();
            write!(stream.get_mut(), "HTTP/1.0 {}", respond(&head)).unwrap();
        }
    });
    address
}

#[test]
fn wrong_settings_are_refused_with_their_field() {
    let good =
        json!({"vault": {"address": "https://vault.example:8200/", "key": "k", "auth": {"token_file": "t"}}});
    let read = |keys: &Value| {
        KeysConfig::from_document(&json!({"keys": keys}).to_string(), Path::new("/etc/n.yaml"))
    };
    assert_eq!(read(&good).unwrap().secret_files(), [Path::new("/etc/t")]);
    for (field, value) in [
        ("address", json!("http://vault.example")),
        ("address", json!("vault.example:8200")),
        ("address", json!("https://user:password@vault.example")),
        ("auth", json!({})),
        ("auth", json!({"token_file": "t", "kubernetes": {"role": "r"}})),
        ("namespace", json!("a b")),
        ("mount", json!("transit/../sys")),
        ("key", json!("k/rotate")),
    ] {
        let error = read(&with(&good, field, value)).unwrap_err();
        assert!(error.starts_with("keys.vault") && error.contains(field), "{error}");
    }
}

#[tokio::test]
async fn extended_logins_are_reused_repeated_and_never_locked_out() {
    let vault = Vault::start();
    let section = vault.keys_section();
    let works = async |section: &Value| drop(service(section).generate(&context()).await.unwrap());
    let tokens =
        || vault.root("LIST", "auth/token/accessors", Value::Null)["data"]["keys"].as_array().unwrap().len();
    works(&section).await;
    assert!(failure(&with(&section, "key", json!("foreign"))).await.contains("permission denied"));
    works(&section).await;
    assert_eq!(tokens(), 2, "the root token and one login");
    vault.root("PUT", "sys/leases/revoke-prefix/auth/approle", json!({"sync": true}));
    works(&section).await;

    let file = section["vault"]["auth"]["approle"]["secret_id_file"].as_str().unwrap();
    let secret_id = std::fs::read(file).unwrap();
    std::fs::write(file, "wrong-secret").unwrap();
    for _ in 0..10 {
        let error = failure(&section).await;
        assert!(error.contains("login failed") && !error.contains("wrong-secret"), "{error}");
    }
    std::fs::write(file, secret_id).unwrap();
    works(&section).await;

    // Stands in for the TokenReview API.
    let (user, uid) = ("system:serviceaccount:gateway:node", "sample-uid");
    let review = json!({"status": {"authenticated": true, "user": {"username": user, "uid": uid}}});
    let api = serve(move |_| format!("201 Created\r\nContent-Type: application/json\r\n\r\n{review}"));
    vault.root("POST", "sys/auth/kubernetes", json!({"type": "kubernetes"}));
    vault.root(
        "POST",
        "auth/kubernetes/config",
        json!({"kubernetes_host": api, "disable_local_ca_jwt": true}),
    );
    let role = json!({"bound_service_account_names": "node", "bound_service_account_namespaces": "gateway", "token_policies": "only1mcp"});
    vault.root("POST", "auth/kubernetes/role/nodes", role);
    let account = json!({"namespace": "gateway", "serviceaccount": {"name": "node", "uid": uid}});
    let claims = json!({"sub": user, "iat": 1, "exp": 9_000_000_000_u64, "kubernetes.io": account});
    let jwt = [json!({"alg": "RS256"}), claims, json!("sample")]
        .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
    std::fs::write(file, jwt.join(".")).unwrap();
    let in_pod = with(&section, "auth", json!({"kubernetes": {"role": "nodes", "token_file": file}}));
    works(&in_pod).await;

    // The pod's token is renewed while the Kubernetes API is down.
    let down = serve(|_| "503 Service Unavailable\r\n\r\n".to_owned());
    vault.root(
        "POST",
        "auth/kubernetes/config",
        json!({"kubernetes_host": down, "disable_local_ca_jwt": true}),
    );
    std::fs::write(file, format!("{}.{}.cmVuZXdlZA", jwt[0], jwt[1])).unwrap();
    let error = service(&in_pod).generate(&context()).await.unwrap_err();
    assert!(matches!(error, KeyError::Unavailable { .. }), "{error}");
}

#[tokio::test]
async fn extended_vault_neither_invents_keys_nor_feigns_erasure() {
    let (vault, token, context) = (Vault::start(), tempfile::NamedTempFile::new().unwrap(), context());
    std::fs::write(&token, ROOT_TOKEN).unwrap();
    let section = with(&vault.keys_section(), "auth", json!({"token_file": token.path()}));
    assert!(failure(&with(&section, "key", json!("typo"))).await.contains("create the key"));
    assert_eq!(vault.transit_keys().len(), 2);
    vault.root("POST", "transit/keys/derived", json!({"derived": true}));
    assert!(failure(&with(&section, "key", json!("derived"))).await.contains("not derived"));

    let keys = service(&section);
    let own = keys.make_dedicated_key(&context).await.unwrap().unwrap();
    let elsewhere = service(&with(&section, "mount", json!("typo")));
    assert!(elsewhere.destroy(&own).await.is_err() && elsewhere.is_gone(&own).await.is_err());
    let shared = service(&with(&section, "generation_keys", json!("shared")));
    assert_eq!(shared.make_dedicated_key(&context).await.unwrap(), None);

    // A real standby redirects only when it cannot forward, and the free edition has no namespaces.
    let active = vault.address.clone();
    let standby = serve(move |head| {
        assert!(head.contains("x-vault-namespace: root"), "{head}");
        format!("307 Temporary Redirect\r\nLocation: {active}{}\r\n\r\n", head.split(' ').nth(1).unwrap())
    });
    let redirected = with(&with(&section, "address", json!(standby)), "namespace", json!("root"));
    let made = service(&redirected).generate(&context).await.unwrap();

    vault.seal();
    let sealed = keys.destroy(&own).await.unwrap_err();
    assert!(matches!(&sealed, KeyError::Unavailable { detail, .. } if detail.contains("sealed")), "{sealed}");
    vault.unseal();
    assert_eq!(keys.unwrap(&made.wrapped, &context).await.unwrap(), made.plain);
    keys.renew().await.unwrap();
    vault.root("POST", "transit/keys/only1mcp/config", json!({"min_decryption_version": 2}));
    assert!(matches!(keys.unwrap(&made.wrapped, &context).await, Err(KeyError::Refused { .. })));
}
