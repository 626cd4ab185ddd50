//! Costs of calls on a real cluster. They follow the prices that an operator set, are charged exactly, and are reported
//! alike by every node.

use aws_lc_rs::digest::{SHA256, digest};
use only1mcp_domain::hex;
use only1mcp_domain::money::PicoUsd;
use serde_json::{Value, json};

use crate::cluster::{BINARY, Cluster, eventually};

const TENANT: [&str; 2] = ["--tenant", "acme"];

/// Sets two cents a call and an odd price per byte, so that no amount is round, and a budget of 1,000 dollars a month.
pub async fn priced(cluster: &Cluster) {
    let price = [
        "price",
        "set",
        "echo",
        "--tools",
        "demo__echo",
        "--line",
        "call=0.02",
        "--line",
        "byte=0.000000123457/7",
    ];
    cluster.ctl(1, &[&price[..], &TENANT].concat()).await;
    let metering = ["price", "metering", "set", "echo", "--tools", "demo__echo", "--model", "demo/echo"];
    let usage = ["--usage", "call", "--usage", "byte", "--bound", "call=1", "--bound", "byte=1M"];
    cluster.ctl(2, &[&metering[..], &usage, &TENANT].concat()).await;
    let budget = ["budget", "set", "money", "--amount", "1000USD", "--per-period", "month"];
    cluster.ctl(3, &[&budget[..], &TENANT, &["--wait"]].concat()).await;
}

pub fn usd(value: &Value) -> PicoUsd {
    PicoUsd::parse(value.as_str().unwrap_or_else(|| panic!("no amount: {value}"))).unwrap()
}

pub fn sum(amounts: impl Iterator<Item = PicoUsd>) -> PicoUsd {
    amounts.fold(PicoUsd::ZERO, |sum, amount| sum.checked_add(amount).unwrap())
}

pub async fn posted(cluster: &Cluster, node: usize) -> PicoUsd {
    let shown = cluster.ctl(node, &[&["budget", "show", "money"][..], &TENANT].concat()).await;
    usd(&shown[0]["posted"])
}

pub async fn report(cluster: &Cluster, node: usize, by: &str) -> Value {
    cluster.ctl(node, &[&["cost", "report", "--by", by][..], &TENANT].concat()).await
}

/// The costs of a report's groups, by name.
pub fn groups(report: &Value) -> Vec<(String, PicoUsd)> {
    let groups = report["groups"].as_array().unwrap_or_else(|| panic!("no groups: {report}"));
    groups.iter().map(|group| (group["name"].as_str().unwrap().to_owned(), usd(&group["cost_usd"]))).collect()
}

/// The exported cost records. `ctl` returns a single line as parsed JSON already.
pub async fn export(cluster: &Cluster, node: usize) -> Vec<Value> {
    let exported = cluster.ctl(node, &[&["cost", "export"][..], &TENANT].concat()).await;
    match exported {
        Value::String(text) => text.lines().map(|line| serde_json::from_str(line).unwrap()).collect(),
        record => vec![record],
    }
}

