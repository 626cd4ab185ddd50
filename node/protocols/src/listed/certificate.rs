//! A node with a join secret issues its own certificate at each start, and renews it well before it expires.

use std::collections::BTreeSet;
use std::net::IpAddr;

use anyhow::Context as _;
use only1mcp_config::{ClusterConfig, NodeConfig};
use only1mcp_domain::time::TimestampMs;
use only1mcp_tls::host::HostClock;
use only1mcp_tls::pki::{JoinSecret, NodeSubject};
use tokio::time::{Duration, Instant, sleep};

const RENEW_EVERY: Duration = Duration::from_secs(30 * 86_400);
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Does nothing without a join secret.
pub fn make(config: &NodeConfig) -> anyhow::Result<()> {
    let Some(ClusterConfig { secret_file: Some(file), certificate_dir: Some(dir), hosts, .. }) =
        &config.cluster
    else {
        return Ok(());
    };
    let addresses = [config.peer_address(), config.admin_address(), config.http_address()];
    let advertised =
        addresses.iter().map(|address| address.rsplit_once(':').map_or(address.as_str(), |(host, _)| host));
    let names: BTreeSet<&str> =
        advertised.chain(hosts.iter().map(String::as_str)).chain(["localhost", "127.0.0.1"]).collect();
    let mut subject = NodeSubject { name: config.name.clone(), dns: Vec::new(), ips: Vec::new() };
    for name in names {
        match name.trim_matches(['[', ']']).parse::<IpAddr>() {
            Ok(ip) if ip.is_unspecified() => {}
            Ok(ip) => subject.ips.push(ip),
            Err(_) => subject.dns.push(name.to_owned()),
        }
    }
    let now = TimestampMs(HostClock.now_ms());
    Ok(JoinSecret::read(file, now).context("cluster.secret_file")?.certify(&subject, dir, now)?)
}

/// Renews by the wall clock too, because a host that booted with its clock far behind has issued an expired certificate.
pub async fn renew(config: NodeConfig) {
    loop {
        let (issued, issued_ms) = (Instant::now(), HostClock.now_ms());
        let age_by_clock = || Duration::from_millis(HostClock.now_ms().saturating_sub(issued_ms));
        while issued.elapsed().max(age_by_clock()) < RENEW_EVERY {
            sleep(CHECK_INTERVAL).await;
        }
        if let Err(error) = make(&config) {
            tracing::error!(error = format!("{error:#}"), "the node's certificate was not renewed");
        }
    }
}
