//! Known attacks on logins. Source: RFC 9700.

use http::StatusCode;

use crate::world::{BACK, Client, World};

#[tokio::test]
async fn stolen_code_is_worthless_to_others() {
    let world = World::new();
    let (client, other) = (world.client("one verifier").await, world.client("another verifier").await);
    let code = world.code(&client).await;
    let thief = Client { id: client.id.clone(), ..other.clone() };
    for (who, why) in [(&thief, "code_verifier"), (&other, "code_verifier")] {
        let refused = world.exchange(who, &code).await;
        assert!(refused.status == StatusCode::BAD_REQUEST && refused.text.contains(why), "{}", refused.text);
    }
    let same_verifier = Client { verifier: client.verifier, ..other };
    assert!(world.exchange(&same_verifier, &code).await.text.contains("another client"));
    assert_eq!(world.exchange(&client, &code).await.status, StatusCode::OK);
}

#[tokio::test]
async fn login_ends_in_the_browser_in_which_it_began() {
    let world = World::new();
    let client = world.client("v").await;
    let (page, other) = (world.authorize(&client, &[]).await, world.authorize(&client, &[]).await);
    let back = world.be_ann(&page).await;
    for cookie in ["", other.cookie.as_str()] {
        let refused = world.get(&back, cookie).await;
        assert!(refused.status == StatusCode::BAD_REQUEST && refused.to.is_empty(), "{}", refused.text);
    }
    // The provider's code belongs to the request that it was given for.
    let (code, state) = back.split_once("&state=").unwrap();
    assert_ne!(state, other.request());
    let injected = world.get(&format!("{code}&state={}", other.request()), &other.cookie).await;
    assert!(injected.status == StatusCode::FORBIDDEN && injected.to.is_empty(), "{}", injected.text);
    assert!(world.get(&back, &page.cookie).await.to.contains("code="));
}

#[tokio::test]
async fn answer_of_another_provider_is_not_taken() {
    let world = World::new();
    let page = world.authorize(&world.client("v").await, &[]).await;
    let back = world.be_ann(&page).await;
    let mixed = world.get(&format!("{back}&iss=https://evil.example"), &page.cookie).await;
    assert!(
        mixed.status == StatusCode::FORBIDDEN && mixed.text.contains("a different identity provider"),
        "{}",
        mixed.text
    );
    let unknown = world.get(&back.replace("/login/company", "/login/other"), &page.cookie).await;
    assert_eq!(unknown.status, StatusCode::FORBIDDEN);
}

#[tokio::test]
async fn nobody_is_sent_to_an_address_that_no_client_registered() {
    let world = World::new();
    let client = world.client("v").await;
    for evil in ["https://evil.example/", "http://127.0.0.1:4711/other", "//evil.example"] {
        let refused = world.authorize(&client, &[("redirect_uri", evil), ("response_type", "token")]).await;
        assert!(
            refused.status == StatusCode::BAD_REQUEST && refused.to.is_empty(),
            "{evil}: {}",
            refused.text
        );
    }
    let forged = Client { id: format!("{}A", client.id), ..client.clone() };
    assert_eq!(world.authorize(&forged, &[]).await.status, StatusCode::BAD_REQUEST);
    // A parameter that is named twice counts for neither.
    let twice =
        world.authorize(&client, &[("redirect_uri", BACK), ("redirect_uri", "https://evil.example/")]).await;
    assert!(!twice.to.contains("evil"), "{}", twice.to);
}

#[tokio::test]
async fn names_of_clients_are_text() {
    let world = World::new();
    let wanted = r#"{"client_name": "<script>x</script>", "redirect_uris": ["https://app.example/\"><b>"]}"#;
    let answer = world.register_text(wanted).await;
    let id = answer.json()["client_id"].as_str().unwrap().to_owned();
    let page = world
        .authorize(&Client { id, verifier: "v" }, &[("redirect_uri", "https://app.example/\"><b>")])
        .await;
    assert!(
        page.status == StatusCode::OK && !page.text.contains("<script") && !page.text.contains("<b>"),
        "{}",
        page.text
    );
}

#[tokio::test]
async fn login_ends_when_the_provider_answers_for_somebody_else() {
    let world = World::new();
    let client = world.client("v").await;
    let mut refresh =
        world.exchange(&client, &world.code(&client).await).await.json()["refresh_token"].clone();
    let renew = async |refresh: &serde_json::Value| {
        let refresh = refresh.as_str().unwrap();
        let form = [("grant_type", "refresh_token"), ("refresh_token", refresh), ("client_id", &client.id)];
        world.post("token", "", &form).await
    };
    let renewed = renew(&refresh).await;
    assert_eq!(renewed.status, StatusCode::OK, "{}", renewed.text);
    refresh = renewed.json()["refresh_token"].clone();
    world.take_all_for_bob().await;
    for _ in 0..2 {
        assert!(renew(&refresh).await.text.contains("the login has ended"));
    }
}

#[tokio::test]
async fn providers_next_token_is_kept_when_its_user_information_fails() {
    let world = World::new();
    let client = world.client("v").await;
    let mut given = world.exchange(&client, &world.code(&client).await).await;
    let answer = r#"{"access_token":"unknown","token_type":"Bearer","refresh_token":"rotated"}"#.to_owned();
    *world.outside.lock() = crate::world::Outside { answer, requests: Vec::new(), renews: true };
    for _ in 0..2 {
        let refresh = given.json()["refresh_token"].as_str().unwrap().to_owned();
        let form = [("grant_type", "refresh_token"), ("refresh_token", &refresh), ("client_id", &client.id)];
        given = world.post("token", "", &form).await;
        assert_eq!(given.status, StatusCode::OK, "{}", given.text);
    }
    let requests = world.outside.lock().requests.clone();
    assert!(requests[1].contains("refresh_token=rotated"), "{requests:?}");
}

#[tokio::test]
async fn wrong_request_sends_nobody_to_a_site_that_a_stranger_registered() {
    let (world, evil) = (World::new(), "https://evil.example/");
    let id = world.register(&[evil]).await.json()["client_id"].as_str().unwrap().to_owned();
    let wrong = [("redirect_uri", evil), ("response_type", "token")];
    let page = world.authorize(&Client { id, verifier: "v" }, &wrong).await;
    assert!(page.to.is_empty() && page.text.contains("unsupported_response_type"), "{}", page.to);
}
