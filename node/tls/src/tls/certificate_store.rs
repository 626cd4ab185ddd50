//! Holds the certificates and keys in use, and reloads changed files. Open connections continue, and invalid files are
//! not used.

use std::fmt;
use std::sync::Arc;

use arc_swap::ArcSwap;
use tokio::sync::Mutex;
use tokio::time::{Duration, MissedTickBehavior, interval};
use tokio_util::sync::CancellationToken;

use super::TlsError;
use super::expired::ExpiredPeers;
use super::files::{Contents, Material, TlsFiles};

/// How often the files are checked for changes.
/// Units: milliseconds.
pub const RELOAD_EVERY_MS: u64 = 3_000;

/// The certificate, key and roots in use from one set of files.
pub struct CertificateStore {
    files: TlsFiles,
    current: ArcSwap<Material>,
    /// The contents that were last read, even if they were invalid, so that an invalid file is reported only once.
    seen: Mutex<Contents>,
    expired_peers: ExpiredPeers,
}

impl CertificateStore {
    /// Reads the files at the node's start.
    /// Errors: the files cannot be used, and the node does not start.
    pub fn load(files: TlsFiles) -> Result<Arc<Self>, TlsError> {
        let contents = files.read()?;
        let material = files.parse(&contents, 0)?;
        let (current, seen) = (ArcSwap::from_pointee(material), Mutex::new(contents));
        Ok(Arc::new(Self { files, current, seen, expired_peers: ExpiredPeers::default() }))
    }

    /// Returns the contents of the last valid files.
    pub fn current(&self) -> Arc<Material> {
        self.current.load_full()
    }

    pub fn files(&self) -> &TlsFiles {
        &self.files
    }

    /// Returns the peers that presented an expired certificate on connections with this one.
    pub fn expired_peers(&self) -> &ExpiredPeers {
        &self.expired_peers
    }

    /// Returns the first certificate of the chain in use, as DER.
    pub fn certificate_der(&self) -> Vec<u8> {
        self.current().certified.cert.first().map(|der| der.to_vec()).unwrap_or_default()
    }

    /// Reads the files again. Returns true if they have changed and are used now.
    /// Errors: the changed files are invalid, and the old contents stay in use. The same invalid files cause only one
    /// error.
    pub async fn reload(&self) -> Result<bool, TlsError> {
        let mut seen = self.seen.lock().await;
        let files = self.files.clone();
        let read = tokio::task::spawn_blocking(move || files.read());
        let contents = match read.await {
            Ok(read) => read?,
            // A blocking task is dropped only when the runtime shuts down.
            Err(_) => return Ok(false),
        };
        if *seen == contents {
            return Ok(false);
        }
        let parsed = self.files.parse(&contents, self.current().generation.saturating_add(1));
        *seen = contents;
        self.current.store(Arc::new(parsed?));
        Ok(true)
    }

    /// Checks the files every `RELOAD_EVERY_MS` until `stop` is cancelled.
    pub async fn watch(self: Arc<Self>, stop: CancellationToken) {
        let mut ticks = interval(Duration::from_millis(RELOAD_EVERY_MS));
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        loop {
            tokio::select! {
                () = stop.cancelled() => return,
                _ = ticks.tick() => {}
            }
            let certificate = self.files.certificate.display();
            match self.reload().await {
                Ok(true) => tracing::info!(%certificate, "loaded changed TLS files"),
                Ok(false) => {}
                Err(error) => {
                    tracing::error!(%certificate, %error, "changed TLS files cannot be used; the old ones stay in use");
                }
            }
        }
    }
}

impl fmt::Debug for CertificateStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CertificateStore").field("files", &self.files).finish_non_exhaustive()
    }
}
