//! Opens the node's data directory. The node reports `sealed` and retries until its key source provides the keys.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_config::NodeConfig;
use only1mcp_domain::backoff::Backoff;
use only1mcp_keys::{self as keys, KeyError, KeyRing, Opened, RingError, Source};
use only1mcp_storage::{DataDirectory, Key32, stores};
use only1mcp_tls::host::HostClock;
use tokio::time::{Duration, sleep};

use crate::encryption::rotate::Rotation;
use crate::erasure::plain_generations;
use crate::phase::{Phase, SharedPhase};

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(30));

/// The opened keys of a data directory; `None` if nothing is encrypted.
pub struct Unsealed(Option<(Opened, Source)>);

impl Unsealed {
    /// Opens the directory's keys in one attempt, without waiting for the key source.
    pub async fn open(config: &NodeConfig, directory: &DataDirectory) -> anyhow::Result<Self> {
        let Some(source) = keys::source(&config.keys).await? else { return Ok(Self(None)) };
        let opened = keys::open(directory, &source, &config.key_owner(), HostClock.now_ms()).await?;
        Ok(Self(Some((opened, source))))
    }

    pub fn keys(&self) -> stores::Keys<'_> {
        self.0.as_ref().map(|(opened, _)| &opened.encryptor)
    }

    /// Returns the generation keys that the directory holds.
    pub fn generations(&self, directory: &DataDirectory) -> anyhow::Result<BTreeMap<u32, Key32>> {
        match &self.0 {
            Some((opened, _)) => Ok(opened.generations.clone()),
            None => plain_generations(directory),
        }
    }

    /// Returns the rotation of the directory's keys; `None` if nothing is encrypted.
    pub fn rotation(&self, directory: &Arc<DataDirectory>, config: &NodeConfig) -> Option<Arc<Rotation>> {
        let (opened, source) = self.0.as_ref()?;
        Some(Arc::new(Rotation::new(directory.clone(), opened, source, &config.keys)))
    }
}

/// Opens the directory's keys. Waits for the key source for as long as necessary.
/// Errors: a problem that only the operator can solve.
pub async fn unseal(
    config: &NodeConfig,
    directory: &DataDirectory,
    phase: &SharedPhase,
) -> anyhow::Result<Unsealed> {
    let mut pause = BACKOFF.first();
    let source = loop {
        match keys::source(&config.keys).await {
            // The key ring shows that this key file existed before, so its disk may not be mounted yet. For a new
            // node the file is simply missing.
            Err(error) if is_file_missing(&error) && KeyRing::read(directory)?.is_some() => {
                wait(phase, "KEYS_UNAVAILABLE", &error, &mut pause).await;
            }
            found => break found.context("keys")?,
        }
    };
    let Some(source) = source else {
        anyhow::ensure!(
            KeyRing::read(directory)?.is_none(),
            "the data directory is encrypted, but the configuration says `keys: {{ plaintext: true }}`: configure its keys"
        );
        tracing::warn!(code = "PLAINTEXT", "everything is written to disk unencrypted, as configured");
        return Ok(Unsealed(None));
    };
    let owner = config.key_owner();
    loop {
        match keys::open(directory, &source, &owner, HostClock.now_ms()).await {
            Ok(opened) => {
                tracing::info!(data_key = opened.ring.current(), "the data directory is open");
                for generation in opened.ring.locked_generations(&opened.generations) {
                    tracing::warn!(
                        code = "GENERATION_LOCKED",
                        generation,
                        "the key file is an older copy: personal data is unreadable until another member sends this generation"
                    );
                }
                return Ok(Unsealed(Some((opened, source))));
            }
            Err(error) if error.is_temporary() => {
                wait(phase, code(&error), &error, &mut pause).await;
            }
            Err(error) => return Err(error.into()),
        }
    }
}

/// Whether the key file is missing. An existing but invalid file needs the operator.
fn is_file_missing(error: &KeyError) -> bool {
    matches!(error, KeyError::File { path, .. } if matches!(std::fs::exists(path), Ok(false)))
}

async fn wait(phase: &SharedPhase, code: &'static str, error: &impl std::fmt::Display, pause: &mut Duration) {
    tracing::error!(code, %error, again_ms = pause.as_millis(), "the node is sealed");
    phase.set(Phase::Sealed(error.to_string()));
    sleep(*pause).await;
    *pause = BACKOFF.after(*pause);
}

/// Checks that this node would get its keys if it were started now.
/// Errors: the reason why it would not.
pub async fn check_keys_available(config: &NodeConfig, directory: &DataDirectory) -> anyhow::Result<()> {
    let Some(source) = keys::source(&config.keys).await? else { return Ok(()) };
    if let Some(ring) = KeyRing::read(directory)? {
        ring.open(source.provider.as_ref()).await?;
    }
    Ok(())
}

fn code(error: &RingError) -> &'static str {
    match error {
        RingError::Key(only1mcp_keys::KeyError::Unavailable { .. }) => "KEYS_UNAVAILABLE",
        RingError::Key(_) => "KEYS_REFUSED",
        RingError::Lacks { .. } => "KEY_MISSING",
        RingError::Storage(_) | RingError::Damaged { .. } => "KEY_RING",
    }
}
