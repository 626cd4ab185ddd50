//! Tracks when this node's certificates expire, for `cluster status`, health, metrics, and warnings in the log.

use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use tokio::time::{Duration, sleep};

use crate::host::HostClock;
use crate::tls::{CertificateStore, Domains};

/// The log warns this many days before a certificate expires.
const WARN_DAYS: i64 = 30;
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const DAY_MS: i64 = 24 * 3_600_000;

/// The expiry of a certificate, or CA certificate, that one of this node's ports uses.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Expiry {
    /// `peer`, `admin`, `http`, or `domains` for the tenant certificate that expires first.
    pub port: &'static str,
    /// `certificate` or `ca`.
    pub kind: &'static str,
    pub file: String,
    /// Units: milliseconds; negative once expired.
    pub left_ms: i64,
}

impl Expiry {
    /// Whole days; -1 on the first day after expiry.
    pub fn days_left(&self) -> i64 {
        self.left_ms.div_euclid(DAY_MS)
    }
}

type PortKeeper = (&'static str, Arc<CertificateStore>);

/// The certificates of all ports of one node.
#[derive(Clone, Default)]
pub struct Certificates(Arc<Mutex<Vec<PortKeeper>>>, Arc<OnceLock<Arc<Domains>>>);

impl Certificates {
    pub fn add(&self, port: &'static str, cert_store: Arc<CertificateStore>) {
        self.0.lock().push((port, cert_store));
    }

    pub fn add_domains(&self, domains: Arc<Domains>) {
        let _ = self.1.set(domains);
    }

    fn cert_stores(&self) -> Vec<PortKeeper> {
        let mut cert_stores = self.0.lock().clone();
        let domains = self.1.get().into_iter().flat_map(|domains| domains.cert_stores());
        cert_stores.extend(
            domains
                .min_by_key(|cert_store| cert_store.current().expiry_times.certificate_ms)
                .map(|first| ("domains", first)),
        );
        cert_stores
    }

    /// Reloads the ports' files now. Returns the problems.
    pub async fn reload(&self) -> Vec<String> {
        let mut problems = Vec::new();
        for (port, cert_store) in self.cert_stores() {
            problems.extend(cert_store.reload().await.err().map(|error| format!("{port}: {error}")));
        }
        problems
    }

    /// Returns the expiry of each certificate and CA that has one.
    pub fn expiries(&self) -> Vec<Expiry> {
        let now = i64::try_from(HostClock.now_ms()).unwrap_or(i64::MAX);
        let left = |at: u64| i64::try_from(at).unwrap_or(i64::MAX).saturating_sub(now);
        let mut expiries = Vec::new();
        for (port, cert_store) in self.cert_stores() {
            let (expiry_times, files) = (cert_store.current().expiry_times, cert_store.files());
            if let Some(at) = expiry_times.certificate_ms {
                let file = files.certificate.display().to_string();
                expiries.push(Expiry { port, kind: "certificate", file, left_ms: left(at) });
            }
            if let (Some(at), Some(ca)) = (expiry_times.ca_ms, &files.ca) {
                expiries.push(Expiry { port, kind: "ca", file: ca.display().to_string(), left_ms: left(at) });
            }
        }
        expiries
    }

    /// Days until the first certificate expires; `None` if none has an expiry.
    pub fn days_left(&self) -> Option<i64> {
        self.expiries().iter().map(Expiry::days_left).min()
    }

    /// Describes the expired certificates, this node's or its peers', that keep nodes from connecting.
    pub fn describe_expired(&self) -> Option<String> {
        let mut ended: Vec<String> = self
            .expiries()
            .into_iter()
            .filter(|expiry| expiry.left_ms < 0 && expiry.port == "peer")
            .map(|expiry| format!("{} has expired", name(&expiry.file)))
            .collect();
        let met = self.cert_stores().into_iter().filter(|(port, _)| *port == "peer");
        for peer in met.flat_map(|(_, cert_store)| cert_store.expired_peers().recent()) {
            ended.push(format!("the certificate of {peer} has expired"));
        }
        ended.sort_unstable();
        ended.dedup();
        (!ended.is_empty()).then(|| ended.join(", "))
    }

    /// Logs each expired or soon expiring certificate once a day.
    pub async fn watch(self) {
        let mut logged: Vec<(String, i64)> = Vec::new();
        loop {
            for expiry in self.expiries() {
                let days_left = expiry.days_left();
                let seen = (expiry.file.clone(), days_left);
                if days_left >= WARN_DAYS || logged.contains(&seen) {
                    continue;
                }
                log(&expiry, days_left);
                logged.retain(|(file, _)| *file != seen.0);
                logged.push(seen);
            }
            sleep(CHECK_INTERVAL).await;
        }
    }
}

/// Returns a file's name without its directory, because anybody can read the health page.
fn name(file: &str) -> &str {
    file.rsplit('/').next().unwrap_or(file)
}

fn log(expiry: &Expiry, days_left: i64) {
    let Expiry { port, file, .. } = expiry;
    let remedy = if expiry.kind == "ca" {
        "replace the authority with `only1mcp pki rotate`"
    } else {
        "issue a new one with `only1mcp pki node NAME --force`; it is reloaded without a restart"
    };
    if days_left < 0 {
        tracing::error!(port, file, code = "CERTIFICATE_EXPIRED", "a certificate has expired: {remedy}");
    } else {
        tracing::warn!(
            port,
            file,
            days_left,
            code = "CERTIFICATE_ENDS",
            "a certificate expires soon: {remedy}"
        );
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_left_is_negative_after_expiry() {
        let expiry = |left_ms| Expiry { port: "peer", kind: "certificate", file: String::new(), left_ms };
        for (left_ms, days) in [(30 * DAY_MS, 30), (30 * DAY_MS - 1, 29), (0, 0), (-1, -1), (-DAY_MS - 1, -2)]
        {
            assert_eq!(expiry(left_ms).days_left(), days, "{left_ms}");
        }
    }

    #[test]
    fn health_names_a_file_without_its_directory() {
        assert_eq!(name("/etc/only1mcp/pki/node-1.pem"), "node-1.pem");
        assert_eq!(name("node-1.pem"), "node-1.pem");
    }
}
