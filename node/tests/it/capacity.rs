//! A quota that is nearly used shows in status, metrics and `doctor`, beside the limits of each node.

use crate::cluster::{Cluster, eventually, run_in};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn nearly_used_quota_is_reported() {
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

    let (endpoint, key) = (format!("https://127.0.0.1:{}", cluster.http_port(1) + 2), cluster.root_key());
    let ca = cluster.path("pki/ca.pem").display().to_string();
    let variables = [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &key)];
    let (_, report) = run_in(&["doctor"], &variables).await;
    assert!(report.contains(&format!("{figures} (LimitNear)")), "{report}");
}
