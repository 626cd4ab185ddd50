//! Rotates data keys while the node runs: on request, and when the current key reaches its age or volume limit.
//!
//! The new key is stored in the ring, and verified through its provider, before it encrypts anything. Older data is
//! re-encrypted in the background (`reencrypt.rs`); its keys stay in the ring meanwhile. If the provider is
//! unreachable, the current key stays in use.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};

use only1mcp_cluster::idle;
use only1mcp_domain::time::DAY_MS;
use only1mcp_keys::{KeyFile, KeyRing, KeysConfig, Opened, RingError, Source};
use only1mcp_storage::{DataDirectory, Encryptor, Key32};
use only1mcp_tls::host::HostClock;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::encryption::progress::Progress;

/// How often this node checks whether a new key is due.
const CHECK_INTERVAL: Duration = Duration::from_secs(60);
/// The delay after a failed renewal of key-encryption keys, which may have created a key that is not used yet. Also
/// the delay after the provider failed to list this node's keys.
const RETRY_PAUSE: Duration = Duration::from_secs(3_600);
/// The number of encrypted bytes is stored in steps of this size.
const SEALED_STEP: u64 = 1 << 20;

pub struct Rotation {
    directory: Arc<DataDirectory>,
    ring: tokio::sync::Mutex<KeyRing>,
    encryptor: Arc<Encryptor>,
    source: Source,
    key_file: Option<PathBuf>,
    /// Generations of the ring that the key file did not open at startup.
    locked: Mutex<BTreeSet<u32>>,
    age_ms_max: u64,
    bytes_max: u64,
    /// How old key-encryption keys may get. 0: they are renewed on request only.
    renew_ms: u64,
    /// Copy of the ring's value.
    destroyed_at_ms: AtomicU64,
    has_keys_to_destroy: AtomicBool,
    /// The stored number of bytes encrypted under the current data key.
    sealed_noted: AtomicU64,
    /// The ring id from which to check the provider for orphaned key-encryption keys.
    sweep_from: AtomicU32,
    counters: KeyCounters,
    progress: Progress,
    /// Records a change of keys in the audit chain.
    on_change: OnceLock<Box<dyn Fn(String) + Send + Sync>>,
    horizon_ms: OnceLock<Box<dyn Fn() -> Option<u64> + Send + Sync>>,
}

/// Counters since the node started.
#[derive(Default)]
pub struct KeyCounters {
    pub rotated: AtomicU64,
    pub rewrapped: AtomicU64,
    /// Failed attempts at either.
    pub failed: AtomicU64,
    /// When each data key was made, by its id. The current one is included. Units: milliseconds.
    made_ms: Mutex<BTreeMap<u32, u64>>,
}

impl KeyCounters {
    fn update_keys(&self, ring: &KeyRing) {
        let made = ring.data_keys().into_iter().map(|(id, _, made_ms)| (id, made_ms)).collect();
        *self.made_ms.lock() = made;
    }

    pub fn made_ms(&self) -> BTreeMap<u32, u64> {
        self.made_ms.lock().clone()
    }
}

impl Rotation {
    pub fn new(directory: Arc<DataDirectory>, opened: &Opened, source: &Source, config: &KeysConfig) -> Self {
        let counters = KeyCounters::default();
        counters.update_keys(&opened.ring);
        match directory.sealed_bytes() {
            Ok(sealed) => {
                if let Some((data_key, bytes)) = sealed {
                    opened.encryptor.add_sealed_bytes(data_key, bytes);
                }
            }
            Err(error) => {
                tracing::warn!(code = "SEALED_BYTES_UNKNOWN", %error, "the number of bytes encrypted under the data key is unknown: counting starts at zero")
            }
        }
        Self {
            directory,
            ring: tokio::sync::Mutex::new(opened.ring.clone()),
            encryptor: opened.encryptor.clone(),
            source: source.clone(),
            key_file: config.file.clone(),
            locked: Mutex::new(opened.ring.locked_generations(&opened.generations)),
            age_ms_max: u64::from(config.rotate_days).saturating_mul(DAY_MS),
            bytes_max: u64::from(config.rotate_gib) << 30,
            renew_ms: u64::from(config.renew_days).saturating_mul(DAY_MS),
            destroyed_at_ms: AtomicU64::new(opened.ring.destroyed_at_ms()),
            has_keys_to_destroy: AtomicBool::new(opened.ring.has_keys_to_destroy()),
            sealed_noted: AtomicU64::new(0),
            sweep_from: AtomicU32::new(0),
            counters,
            progress: Progress::default(),
            on_change: OnceLock::new(),
            horizon_ms: OnceLock::new(),
        }
    }

