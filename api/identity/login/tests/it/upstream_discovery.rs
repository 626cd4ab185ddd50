//! Finding an upstream's authorization server, and becoming its client.

use only1mcp_domain::model::OAuthOptions;
use serde_json::{Value, json};

use crate::vendor::{RESOURCE, SERVER, Vendor, WIKI, metadata};

const OTHER: &str = "https://other.example";

#[tokio::test]
async fn resource_metadata_is_found_wherever_an_official_client_looks() {
    let document = json!({"resource": format!("{WIKI}/"), "scopes_supported": ["read"]});
    for (first, place) in [
        ((403, Value::Null), "/.well-known/oauth-protected-resource"),
        ((500, Value::Null), "/.well-known/oauth-protected-resource"),
        ((200, json!("<html>")), "/mcp/.well-known/oauth-protected-resource"),
        ((302, json!(RESOURCE)), "/.well-known/oauth-protected-resource"),
        ((301, json!("/moved")), "/moved"),
        ((404, Value::Null), "/named"),
    ] {
        let vendor = Vendor::new().await;
        vendor.serve("/mcp", 401, json!(r#"Bearer resource_metadata="/named""#));
        vendor.serve(RESOURCE, first.0, first.1);
        vendor.serve(place, 200, document.clone());
        assert_eq!(vendor.log_in().await, "read", "{place}");
        assert_eq!(vendor.take("/token")[0]["resource"], document["resource"]);
    }
}

#[tokio::test]
async fn server_metadata_is_found_wherever_an_official_client_looks() {
    let alias = format!("{WIKI}/c42");
    for (issuers, place) in [
        (json!([alias]), format!("{SERVER}/c42")),
        (json!([format!("{alias}/")]), "/.well-known/openid-configuration/c42".to_owned()),
        (json!([alias]), "/c42/.well-known/openid-configuration".to_owned()),
        (json!([alias]), SERVER.to_owned()),
        (json!([format!("{WIKI}/.well-known/own")]), "/.well-known/own".to_owned()),
        (json!(["http://plain.example", OTHER, WIKI]), SERVER.to_owned()),
        (Value::Null, format!("{SERVER}/mcp")),
    ] {
        let vendor = Vendor::bare().await;
        vendor.advertise(&json!({"authorization_servers": issuers}));
        vendor.serve(&place, 200, metadata(&Value::Null));
        let mut browser = vendor.begin().await;
        assert!(browser.page.to.contains("/oauth/authorize?"), "{place}: {}", browser.page.text);
        browser.come_back(&format!("&iss={WIKI}")).await.says("You are logged in");
    }
}

#[tokio::test]
async fn eight_authorization_servers_are_tried() {
    for (before, is_found) in [(7, true), (8, false)] {
        let vendor = Vendor::new().await;
        vendor.advertise(&json!({"authorization_servers": ([vec![OTHER; before], vec![WIKI]].concat())}));
        assert_eq!(vendor.begin().await.page.to.starts_with(WIKI), is_found);
    }
}

#[tokio::test]
async fn default_endpoints_are_for_servers_that_certainly_have_no_metadata() {
    let mut vendor = Vendor::bare().await;
    assert!(vendor.begin().await.page.to.starts_with(&format!("{WIKI}/authorize?")));
    assert_eq!(vendor.log_in().await, "");
    for status in [500, 503] {
        vendor.serve(SERVER, status, Value::Null);
        vendor.begin().await.says(&format!("returned {status}"));
    }
    // Neither they nor the root's metadata get a configured client.
    vendor.serve(SERVER, 200, metadata(&Value::Null));
    (vendor.oauth.issuer, vendor.oauth.client_id) = (format!("{WIKI}/c42"), "gateway".to_owned());
    vendor.begin().await.says("--token-url");
}

#[tokio::test]
async fn issuer_of_another_host_needs_the_setting_that_the_error_names() {
    let (mut vendor, document) = (Vendor::new().await, format!("{WIKI}{SERVER}"));
    vendor.serve(SERVER, 200, metadata(&json!({"issuer": OTHER})));
    vendor.begin().await.says(&format!("--issuer {document}"));
    assert!(vendor.take("/register").is_empty());
    vendor.oauth.issuer = WIKI.to_owned();
    vendor.log_in().await;
    // A configured client has an issuer anyway.
    vendor.oauth.client_id = "gateway".to_owned();
    vendor.begin().await.says(&format!("--issuer {document}"));
    vendor.oauth.issuer = document;
    vendor.begin().await.come_back("&iss=https://third.example").await.says("different authorization server");
    vendor.begin().await.come_back(&format!("&iss={OTHER}")).await.says("You are logged in");
}

#[tokio::test]
async fn metadata_that_weakens_a_login_needs_a_trusted_issuer() {
    for (changes, is_refused_at_once) in [
        (json!({"code_challenge_methods_supported": ["plain"]}), true),
        (json!({"authorization_response_iss_parameter_supported": true}), false),
    ] {
        let mut vendor = Vendor::new().await;
        vendor.serve(SERVER, 200, metadata(&changes));
        let mut browser = vendor.begin().await;
        if is_refused_at_once { &mut browser } else { browser.come_back("").await }.says("--issuer");
        vendor.oauth.issuer = format!("{WIKI}{SERVER}");
        vendor.log_in().await;
    }
}

#[tokio::test]
async fn incomplete_metadata_is_filled_in() {
    let vendor = Vendor::bare().await;
    vendor.serve(
        SERVER,
        200,
        metadata(&json!({"issuer": "wiki.example:443", "registration_endpoint": null})),
    );
    vendor.route("/token", |form| match form["resource"] == format!("{WIKI}/mcp") {
        true => (200, json!({"access_token": "first"})),
        false => (400, json!({"error": "invalid_target"})),
    });
    vendor.begin().await.come_back(&format!("&iss={OTHER}")).await.says("different authorization server");
    vendor.log_in().await;
}

#[tokio::test]
async fn no_token_is_requested_for_another_resource() {
    let mut vendor = Vendor::new().await;
    vendor.advertise(&json!({"resource": OTHER}));
    vendor.begin().await.says("--omit-resource");
    vendor.oauth.options.omit_resource = true;
    vendor.log_in().await;
    assert!(vendor.take("/token")[0]["resource"].is_null());
}

#[tokio::test]
async fn code_follows_redirects_only_within_its_origin() {
    let vendor = Vendor::new().await;
    for (to, outcome, count) in
        [(format!("{WIKI}/token/"), "logged in", 1), (format!("{OTHER}/token"), "307", 0)]
    {
        vendor.serve("/token", 307, json!(to));
        vendor.serve(&to, 200, json!({"access_token": "first"}));
        vendor.begin().await.come_back("").await.says(outcome);
        assert_eq!(vendor.take(&to).len(), count);
    }
}

#[tokio::test]
async fn registration_adapts_to_what_the_server_takes() {
    type Accepts = fn(&Value) -> bool;
    let takes: [Accepts; 4] = [
        |asked| asked["scope"] == "read",
        |asked| asked["scope"].is_null(),
        |asked| asked["token_endpoint_auth_method"] == "none" && asked["scope"] == "read",
        |asked| asked["grant_types"] == json!(["authorization_code"]),
    ];
    let vendor = Vendor::new().await;
    vendor.serve(SERVER, 200, metadata(&json!({"grant_types_supported": ["authorization_code"]})));
    for accepts in takes {
        vendor.route("/register", move |asked| match accepts(asked) {
            true => (201, json!({"client_id": "registered"})),
            false => (400, json!({"error": "invalid_client_metadata"})),
        });
        assert_eq!(vendor.log_in().await, "read");
    }
    vendor.serve("/register", 403, json!({"error": "closed"}));
    vendor.begin().await.says("(closed)").says("--client-id");
    vendor.serve(SERVER, 200, metadata(&json!({"client_id_metadata_document_supported": true})));
    assert!(vendor.begin().await.page.parameter("client_id").ends_with("/client.json"));
}

#[tokio::test]
async fn client_authenticates_as_the_server_wants_and_remembers_how() {
    // The registered method, none for a configured client; then the header, the form's id, and the form's secret.
    for (method, wanted) in [
        (Some(OAuthOptions::BASIC), [true, true, false]),
        (Some(OAuthOptions::BASIC), [true, false, false]),
        (Some(OAuthOptions::BASIC), [false, true, true]),
        (Some(OAuthOptions::POST), [false, true, true]),
        (Some("none"), [false, true, false]),
        (Some("none"), [false, true, true]),
        (None, [true, true, false]),
    ] {
        let mut vendor = Vendor::new().await;
        if method.is_none() {
            [vendor.oauth.issuer, vendor.oauth.client_id, vendor.oauth.client_secret] =
                [WIKI, "gateway", "sample"].map(str::to_owned);
        }
        let client = json!({"client_id": "registered", "client_secret": "sample", "token_endpoint_auth_method": method});
        vendor.serve("/register", 201, client);
        vendor.route("/token", move |form| {
            match [form["basic"] == true, form["client_id"].is_string(), form["client_secret"].is_string()]
                == wanted
            {
                true => (200, json!({"access_token": form["grant_type"], "refresh_token": "again"})),
                false => (401, json!({"error": "invalid_client"})),
            }
        });
        vendor.log_in().await;
        vendor.take("/token");
        assert_eq!(vendor.challenge(Some("authorization_code"), "").await.unwrap().unwrap(), "refresh_token");
        assert_eq!(vendor.take("/token").len(), 1, "{method:?} {wanted:?}");
    }
}

#[tokio::test]
async fn clients_and_tokens_may_be_large() {
    let vendor = Vendor::new().await;
    let client =
        |bytes: usize| json!({"client_id": "i".repeat(3_000), "client_secret": "s".repeat(bytes - 3_000)});
    let tokens =
        |bytes: usize| json!({"access_token": "a".repeat(bytes / 2), "refresh_token": "r".repeat(bytes / 2)});
    vendor.serve("/register", 201, client(4_096));
    vendor.serve("/token", 200, tokens(56 << 10));
    vendor.log_in().await;
    vendor.serve("/token", 200, tokens(60 << 10));
    vendor.begin().await.come_back("").await.says("bytes in one record");
    vendor.serve("/register", 201, client(4_097));
    vendor.begin().await.says("exceed 4096 bytes");
}
