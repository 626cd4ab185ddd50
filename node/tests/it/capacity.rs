//! A quota that is nearly used shows in status, metrics and `doctor`, beside the limits of each node.

use serde_json::json;

use crate::cluster::{Cluster, eventually, run_in};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_nearly_used_quota_is_reported() {
    let cluster = Cluster::start_at(16_700, &[], &[]).await;
    cluster.ctl(1, &["tenant", "create", "small", "--tier", "starter"]).await;
    for number in 0..8 {
        cluster
            .ctl(1, &["principal", "create", &format!("s{number}"), "--tenant", "small", "--kind", "service"])
            .await;
    }
    let figures = "small: max_users is at 80 %: 8 of 10";
    eventually("the status warns", async || cluster.ctl_text("cluster status").await.contains(figures)).await;

    let status = cluster.ctl(1, &["cluster", "status"]).await;
    let own = status["capacity"].as_array().unwrap().iter().find(|usage| usage["tenant"] == "small").unwrap();
    assert_eq!(
        (&own["bound"], &own["used"], &own["warning"]),
        (&"max_users".into(), &8.into(), &true.into())
    );
    for member in status["members"].as_array().unwrap() {
        let disk = &member["capacity"][0];
        assert!(disk["bound"] == "disk_bytes" && disk["used"].as_u64() > Some(0), "{member}");
    }
    assert_eq!(cluster.metric(1, r#"only1mcp_capacity_used{bound="max_users",tenant="small"}"#).await, 8.0);
    assert_eq!(cluster.metric(2, r#"only1mcp_capacity_limit{bound="sessions",tenant=""}"#).await, 10_000.0);
    let _session = cluster.client(2, &cluster.key("admin")).await;
    let per_principal = async |figure: &str| {
        let name = format!(r#"only1mcp_capacity_{figure}{{bound="sessions_per_principal",tenant=""}}"#);
        cluster.metric(2, &name).await
    };
    eventually("the session is counted", async || per_principal("used").await == 1.0).await;
    assert_eq!(per_principal("limit").await, 256.0);
    assert_eq!(cluster.metric(1, "only1mcp_disk_left_seconds").await, f64::INFINITY);

    let report = doctor(&cluster).await;
    assert!(report.contains(&format!("{figures} (LimitNear)")), "{report}");
}

/// No node alone is near the quota of concurrent calls.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_request_quotas_warn_until_they_are_raised_or_removed() {
    let cluster = Cluster::start_at(16_750, &[], &[]).await;
    let set = async |concurrent: &str, minute: &str| {
        let concurrent = format!("max_concurrent_requests={concurrent}");
        let minute = format!("max_requests_per_minute={minute}");
        cluster
            .ctl(1, &["tenant", "update", "acme", "--quota", &concurrent, "--quota", &minute, "--wait"])
            .await;
    };
    let status = async || cluster.ctl_text("cluster status").await;
    set("10", "100").await;
    let mut calls = tokio::task::JoinSet::new();
    for number in 0..8 {
        let mut client = cluster.client(number % 3 + 1, &cluster.key("admin")).await;
        calls.spawn(async move { client.try_call("demo__slow", json!({"ms": 60_000})).await.is_ok() });
    }
    let figures = "acme: max_concurrent_requests is at 80 %: 8 of 10";
    eventually("the status warns", async || status().await.contains(figures)).await;
    for node in 1..=3 {
        let used = r#"only1mcp_capacity_used{bound="max_concurrent_requests",tenant="acme"} 8"#;
        let metrics = async || cluster.get(node, "/metrics", Some(&cluster.root_key())).await.text();
        eventually("every node has the sum", async || metrics().await.contains(used)).await;
    }
    let report = doctor(&cluster).await;
    assert_eq!(report.matches("max_concurrent_requests").count(), 1, "{report}");
    assert!(report.contains(&format!("{figures} (LimitNear)")), "{report}");

    set("20", "100").await;
    eventually("a higher quota ends it", async || !status().await.contains("max_concurrent")).await;
    set("8", "100").await;
    eventually("a full quota warns", async || status().await.contains("8 of 8")).await;
    calls.shutdown().await;
    set("unlimited", "3").await;
    let mut client = cluster.client(1, &cluster.key("admin")).await;
    eventually("the rate warns", async || {
        client.call("demo__echo", json!({"text": "x"})).await;
        status().await.contains("acme: max_requests_per_minute is at")
    })
    .await;
    set("unlimited", "unlimited").await;
    eventually("no quota, no warning", async || !status().await.contains("warning: acme")).await;
    for _ in 0..4 {
        assert_eq!(client.call("demo__echo", json!({"text": "x"})).await.refusal(), None);
    }
}

async fn doctor(cluster: &Cluster) -> String {
    let (endpoint, key) = (format!("https://127.0.0.1:{}", cluster.http_port(1) + 2), cluster.root_key());
    let ca = cluster.path("pki/ca.pem").display().to_string();
    let variables = [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &key)];
    run_in(&["doctor"], &variables).await.1
}
