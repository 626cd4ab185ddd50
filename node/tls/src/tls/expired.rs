//! Peers that presented an expired certificate. Each is logged at most once a minute, and shown in health and status.

use std::collections::BTreeMap;
use std::io;

use parking_lot::Mutex;
use rustls::{AlertDescription, CertificateError};
use tokio::time::{Duration, Instant};

/// How long a peer is kept, and the shortest interval between log lines about it.
const KEEP_DURATION: Duration = Duration::from_secs(60);
/// The maximum number of tracked peers. Otherwise anonymous clients could exhaust memory through a public port.
const PEERS_MAX: usize = 64;

/// The side whose expired certificate ended a handshake.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CertificateOwner {
    Peer,
    Own,
}

/// Peers that recently presented an expired certificate, by address.
#[derive(Debug, Default)]
pub struct ExpiredPeers(Mutex<BTreeMap<String, Instant>>);

impl ExpiredPeers {
    /// Records and logs that the certificate of `peer` has expired, unless that was done within the last minute or
    /// `PEERS_MAX` peers are kept already.
    pub(super) fn record(&self, peer: &str) {
        let now = Instant::now();
        let mut peers = self.0.lock();
        peers.retain(|_, at| now.duration_since(*at) < KEEP_DURATION);
        if peers.len() >= PEERS_MAX || peers.contains_key(peer) {
            return;
        }
        peers.insert(peer.to_owned(), now);
        tracing::warn!(
            peer,
            code = "CERTIFICATE_EXPIRED",
            "the other side's certificate has expired: issue a new one with `only1mcp pki`; running nodes load it"
        );
    }

    /// Returns the peers of the last minute.
    pub fn recent(&self) -> Vec<String> {
        let now = Instant::now();
        let peers = self.0.lock();
        peers
            .iter()
            .filter(|(_, at)| now.duration_since(**at) < KEEP_DURATION)
            .map(|(peer, _)| peer.clone())
            .collect()
    }
}

/// Returns whose certificate had expired, if a handshake failed for that reason. Connectors wrap the TLS error in an
/// I/O error.
pub(super) fn expired_certificate_owner(error: &io::Error) -> Option<CertificateOwner> {
    match error.get_ref()?.downcast_ref()? {
        rustls::Error::InvalidCertificate(
            CertificateError::Expired | CertificateError::ExpiredContext { .. },
        ) => Some(CertificateOwner::Peer),
        rustls::Error::AlertReceived(AlertDescription::CertificateExpired) => Some(CertificateOwner::Own),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn peers_are_kept_for_a_minute() {
        let peers = ExpiredPeers::default();
        peers.record("10.0.0.2:7401");
        assert_eq!(peers.recent(), ["10.0.0.2:7401"]);
        tokio::time::advance(KEEP_DURATION).await;
        assert!(peers.recent().is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn no_more_than_peers_max_are_kept() {
        let peers = ExpiredPeers::default();
        for number in 0..=PEERS_MAX {
            peers.record(&format!("10.0.0.2:{number}"));
        }
        assert_eq!(peers.recent().len(), PEERS_MAX);
    }
}
