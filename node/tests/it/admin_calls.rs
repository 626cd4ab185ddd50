//! Calls through the admin API (`ctl call`), which are governed like those of an MCP client, and their summary.

use serde_json::{Value, json};

use crate::cluster::Cluster;

const ECHO: [&str; 3] = ["call", "demo__echo", r#"{"text":"hello"}"#];

async fn operate(cluster: &Cluster, line: &str) -> Value {
    cluster.ctl(1, &line.split(' ').chain(["--wait"]).collect::<Vec<_>>()).await
}

/// Returns the key of a new service that may call the demo's tools under `conditions`.
async fn service(cluster: &Cluster, id: &str, conditions: &str, scope: &str) -> String {
    operate(cluster, &format!("principal create {id} --kind service --tenant acme")).await;
    operate(cluster, &format!("grant create --principal {id} --role developer --tenant acme{conditions}"))
        .await;
    let key = operate(cluster, &format!("key create --principal {id} --tenant acme{scope}")).await;
    key["key"].as_str().unwrap().to_owned()
}

async fn assert_refused(cluster: &Cluster, key: &str, reason: &str) {
    let output = cluster.try_ctl(2, key, &ECHO).await.unwrap_err();
    assert!(output.contains(&format!(r#""reason": "{reason}""#)), "{output}");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_calls_through_the_admin_api_are_governed_and_counted() {
    let cluster = Cluster::start_at(15_300, &[], &[]).await;
    let developer = cluster.key("developer");
    let answer = cluster.try_ctl(2, &developer, &ECHO).await.unwrap();
    assert_eq!(answer["result"]["content"][0]["text"], "hello");
    assert_eq!(answer["result"]["_meta"]["only1mcp/receipt"]["node"], 2);
    cluster.try_ctl(3, &developer, &["call", "demo__fail"]).await.unwrap_err();

    assert_refused(&cluster, &cluster.key("viewer"), "no_permission").await;
    let scoped = service(&cluster, "scoped", "", " --tool demo__slow").await;
    assert_refused(&cluster, &scoped, "key_scope").await;
    let listed = cluster.try_ctl(2, &scoped, &["tools"]).await.unwrap();
    assert_eq!((listed.as_array().unwrap().len(), &listed[0]["name"]), (1, &json!("demo__slow")));
    assert_refused(&cluster, &service(&cluster, "careful", " --mfa-required", "").await, "mfa_required")
        .await;
    assert_refused(
        &cluster,
        &service(&cluster, "remote", " --ip-allow 10.0.0.0/8", "").await,
        "ip_not_allowed",
    )
    .await;

    // INVARIANT: P7
    operate(&cluster, "tenant update acme --dedicated-node 3").await;
    let answer = cluster.try_ctl(1, &developer, &ECHO).await.unwrap();
    assert_eq!(answer["result"]["_meta"]["only1mcp/receipt"]["node"], 3);
    operate(&cluster, "tenant update acme --network 10.0.0.0/8").await;
    assert_refused(&cluster, &developer, "ip_not_allowed").await;

    for node in 1..=3 {
        crate::cluster::eventually("each node counts the calls of all", async || {
            let rows = cluster.try_ctl(node, &cluster.root_key(), &["traffic", "--tenant", "acme"]).await;
            rows.is_ok_and(|rows| {
                ["calls", "errors", "refusals"].map(|name| rows[0][name].as_u64()) == [3, 1, 5].map(Some)
            })
        })
        .await;
    }
    let health = cluster.ctl(1, &["upstream", "health", "--tenant", "acme"]).await;
    let of_demo = health.as_array().unwrap().iter().filter(|row| row["upstream"] == "demo");
    let statuses: Vec<_> = of_demo.map(|row| row["status"].as_str().unwrap()).collect();
    assert_eq!(statuses.get(1..), Some(["healthy", "healthy"].as_slice()), "{health}");
}
