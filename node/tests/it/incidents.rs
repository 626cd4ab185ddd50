//! A leaked key, handled as the manual describes it, with `ctl` and in the console.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually, run};
use crate::console::browser::Browser;

const DECLARATION: &str = "
data_declarations:
  - {id: customers, tools: [demo__echo], data_class: personal_data, subject_arguments: [/text]}
";
const LIST: &str = "/console/acme/compliance/incidents";

async fn try_as_admin(cluster: &Cluster, args: &[&str]) -> Result<Value, String> {
    cluster.try_ctl(1, &cluster.key("admin"), args).await
}

async fn incident(cluster: &Cluster, args: &[&str]) -> Result<Value, String> {
    try_as_admin(cluster, &[&["compliance", "incident"], args].concat()).await
}

async fn hold(cluster: &Cluster) -> Value {
    try_as_admin(cluster, &["subject", "show", "developer"]).await.unwrap()["hold"].clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_leaked_key_is_investigated_held_proven_and_closed() {
    let cluster = Cluster::start_at(14_300, &["--nodes", "1"], &[]).await;
    let path = |name: &str| cluster.path(name).display().to_string();
    std::fs::write(path("declaration.yaml"), DECLARATION).unwrap();
    try_as_admin(&cluster, &["apply", "-f", &path("declaration.yaml"), "--wait"]).await.unwrap();
    let key = cluster.key("developer");
    let mut client = cluster.client(1, &key).await;
    for customer in ["C-1", "C-2", "C-1"] {
        assert_eq!(client.call("demo__echo", json!({"text": customer})).await.refusal(), None);
    }
    eventually("the results are in the trail", async || {
        let found = incident(&cluster, &["investigate", "--upstream", "demo"]).await.unwrap();
        found["calls"] == 3 && found["gaps"] == json!([])
    })
    .await;
    let misspelled = incident(&cluster, &["investigate", "--principal", "nobody"]).await;
    assert!(misspelled.unwrap_err().contains("NOT_FOUND"));

    try_as_admin(&cluster, &["key", "revoke", &key]).await.unwrap();
    let open = ["open", "leak", "--api-key", &key, "--aware-at", "73h", "--evidence", &path("leak")];
    let report = incident(&cluster, &open).await.unwrap();
    let class = &report["data_classes"][0];
    assert_eq!(json!([class["name"], class["calls"], class["subjects"]]), json!(["personal_data", 3, 2]));
    assert_eq!(report["items"][0]["name"], "demo__echo");
    assert!(report["incident"]["notification"].as_str().unwrap().starts_with("overdue"), "{report}");
    assert!(!report.to_string().contains(&key));
    assert_eq!(hold(&cluster).await, "incident leak");
    assert!(incident(&cluster, &open[..4]).await.unwrap_err().contains("already exists"));

    let timeline = report["timeline"].as_array().unwrap();
    let revocation = timeline.iter().find(|entry| entry["action"] == "api_key.revoke").unwrap();
    let proof = path(&format!("leak/proofs/{}.json", revocation["first_index"]));
    let [keys, trail, checkpoint] = ["leak/keys.json", "leak/trail.jsonl", "leak/checkpoint.txt"].map(path);
    let (is_valid, output) = run(&["audit", "verify", "--proof", &proof, "--keys", &keys]).await;
    assert!(is_valid && output.contains("api_key.revoke"), "{output}");
    let verify = ["audit", "verify", "--file", &trail, "--keys", &keys, "--checkpoint", &checkpoint];
    let (is_valid, output) = run(&verify).await;
    assert!(is_valid, "{output}");
    assert!(std::fs::read(path("leak/report.pdf")).unwrap().starts_with(b"%PDF"));

    incident(&cluster, &["update", "leak", "--notified-at", "2h"]).await.unwrap();
    incident(&cluster, &["close", "leak", "--resolution", "revoked"]).await.unwrap();
    let listed = incident(&cluster, &["list"]).await.unwrap();
    assert_eq!([&listed[0]["status"], &listed[0]["notification"]], ["closed", "notified in time"]);
    assert_eq!(hold(&cluster).await, "");

    Box::pin(console_opens_and_closes_an_incident(&cluster)).await;
    Box::pin(encrypted_texts_hide_no_blank_and_show_no_false_change(&cluster)).await;
    Box::pin(report_names_the_operators_that_it_cannot_hold(&cluster)).await;
}

async fn report_names_the_operators_that_it_cannot_hold(cluster: &Cluster) {
    cluster.ctl(1, &["call", "demo__echo", r#"{"text":"C-3"}"#, "--tenant", "acme"]).await;
    eventually("the operator's call is in the report", async || {
        incident(cluster, &["investigate", "--upstream", "demo"]).await.unwrap()["calls"] == 4
    })
    .await;
    let report = incident(cluster, &["open", "operated", "--upstream", "demo"]).await.unwrap();
    assert_eq!(report["incident"]["legal_holds"], json!(["developer"]));
    assert!(report["gaps"].to_string().contains("can expire or be erased: root. "), "{report}");
}

async fn encrypted_texts_hide_no_blank_and_show_no_false_change(cluster: &Cluster) {
    incident(cluster, &["open", "personal", "--principal", "developer", "--aware-at", "1h"]).await.unwrap();
    incident(cluster, &["close", "personal", "--resolution", " "]).await.unwrap();
    let refusal = try_as_admin(cluster, &["delete", "incident", "personal"]).await.unwrap_err();
    assert!(refusal.contains("has no resolution"), "{refusal}");
    eventually("the closing is in the trail", async || {
        let events = try_as_admin(cluster, &["audit", "query", "--where", "item=personal"]).await.unwrap();
        let events = events.to_string().replace('\\', "");
        assert!(!events.contains(r#""title":{"#), "{events}");
        events.contains(r#""closed_at_ms":{"#)
    })
    .await;
}

async fn console_opens_and_closes_an_incident(cluster: &Cluster) {
    let mut browser = Browser::with_key(cluster, &cluster.key("admin")).await;
    let investigation = "/console/acme/compliance/investigation?upstream=demo&_fragment=report";
    let report = browser.get(investigation).await.text();
    assert!(report.contains("2 in personal_data") && report.contains("Open incident"), "{report}");
    let opened = browser.post(LIST, "id=demo&title=%3Cb%3E&upstream=demo&holds=developer", &[]).await;
    assert_eq!(opened.status, 303, "{}", opened.text());
    assert_eq!(hold(cluster).await, "incident demo");
    let page = browser.get(&format!("{LIST}/demo")).await.text();
    assert!(page.contains("72-hour deadline") && page.contains("&lt;b&gt;"), "{page}");
    assert_eq!(browser.get(&format!("{LIST}/demo/pdf")).await.status, 200);
    assert_eq!(browser.post(&format!("{LIST}/demo/close"), "resolution=done", &[]).await.status, 303);
    assert_eq!(hold(cluster).await, "");
}
