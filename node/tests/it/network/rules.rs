//! Network rules from a file to their effect, their metrics and their reports.

use super::client::{Session, status};
use super::proxies::Proxies;
use super::{ABROAD, OFFICE, STRANGER};
use crate::audit::Export;
use crate::cluster::{Cluster, eventually, run_in};

/// The parts of the specification's `waf-rules.yaml` that concern addresses.
const WAF: &str = "
waf:
  rules:
    - {id: rate_limit_ip, priority: 10, action: throttle, limits: [100/minute, 1000/hour, 10000/day]}
    - {id: geo_block, priority: 20, action: block, countries: [KP, IR], whitelist: [10.0.0.0/8]}
  ddos_protection:
    challenge_threshold: 100/second
    captcha_threshold: 500/second
    block_threshold: 1000/second
    syn_cookies: true
    syn_threshold: 1000/second
    max_connections_per_ip: 100
    max_requests_per_connection: 1000
";

async fn apply(cluster: &Cluster, key: &str, text: &str) -> Result<String, String> {
    let path = cluster.path("rules.yaml");
    std::fs::write(&path, text).unwrap();
    let args = ["apply", "--tenant", "acme", "--yes", "--wait", "-f", path.to_str().unwrap()];
    cluster.try_ctl(1, key, &args).await.map(|output| output.to_string())
}

async fn doctor(cluster: &Cluster) -> String {
    let (endpoint, key) = (format!("https://127.0.0.1:{}", cluster.http_port(1) + 2), cluster.root_key());
    let ca = cluster.path("pki/ca.pem").display().to_string();
    let variables = [("ONLY1MCP_ENDPOINT", &*endpoint), ("ONLY1MCP_CA", &ca), ("ONLY1MCP_KEY", &key)];
    run_in(&["doctor"], &variables).await.1
}

pub async fn specification_has_its_effects(cluster: &Cluster, proxies: &Proxies) {
    assert!(apply(cluster, &cluster.key("admin"), WAF).await.is_err(), "a tenant has limited all others");
    apply(cluster, &cluster.root_key(), WAF).await.unwrap();
    let session = Session::open(OFFICE, &cluster.mcp_url(3), &cluster.key("developer")).await;
    let urls = proxies.urls.each_ref().map(|url| format!("{url}/mcp"));
    for url in &urls {
        assert_eq!(session.call(ABROAD, url, &[("x-forwarded-for", "10.0.0.1")]).await, "address_blocked");
    }

    // One limit counts the address, whichever proxy it takes and whatever it claims.
    let mut served = 0;
    for (number, url) in urls.iter().cycle().take(1_001).enumerate() {
        let claim = format!("10.0.0.{}", number % 256);
        match status(STRANGER, url, &[("x-forwarded-for", &claim)]).await {
            Some(401) => served += 1,
            other => {
                assert_eq!(other, Some(429));
                break;
            }
        }
    }
    assert!((100..=1_000).contains(&served), "{served}");
    assert_eq!(session.call(OFFICE, &urls[0], &[]).await, "allowed");
    assert_eq!(status(STRANGER, &cluster.mcp_url(1), &[]).await, Some(401), "each node counts for itself");
    let limited =
        r#"only1mcp_network_rule_actions_total{rule="rate_limit_ip",mode="enforce",action="limited"}"#;
    assert_eq!(cluster.metric(3, limited).await, 1.0);

    let missing = "only1mcp_country_database_missing";
    assert_eq!((cluster.metric(1, missing).await, cluster.metric(3, missing).await), (1.0, 0.0));
    let findings = doctor(cluster).await;
    assert!(findings.contains("country_database") && findings.contains("SYN cookies"), "{findings}");
}

pub async fn flood_leaves_one_event(cluster: &Cluster) {
    let rule = "network_rules: [{tenant: system, id: flood, networks: [127.0.0.6/32], refuse_above: 5/hour, \
                close_above: 50/hour}]";
    apply(cluster, &cluster.root_key(), rule).await.unwrap();
    let mut statuses = Vec::new();
    for _ in 0..300 {
        statuses.push(status("127.0.0.6", &cluster.mcp_url(2), &[]).await);
    }
    assert_eq!(statuses, [vec![Some(401); 5], vec![Some(429); 45], vec![None; 250]].concat());
    let query = ["audit", "query", "--where", "action=node.alarm", "--text", "flood"];
    eventually("the flood is in the trail", async || {
        cluster.ctl(2, &query).await.to_string().contains("127.0.0.6")
    })
    .await;
    let events = Export::of(cluster, 2).await.events;
    assert_eq!(events.iter().filter(|event| event.to_string().contains("flood on the HTTP port")).count(), 1);
    let log = cluster.log("node-2.log");
    assert!((1..=3).contains(&log.lines().filter(|line| line.contains("127.0.0.6")).count()), "{log}");
}