    /// Makes `notify` receive a description of every change of keys from now on.
    pub fn on_change(&self, notify: impl Fn(String) + Send + Sync + 'static) {
        let _ = self.on_change.set(Box::new(notify));
    }

    /// Sets the time by which keys age. A renewal destroys the old keys, so none is due by age before this call.
    pub fn follow_horizon(&self, horizon_ms: impl Fn() -> Option<u64> + Send + Sync + 'static) {
        let _ = self.horizon_ms.set(Box::new(horizon_ms));
    }

    fn notify(&self, what: String) {
        if let Some(notify) = self.on_change.get() {
            notify(what);
        }
    }

    pub fn counters(&self) -> &KeyCounters {
        &self.counters
    }

    /// Rewraps every key under the newest key-encryption key, while the node serves. With `renew`, makes a new
    /// key-encryption key first, if the provider leaves that to the node.
    pub async fn rewrap(&self, renew: bool) -> Result<(), RingError> {
        let mut ring = self.ring.lock().await;
        let (provider, recovery) = (self.source.provider.as_ref(), self.source.recovery.as_deref());
        provider.reload()?;
        let keys = ring.open(provider).await?;
        if renew {
            provider.renew().await?;
        }
        let left = ring.rewrap(&self.directory, &keys, provider, recovery, HostClock.now_ms()).await?;
        self.counters.rewrapped.fetch_add(1, Ordering::Relaxed);
        tracing::info!(
            code = "KEYS_REWRAPPED",
            ?left,
            "all keys are wrapped under the newest key-encryption key"
        );
        self.notify("all keys are wrapped under the newest key-encryption key".to_owned());
        Ok(())
    }

    /// Whether a key that wrapped a removed generation is still to be destroyed.
    pub fn has_keys_to_destroy(&self) -> bool {
        self.has_keys_to_destroy.load(Ordering::Relaxed)
    }

    /// The time until which the keys that wrapped destroyed generations can be restored at their provider; 0: they are
    /// destroyed. Units: milliseconds.
    pub fn destroyed_at_ms(&self) -> u64 {
        self.destroyed_at_ms.load(Ordering::Relaxed)
    }

    /// Creates and activates a new data key. Returns its id.
    pub async fn rotate(&self) -> Result<u32, RingError> {
        let mut ring = self.ring.lock().await;
        let recovery = self.source.recovery.as_deref();
        let (id, key) =
            ring.rotate(&self.directory, self.source.provider.as_ref(), recovery, HostClock.now_ms()).await?;
        self.encryptor.use_key(id, key)?;
        self.sealed_noted.store(0, Ordering::Relaxed);
        self.counters.update_keys(&ring);
        self.counters.rotated.fetch_add(1, Ordering::Relaxed);
        tracing::info!(data_key = id, "a new data key is active");
        self.notify(format!("data key {id} seals from now on"));
        Ok(id)
    }

    /// Drops data keys that no stored data uses, first from disk and then from memory.
    pub async fn drop_data_keys(&self, unused: &BTreeSet<u32>) -> Result<(), RingError> {
        let mut ring = self.ring.lock().await;
        ring.drop_data_keys(&self.directory, unused)?;
        self.counters.update_keys(&ring);
        self.encryptor.forget(unused);
        Ok(())
    }

    pub fn encryptor(&self) -> &Encryptor {
        &self.encryptor
    }

