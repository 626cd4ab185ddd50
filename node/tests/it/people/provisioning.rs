//! The SAML provider reports by SCIM who joins, moves and leaves, in the forms of Entra ID and Okta.

use hyper::Method;
use serde_json::{Value, json};

use super::company::be;
use super::office::{Office, has};
use crate::cluster::Cluster;
use crate::http;
use crate::peers::succeed;

pub async fn people_come_and_go(office: &mut Office, mut provider: Value) {
    provider["scim_principal"] = "directory".into();
    office.add_provider(provider.clone()).await.unwrap();
    let base = format!("{}/t/acme/scim/sso", office.address);
    let key = office.ctl("key create --principal directory --wait").await["key"].as_str().unwrap().to_owned();
    for (key, status) in
        [(None, 401), (Some(office.cluster.key("admin")), 403), (Some(office.cluster.root_key()), 403)]
    {
        assert_eq!(http::get(&format!("{base}/Users"), key.as_deref()).await.unwrap().status, status);
    }
    let bearer = format!("Bearer {key}");
    let send = async |method, path: &str, body: Value| {
        let answer =
            http::send(method, &format!("{base}/{path}"), &[("authorization", &bearer)], body.to_string())
                .await
                .unwrap();
        assert!(answer.status < 300, "{path}: {}", answer.text());
        if answer.status == 204 { String::new() } else { answer.json()["id"].as_str().unwrap().to_owned() }
    };
    let patch = |operation| json!({"schemas": ["urn:ietf:params:scim:api:messages:2.0:PatchOp"], "Operations": [operation]});
    let dora =
        send(Method::POST, "Users", json!({"userName": "Dora@acme.example", "title": "Cartographer"})).await;
    let group =
        send(Method::POST, "Groups", json!({"displayName": "engineering", "members": [{"value": dora}]}))
            .await;
    // Until the provider is trusted for the mail domain, an address makes nobody her.
    office.connect("sso").await;
    has(be(office, "dora").await, &["was not provisioned by SCIM"]);
    provider["mail_domains"] = json!(["acme.example"]);
    office.add_provider(provider).await.unwrap();
    office.connect("sso").await;
    be(office, "dora").await;
    let token = office.finish().await["access_token"].clone();
    let own = office.ctl(&format!("key create --principal {dora} --wait")).await["key"].clone();
    assert!(!office.ctl("get scim_users").await.to_string().contains("Cartographer"));

    // INVARIANT: P4
    send(
        Method::PATCH,
        &format!("Groups/{group}"),
        patch(json!({"op": "Remove", "path": "members", "value": [{"value": dora}]})),
    )
    .await;
    office.gets(&token, "no_permission").await;
    let mut client = office.client(3, &token);
    client.initialize().await;
    let stream = client.listen().await;
    send(
        Method::PATCH,
        &format!("Users/{dora}"),
        patch(json!({"op": "Replace", "path": "active", "value": "False"})),
    )
    .await;
    stream.until_closed().await;
    send(Method::PATCH, &format!("Users/{dora}"), patch(json!({"op": "replace", "value": {"active": true}})))
        .await;
    office.gets(&token, "401").await;
    office.gets(&own, "401").await;

    // Carol logged in before the provider provisioned her, Finn never. Neither is taken for somebody new after leaving.
    for name in ["carol", "finn"] {
        let id = send(Method::POST, "Users", json!({"userName": name})).await;
        send(Method::DELETE, &format!("Users/{id}"), json!({})).await;
        office.connect("sso").await;
        has(be(office, name).await, &["has disabled your access"]);
    }
    // The next holder of her account name logs in as a new principal.
    let newcomer = send(Method::POST, "Users", json!({"userName": "carol"})).await;
    office.connect("sso").await;
    be(office, "carol").await;
    assert!(office.ctl("get links").await.to_string().contains(&newcomer));
}

/// By itself, because its several hundred requests take a while.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_scim_checker_finds_nothing_wrong() {
    let cluster = Cluster::start(106).await;
    let (address, file) = (cluster.http_url(cluster.leader().await), cluster.path("records.json"));
    let records = json!({
        "principals": [{"id": "directory", "kind": "service"}],
        "providers": [{"id": "own", "type": "password", "address": address, "scim_principal": "directory"}],
    });
    std::fs::write(&file, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "-f", file.to_str().unwrap(), "--tenant", "acme"]).await;
    let key =
        cluster.ctl(1, &["key", "create", "--principal", "directory", "--tenant", "acme", "--wait"]).await;
    let header = format!("Authorization: Bearer {}", key["key"].as_str().unwrap());
    let output =
        succeed("scim2", &["--url", &format!("{address}/t/acme/scim/own"), "--header", &header, "test"])
            .await;
    assert!(output.matches("SUCCESS").count() > 200, "{output}");
}
