//! The way of a person and its client, and how long each step may take.

use http::StatusCode;
use only1mcp_domain::model::Principal;

use crate::world::{BACK, Client, ISSUER, SITE, World};

/// How long a person may take, and then a client.
const PERSON_MS: u64 = 10 * 60_000;
const CODE_MS: u64 = 60_000;

#[tokio::test]
async fn code_gives_tokens_once_and_within_a_minute() {
    let world = World::new();
    let client = world.client("one verifier").await;
    let code = world.code(&client).await;
    world.pass_ms(CODE_MS - 1);
    let given = world.exchange(&client, &code).await;
    assert_eq!(given.status, StatusCode::OK, "{}", given.text);
    assert_eq!(given.json()["expires_in"], 900);
    let again = world.exchange(&client, &code).await;
    assert_eq!(again.json()["error"], "invalid_grant");
    // Whoever has the code may have the tokens, too.
    let refresh = given.json()["refresh_token"].as_str().unwrap().to_owned();
    let form = [("grant_type", "refresh_token"), ("refresh_token", &refresh), ("client_id", &client.id)];
    assert_eq!(world.post("token", "", &form).await.json()["error"], "invalid_grant");

    let late = world.code(&client).await;
    world.pass_ms(CODE_MS);
    assert!(world.exchange(&client, &late).await.text.contains("has expired"));
}

#[tokio::test]
async fn address_without_a_path_leads_back_to_a_client() {
    const PLAIN: &str = "https://app.example";
    let world = World::new();
    let id = world.register(&[PLAIN]).await.json()["client_id"].as_str().unwrap().to_owned();
    let client = Client { id, verifier: "v" };
    let page = world.authorize(&client, &[("redirect_uri", PLAIN)]).await;
    let code = world.get(&world.be_ann(&page).await, &page.cookie).await.parameter("code");
    let exchange = async |back| {
        let form = [("grant_type", "authorization_code"), ("code", &code), ("client_id", &client.id)];
        let form = form.into_iter().chain([("redirect_uri", back), ("code_verifier", "v")]);
        world.post("token", "", &form.collect::<Vec<_>>()).await
    };
    assert!(exchange("https://other.example").await.text.contains("redirect_uri does not match"));
    let given = exchange(PLAIN).await;
    assert_eq!(given.status, StatusCode::OK, "{}", given.text);
}

#[tokio::test]
async fn person_has_ten_minutes() {
    let world = World::new();
    let client = world.client("v").await;
    let (page, later) = (world.authorize(&client, &[]).await, world.authorize(&client, &[]).await);
    let back = world.be_ann(&page).await;
    world.pass_ms(PERSON_MS - 1);
    assert!(world.get(&back, &page.cookie).await.to.contains("code="));
    world.pass_ms(1);
    let form = [("request", later.request()), ("provider", "company".to_owned())];
    let form = form.each_ref().map(|(name, value)| (*name, value.as_str()));
    let expired = world.post("login", &later.cookie, &form).await;
    assert!(
        expired.status == StatusCode::BAD_REQUEST && expired.text.contains("has expired"),
        "{}",
        expired.text
    );
}

#[tokio::test]
async fn whoever_does_not_agree_is_sent_back_without_a_code() {
    let world = World::new();
    let page = world.authorize(&world.client("v").await, &[]).await;
    let end = world.post("login", &page.cookie, &[("request", &page.request()), ("provider", "")]).await;
    assert!(end.to.starts_with(BACK), "{}", end.text);
    assert_eq!((end.parameter("error"), end.parameter("code")), ("access_denied".to_owned(), String::new()));
}