    /// Stores how much the current data key has encrypted, for the next process. A crash loses what was encrypted
    /// since.
    pub async fn note_sealed(&self) -> Result<(), RingError> {
        // The lock keeps another data key from coming into use meanwhile.
        let _ring = self.ring.lock().await;
        let sealed = self.encryptor.sealed_bytes();
        if sealed.saturating_sub(self.sealed_noted.load(Ordering::Relaxed)) >= SEALED_STEP {
            self.directory.write_sealed_bytes(self.encryptor.current(), sealed)?;
            self.sealed_noted.store(sealed, Ordering::Relaxed);
        }
        Ok(())
    }

    /// Destroys this node's orphaned key-encryption keys, if a check is due.
    pub async fn sweep(&self) -> Result<(), RingError> {
        if self.ring.lock().await.newest_id() < self.sweep_from.load(Ordering::Relaxed) {
            return Ok(());
        }
        // A failed attempt to make such a key during the check demands another check.
        self.sweep_from.store(u32::MAX, Ordering::Relaxed);
        let beyond =
            self.destroy_unused().await.inspect_err(|_| self.sweep_from.store(0, Ordering::Relaxed))?;
        self.sweep_from.fetch_min(beyond.unwrap_or(u32::MAX), Ordering::Relaxed);
        Ok(())
    }

    async fn destroy_unused(&self) -> Result<Option<u32>, RingError> {
        let provider = self.source.provider.as_ref();
        // The ring is not locked during the provider's search, which may take long.
        let made = self.ring().await.list_dedicated_keys(provider).await?;
        Ok(self.ring.lock().await.destroy_orphaned_keys(provider, made).await?)
    }

    /// Stores a generation's key. Durable on return.
    pub async fn keep_generation(&self, generation: u32, key: &Key32) -> Result<(), RingError> {
        let mut ring = self.ring.lock().await;
        let provider = self.source.provider.as_ref();
        let kept =
            ring.keep_generation(&self.directory, provider, (generation, key), HostClock.now_ms()).await;
        // The key that wrapped a replaced generation may be destroyed later.
        self.has_keys_to_destroy.store(ring.has_keys_to_destroy(), Ordering::Relaxed);
        if kept.is_err() {
            self.sweep_from.store(0, Ordering::Relaxed);
        } else {
            self.locked.lock().remove(&generation);
        }
        kept
    }

    /// Returns the generations that this node stores, but has not been able to open.
    pub fn locked_generations(&self) -> BTreeSet<u32> {
        self.locked.lock().clone()
    }

    /// Returns the generations that the key file opens as it is now; `None` if there is none that opens this node.
    pub async fn generations_in_key_file(&self) -> Option<BTreeMap<u32, Key32>> {
        let path = self.key_file.clone()?;
        let file = tokio::task::spawn_blocking(move || KeyFile::open(&path)).await.ok()?.ok()?;
        Some(self.ring().await.open_available(&file).await.ok()?.generations)
    }

    /// Returns the generations whose dedicated key the key service no longer has.
    pub async fn lost_generations(&self) -> Vec<u32> {
        self.ring().await.lost_generations(self.source.provider.as_ref()).await
    }

    /// Removes the generation keys before `oldest` forever.
    pub async fn forget_generations(&self, oldest: u32) -> Result<(), RingError> {
        let mut ring = self.ring.lock().await;
        let done = ring.forget_generations(&self.directory, self.source.provider.as_ref(), oldest).await;
        let stored = ring.generations();
        self.locked.lock().retain(|one| stored.contains(one));
        self.destroyed_at_ms.store(ring.destroyed_at_ms(), Ordering::Relaxed);
        self.has_keys_to_destroy.store(ring.has_keys_to_destroy(), Ordering::Relaxed);
        done
    }

    /// The progress of re-encryption under a new data key.
    pub fn progress(&self) -> &Progress {
        &self.progress
    }

    /// Returns the id of the current data key.
    pub fn sealing_key(&self) -> u32 {
        self.encryptor.current()
    }

    /// Returns the number of data keys in the ring.
    pub async fn data_keys(&self) -> usize {
        self.ring.lock().await.data_keys().len()
    }

    pub async fn ring(&self) -> KeyRing {
        self.ring.lock().await.clone()
    }

