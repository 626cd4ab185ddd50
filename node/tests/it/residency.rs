//! A tenant whose data stays in one region, on two real nodes in that region and one outside of it.

use std::sync::Arc;

use parking_lot::Mutex;
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::cluster::{Cluster, eventually, run};
use crate::mcp::Client;

const SECRET: &str = "Bearer of-eu-alone";
const NAME: &str = "Edeltraud Resident";

/// Starts a proxy to the demo server. Returns its URL and all bytes that clients send.
async fn upstream(demo: usize) -> (String, Arc<Mutex<Vec<u8>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/mcp", listener.local_addr().unwrap());
    let received = Arc::new(Mutex::new(Vec::new()));
    let heard = received.clone();
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect(("127.0.0.1", u16::try_from(demo).unwrap())).await.unwrap();
            let ((mut near_in, mut near_out), (mut far_in, mut far_out)) =
                (near.into_split(), far.into_split());
            tokio::spawn(async move { tokio::io::copy(&mut far_in, &mut near_out).await });
            let heard = heard.clone();
            tokio::spawn(async move {
                let mut piece = vec![0; 4_096];
                while let Ok(count @ 1..) = near_in.read(&mut piece).await {
                    heard.lock().extend_from_slice(&piece[..count]);
                    far_out.write_all(&piece[..count]).await.unwrap();
                }
            });
        }
    });
    (url, received)
}

/// Restarts nodes 1 and 2 in `eu` and node 3 in `us`. All have the file with the tenants' keys, as if it had been copied
/// to the wrong region by mistake. Returns the cluster, the file and its current key.
pub async fn regions(mut cluster: Cluster) -> (Cluster, String, String) {
    cluster.keep_demo();
    let file = cluster.path("keys/tenants.json").to_str().unwrap().to_owned();
    let (made, output) = run(&["keys", "init", "--file", &file]).await;
    assert!(made, "{output}");
    for node in 1..=3 {
        cluster.signal(node, "TERM");
    }
    for node in 1..=3 {
        cluster.wait_ended(node).await;
        let config = cluster.path(&format!("node-{node}.yaml"));
        let text = std::fs::read_to_string(&config).unwrap();
        let mut yaml: serde_norway::Value = serde_norway::from_str(&text).unwrap();
        yaml["region"] = if node == 3 { "us" } else { "eu" }.into();
        yaml["keys"]["tenants"] = file.clone().into();
        std::fs::write(&config, serde_norway::to_string(&yaml).unwrap()).unwrap();
        cluster.spawn(node);
    }
    for node in 1..=3 {
        cluster.wait_ready(node).await;
    }
    let key = current_key(&file);
    (cluster, file, key)
}

/// The id of a key file's current key.
fn current_key(file: &str) -> String {
    let content: Value = serde_json::from_str(&std::fs::read_to_string(file).unwrap()).unwrap();
    content["current"].as_str().unwrap().to_owned()
}

async fn echo(cluster: &Cluster, node: usize, key: &str) {
    eventually("the node has the tenant's key", async || {
        !is_refused(cluster, node, key, "tenant_key_locked").await
    })
    .await;
    let mut client = cluster.client(node, key).await;
    let answer = client.call("own__echo", json!({"text": "within eu"})).await;
    assert_eq!(answer.text(), Some("within eu"), "node {node}: {answer:?}");
    assert!(answer.receipt().is_some());
}

/// Whether a new session is refused for this reason.
async fn is_refused(cluster: &Cluster, node: usize, key: &str, reason: &str) -> bool {
    Client::new(&cluster.mcp_url(node), key).initialize().await.text().contains(reason)
}

/// The statuses of the sealed parts of a person's events, as a node shows them.
async fn statuses(cluster: &Cluster, node: usize) -> Vec<String> {
    let query = ["audit", "query", "--principal", "edel", "--tenant", "resident"];
    let events = cluster.ctl(node, &query).await;
    let parts = events.as_array().unwrap().iter().filter_map(|event| event["personal"].as_array());
    parts.flatten().map(|part| part["status"].as_str().unwrap().to_owned()).collect()
}

