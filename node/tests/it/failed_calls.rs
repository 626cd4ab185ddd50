//! A filter on the caller also finds that caller's failed calls, whose events name only the node.

use serde_json::json;

use crate::cluster::{Cluster, eventually};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_sinks_alerts_and_queries_find_a_callers_failures() {
    let cluster = Cluster::start_with(39, &["--nodes", "1"]).await;
    let (records, out) = (cluster.path("records.yaml"), cluster.path("out"));
    std::fs::create_dir(&out).unwrap();
    let sink = |id: &str, actor: &str| {
        let url = format!("file://{}", out.display());
        json!({"id": id, "type": "file", "url": url, "filter": {"actor": actor, "outcome": "failure"}})
    };
    let alert = json!({"id": "failing", "filter": {"actor": "developer", "outcome": "failure"}, "group_by": ["call"]});
    let by_caller = json!({"id": "who", "filter": {"outcome": "failure", "kind": "DataAccess"}, "group_by": ["actor"], "title": "{actor} {item}"});
    let file = json!({"sinks": [sink("own", "developer"), sink("others", "!developer")], "alerts": [alert, by_caller]});
    std::fs::write(&records, file.to_string()).unwrap();
    cluster.ctl_text(&format!("apply -f {} --tenant acme", records.display())).await;
    for (role, tool) in [
        ("developer", "demo__fail"),
        ("developer", "demo__echo"),
        ("admin", "demo__fail"),
        ("admin", "demo__fail"),
        ("developer", "demo__fail"),
    ] {
        cluster.client(1, &cluster.key(role)).await.call_until_sealed(tool, json!({"text": "x"})).await;
    }
    let ctl = async |line: &str| {
        cluster.ctl(1, &line.split(' ').chain(["--tenant", "acme"]).collect::<Vec<_>>()).await
    };
    let failures = async |actor: &str| {
        let found = ctl(&format!(
            "audit query --where outcome=failure --where kind=DataAccess --where actor={actor}"
        ))
        .await;
        let mut calls: Vec<String> = found
            .as_array()
            .unwrap()
            .iter()
            .map(|found| found["event"]["resource"]["id"].to_string())
            .collect();
        calls.reverse();
        calls
    };
    eventually("all calls have ended", async || failures("*").await.len() == 4).await;
    for (id, actor) in [("own", "developer"), ("others", "!developer")] {
        let expected = failures(actor).await;
        assert_eq!(expected.len(), 2, "{actor}");
        eventually("the sink has exactly these", async || {
            let text = std::fs::read_to_string(out.join(format!("acme.{id}.log"))).unwrap_or_default();
            let events = text.lines().filter_map(|line| line.parse::<serde_json::Value>().ok());
            events
                .filter(|event| event["kind"] == "DataAccess")
                .map(|event| event["call"].to_string())
                .eq(expected.clone())
        })
        .await;
    }
    eventually("the alerts fire for each call and each caller", async || {
        let instances = ctl("get alert-instance").await;
        let text = instances.to_string();
        instances.as_array().unwrap().len() == 4
            && ["developer demo__fail", "admin demo__fail"].iter().all(|title| text.contains(title))
    })
    .await;
    ctl("principal update developer --email Dev@example.com").await;
    let by_address = ctl("audit query --where email=dev@example.com --outcome failure").await;
    assert_eq!(by_address.as_array().unwrap().len(), 2);
}
