//! Certificates for tenants' own domains: a directory of `DOMAIN.pem` and `DOMAIN-key.pem`, chosen by the name a
//! client asks for.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

use arc_swap::ArcSwap;
use rustls::server::{ClientHello, ResolvesServerCert};
use rustls::sign::CertifiedKey;
use tokio::time::{Duration, sleep};

use super::{CertificateStore, RELOAD_EVERY_MS, TlsError, TlsFiles};

const DOMAINS_MAX: usize = 1_000;

/// The certificates in use, by domain.
#[derive(Debug, Default)]
pub struct Domains(ArcSwap<BTreeMap<String, Arc<CertificateStore>>>);

impl Domains {
    pub fn cert_stores(&self) -> Vec<Arc<CertificateStore>> {
        self.0.load().values().cloned().collect()
    }

    /// Reloads the directory. Returns the unusable files; their previous certificates stay in use.
    pub async fn reload(&self, dir: &std::path::Path) -> Vec<TlsError> {
        let entries = match std::fs::read_dir(dir) {
            Ok(entries) => entries.flatten(),
            Err(source) => return vec![TlsError::Read { path: dir.to_owned(), source }],
        };
        let (known, mut found, mut problems) = (self.0.load_full(), BTreeMap::new(), Vec::new());
        for entry in entries {
            let file = entry.file_name();
            let Some(name) = file.to_str().and_then(|file| file.strip_suffix("-key.pem")) else { continue };
            if found.len() == DOMAINS_MAX {
                problems.push(TlsError::BadFile {
                    path: dir.to_owned(),
                    detail: format!("holds more than {DOMAINS_MAX} domains"),
                });
                break;
            }
            let domain = name.to_ascii_lowercase();
            let cert_store = match known.get(&domain) {
                Some(cert_store) => {
                    problems.extend(cert_store.reload().await.err());
                    Ok(cert_store.clone())
                }
                None => CertificateStore::load(TlsFiles {
                    certificate: dir.join(format!("{name}.pem")),
                    key: entry.path(),
                    ca: None,
                }),
            };
            match cert_store {
                Ok(cert_store) => drop(found.insert(domain, cert_store)),
                Err(problem) => problems.push(problem),
            }
        }
        self.0.store(Arc::new(found));
        problems
    }

    /// Watches the directory, and logs each problem once.
    pub async fn watch(self: Arc<Self>, dir: PathBuf) {
        let mut logged = Vec::new();
        loop {
            let problems: Vec<String> = self.reload(&dir).await.iter().map(ToString::to_string).collect();
            for error in problems.iter().filter(|problem| !logged.contains(*problem)) {
                tracing::error!(error, "a certificate of http.domains_dir cannot be used");
            }
            logged = problems;
            sleep(Duration::from_millis(RELOAD_EVERY_MS)).await;
        }
    }
}

/// Chooses the certificate of the domain that a client names, or else the port's own.
#[derive(Debug)]
pub(super) struct ByName(pub Arc<Domains>, pub Arc<CertifiedKey>);

impl ResolvesServerCert for ByName {
    fn resolve(&self, hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        let Self(domains, own) = self;
        let named =
            |name: &str| Some(domains.0.load().get(&name.to_ascii_lowercase())?.current().certified.clone());
        hello.server_name().and_then(named).or_else(|| Some(own.clone()))
    }
}
