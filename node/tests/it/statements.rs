//! Chargeback on real nodes whose clocks are moved ahead: a statement is the same from every node and outlives its cost
//! records, the erasure of its callers and its cluster.

use serde_json::json;

use crate::cluster::{Cluster, eventually, run};
use crate::console::browser::{is_page, values};

const LATER: [(&str, &str); 1] = [("ONLY1MCP_TEST_DAYS_AHEAD", "130")];
const FORMATS: [&str; 3] = ["pdf", "html", "csv"];

fn path(cluster: &Cluster, name: &str) -> String {
    cluster.path(name).display().to_string()
}

/// Writes the month's only statement from a node into `directory`, and verifies it. Returns its documents.
async fn fetch(cluster: &Cluster, node: usize, month: &str, directory: &str) -> Vec<Vec<u8>> {
    let (directory, keys) = (path(cluster, directory), path(cluster, "keys.json"));
    let get =
        ["statement", "get", month, "--tenant", "acme", "--format", &FORMATS.join(","), "--dir", &directory];
    cluster.ctl(node, &get).await;
    cluster.ctl(node, &["audit", "keys", "--file", &keys]).await;
    let mut documents = Vec::new();
    for format in FORMATS {
        let file = format!("{directory}/acme-{month}-0001.{format}");
        let (is_valid, output) = run(&["audit", "verify", "--statement", &file, "--keys", &keys]).await;
        assert!(is_valid && output.contains("for Research, total EUR 4.40"), "{output}");
        documents.push(std::fs::read(file).unwrap());
    }
    documents
}

/// Downloads the month's only statement by the links on its page in the console, and checks that it has a proof.
async fn download(cluster: &Cluster, month: &str) -> Vec<Vec<u8>> {
    let (key, page) = (cluster.root_key(), format!("/console/acme/statements/{month}?_fragment=statements"));
    let html = cluster.get(2, &page, Some(&key)).await.text();
    let mut files = Vec::new();
    for format in FORMATS.into_iter().chain(["proof"]) {
        let link = values(&html, "href=\"").find(|link| link.ends_with(&format!("format={format}")));
        let link = link.unwrap_or_else(|| panic!("no link to the {format} in {html}"));
        let answer = cluster.get(2, &link, Some(&key)).await;
        assert!(answer.status == 200 && !is_page(&answer), "{link}: {}", answer.text());
        files.push(answer.body.to_vec());
    }
    assert!(serde_json::from_slice::<serde_json::Value>(&files.pop().unwrap()).unwrap().is_object());
    files
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_statement_is_the_same_everywhere_and_outlives_its_records() {
    let mut cluster = Cluster::start(78).await;
    cluster.ctl_text("tenant update acme --cost-center Research").await;
    cluster.ctl_text("price rate set EUR 1.25").await;
    cluster.ctl_text("statement configure --currency EUR --markup 10 --tenant acme").await;
    cluster.ctl_text("price set echo --tools demo__echo --line call=5 --tenant acme --wait").await;
    let mut client = cluster.client(1, &cluster.key("admin")).await;
    client.call_until_sealed("demo__echo", json!({"text": "x"})).await;
    let preview = async || cluster.ctl(1, &["statement", "preview", "this-month", "--tenant", "acme"]).await;
    eventually("the call is charged", async || preview().await["total"] == "4.40").await;
    let month = preview().await["month"].as_str().unwrap().to_owned();
    let close = ["statement", "close", &month, "--tenant", "acme"];
    assert!(cluster.try_ctl(1, &cluster.root_key(), &close).await.unwrap_err().contains("MONTH_NOT_ENDED"));

    (1..=3).for_each(|number| cluster.kill(number));
    (1..=3).for_each(|number| cluster.spawn_in(number, &LATER));
    for number in 1..=3 {
        cluster.wait_ready(number).await;
    }
    let closed = cluster.ctl(2, &close).await;
    let report = cluster.ctl(3, &["cost", "report", "--period", &month, "--tenant", "acme"]).await;
    assert_eq!(closed["cost_usd"], report["total"]["cost_usd"], "{report}");
    let documents = fetch(&cluster, 1, &month, "first").await;
    assert_eq!(fetch(&cluster, 3, &month, "second").await, documents);
    assert_eq!(download(&cluster, &month).await, documents);

    let (file, keys) =
        (path(&cluster, &format!("first/acme-{month}-0001.html")), path(&cluster, "keys.json"));
    std::fs::write(&file, std::fs::read_to_string(&file).unwrap().replace("4.40", "0.40")).unwrap();
    let (is_valid, output) = run(&["audit", "verify", "--statement", &file, "--keys", &keys]).await;
    assert!(!is_valid && output.contains("STATEMENT_EDITED"), "{output}");

    let bill = path(&cluster, "bill.csv");
    let reconcile =
        ["cost", "reconcile", &bill, "--provider", "demo", "--period", &month, "--tenant", "acme"];
    for (amount, matches) in [("5,00", true), ("7,00", false)] {
        std::fs::write(&bill, format!("Item;Amount (USD)\r\necho;{amount}\r\n")).unwrap();
        assert_eq!(cluster.try_ctl(1, &cluster.root_key(), &reconcile).await.is_ok(), matches);
    }

    crate::clocks::confirm(&cluster).await;
    cluster.ctl_text("audit retention set costs=90 --allow-shorter-retention").await;
    eventually("the leader closes the next month, which releases the records", async || {
        cluster.ctl_text("audit retention run").await;
        cluster.ctl(1, &["cost", "report", "--period", &month, "--tenant", "acme"]).await["total"]["records"]
            == 0
    })
    .await;
    cluster.ctl_text("subject erase admin --tenant acme").await;
    let (backup, config) = (path(&cluster, "backup"), path(&cluster, "node-1.yaml"));
    cluster.ctl(1, &["backup", "create", "--to", &backup, "--keys", &config]).await;
    for number in 1..=3 {
        cluster.kill(number);
        std::fs::remove_dir_all(cluster.path(&format!("node-{number}"))).unwrap();
    }
    let (is_restored, output) = run(&["restore", "--from", &backup, "--config", &config]).await;
    assert!(is_restored, "{output}");
    cluster.spawn_in(1, &LATER);
    cluster.wait_ready(1).await;
    let report = cluster.ctl(1, &["cost", "report", "--period", &month, "--tenant", "acme"]).await;
    assert_eq!(report["total"]["records"], 0, "{report}");
    assert_eq!(fetch(&cluster, 1, &month, "restored").await, documents);
}
