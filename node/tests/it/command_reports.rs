//! What commands report is true and complete. Steps of a shared cluster.

use crate::cluster::{Cluster, eventually};
use crate::mail_addresses::{create_caller, in_acme};

pub async fn leaked_key_is_revoked_without_repeating_it(cluster: &Cluster) {
    let [_, key_id, key] = create_caller(cluster, "careless@example.com").await;
    let output = cluster.ctl_text(&format!("key revoke {key} --tenant acme --wait")).await;
    let secret = key.rsplit_once(&key_id).unwrap().1;
    assert!(output.contains(&format!("key {key_id} is revoked")) && !output.contains(secret), "{output}");
    assert!(cluster.try_ctl(2, &key, &["whoami"]).await.is_err());
}

pub async fn last_administrator_key_is_kept(cluster: &Cluster) {
    let root = cluster.root_key();
    let refused = cluster.try_ctl(1, &root, &["key", "revoke", &root]).await.unwrap_err();
    assert!(refused.contains("LAST_ADMINISTRATOR") && !refused.contains(&root), "{refused}");
    cluster.ctl(1, &["whoami"]).await;
}

pub async fn new_tenant_output_lists_its_quotas_and_own_tools(cluster: &Cluster) {
    let output = cluster.ctl_text("tenant create initech").await;
    assert!(!output.contains("its quotas"), "{output}");
    let output = cluster.ctl_text("tenant update initech --tier starter").await;
    assert!(output.contains("its quotas: ") && output.contains("max_users="), "{output}");
    let demo = cluster.ctl(1, &["upstream", "show", "demo"]).await;
    for line in [
        format!("upstream add own --url {}", demo["target"].as_str().unwrap()),
        "principal create ann".to_owned(),
        "grant create --principal ann --role developer --wait".to_owned(),
    ] {
        cluster.ctl_text(&format!("{line} --tenant initech")).await;
    }
    let tools = cluster.ctl_text("decide what-can --principal ann --tenant initech").await;
    assert!(tools.contains("own__echo"), "{tools}");
}

pub async fn untouched_trail_has_no_missing_signatures(cluster: &Cluster) {
    let export = cluster.path("untouched.jsonl").display().to_string();
    cluster.ctl(1, &["audit", "export", "--all-tenants", "--file", &export]).await;
    let keys = cluster.path("signers.json").display().to_string();
    cluster.ctl(1, &["audit", "keys", "--file", &keys]).await;
    let (valid, output) =
        cluster.run(&["audit", "verify", "--file", &export, "--keys", &keys, "--json"]).await;
    let report: serde_json::Value = serde_json::from_str(&output).unwrap();
    assert!(valid && report["missing_signatures"] == 0, "{output}");
    assert!(report["signed_events"].as_u64() > Some(0), "{output}");
}

/// The followers are paused, so the write is in the leader's log and cannot be committed in time.
pub async fn write_without_an_answer_can_be_repeated_safely(cluster: &Cluster) {
    let leader = cluster.leader().await;
    let signal = |name| (1..=3).filter(|node| *node != leader).for_each(|node| cluster.signal(node, name));
    let args = ["principal", "create", "late", "--tenant", "acme", "--timeout", "300ms"];
    signal("STOP");
    let outcome = cluster.try_ctl(leader, &cluster.root_key(), &args).await;
    signal("CONT");
    let message = outcome.unwrap_err();
    assert!(!message.contains("Timeout expired (Cancelled)"), "{message}");
    let is_id = |word: &&str| word.len() == 32 && word.bytes().all(|byte| byte.is_ascii_hexdigit());
    let id = message.split(|letter: char| !letter.is_ascii_alphanumeric()).find(is_id);
    // A node that knows that nothing was proposed says so.
    assert_eq!(id.is_some(), message.contains("OUTCOME_UNKNOWN"), "{message}");
    assert!(id.is_some() || message.contains("UNAVAILABLE"), "{message}");
    let again = format!("principal create late --command-id {}", id.unwrap_or(&"7b".repeat(16)));
    eventually("the repetition succeeds", async || in_acme(cluster, &again).await.is_ok()).await;
}
