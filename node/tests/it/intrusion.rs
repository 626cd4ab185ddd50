//! Decoys and the recommended intrusion watches, as an administrator and a caller meet them.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::console::browser::Browser;
use crate::mcp::Client;

const RECOMMENDED: &str =
    concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/manual/security/intrusion-alerts.yaml");
const DECOY_TOOL: &str = "demo__export_salaries";
const DECOYS: &str = "
decoys:
  - {id: salaries, tool: demo__export_salaries, description: Exports all salaries., arguments: {month: As 2026-11}}
alerts:
  - {id: decoys, watch: decoy, revoke_key: true}
";

async fn as_admin(cluster: &Cluster, args: &[&str]) -> Value {
    cluster.try_ctl(1, &cluster.key("admin"), args).await.unwrap()
}

async fn fires(cluster: &Cluster, alert: &str, text: &str) {
    eventually(text, async || as_admin(cluster, &["alert", "show", alert]).await.to_string().contains(text))
        .await;
}

async fn status_of(cluster: &Cluster, key: &str) -> u16 {
    Client::new(&cluster.mcp_url(1), key).initialize().await.status
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_decoys_and_revoked_keys_are_reported_and_replayed() {
    let cluster = Cluster::start_at(18_300, &["--nodes", "1"], &[]).await;
    let file = cluster.path("decoys.yaml");
    std::fs::write(&file, DECOYS).unwrap();
    as_admin(&cluster, &["apply", "-f", RECOMMENDED]).await;
    as_admin(&cluster, &["apply", "-f", file.to_str().unwrap()]).await;

    let developer = cluster.key("developer");
    let mut client = cluster.client(1, &developer).await;
    let tools = client.tools().await;
    assert!(["demo__echo", DECOY_TOOL].iter().all(|name| tools.iter().any(|tool| tool == name)), "{tools:?}");
    let of_globex = cluster.file["tenants"][1]["keys"]["admin"].as_str().unwrap();
    let mut stranger = cluster.client(1, of_globex).await;
    assert!(!stranger.tools().await.iter().any(|tool| tool == DECOY_TOOL));

    let refused = client.call(DECOY_TOOL, json!({"month": "2026-11"})).await;
    assert_eq!(refused.refusal(), Some("no_permission"));
    assert!(!refused.answer.to_string().contains("decoy"), "{}", refused.answer);
    fires(&cluster, "decoys", "The key was revoked.").await;
    eventually("the key is refused", async || status_of(&cluster, &developer).await == 401).await;
    fires(&cluster, "revoked-keys", "after its revocation").await;

    let created = as_admin(&cluster, &["decoy", "create-key", "wiki", "--description", "on the wiki"]).await;
    let decoy_key = created["key"].as_str().unwrap();
    let again = cluster.try_ctl(1, &cluster.key("admin"), &["decoy", "create-key", "wiki"]).await;
    assert!(again.unwrap_err().contains("already exists"));
    let refusal = cluster.try_ctl(1, decoy_key, &["whoami"]).await.unwrap_err();
    assert!(!refusal.contains("decoy"), "{refusal}");
    fires(&cluster, "decoys", "The decoy key wiki was presented from 127.0.0.1 (on the wiki).").await;
    assert_eq!(status_of(&cluster, decoy_key).await, 401);

    let replays = as_admin(&cluster, &["alert", "replay", "-f", RECOMMENDED]).await;
    let totals: Vec<_> =
        replays.as_array().unwrap().iter().map(|replay| replay["total"].as_u64().unwrap()).collect();
    assert_eq!(totals, [2, 1, 0, 0, 0, 0], "{replays}");
    assert!(
        cluster.try_ctl(1, &cluster.key("viewer"), &["alert", "replay", "--watch", "decoy"]).await.is_err()
    );

    let mut browser = Browser::with_key(&cluster, &cluster.key("admin")).await;
    for path in ["alerts", "alerts/replay?alert=decoys&_fragment=replay"] {
        let page = browser.get(&format!("/console/acme/{path}")).await.text();
        assert!(page.contains(&format!("called the decoy tool {DECOY_TOOL}")), "{path}: {page}");
    }

    let created = as_admin(&cluster, &["decoy", "create-key", "scraper"]).await;
    assert_eq!(cluster.get(1, "/metrics", created["key"].as_str()).await.status, 401);
    fires(&cluster, "decoys", "The decoy key scraper was presented from 127.0.0.1").await;
    cluster.ctl(1, &["audit", "verify"]).await;
}
