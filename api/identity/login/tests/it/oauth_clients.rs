//! What OAuth clients send: resources, redirect URIs, client authentication, long states and CORS preflights.

use axum::body::Body;
use http::{Request, StatusCode};
use only1mcp_saml_test_support::xmlsec::encoded;
use serde_json::{Value, json};

use crate::idp::Setup;
use crate::world::{Client, ISSUER, SITE, World};

#[tokio::test]
async fn spellings_of_a_resource_give_one_audience() {
    let setup = Setup::new().await;
    let (world, client, own) = (&setup.world, &setup.client, format!("{ISSUER}/mcp"));
    let wiki = format!("{ISSUER}/s/wiki/mcp");
    for (resource, audience) in [
        (&*format!("{own}?tools=search"), &own),
        (&format!("{wiki}/?a=b"), &wiki),
        (ISSUER, &own),
        (SITE, &own),
    ] {
        let page = world.authorize(client, &[("resource", resource)]).await;
        let code = setup.continue_from(page).await.page.parameter("code");
        let given = world.exchange(client, &code).await.json();
        let claims: Value =
            jsonwebtoken::dangerous::insecure_decode_claims(given["access_token"].as_str().unwrap()).unwrap();
        assert_eq!(claims["aud"], *audience, "{resource}");
    }
    for resource in [
        format!("{SITE}/t/other/mcp?{own}"),
        format!("https://other.example/?{own}"),
        format!("{own}x"),
        format!("{SITE}/t/other/s/wiki/mcp"),
    ] {
        assert_eq!(
            world.authorize(client, &[("resource", &resource)]).await.parameter("error"),
            "invalid_target"
        );
    }
}

#[tokio::test]
async fn a_token_request_can_narrow_its_login_to_a_virtual_server_but_never_widen_it() {
    let setup = Setup::new().await;
    let (world, client) = (&setup.world, &setup.client);
    let [own, wiki, desk, admin] =
        ["mcp", "s/wiki/mcp", "s/desk/mcp", "admin"].map(|path| format!("{ISSUER}/{path}"));
    for (granted, requested, audience) in
        [(&own, &wiki, &wiki), (&own, &admin, &own), (&wiki, &own, &wiki), (&wiki, &desk, &wiki)]
    {
        let page = world.authorize(client, &[("resource", granted)]).await;
        assert_eq!(page.text.contains("The tools of the server wiki"), *granted == wiki, "{granted}");
        let code = setup.continue_from(page).await.page.parameter("code");
        let first = world.exchange(client, &code).await.json();
        let form = [
            ("grant_type", "refresh_token"),
            ("client_id", &client.id),
            ("refresh_token", first["refresh_token"].as_str().unwrap()),
            ("resource", requested),
        ];
        // The refusal does not use up the refresh token.
        let several = [&form[..], &[("resource", "https://other.example/mcp")]].concat();
        assert_eq!(world.post("token", "", &several).await.json()["error"], "invalid_target");
        let given = world.post("token", "", &form).await.json();
        let claims: Value =
            jsonwebtoken::dangerous::insecure_decode_claims(given["access_token"].as_str().unwrap()).unwrap();
        assert_eq!(claims["aud"], *audience, "{granted} {requested}");
    }
}

#[tokio::test]
async fn application_gets_its_code_by_its_own_scheme() {
    let setup = Setup::new().await;
    let world = &setup.world;
    for back in ["cursor://anysphere.cursor-mcp/oauth/callback", "com.example.app:/callback"] {
        let id = world.register(&[back]).await.json()["client_id"].as_str().unwrap().to_owned();
        let client = Client { id, verifier: "v" };
        let other = world.authorize(&client, &[("redirect_uri", &format!("{back}/other"))]).await;
        assert_eq!(other.status, StatusCode::BAD_REQUEST);
        let without_pkce = world.authorize(&client, &[("redirect_uri", back), ("code_challenge", "")]).await;
        assert_eq!((without_pkce.status, &*without_pkce.to), (StatusCode::BAD_REQUEST, ""));

        let consent = world.authorize(&client, &[("redirect_uri", back)]).await;
        assert!(consent.text.contains("the application on your device"), "{}", consent.text);
        let end = setup.continue_from(consent).await.page;
        assert!(end.to.starts_with(&format!("{back}?code=")), "{}", end.to);
        let form = [
            ("grant_type", "authorization_code"),
            ("code", &end.parameter("code")),
            ("client_id", &client.id),
            ("redirect_uri", back),
            ("code_verifier", "v"),
        ];
        assert_eq!(world.post("token", "", &form).await.status, StatusCode::OK);
    }
}