async fn exposing_uri_stays_in_the_region(cluster: &Cluster, key: &str) {
    let label = "flow label put files --tools own__file:* --labels private --tenant resident --wait";
    cluster.ctl(1, &label.split(' ').collect::<Vec<_>>()).await;
    cluster.client(1, key).await.request("resources/read", json!({"uri": "own+file:///diary"})).await;
    for (node, shown) in [(2, "own__file:///diary"), (3, "[sealed]")] {
        eventually(shown, async || {
            cluster.ctl(node, &["flow", "list", "--tenant", "resident"]).await.to_string().contains(shown)
        })
        .await;
    }
}

async fn free_text_stays_in_the_region(cluster: &Cluster) {
    let hold = ["subject", "hold", "edel", "--tenant", "resident", "--reason", "case of Edel"];
    let output = cluster.try_ctl(3, &cluster.root_key(), &hold).await.unwrap_err();
    assert!(output.contains("WRONG_REGION"), "{output}");
    cluster.ctl(1, &hold).await;
    for (node, is_inside) in [(2, true), (3, false)] {
        let events = cluster.ctl(node, &["audit", "query", "--tenant", "resident"]).await.to_string();
        let found =
            ["case of Edel", r#""client","only1mcp-it""#, "[sealed:eu]"].map(|text| events.contains(text));
        assert_eq!(found, [is_inside, is_inside, !is_inside], "{events}");
    }
    cluster.ctl(3, &["subject", "release", "edel", "--tenant", "resident"]).await;

    // The longest label, whose ciphertext is longer than the bound.
    let label = "x".repeat(only1mcp_domain::limits::LABEL_BYTES_MAX);
    let create =
        ["key", "create", "--principal", "edel", "--tenant", "resident", "--wait", "--label", &label];
    let output = cluster.try_ctl(3, &cluster.root_key(), &create).await.unwrap_err();
    assert!(output.contains("WRONG_REGION"), "{output}");
    cluster.ctl(1, &create).await;
    for (node, is_inside) in [(2, true), (3, false)] {
        let keys = cluster.ctl(node, &["key", "list", "--tenant", "resident"]).await.to_string();
        assert_eq!([keys.contains(&label), keys.contains("[sealed:eu]")], [is_inside, !is_inside], "{keys}");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_resident_data_is_read_only_in_its_region() {
    let (mut cluster, file, key) = regions(Cluster::start(119).await).await;
    let tenant = ["tenant", "create", "resident", "--data-region", "eu"];
    let with_key = [&tenant[..], &["--encryption-key", &key]].concat();
    let output = cluster.try_ctl(3, &cluster.root_key(), &with_key).await.unwrap_err();
    assert!(output.contains("WRONG_REGION") && output.contains("eu"), "{output}");
    let output = cluster.try_ctl(1, &cluster.root_key(), &tenant).await.unwrap_err();
    assert!(output.contains("encryption_key_id"), "{output}");
    let unknown = [&tenant[..], &["--encryption-key", "nobody-has-it"]].concat();
    let output = cluster.try_ctl(1, &cluster.root_key(), &unknown).await.unwrap_err();
    assert!(output.contains("TENANT_KEY"), "{output}");
    cluster.ctl(1, &with_key).await;

    let of = ["--tenant", "resident"];
    let person = ["principal", "create", "edel", "--display-name", NAME, "--attribute", "team=search"];
    let person = [&person[..], &of].concat();
    let output = cluster.try_ctl(3, &cluster.root_key(), &person).await.unwrap_err();
    assert!(output.contains("WRONG_REGION"), "{output}");
    cluster.ctl(2, &person).await;
    let (url, heard) = upstream(cluster.http_port(0)).await;
    let header = format!("authorization={SECRET}");
    let add = ["upstream", "add", "own", "--url", &url, "--header", &header, "--tenant", "resident"];
    cluster.ctl(1, &add).await;
    let grant = ["grant", "create", "--principal", "edel", "--role", "developer", "--wait"];
    cluster.ctl(1, &[&grant[..], &of].concat()).await;
    let made = cluster.ctl(1, &[&["key", "create", "--principal", "edel", "--wait"][..], &of].concat()).await;
    let edel = made["key"].as_str().or(made["secret"].as_str()).unwrap().to_owned();

    echo(&cluster, 1, &edel).await;
    echo(&cluster, 2, &edel).await;
    let heard = String::from_utf8_lossy(&heard.lock()).into_owned();
    assert!(heard.contains(SECRET), "the upstream must get its secret");
    assert!(is_refused(&cluster, 3, &edel, "wrong_region").await);

    let show = [&["principal", "show", "edel"][..], &of].concat();
    for node in [1, 2] {
        let shown = cluster.ctl(node, &show).await;
        assert_eq!((&shown["display_name"], &shown["attributes"]["team"]), (&json!(NAME), &json!("search")));
        assert!(statuses(&cluster, node).await.iter().all(|status| status == "open"));
    }
    let shown = cluster.ctl(3, &show).await;
    assert_eq!((&shown["display_name"], &shown["attributes"]), (&json!("sealed:eu"), &json!({})), "{shown}");
    let there = statuses(&cluster, 3).await;
    assert!(!there.is_empty() && there.iter().all(|status| status == "sealed:eu"), "{there:?}");

    Box::pin(free_text_stays_in_the_region(&cluster)).await;
    Box::pin(exposing_uri_stays_in_the_region(&cluster, &edel)).await;

    let rules = cluster.path("recording.json");
    std::fs::write(&rules, json!({"recording_rules": [{"id": "all", "tools": "*"}]}).to_string()).unwrap();
    cluster.ctl(1, &["apply", "--wait", "-f", rules.to_str().unwrap(), "--tenant", "resident"]).await;
    let recorded = cluster.client(1, &edel).await.call_until_sealed("own__echo", json!({"text": "x"})).await;
    let call = recorded.receipt().unwrap().call;
    for (node, status) in [(2, "recorded"), (3, "sealed")] {
        let shown = cluster.ctl(node, &["recording", "show", &call, "--tenant", "resident"]).await;
        assert_eq!(shown["arguments"]["status"], status, "{shown}");
    }

    // A tenant that comes in one file with its first records.
    let records = json!({
        "tenants": [{"id": "at-once", "data_region": "eu", "encryption_key_id": key}],
        "principals": [{"tenant": "at-once", "id": "edel", "display_name": NAME}],
    });
    let at_once = cluster.path("at-once.json");
    std::fs::write(&at_once, records.to_string()).unwrap();
    cluster.ctl(1, &["apply", "--wait", "-f", at_once.to_str().unwrap()]).await;
    for (node, name) in [(1, NAME), (3, "sealed:eu")] {
        let shown = cluster.ctl(node, &["principal", "show", "edel", "--tenant", "at-once"]).await;
        assert_eq!(shown["display_name"], name);
    }

    // A leader outside of the region rewraps the persons' keys for the next generation without reading them.
    if cluster.leader().await != 3 {
        cluster.ctl(1, &["cluster", "transfer", "3"]).await;
    }
    cluster.ctl(3, &["erasure", "renew"]).await;
    eventually("the next generation is the only one", async || {
        let status = cluster.ctl(1, &["erasure", "status"]).await;
        status["held"].as_array().unwrap().iter().all(|held| held["oldest"] == 2)
    })
    .await;
    cluster.end(2).await;
    cluster.restart(2).await;
    eventually("node 2 has the tenant's key again", async || {
        cluster.ctl(2, &show).await["display_name"] == NAME
    })
    .await;

    // The key that wraps the tenant's key cannot be removed until another one wraps it.
    let config = cluster.path("node-1.yaml").to_str().unwrap().to_owned();
    let (added, output) = run(&["keys", "add", "--file", &file]).await;
    assert!(added, "{output}");
    let remove = ["keys", "remove", "--file", &file, "--key", &key, "--config", &config];
    let (removed, output) = run(&remove).await;
    assert!(!removed && output.contains("KEY_IN_USE") && output.contains("resident"), "{output}");
    let next = current_key(&file);
    for tenant in ["resident", "at-once"] {
        cluster.ctl(1, &["tenant", "update", tenant, "--encryption-key", &next]).await;
    }
    let (removed, output) = run(&remove).await;
    assert!(removed, "{output}");

    // A node that starts without the tenant's key file serves the other tenants, and this one when the file is back.
    cluster.end(2).await;
    let away = format!("{file}.away");
    std::fs::rename(&file, &away).unwrap();
    cluster.restart(2).await;
    assert!(is_refused(&cluster, 2, &edel, "tenant_key_locked").await);
    cluster.client(2, &cluster.key("developer")).await;
    echo(&cluster, 1, &edel).await;
    std::fs::rename(&away, &file).unwrap();
    eventually("node 2 opens the tenant's key", async || {
        !is_refused(&cluster, 2, &edel, "tenant_key_locked").await
    })
    .await;
    echo(&cluster, 2, &edel).await;
}
