//! Recorded arguments and results on real nodes: who reads them from where, and what is left after a failure or an erasure.

use serde_json::{Value, json};

use crate::cluster::{Cluster, eventually, run};
use crate::console::browser::{Browser, values};
use crate::mail_addresses::{create_caller, in_acme};
use crate::steps::{Steps, step};

const MESSAGE: &str = "<b>Wire the deposit to account 99</b>";

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_recorded_content() {
    let mut cluster = Cluster::start_at(17_900, &[], &[]).await;
    let records = json!({
        "roles": [{"id": "analyst", "permissions": ["AuditView", "RecordingView"]}],
        "principals": [{"id": "analyst"}],
        "grants": [{"principal": "analyst", "role": "analyst"}],
        "masks": [{"id": "no-ssn", "tools": "demo__echo", "roles": ["admin"], "mask": ["/ssn"]}],
        "recording_rules": [{"id": "demo", "tools": "demo__*", "except_tools": ["demo__slow"], "bytes_max": 1000}],
    });
    let file = cluster.path("recording.json");
    std::fs::write(&file, records.to_string()).unwrap();
    in_acme(&cluster, &format!("apply --wait -f {}", file.display())).await.unwrap();
    let created = in_acme(&cluster, "key create --wait --principal analyst").await.unwrap();
    let analyst = created["key"].as_str().unwrap();
    let [id, _, key] = create_caller(&cluster, "recorded@example.com").await;
    let sent = call(&cluster, 2, &key, "demo__echo", json!({"text": MESSAGE})).await;

    let mut steps = Steps::default();
    step!(steps, analyst_reads_it_on_any_node_and_the_chain_confirms_it(&cluster, analyst, &sent));
    step!(steps, other_roles_cannot_read_it(&cluster, &sent));
    step!(steps, masked_truncated_and_unrecorded_calls_say_so(&cluster, analyst));
    step!(steps, story_in_the_console_leads_to_it(&cluster, analyst, &sent));
    step!(steps, copy_outlives_its_node(&mut cluster, analyst, &sent));
    step!(steps, person_exports_and_erases_it(&cluster, analyst, &id, &sent));
}

/// Returns the id of the call, once its end is in the trail.
async fn call(cluster: &Cluster, number: usize, key: &str, tool: &str, arguments: Value) -> String {
    let call =
        cluster.client(number, key).await.call_until_sealed(tool, arguments).await.receipt().unwrap().call;
    let query = format!("audit query --where call={call}");
    eventually("the call has ended", async || {
        in_acme(cluster, &query).await.unwrap().to_string().contains("call.complete")
    })
    .await;
    call
}

async fn show(cluster: &Cluster, number: usize, key: &str, call: &str) -> Result<Value, String> {
    cluster.try_ctl(number, key, &["recording", "show", call, "--tenant", "acme"]).await
}

fn text<'v>(shown: &'v Value, part: &str) -> &'v str {
    shown[part]["text"].as_str().unwrap_or_else(|| panic!("{shown}"))
}

async fn analyst_reads_it_on_any_node_and_the_chain_confirms_it(
    cluster: &Cluster,
    analyst: &str,
    sent: &str,
) {
    for number in 1..=3 {
        let shown = show(cluster, number, analyst, sent).await.unwrap();
        assert_eq!(text(&shown, "arguments"), json!({"text": MESSAGE}).to_string());
        assert!(text(&shown, "result").contains(MESSAGE), "{shown}");
        assert!(
            shown["arguments"]["proof"] == "verified" && shown["result"]["proof"] == "verified",
            "{shown}"
        );
    }
    let raw = cluster.try_ctl(1, analyst, &["recording", "show", sent, "--raw", "arguments"]).await;
    assert_eq!(raw.unwrap(), json!({"text": MESSAGE}));
    let reads = format!("audit query --principal analyst --where resource_kind=recording --item {sent}");
    eventually("each read is an event", async || {
        in_acme(cluster, &reads).await.unwrap().as_array().unwrap().len() == 4
    })
    .await;

    let export = cluster.path("trail.jsonl").display().to_string();
    cluster.ctl(1, &["audit", "export", "--all-tenants", "--file", &export]).await;
    assert!(!std::fs::read_to_string(&export).unwrap().contains("deposit"));
    let (is_valid, output) = run(&["audit", "verify", "--file", &export]).await;
    assert!(is_valid, "{output}");
}