#[tokio::test]
async fn schemes_of_browser_and_system_are_refused() {
    let world = World::new();
    for back in [
        "JavaScript://app.example/%0Avoid(0)",
        "data://text/html,x",
        "file:///callback",
        "ftp://app.example/",
        "x-safari-https://app.example/",
        "web+app://callback",
        "ms-settings://callback",
        "c:/callback",
        "urn:ietf:wg:oauth:2.0:oob",
        "cursor://user@app/callback",
        "cursor://app/callback#part",
    ] {
        assert_eq!(world.register(&[back]).await.json()["error"], "invalid_redirect_uri", "{back}");
    }
}

#[tokio::test]
async fn client_id_may_come_by_http_basic() {
    const URL: &str = "https://editor.example/v=1&2/client.json";
    let setup = Setup::new().await;
    setup.script().respond(
        "/v=1&2/client.json",
        200,
        json!({"client_id": URL, "redirect_uris": ["http://127.0.0.1/back"]}),
    );
    let escaped: String = url::form_urlencoded::byte_serialize(URL.as_bytes()).collect();
    let registered = &*setup.client.id;
    for (id, sent, works) in [
        (registered, registered, true),
        (registered, "other", false),
        (URL, &escaped, true),
        (URL, URL, true),
    ] {
        let consent = setup.world.authorize(&Client { id: id.to_owned(), verifier: "v" }, &[]).await;
        let code = setup.continue_from(consent).await.page.parameter("code");
        let request = Request::post(format!("{ISSUER}/token"))
            .header("authorization", format!("Basic {}", encoded(format!("{sent}:"))))
            .body(format!("grant_type=authorization_code&code={code}&code_verifier=v").into());
        let given = setup.world.page(request.unwrap()).await;
        assert_eq!(given.status.is_success(), works, "{sent}: {}", given.text);
    }
}

#[tokio::test]
async fn long_state_is_split_over_cookies_up_to_a_bound() {
    let setup = Setup::new().await;
    let ask = async |bytes| setup.world.authorize(&setup.client, &[("state", &"s".repeat(bytes))]).await;
    for (bytes, cookies) in [(2_000, 1), (3_000, 2), (8_192, 3)] {
        let consent = ask(bytes).await;
        assert_eq!(consent.cookies.len(), cookies);
        assert!(consent.headers.get_all("set-cookie").iter().all(|cookie| cookie.len() <= 4_096));
        let browser = setup.continue_from(consent).await;
        assert!(browser.is_in(), "{}", browser.page.text);
        assert_eq!(browser.page.parameter("state").len(), bytes);
        assert!(browser.cookies.values().all(String::is_empty), "every part is deleted");
    }
    let refused = ask(8_600).await;
    assert!(refused.text.contains("longer state") && refused.cookies.is_empty(), "{}", refused.text);

    let mut consent = ask(3_000).await;
    consent.cookies.pop();
    setup.continue_from(consent).await.says("has expired");
}

#[tokio::test]
async fn preflights_allow_the_protocol_version_header() {
    let world = World::new();
    let endpoints = ["jwks.json", "register", "token", "revoke"].map(|path| format!("{ISSUER}/{path}"));
    for url in
        endpoints.into_iter().chain([format!("{SITE}/.well-known/oauth-authorization-server/t/system")])
    {
        let page = world.page(Request::options(&url).body(Body::empty()).unwrap()).await;
        assert_eq!(page.status, StatusCode::NO_CONTENT, "{url}");
        assert_eq!(page.headers["access-control-allow-origin"], "*");
        assert!(
            page.headers["access-control-allow-headers"].to_str().unwrap().contains("mcp-protocol-version")
        );
    }
}
