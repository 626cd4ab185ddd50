//! Certificates: expiry is announced, both sides report an expired one, and a client certificate may be a second
//! factor.

use std::process::Command;

use only1mcp_domain::time::TimestampMs;
use only1mcp_node::host::HostClock;
use only1mcp_node::pki::{NodeSubject, Overwrite, PkiDirectory, Validity};
use serde_json::Value;

use crate::cluster::{BINARY, Cluster, eventually, run};
use crate::http;
use crate::runbooks::{Runbook, Terminal};

const DAY_MS: u64 = 24 * 3_600_000;

/// Issues node 3 a certificate that became valid `days_ago` and is valid for `days`.
fn issue(cluster: &Cluster, days_ago: u64, days: u32) {
    let directory = cluster.path("pki");
    let began = TimestampMs(HostClock.now_ms() - days_ago * DAY_MS);
    let subject = NodeSubject {
        name: "node-3".to_owned(),
        dns: vec!["localhost".to_owned()],
        ips: vec!["127.0.0.1".parse().unwrap()],
    };
    let authority = PkiDirectory::new(&directory).authority().unwrap();
    let issued = authority.issue_node(&subject, Validity::new(began, days).unwrap()).unwrap();
    PkiDirectory::save_issued(&directory, "node-3", &issued, Overwrite::Replace).unwrap();
}

async fn days_left(cluster: &Cluster, asked: usize) -> Value {
    let status = cluster.ctl(asked, &["cluster", "status"]).await;
    let members = status["members"].as_array().unwrap();
    members.iter().find(|member| member["name"] == "node-3").unwrap()["certificate_days_left"].clone()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_certificate_expiry_is_announced_and_reported_by_both_sides() {
    let mut cluster = Cluster::start(119).await;
    assert_eq!(days_left(&cluster, 1).await, 364, "the default of dev");

    // The node loads the new certificate while it runs.
    issue(&cluster, 0, 10);
    eventually("another member sees the new end", async || days_left(&cluster, 1).await == 9).await;
    let health: Value = serde_json::from_str(&cluster.get(3, "/health", None).await.text()).unwrap();
    assert_eq!(health["certificate_days_left"], 9);
    let metrics = cluster.get(3, "/metrics", Some(&cluster.root_key())).await.text();
    let line = r#"only1mcp_certificate_left_seconds{port="peer",kind="certificate"} "#;
    let left: f64 = metrics.lines().find_map(|found| found.strip_prefix(line)).unwrap().parse().unwrap();
    assert!(left > 9.0 * 86_400.0 && left <= 10.0 * 86_400.0, "{left}");
    eventually("the log warns", async || cluster.log("node-3.log").contains("CERTIFICATE_ENDS")).await;

    // The node restarts with an expired certificate. Nobody connects to it, and each node reports why.
    cluster.kill(3);
    issue(&cluster, 10, 5);
    cluster.spawn(3);
    eventually("the node says what is wrong", async || {
        let answer = http::get(&format!("{}/health/ready", cluster.http_url(3)), None).await;
        answer.is_ok_and(|answer| answer.status == 503 && answer.text().contains("node-3.pem has expired"))
    })
    .await;
    eventually("the others do, too", async || {
        cluster.log("node-1.log").contains("CERTIFICATE_EXPIRED")
            || cluster.log("node-2.log").contains("CERTIFICATE_EXPIRED")
    })
    .await;

    // A new certificate is enough to recover, without another restart.
    let renew = Runbook("operations/key-rotation.md", "Renew a certificate").line("pki node");
    Terminal::of(&cluster).run(&renew.replace("node-1", "node-3")).await;
    cluster.wait_ready(3).await;
}

/// Runs `ctl audit query` with a client certificate and no API key.
fn query_by_certificate(cluster: &Cluster, number: usize, name: &str) -> (bool, String) {
    let output = Command::new(BINARY)
        .args(["ctl", "audit", "query", "--tenant", "acme", "--limit", "1"])
        .env_remove("ONLY1MCP_KEY")
        .env("ONLY1MCP_ENDPOINT", format!("https://127.0.0.1:{}", cluster.http_port(number) + 2))
        .env("ONLY1MCP_CA", cluster.path("pki/ca.pem"))
        .env("ONLY1MCP_CERT", cluster.path(&format!("pki/{name}.pem")))
        .env("ONLY1MCP_CERT_KEY", cluster.path(&format!("pki/{name}-key.pem")))
        .output()
        .unwrap();
    (output.status.success(), String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn extended_client_certificate_is_a_second_factor_only_if_configured() {
    let mut cluster = Cluster::start(120).await;
    cluster.ctl(1, &["principal", "create", "checker", "--tenant", "acme"]).await;
    cluster
        .ctl(
            1,
            &["grant", "create", "--tenant", "acme", "--principal", "checker", "--role", "auditor", "--wait"],
        )
        .await;
    let pki = cluster.path("pki");
    let (made, output) =
        run(&["pki", "client", "checker", "--tenant", "acme", "--dir", pki.to_str().unwrap()]).await;
    assert!(made, "{output}");

    let (done, output) = query_by_certificate(&cluster, 3, "client-acme-checker");
    assert!(!done && output.contains("MFA_REQUIRED"), "{output}");

    cluster.kill(3);
    let path = cluster.path("node-3.yaml");
    let text = std::fs::read_to_string(&path).unwrap();
    let (off, on) = ("certificates_are_second_factor: false", "certificates_are_second_factor: true");
    assert!(text.contains(off), "{text}");
    std::fs::write(&path, text.replace(off, on)).unwrap();
    cluster.restart(3).await;
    let (done, output) = query_by_certificate(&cluster, 3, "client-acme-checker");
    assert!(done, "{output}");
    let (done, _) = query_by_certificate(&cluster, 1, "client-acme-checker");
    assert!(!done, "node 1 is configured differently");
}