    async fn is_due(&self, now_ms: u64, sealed_bytes: u64) -> bool {
        let age_ms = now_ms.saturating_sub(self.ring.lock().await.current_created_ms());
        age_ms >= self.age_ms_max || sealed_bytes >= self.bytes_max
    }

    async fn is_rewrap_due(&self, now_ms: u64) -> bool {
        let since_ms = self.ring.lock().await.oldest_wrapped_ms();
        self.renew_ms > 0 && now_ms.saturating_sub(since_ms) >= self.renew_ms
    }

    /// Renews keys when they are due, until `stop` is cancelled.
    pub async fn watch(self: Arc<Self>, stop: CancellationToken) {
        let mut pause = CHECK_INTERVAL;
        let mut sweep_at = Instant::now();
        loop {
            if Instant::now() >= sweep_at
                && let Err(error) = self.sweep().await
            {
                sweep_at = Instant::now() + RETRY_PAUSE;
                tracing::warn!(
                    code = "KEYS_NOT_SWEPT", %error,
                    "cannot list this node's keys at the provider, so orphaned keys may remain: on AWS KMS, allow \
                     kms:ListKeys and kms:ListResourceTags; in Vault, `list` on the keys"
                );
            }
            tokio::select! {
                () = stop.cancelled() => return,
                () = idle(sleep(pause)) => {}
            }
            pause = CHECK_INTERVAL;
            let now_ms = self.horizon_ms.get().and_then(|read| read()).unwrap_or(0).min(HostClock.now_ms());
            if let Err(error) = self.note_sealed().await {
                tracing::warn!(code = "SEALED_BYTES_UNKNOWN", %error, "the number of bytes encrypted under the data key could not be stored");
            }
            if self.is_due(now_ms, self.encryptor.sealed_bytes()).await
                && let Err(error) = self.rotate().await
            {
                self.counters.failed.fetch_add(1, Ordering::Relaxed);
                tracing::error!(code = "KEYS_NOT_ROTATED", %error, "a new data key is due, but could not be created");
            }
            if self.is_rewrap_due(now_ms).await
                && let Err(error) = self.rewrap(true).await
            {
                self.counters.failed.fetch_add(1, Ordering::Relaxed);
                pause = RETRY_PAUSE;
                tracing::error!(code = "KEYS_NOT_RENEWED", %error, "key-encryption keys are due for renewal, but could not be renewed");
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_keys::Owner;

    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    async fn rotation(directory: &std::path::Path, keys: &std::path::Path) -> Rotation {
        let directory = Arc::new(DataDirectory::open(directory).unwrap());
        let provider = Arc::new(KeyFile::create(&keys.join("keys.json")).unwrap());
        let source = Source { provider, recovery: None };
        let owner = Owner { cluster: String::new(), node: "node-1".to_owned() };
        let opened = only1mcp_keys::open(&directory, &source, &owner, NOW_MS).await.unwrap();
        let config = KeysConfig { rotate_days: 90, rotate_gib: 2, ..KeysConfig::default() };
        Rotation::new(directory, &opened, &source, &config)
    }

    #[tokio::test]
    async fn data_key_is_due_by_age_or_sealed_bytes() {
        let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let rotation = rotation(directory.path(), keys.path()).await;
        let age_ms = 90 * DAY_MS;
        assert!(!rotation.is_due(NOW_MS + age_ms - 1, 0).await);
        assert!(rotation.is_due(NOW_MS + age_ms, 0).await);
        assert!(!rotation.is_due(NOW_MS, (2 << 30) - 1).await);
        assert!(rotation.is_due(NOW_MS, 2 << 30).await);
        let first = rotation.sealing_key();
        let made = rotation.rotate().await.unwrap();
        assert_eq!((rotation.sealing_key(), rotation.data_keys().await), (made, 2));
        assert_ne!(made, first);
        assert!(!rotation.is_due(HostClock.now_ms(), 0).await, "the new one is young");
    }

    /// `renew_days`: the file gets a new key, everything is wrapped by it, and nothing else changes.
    #[tokio::test]
    async fn key_encryption_keys_are_renewed_when_old() {
        let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let rotation = rotation(directory.path(), keys.path()).await;
        rotation.keep_generation(1, &Key32::take(&mut [1; 32])).await.unwrap();
        let age_ms = 365 * DAY_MS;
        assert!(!rotation.is_rewrap_due(NOW_MS + age_ms - 1).await);
        assert!(rotation.is_rewrap_due(NOW_MS + age_ms).await);
        let file = || KeyFile::open(&keys.path().join("keys.json")).unwrap();
        let (before, opened) = (file(), rotation.ring().await);
        let plain = opened.open(&before).await.unwrap();
        rotation.rewrap(true).await.unwrap();
        assert_ne!(file().current(), before.current());
        assert_eq!(file().ids().len(), before.ids().len() + 1, "the old one stays");
        let ring = rotation.ring().await;
        assert!(ring.data_keys().iter().all(|(_, key, _)| *key == file().current()));
        let now = ring.open(&file()).await.unwrap();
        assert_eq!((now.current, now.data, now.generations), (plain.current, plain.data, plain.generations));
        assert!(!rotation.is_rewrap_due(HostClock.now_ms()).await);
        // Without `renew` it uses the key that was added to the file, and makes none.
        let added = KeyFile::add_key(&keys.path().join("keys.json")).unwrap().current();
        rotation.rewrap(false).await.unwrap();
        assert!(rotation.ring().await.data_keys().iter().all(|(_, key, _)| *key == added));
        assert_eq!(file().current(), added);
        rotation.rotate().await.unwrap();
        assert_eq!(rotation.ring().await.data_keys().last().unwrap().1, added, "what is new, too");
    }

    /// `rotate_gib` holds for a node that starts often, too.
    #[tokio::test]
    async fn sealed_bytes_are_counted_across_restarts() {
        let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let first = rotation(directory.path(), keys.path()).await;
        let (data_key, step) = (first.sealing_key(), usize::try_from(SEALED_STEP).unwrap());
        first.encryptor().encrypt_file("small", &vec![7; step / 2]).unwrap();
        first.note_sealed().await.unwrap();
        assert_eq!(first.directory.sealed_bytes().unwrap(), None, "coarse steps");
        first.encryptor().encrypt_file("large", &vec![7; step / 2]).unwrap();
        first.note_sealed().await.unwrap();
        let sealed = first.encryptor().sealed_bytes();
        assert_eq!(first.directory.sealed_bytes().unwrap(), Some((data_key, sealed)));
        let (directory, source) = (first.directory.clone(), first.source.clone());
        let again = async || {
            let owner = Owner { cluster: String::new(), node: "node-1".to_owned() };
            let opened = only1mcp_keys::open(&directory, &source, &owner, NOW_MS).await.unwrap();
            Rotation::new(directory.clone(), &opened, &source, &KeysConfig::default())
        };
        let second = again().await;
        assert_eq!(second.encryptor().sealed_bytes(), sealed);
        second.rotate().await.unwrap();
        assert_eq!(again().await.encryptor().sealed_bytes(), 0, "of another data key");
        std::fs::write(directory.root().join("sealed-bytes"), "damaged").unwrap();
        assert_eq!(again().await.encryptor().sealed_bytes(), 0, "no reason not to start");
    }

    #[tokio::test]
    async fn generation_keys_are_stored_and_removed_in_the_ring() {
        let (directory, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let rotation = rotation(directory.path(), keys.path()).await;
        let key = |byte: u8| Key32::take(&mut [byte; 32]);
        rotation.keep_generation(1, &key(1)).await.unwrap();
        rotation.keep_generation(2, &key(9)).await.unwrap();
        rotation.keep_generation(2, &key(2)).await.unwrap();
        let held =
            async || rotation.ring().await.open(rotation.source.provider.as_ref()).await.unwrap().generations;
        assert_eq!(held().await, [(1, key(1)), (2, key(2))].into());
        rotation.forget_generations(2).await.unwrap();
        assert_eq!(held().await, [(2, key(2))].into());
        let text = std::fs::read_to_string(directory.path().join("key-ring")).unwrap();
        assert_eq!(text.matches("\"generation\": ").count(), 1, "{text}");
        assert_eq!(rotation.data_keys().await, 1);
    }
}