#[tokio::test]
async fn clients_learn_what_is_wrong() {
    let world = World::new();
    let client = world.client("v").await;
    for (changed, error) in [
        ([("response_type", "token")], "unsupported_response_type"),
        ([("code_challenge_method", "plain")], "invalid_request"),
        ([("resource", "https://other.example.com/mcp")], "invalid_target"),
    ] {
        assert_eq!(world.authorize(&client, &changed).await.parameter("error"), error);
    }
    for good in [format!("{ISSUER}/mcp"), format!("{ISSUER}/mcp/")] {
        assert_eq!(world.authorize(&client, &[("resource", &good)]).await.status, StatusCode::OK);
    }
    let metadata = format!("{SITE}/.well-known/oauth-authorization-server/t/system");
    let metadata = world.get(&metadata, "").await.json();
    assert_eq!(
        (&metadata["issuer"], &metadata["token_endpoint"]),
        (&ISSUER.into(), &format!("{ISSUER}/token").into())
    );
    let nowhere = world.get(&format!("{SITE}/.well-known/oauth-authorization-server/t/other"), "").await;
    assert_eq!(nowhere.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn registrations_are_bounded() {
    const BYTES_MAX: usize = 1_500;
    let world = World::new();
    for (bytes, status) in [(BYTES_MAX, StatusCode::CREATED), (BYTES_MAX + 1, StatusCode::BAD_REQUEST)] {
        let start = "https://app.example/";
        let redirect = format!("{start}{}", "x".repeat(bytes - start.len()));
        let answer = world.register(&[&redirect]).await;
        assert_eq!(answer.status, status, "{bytes}");
    }
    let unsafe_one = world.register(&["http://app.example/callback"]).await;
    assert_eq!(unsafe_one.json()["error"], "invalid_redirect_uri");
    let both = world.register(&["http://app.example/callback", BACK]).await;
    assert_eq!(both.json()["redirect_uris"], serde_json::json!([BACK]));
}

#[tokio::test]
async fn provider_vouches_for_a_person_once() {
    let world = World::new();
    let company = "http://127.0.0.1:7199/people";
    let asked =
        format!("{company}/login?client_id=editor&redirect_uri=http://127.0.0.1:1/&state=s&person=Ann");
    let id_token = world.get(&asked, "").await.parameter("code");
    let vouch = async |audience: &str| {
        let form = [
            ("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange"),
            ("subject_token", &id_token),
            ("client_id", "editor"),
            ("audience", audience),
            ("resource", &format!("{ISSUER}/mcp")),
        ];
        let response = world.post_to(&format!("{company}/token"), "", &form).await.json();
        response["access_token"].as_str().unwrap().to_owned()
    };
    let log_in = async |assertion: &str, client: &str| {
        let kind = "urn:ietf:params:oauth:grant-type:jwt-bearer";
        world
            .post("token", "", &[("grant_type", kind), ("assertion", assertion), ("client_id", client)])
            .await
    };
    let good = vouch(ISSUER).await;
    for (assertion, client, why) in [
        (vouch("https://other.example").await, "editor", "audience"),
        (good.clone(), "other", "another client"),
        (id_token.clone(), "editor", "takes no tokens"),
    ] {
        let refused = log_in(&assertion, client).await;
        assert!(refused.status == StatusCode::BAD_REQUEST && refused.text.contains(why), "{}", refused.text);
    }
    let given = log_in(&good, "editor").await;
    assert_eq!(given.json()["expires_in"], 900, "{}", given.text);
    assert_eq!(given.json()["refresh_token"], serde_json::Value::Null);
    let again = log_in(&good, "editor").await;
    assert!(again.text.contains("exists already"), "{}", again.text);
    assert_eq!(log_in(&vouch(ISSUER).await, "editor").await.status, StatusCode::OK);

    let unused = vouch(ISSUER).await;
    // The company signs by the host's clock, which has moved on.
    world.pass_ms(120_000);
    for enabled in [false, true] {
        world.cluster.put(Principal { enabled, ..world.person() });
    }
    let ended = log_in(&unused, "editor").await;
    assert!(ended.text.contains("before the user's sessions were ended"), "{}", ended.text);
}

#[tokio::test(start_paused = true)]
async fn body_that_never_comes_is_not_awaited_forever() {
    let late = World::new().post_nothing("token").await;
    assert!(late.text.contains("did not arrive in time"), "{}", late.text);
}
