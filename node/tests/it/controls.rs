//! The manual's page on controls, followed on real nodes with `ctl` and the console.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually};
use crate::console::browser::Browser;

const FRAMEWORK: &str = "
frameworks: [{id: soc2, controls: [{id: CC1.2, standard_ids: [CC6.4], description: Restrict physical access}]}]
alerts:
  - id: controls
    filter: {action: admin.control.change, details.status: not_met}
    group_by: [item]
    title: '{item} is not met: {details.finding}'
";
/// The SHA-256 of `test`.
const SHA256: &str = "9f86d081884c7d659a2feaa0c55ad015a3bf4f1b2b0b822cd15d6c15b0f00a08";

async fn apply(cluster: &Cluster, yaml: &str) {
    let file = cluster.path("controls.yaml");
    std::fs::write(&file, yaml).unwrap();
    cluster.ctl(1, &["apply", "--tenant", "acme", "--wait", "-f", file.to_str().unwrap()]).await;
}

async fn status(cluster: &Cluster) -> Value {
    cluster.try_ctl(1, &cluster.key("auditor"), &["compliance", "status"]).await.unwrap()
}

fn find<'s>(status: &'s Value, list: &str, id: &str) -> &'s Value {
    status[list]
        .as_array()
        .unwrap()
        .iter()
        .find(|one| one["id"] == id)
        .unwrap_or_else(|| panic!("no {id}: {status}"))
}

/// Waits until the job has recorded that status.
async fn recorded(cluster: &Cluster, check: &str, wanted: &str) {
    eventually(&format!("{check} is recorded as {wanted}"), async || {
        let status = status(cluster).await;
        let check = find(&status, "checks", check);
        check["status"] == wanted && check["since"].is_string()
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_controls_are_checked_remedied_and_supported_by_evidence() {
    let cluster = Cluster::start_with(68, &["--nodes", "1"]).await;
    let before = status(&cluster).await;
    assert_eq!((&before["monitored"], before["checks"].as_array().unwrap().len()), (&json!(false), 15));
    assert!(cluster.try_ctl(1, &cluster.key("developer"), &["compliance", "status"]).await.is_err());

    apply(&cluster, FRAMEWORK).await;
    for (check, wanted) in [
        ("idle_timeout", "not_met"),
        ("backups", "not_met"),
        ("security_alerts", "not_met"),
        ("access_reviews", "not_met"),
        ("encryption", "met"),
        ("verified_chain", "met"),
    ] {
        recorded(&cluster, check, wanted).await;
    }
    eventually("the alert fires", async || {
        let firing = cluster.ctl(1, &["alert", "show", "controls", "--tenant", "acme"]).await;
        firing.to_string().contains("idle_timeout is not met: Logins can stay idle")
    })
    .await;
    let text = cluster.ctl_text("compliance status --tenant acme").await;
    assert!(
        text.contains("idle_timeout: Set `idle: 15m`") && text.contains("auditor must confirm"),
        "{text}"
    );
    assert!(
        cluster.try_ctl(1, &cluster.key("admin"), &["compliance", "status", "--exit-code"]).await.is_err()
    );
    apply(&cluster, "login_policies: [{idle: 15m}]").await;
    recorded(&cluster, "idle_timeout", "met").await;

    let file = cluster.path("certificate.pdf");
    std::fs::write(&file, "test").unwrap();
    let add = async |control: &str, expires: &str| {
        let command =
            ["compliance", "evidence", "add", "hosting", "--title", "<b>Hosting", "--reference", "GRC-7"];
        let more = ["--file", file.to_str().unwrap(), "--control", control, "--expires", expires];
        cluster.try_ctl(1, &cluster.key("admin"), &[&command[..], &more[..]].concat()).await
    };
    assert!(add("soc2:CC1.2", "365d").await.unwrap_err().contains("soc2:CC6.4"));
    assert_eq!(add("soc2:CC6.4", "365d").await.unwrap()["sha256"], SHA256);
    let attached = status(&cluster).await;
    let control = find(&attached, "controls", "CC6.4");
    assert_eq!((&control["status"], &control["also_known_as"]), (&json!("outside"), &json!(["CC1.2"])));
    add("soc2:CC6.4", "2020-01-01").await.unwrap();
    recorded(&cluster, "evidence.hosting", "not_met").await;
    let expired = status(&cluster).await;
    assert_eq!(find(&expired, "controls", "CC6.4")["status"], "not_met");

    let mut browser = Browser::with_key(&cluster, &cluster.key("auditor")).await;
    let page = browser.get("/console/acme/compliance").await.text();
    for text in
        ["Your number: CC1.2", "Outside the gateway", "ctl backup create", "&lt;b&gt;Hosting", "Expired"]
    {
        assert!(page.contains(text), "the page lacks {text}");
    }
}