async fn other_roles_cannot_read_it(cluster: &Cluster, sent: &str) {
    for role in ["auditor", "developer"] {
        let refused = show(cluster, 1, &cluster.key(role), sent).await.unwrap_err();
        assert!(refused.contains("RecordingView"), "{refused}");
    }
    // INVARIANT: P7
    let stranger = cluster.file["tenants"][1]["keys"]["admin"].as_str().unwrap();
    assert!(show(cluster, 1, stranger, sent).await.unwrap_err().contains("CROSS_TENANT"));
    let at_home = cluster.try_ctl(1, stranger, &["recording", "show", sent]).await.unwrap_err();
    assert!(at_home.contains("NOT_FOUND"), "{at_home}");
    assert!(show(cluster, 1, &cluster.root_key(), "nonsense").await.unwrap_err().contains("INVALID"));
}

async fn masked_truncated_and_unrecorded_calls_say_so(cluster: &Cluster, analyst: &str) {
    let admin = cluster.key("admin");
    let recorded = async |tool: &str, arguments: Value| {
        show(cluster, 3, analyst, &call(cluster, 1, &admin, tool, arguments).await).await.unwrap()
    };
    let masked = recorded("demo__echo", json!({"text": r#"{"ssn":"private"}"#})).await;
    assert_eq!(masked["result"]["proof"], "masked", "{masked}");
    assert!(text(&masked, "result").contains("[masked]") && !text(&masked, "result").contains("private"));

    let big = recorded("demo__big", json!({"bytes": 5000})).await;
    assert_eq!((&big["result"]["proof"], text(&big, "result").len()), (&json!("truncated"), 1000));
    assert!(big["result"]["bytes"].as_u64().unwrap() > 5000, "{big}");

    let slow = recorded("demo__slow", json!({"ms": 1})).await;
    assert!(
        slow["arguments"]["status"] == "not_recorded" && slow["result"]["status"] == "not_recorded",
        "{slow}"
    );
    let raw = ["recording", "show", slow["call"].as_str().unwrap(), "--raw", "result"];
    assert!(cluster.try_ctl(1, analyst, &raw).await.unwrap_err().contains("RECORDING_ABSENT"));
}

async fn story_in_the_console_leads_to_it(cluster: &Cluster, analyst: &str, sent: &str) {
    let mut browser = Browser::with_key(cluster, analyst).await;
    let story = browser.get(&format!("/console/acme/audit/calls/{sent}?_fragment=story")).await.text();
    assert!(!story.contains("deposit"), "opening a story is not a read");
    let link = values(&story, "href=\"").find(|url| url.contains("/recording?")).unwrap();
    let page = browser.get(&link).await.text();
    assert!(page.contains("&lt;b&gt;Wire the deposit") && page.contains("Verified"), "{page}");
}

async fn copy_outlives_its_node(cluster: &mut Cluster, analyst: &str, sent: &str) {
    eventually("all nodes have all recordings", async || {
        let mut sizes = Vec::new();
        for number in 1..=3 {
            sizes.push(cluster.metric(number, "only1mcp_recordings_bytes").await);
        }
        sizes.iter().all(|size| *size > 0.0 && *size == sizes[0])
    })
    .await;
    cluster.kill(2);
    eventually("another node shows it", async || {
        show(cluster, 3, analyst, sent).await.is_ok_and(|shown| shown["result"]["proof"] == "verified")
    })
    .await;
}

async fn person_exports_and_erases_it(cluster: &Cluster, analyst: &str, id: &str, sent: &str) {
    let file = cluster.path("subject.json");
    in_acme(cluster, &format!("subject export {id} --file {}", file.display())).await.unwrap();
    let export: Value = serde_json::from_slice(&std::fs::read(&file).unwrap()).unwrap();
    assert_eq!(export["recordings"].as_array().map(Vec::len), Some(1), "{export}");
    assert!(text(&export["recordings"][0], "arguments").contains(MESSAGE));

    in_acme(cluster, &format!("subject erase {id}")).await.unwrap();
    let shown = show(cluster, 3, analyst, sent).await.unwrap();
    assert!(shown["arguments"]["status"] == "erased" && !shown.to_string().contains("deposit"), "{shown}");
}
