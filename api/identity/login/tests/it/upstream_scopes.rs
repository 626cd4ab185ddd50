//! Which scopes are requested at an upstream, and when a login is offered.

use only1mcp_cluster::NoToken;
use only1mcp_domain::model::Flow;
use serde_json::{Value, json};

use crate::vendor::{SERVER, Vendor, WIKI, metadata};

fn lacking(scope: &str) -> String {
    format!(r#"Bearer error="insufficient_scope", scope="{scope}""#)
}

async fn refusal(vendor: &Vendor, header: &str) -> String {
    match vendor.challenge(Some("first"), header).await {
        Err(NoToken::Failed(why)) => why,
        other => panic!("{other:?}"),
    }
}

#[tokio::test]
async fn login_requests_no_more_than_the_administrator_chose() {
    let mut vendor = Vendor::new().await;
    vendor.oauth.scopes = vec!["read".to_owned()];
    assert_eq!(vendor.follow(None, &lacking("read send delete")).await, "read");
    assert!(vendor.take("/register").iter().all(|asked| asked["scope"] == "read"));
    assert!(refusal(&vendor, &lacking("read send")).await.ends_with("must add with --scope: send"));
    vendor.oauth.scopes = vec!["send".to_owned()];
    assert_eq!(vendor.follow(Some("first"), &lacking("send delete")).await, "send");
}

#[tokio::test]
async fn step_up_keeps_earlier_scopes_and_is_not_repeated() {
    let vendor = Vendor::new().await;
    assert_eq!(vendor.follow(None, "Bearer").await, "read");
    assert_eq!(vendor.follow(Some("first"), &lacking("send")).await, "read send");
    assert!(refusal(&vendor, &lacking("send")).await.contains("/upstreams/wiki?for="));
    vendor.advertise(&json!({"scopes_supported": ["delete"]}));
    assert_eq!(vendor.follow(Some("first"), &lacking("")).await, "delete read send");
    assert_eq!(vendor.follow(Some("first"), r#"Bearer scope="list""#).await, "list");
}

#[tokio::test]
async fn scopes_of_a_separate_authorization_server_are_not_requested() {
    for (issuer, expected) in [(WIKI, "admin openid"), ("https://other.example", "openid")] {
        let vendor = Vendor::new().await;
        vendor.advertise(&json!({"authorization_servers": [issuer]}));
        let document = metadata(&json!({"issuer": issuer, "scopes_supported": ["admin", "openid"]}));
        vendor.serve(&format!("{issuer}{SERVER}"), 200, document);
        assert_eq!(vendor.log_in().await, expected);
    }
}

#[tokio::test]
async fn scopes_may_fill_32_kib() {
    let mut scopes: Vec<String> = (0..1_024).map(|number| format!("{number:031}")).collect();
    scopes[0].push('0');
    let all = scopes.join(" ");
    assert_eq!(all.len(), 32 << 10);
    let vendor = Vendor::new().await;
    vendor.advertise(&json!({"scopes_supported": scopes}));
    assert_eq!(vendor.log_in().await, all);
    vendor.advertise(&json!({"scopes_supported": [all.clone() + "0"]}));
    vendor.begin().await.says("exceed 32768 bytes").says("--scope");

    let (most, vendor) = (scopes[..1_000].join(" "), Vendor::new().await);
    let challenge = format!(r#"Bearer scope="{most}""#);
    vendor.serve("/mcp", 401, json!(challenge));
    assert_eq!(vendor.follow(None, &challenge).await, most);
    let more = format!("{most} send");
    assert_eq!(vendor.follow(Some("first"), &lacking(&more)).await, more);
}

#[tokio::test]
async fn expired_or_rejected_token_is_no_login() {
    let vendor = Vendor::new().await;
    let is_logged_in = async || match vendor.challenge(None, "").await {
        Err(NoToken::Failed(why)) => panic!("{why}"),
        result => result.is_ok(),
    };
    vendor.serve("/token", 200, json!({"access_token": "first", "expires_in": 60}));
    vendor.log_in().await;
    assert!(is_logged_in().await);
    vendor.setup.world.pass_ms(60_000);
    assert!(!is_logged_in().await);
    for (access, refresh) in [("second", Value::Null), ("third", json!("again"))] {
        vendor.serve("/token", 200, json!({"access_token": access, "refresh_token": refresh}));
        vendor.log_in().await;
        assert!(is_logged_in().await);
        vendor.serve("/token", 404, Value::Null);
        assert!(matches!(vendor.challenge(Some(access), "").await, Err(NoToken::LogIn(_))));
        assert!(!is_logged_in().await);
    }
}

#[tokio::test]
async fn machine_follows_the_challenge_unless_scopes_are_configured() {
    let mut vendor = Vendor::bare().await;
    vendor.serve(SERVER, 200, metadata(&Value::Null));
    vendor.serve("/named", 200, json!({"resource": WIKI}));
    (vendor.oauth.flow, vendor.oauth.issuer) = (Flow::ClientCredentials, WIKI.to_owned());
    vendor.oauth.client_id = "gateway".to_owned();
    for header in [lacking("send") + r#", resource_metadata="/named""#, "Bearer".to_owned()] {
        vendor.challenge(Some("first"), &header).await.unwrap();
        let form = vendor.take("/token").remove(0);
        assert_eq!([&form["scope"], &form["resource"]], ["send", WIKI]);
    }
    vendor.oauth.scopes = vec!["read".to_owned()];
    assert!(refusal(&vendor, &lacking("send")).await.contains("check scopes"));
}
