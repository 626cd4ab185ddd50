//! Clients that a document describes, floods of others, and how long their tokens last.

use http::StatusCode;
use only1mcp_domain::model::LoginPolicy;
use only1mcp_login::LoginPort as _;
use serde_json::json;

use crate::browser::policy;
use crate::world::{Client, World};

fn document(id: &str) -> String {
    json!({"client_id": id, "client_name": "Described", "redirect_uris": ["http://127.0.0.1/back"]})
        .to_string()
}

fn client(id: &str) -> Client {
    Client { id: id.to_owned(), verifier: "v" }
}

#[tokio::test]
async fn document_describes_a_client() {
    const ID: &str = "https://editor.example/client.json";
    let (world, editor) = (World::new(), client(ID));
    let answer = |text: String| world.outside.lock().answer = text;
    for (text, why) in
        [(document("https://other.example/c"), "not its own"), (format!("{:5121}", document(ID)), "5 KiB")]
    {
        answer(text);
        assert!(world.authorize(&editor, &[]).await.text.contains(why), "{why}");
    }
    answer(format!("{:5120}", document(ID)));
    assert!(world.authorize(&editor, &[]).await.text.contains("comes from editor.example"));
    assert_eq!(world.exchange(&editor, &world.code(&editor).await).await.status, StatusCode::OK);
    let elsewhere = world.authorize(&editor, &[("redirect_uri", "https://evil.example/")]).await;
    assert_eq!(elsewhere.status, StatusCode::BAD_REQUEST);
    for id in [
        "http://editor.example/c",
        "https://127.0.0.1/c",
        "https://editor.example/",
        "https://a@editor.example/c",
        "https://editor.example/a/../c",
    ] {
        assert_eq!(world.authorize(&client(id), &[]).await.status, StatusCode::BAD_REQUEST, "{id}");
    }
    let pinned = "https://pinned.example/client.json";
    world
        .cluster
        .put(LoginPolicy { client_documents: [(pinned.to_owned(), document(pinned))].into(), ..policy() });
    assert_eq!(world.authorize(&client(pinned), &[]).await.status, StatusCode::OK);
    assert_eq!(world.outside.lock().requests.len(), 3, "the rest is remembered, pinned or never asked for");
}

#[tokio::test]
async fn flood_of_clients_writes_nothing() {
    let world = World::new();
    let before = world.cluster.state().0.last_applied;
    for _ in 0..200 {
        assert_eq!(world.authorize(&world.client("v").await, &[]).await.status, StatusCode::OK);
    }
    assert_eq!(world.cluster.state().0.last_applied, before);
}

#[tokio::test]
async fn policy_says_how_long_tokens_last_and_either_token_ends_the_login() {
    let world = World::new();
    world.cluster.put(LoginPolicy { access_token_ms: 60_000, refresh_token_ms: 120_000, ..policy() });
    let client = world.client("v").await;
    for (waited_ms, given_back, goes_on) in
        [(119_999, "", true), (120_000, "", false), (0, "access_token", false), (0, "refresh_token", false)]
    {
        let given = world.exchange(&client, &world.code(&client).await).await.json();
        assert_eq!(given["expires_in"], 60);
        world.post("revoke", "", &[("token", given[given_back].as_str().unwrap_or_default())]).await;
        world.pass_ms(waited_ms);
        let form = [
            ("grant_type", "refresh_token"),
            ("refresh_token", given["refresh_token"].as_str().unwrap()),
            ("client_id", &client.id),
        ];
        assert_eq!(
            world.post("token", "", &form).await.status.is_success(),
            goes_on,
            "{waited_ms} {given_back}"
        );
    }
}