/// One cluster serves all of them, because starting one takes longer than most of them do.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_prices_reports_and_exports_agree() {
    let cluster = Cluster::start(121).await;
    repeated_price_import_changes_nothing(&cluster).await;
    priced(&cluster).await;
    reports_exports_and_budgets_match_the_charges(&cluster).await;
    invalid_prices_are_refused_with_the_reason(&cluster).await;
    Box::pin(crate::periods::reports_follow_the_calendar_of_their_tenant(&cluster)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_interrupted_export_resumes() {
    const CALLS: usize = 700;
    let cluster = Cluster::start_at(16_800, &[], &[]).await;
    priced(&cluster).await;
    let mut client = cluster.client(1, &cluster.key("admin")).await;
    for _ in 0..CALLS {
        assert_eq!(client.call("demo__echo", json!({"text": "x"})).await.refusal(), None);
    }
    let file = cluster.path("costs.jsonl").display().to_string();
    let export = ["cost", "export", "--tenant", "acme", "--period", "this-year", "--file", &file, "--resume"];
    eventually("every call has a record", async || cluster.ctl(1, &export).await["records"] == CALLS).await;
    let (summary, complete) = (cluster.ctl(1, &export).await, std::fs::read_to_string(&file).unwrap());
    std::fs::remove_file(&file).unwrap();

    // A limit on the size of files interrupts the export, as a full disk would.
    let limited =
        format!("trap '' XFSZ; ulimit -f {}; exec \"$0\" ctl \"$@\"", complete.len() * 9 / 10 / 512);
    let interrupted = std::process::Command::new("sh")
        .args(["-c", &limited, BINARY])
        .args(export)
        .env("ONLY1MCP_ENDPOINT", format!("https://127.0.0.1:{}", cluster.http_port(1) + 2))
        .env("ONLY1MCP_CA", cluster.path("pki/ca.pem"))
        .env("ONLY1MCP_KEY", cluster.root_key())
        .output()
        .unwrap();
    assert!(String::from_utf8_lossy(&interrupted.stderr).contains("--resume"), "{interrupted:?}");
    let other_zone = [&export[..], &["--zone", "Asia/Tokyo"]].concat();
    let refused = cluster.try_ctl(2, &cluster.root_key(), &other_zone).await.unwrap_err();
    assert!(refused.contains("CANNOT_RESUME"), "{refused}");
    let other_caller = cluster.try_ctl(2, &cluster.key("admin"), &export).await.unwrap_err();
    assert!(other_caller.contains("CANNOT_RESUME"), "{other_caller}");

    let (partial, state) = (cluster.path("costs.jsonl.partial"), cluster.path("costs.jsonl.partial.state"));
    let marked = |text: &str| text.replacen('{', "#", 1);
    std::fs::write(&partial, marked(&String::from_utf8_lossy(&std::fs::read(&partial).unwrap()))).unwrap();
    let damaged = cluster.try_ctl(2, &cluster.root_key(), &export).await.unwrap_err();
    assert!(damaged.contains("changed or damaged") && damaged.contains("CANNOT_RESUME"), "{damaged}");

    // With a checksum that fits, the mark shows that no line is written again.
    let mut saved: serde_json::Value = serde_json::from_slice(&std::fs::read(&state).unwrap()).unwrap();
    let bytes = usize::try_from(saved["bytes"].as_u64().unwrap()).unwrap();
    saved["checksum"] =
        json!(hex::encode(digest(&SHA256, &std::fs::read(&partial).unwrap()[..bytes]).as_ref()));
    std::fs::write(&state, saved.to_string()).unwrap();
    assert_eq!(cluster.ctl(2, &export).await, summary);
    assert!(std::fs::read_to_string(&file).unwrap() == marked(&complete));
    assert!(!state.exists());
}

async fn reports_exports_and_budgets_match_the_charges(cluster: &Cluster) {
    const CALLS: usize = 3;
    for (node, role) in [(1, "admin"), (2, "developer"), (3, "admin")] {
        let mut client = cluster.client(node, &cluster.key(role)).await;
        for call in 0..CALLS {
            let text = "x".repeat(call * 100);
            let exchange = client.call("demo__echo", json!({"text": text})).await;
            assert!(exchange.refusal().is_none(), "{}", exchange.answer);
        }
    }
    let mut client = cluster.client(2, &cluster.key("admin")).await;
    let unpriced = client.call("demo__fail", json!({"reason": "x"})).await;
    assert_eq!(unpriced.refusal(), Some("no_price"), "a budget in money needs a price: {}", unpriced.answer);
    eventually("every call has a cost record", async || export(cluster, 1).await.len() == 3 * CALLS).await;
    let records = export(cluster, 2).await;
    let charged = sum(records.iter().map(|record| usd(&record["cost_usd"])));
    assert!(charged > PicoUsd::parse("0.18").unwrap(), "nine calls and some bytes: {charged}");
    for node in 1..=3 {
        eventually("it is posted", async || posted(cluster, node).await == charged).await;
    }
    for record in &records {
        let lines = record["lines"].as_array().unwrap();
        let lines = sum(lines.iter().map(|line| usd(&line["cost_usd"])));
        assert_eq!(lines, usd(&record["cost_usd"]), "{record}");
        assert_eq!(record["tool"], "demo__echo");
    }
    for by in ["principal", "tool", "upstream", "day"] {
        let costs = report(cluster, 3, by).await;
        let groups = groups(&costs);
        assert_eq!(usd(&costs["total"]["cost_usd"]), charged, "by {by}: {costs}");
        assert_eq!(sum(groups.iter().map(|(_, cost)| *cost)), charged, "by {by}: {costs}");
        assert_eq!(costs["provisional"], true, "the month is not over");
        match by {
            "principal" => {
                let names: Vec<_> = groups.iter().map(|(name, _)| name.as_str()).collect();
                assert_eq!(names, ["admin", "developer"], "the costliest first");
                assert_eq!(costs["groups"][0]["records"], 2 * CALLS);
                assert_eq!(costs["groups"][0]["units"]["call"], 2 * CALLS);
            }
            "tool" => assert_eq!(groups[0].0, "demo__echo"),
            "upstream" => assert_eq!(groups[0].0, "demo"),
            _ => assert_eq!(groups.len(), 1),
        }
    }
    // Refund one of them.
    let record = &records[0];
    let id = record["id"].as_str().unwrap();
    let correct = ["cost", "correct", id, "--full", "--reason", "the tool was down"];
    cluster.ctl(2, &[&correct[..], &TENANT].concat()).await;
    let left = charged.checked_sub(usd(&record["cost_usd"])).unwrap();
    eventually("the refund is posted", async || posted(cluster, 1).await == left).await;
    let costs = report(cluster, 1, "kind").await;
    assert_eq!(usd(&costs["total"]["cost_usd"]), left, "{costs}");
    let again = cluster.try_ctl(3, &cluster.root_key(), &[&correct[..], &TENANT].concat()).await;
    assert!(again.is_err(), "a record is refunded once: {again:?}");
}

async fn invalid_prices_are_refused_with_the_reason(cluster: &Cluster) {
    let root = cluster.root_key();
    let digits = format!("call={}", "9".repeat(70));
    let long = format!("output=/{}", "a".repeat(600));
    let price = |line: &'static str| vec!["price", "set", "bad", "--tools", "demo__*", "--line", line];
    let metering = ["price", "metering", "set", "bad", "--tools", "demo__*", "--model", "a/b", "--usage"];
    let mut table: Vec<(Vec<&str>, &str)> = vec![
        (price("call=0"), "INVALID"),
        (price("call=-1"), "is negative"),
        (price("call=NaN"), "is not a decimal number"),
        (price("call=1e400"), "digits"),
        (price("call=1000000001"), "INVALID"),
        (price("call=1/0"), "at least 1 unit"),
        (price("call=1@5"), "INVALID"),
        (price("tokens=1"), "uncached_input"),
        (vec!["price", "set", "bad", "--tools", "demo__*", "--line", &digits], "digits"),
        ([&price("call=1")[..], &["--currency", "XXX"]].concat(), "INVALID"),
        ([&price("call=1")[..], &["--currency", "eur"]].concat(), "INVALID"),
        (vec!["price", "show", "nothing"], "NOT_FOUND"),
        (vec!["price", "delete", "nothing"], "NOT_FOUND"),
        (vec!["price", "rate", "set", "USD", "1"], "INVALID"),
        (vec!["price", "rate", "set", "EUR", "0"], "INVALID"),
        (vec!["price", "discount", "set", "bad", "--commitment", "1.01"], "INVALID"),
        (vec!["cost", "report", "--period", "2026-13"], "is not a valid period"),
        (vec!["cost", "report", "--period", "today", "--zone", "Europe/Atlantis"], "time zone"),
        (vec!["cost", "correct", "nonsense", "--full", "--reason", "x"], "INVALID"),
        (vec!["cost", "correct", "1796047413083-97", "--full", "--reason", "x"], "NOT_FOUND"),
    ];
    for (usage, code) in [
        ("output", "INVALID"),
        ("output=usage", "JSON pointer"),
        ("output=/usage~2", "INVALID"),
        (long.as_str(), "INVALID"),
        ("output=/a-/b-/b-/b-/b-/b-/b-/b-/b-/b", "INVALID"),
    ] {
        table.push(([&metering[..], &[usage]].concat(), code));
    }
    for (args, code) in table {
        let tenant: &[&str] = if args[1] == "rate" { &[] } else { &TENANT };
        let refused = cluster.try_ctl(1, &root, &[&args[..], tenant].concat()).await;
        let error = refused.expect_err(&format!("{args:?}"));
        assert!(error.contains(code), "{args:?}: {error}");
    }
    // Two prices for the same tools from the same time on.
    let at = ["--valid-from", "2026-01-01T00:00:00Z"];
    let set = |id| ["price", "set", id, "--tools", "demo__slow", "--line", "call=1"];
    cluster.ctl(1, &[&set("one")[..], &TENANT, &at].concat()).await;
    let overlapping = cluster.try_ctl(2, &root, &[&set("two")[..], &TENANT, &at].concat()).await.unwrap_err();
    assert!(overlapping.contains("INVALID") && overlapping.contains("valid_from"), "{overlapping}");
}

async fn repeated_price_import_changes_nothing(cluster: &Cluster) {
    let file = cluster.path("prices.json");
    let map = json!({
        "big-1": {"litellm_provider": "maker", "mode": "chat", "input_cost_per_token": 2.5e-6, "output_cost_per_token": 1e-5},
        "small-1": {"litellm_provider": "maker", "input_cost_per_token": 1e-7},
        "painter": {"litellm_provider": "maker", "mode": "image_generation", "output_cost_per_image": 0.04},
    });
    std::fs::write(&file, map.to_string()).unwrap();
    let import = ["price", "import", file.to_str().unwrap(), "--tenant", "system"];
    let dry = cluster.ctl(1, &[&import[..], &["--dry-run"]].concat()).await;
    assert_eq!((&dry["new"], &dry["skipped"][0]["model"]), (&json!(2), &json!("painter")));
    let listed = cluster.ctl(1, &["price", "list", "--tenant", "system"]).await;
    let ids: Vec<_> = listed.as_array().unwrap().iter().map(|price| &price["id"]).collect();
    assert_eq!(json!(ids), json!(["demo-model", "free-calls"]));
    let first = cluster.ctl(1, &import).await;
    assert_eq!((&first["new"], &first["failed"]), (&json!(2), &json!([])));
    let shown = cluster.ctl(2, &["price", "show", "maker/big-1", "--tenant", "system"]).await;
    assert_eq!(shown["lines"][0]["price"], "0.0000025", "{shown}");
    let again = cluster.ctl(3, &import).await;
    assert_eq!((&again["new"], &again["changed"], &again["unchanged"]), (&json!(0), &json!(0), &json!(2)));
    std::fs::write(&file, map.to_string().replace("0.0000025", "0.000003").replace("2.5e-6", "3e-6"))
        .unwrap();
    let changed = cluster.ctl(1, &import).await;
    assert_eq!(
        (&changed["new"], &changed["changed"], &changed["unchanged"]),
        (&json!(0), &json!(1), &json!(1))
    );
}
