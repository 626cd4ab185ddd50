//! Finds data keys that no data on this node's disk uses. Only those may be dropped.
//!
//! A key is dropped only if all of the following hold. No running or queued write began while the key was current.
//! Every row, segment, partial segment, log record, journal record and node file was checked after that and uses
//! another key. The checked data is durable. Unreadable data counts as using every key. Log and journal records count
//! while their files exist, even if purged, because a crash may bring them back.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Weak};

use only1mcp_storage::{
    CiphertextHeader, DataDirectory, Encryptor, Engine, Journal, RaftLog, SegmentCopy, Segments, StorageError,
};
use tokio::time::{Duration, sleep};

/// Number of rows checked in one step.
const ROWS: usize = 512;
/// The delay after each step.
const PAUSE: Duration = Duration::from_millis(2);
/// The delay after each file of the log, which is read whole.
const PAUSE_FILE: Duration = Duration::from_millis(50);

/// Everything that this node writes under its data keys.
#[derive(Clone)]
pub struct Stored {
    pub engine: Arc<dyn Engine>,
    pub segments: Arc<dyn Segments>,
    /// Weak, so that a check does not keep the files open: a node that restarts opens them again.
    pub log: Weak<dyn RaftLog>,
    pub journal: Weak<dyn Journal>,
    pub directory: Arc<DataDirectory>,
}

/// The places that use each data key, by the key's id.
pub type KeyUsage = BTreeMap<u32, BTreeSet<&'static str>>;

/// The result of a check. Data that is still being written may use `oldest_key_in_use` or a newer key.
pub struct KeyUses {
    pub named: KeyUsage,
    pub oldest_key_in_use: u32,
}

impl KeyUses {
    /// Returns those of `keys` that may be dropped.
    pub fn unused(&self, keys: impl Iterator<Item = u32>) -> BTreeSet<u32> {
        keys.filter(|key| *key < self.oldest_key_in_use && !self.named.contains_key(key)).collect()
    }
}

impl Stored {
    /// Checks all stored data for the keys it uses, and makes the checked rows durable.
    /// Errors: something could not be read, so any key may be in use.
    pub async fn find_key_uses(&self, encryptor: &Encryptor) -> Result<KeyUses, StorageError> {
        // Read before the check: data written from here on uses this key or a newer one.
        let oldest_key_in_use = encryptor.oldest_key_in_use();
        let mut named = KeyUsage::new();
        let mut add = |place: &'static str, keys: BTreeSet<u32>| {
            for key in keys {
                named.entry(key).or_default().insert(place);
            }
        };
        add("signing key", self.signing_key()?);
        let mut after = Some(Vec::new());
        while let Some(from) = after {
            let engine = self.engine.clone();
            let step = blocking(move || engine.sealed_under(&from, ROWS)).await?;
            add("rows", step.keys);
            after = step.next;
            sleep(PAUSE).await;
        }
        let segments = self.segments.clone();
        // A partial segment may become whole meanwhile, but never the reverse. So the parts are checked first.
        let parts = blocking(move || segments.parts()).await?;
        for address in parts {
            add("parts of segments", self.segment(address, SegmentCopy::Part).await?);
            add("segments", self.segment(address, SegmentCopy::Whole).await?);
        }
        let segments = self.segments.clone();
        for address in blocking(move || segments.addresses()).await? {
            add("segments", self.segment(address, SegmentCopy::Whole).await?);
            sleep(PAUSE).await;
        }
        let journal = self.journal.upgrade().ok_or(StorageError::Closed)?;
        add("journal", blocking(move || journal.sealed_under()).await?);
        let mut after = None;
        loop {
            let log = self.log.upgrade().ok_or(StorageError::Closed)?;
            let Some((file, keys)) = blocking(move || log.sealed_under(after)).await? else { break };
            add("log", keys);
            after = Some(file);
            sleep(PAUSE_FILE).await;
        }
        let engine = self.engine.clone();
        blocking(move || engine.sync()).await?;
        Ok(KeyUses { named, oldest_key_in_use })
    }

    async fn segment(
        &self,
        address: only1mcp_domain::ids::Digest,
        copy: SegmentCopy,
    ) -> Result<BTreeSet<u32>, StorageError> {
        let segments = self.segments.clone();
        blocking(move || segments.sealed_under(&address, copy)).await
    }

    fn signing_key(&self) -> Result<BTreeSet<u32>, StorageError> {
        let Some(stored) = self.directory.signing_key()? else { return Ok(BTreeSet::new()) };
        let head = CiphertextHeader::of(&stored).ok_or_else(|| StorageError::Corrupt {
            what: "signing-key".into(),
            detail: "it is not encrypted".into(),
        })?;
        Ok([head.data_key].into())
    }
}

pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> Result<T, StorageError> + Send + 'static,
) -> Result<T, StorageError> {
    tokio::task::spawn_blocking(work).await.unwrap_or(Err(StorageError::Closed))
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;
    use only1mcp_domain::ids::Digest;
    use only1mcp_domain::row::Table;
    use only1mcp_keys::{KeyFile, KeysConfig, Owner, Source};
    use only1mcp_storage::stores;
    use only1mcp_storage::{FileSegments, Flushed, JournalPosition, LogPosition, LogRecord};

    use super::*;
    use crate::encryption::reencrypt::Reencryptor;
    use crate::encryption::rotate::Rotation;
    use crate::proofs;

    struct World {
        stored: Stored,
        log: Arc<dyn RaftLog>,
        journal: Arc<dyn Journal>,
        reencryptor: Reencryptor,
        rotation: Arc<Rotation>,
    }

    async fn open(root: &std::path::Path, key_file: &std::path::Path) -> World {
        let directory = Arc::new(DataDirectory::open(root).unwrap());
        let provider = if key_file.exists() { KeyFile::open(key_file) } else { KeyFile::create(key_file) };
        let provider = provider.unwrap();
        let source = Source { provider: Arc::new(provider), recovery: None };
        let owner = Owner { cluster: String::new(), node: "node-1".to_owned() };
        let opened = only1mcp_keys::open(&directory, &source, &owner, 1).await.unwrap();
        let encryptor = Some(&opened.encryptor);
        proofs::signing_key(&directory, encryptor).unwrap();
        let log = stores::log(directory.log(), encryptor).unwrap();
        let journal = stores::journal(directory.journal(), encryptor).unwrap();
        let stored = Stored {
            engine: stores::engine(&directory, encryptor).unwrap(),
            segments: stores::segments(FileSegments::open(directory.segments()).unwrap(), encryptor),
            log: Arc::downgrade(&log),
            journal: Arc::downgrade(&journal),
            directory: directory.clone(),
        };
        let rotation = Arc::new(Rotation::new(directory, &opened, &source, &KeysConfig::default()));
        let reencryptor =
            Reencryptor { stored: stored.clone(), rotation: rotation.clone(), bytes_per_second: u64::MAX };
        World { stored, log, journal, reencryptor, rotation }
    }

    fn durably<T>(append: impl FnOnce(Flushed) -> Result<T, StorageError>) -> T {
        let (tx, rx) = std::sync::mpsc::channel();
        let out = append(Box::new(move |result| drop(tx.send(result)))).unwrap();
        rx.recv().unwrap().unwrap();
        out
    }

    fn position(index: u64) -> LogPosition {
        LogPosition { term: 1, node: 1, index }
    }

    fn append(world: &World, index: u64) {
        let record = LogRecord { position: position(index), payload: Bytes::from_static(b"entry") };
        durably(|flushed| world.log.append(vec![record], flushed));
    }

    fn row(number: u8) -> (Vec<u8>, Option<Vec<u8>>) {
        (vec![Table::Roles.number(), number], Some(vec![number; 100]))
    }

    async fn places(world: &World, key: u32) -> Vec<&'static str> {
        let looked = world.stored.find_key_uses(world.rotation.encryptor()).await.unwrap();
        looked.named.get(&key).into_iter().flatten().copied().collect()
    }

    /// A key stays in use until all data under it is re-encrypted or removed. Then it is dropped, and everything opens
    /// without it.
    #[tokio::test]
    async fn data_key_is_dropped_only_once_unused() {
        let (root, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let key_file = keys.path().join("keys.json");
        let world = open(root.path(), &key_file).await;
        let World { stored, reencryptor, rotation, .. } = &world;
        stored.engine.replace_all(Box::new(std::iter::empty())).unwrap();
        stored.engine.write((0..50).map(row).collect(), true).unwrap();
        let (whole, part) = (Digest([1; 32]), Digest([2; 32]));
        stored.segments.append(&whole, 0, &[7; 70_000]).unwrap();
        stored.segments.finish(&whole).unwrap();
        append(&world, 1);
        let number = durably(|flushed| world.journal.append(Bytes::from_static(b"call"), flushed));
        let first = rotation.sealing_key();
        let all = ["journal", "log", "rows", "segments", "signing key"];
        assert_eq!(places(&world, first).await, all);

        // A segment that another process began to fetch.
        stored.segments.append(&part, 0, &[8; 40_000]).unwrap();
        let second = rotation.rotate().await.unwrap();
        reencryptor.round(second).await.unwrap();
        assert_eq!(places(&world, first).await, ["journal", "log", "parts of segments"]);
        reencryptor.drop_unused().await.unwrap();
        assert_eq!(rotation.data_keys().await, 2, "a key that is named stays");

        // This process continues the partial segment under its old key.
        stored.segments.append(&part, 40_000, &[8; 10]).unwrap();
        stored.segments.remove(&part, SegmentCopy::Part).unwrap();
        world.journal.discard(number).unwrap();
        drop(world);

        // After a restart the journal and the log still have their files.
        let world = open(root.path(), &key_file).await;
        let World { reencryptor, rotation, .. } = &world;
        assert_eq!(places(&world, first).await, ["journal", "log"]);
        reencryptor.drop_unused().await.unwrap();
        assert_eq!(rotation.data_keys().await, 2);
        assert_eq!(world.journal.read_after(JournalPosition(0)).unwrap().len(), 1);
    }

    /// After the first key is dropped, the ring holds one key, on disk and in memory, and the directory opens with it.
    #[tokio::test]
    async fn directory_opens_without_the_dropped_key() {
        let (root, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let key_file = keys.path().join("keys.json");
        let world = open(root.path(), &key_file).await;
        let World { stored, reencryptor, rotation, .. } = &world;
        stored.engine.replace_all(Box::new(std::iter::empty())).unwrap();
        stored.engine.write((0..50).map(row).collect(), true).unwrap();
        let whole = Digest([1; 32]);
        stored.segments.append(&whole, 0, &[7; 70_000]).unwrap();
        stored.segments.finish(&whole).unwrap();
        let first = rotation.sealing_key();
        let second = rotation.rotate().await.unwrap();
        append(&world, 1);
        durably(|flushed| world.journal.append(Bytes::from_static(b"call"), flushed));
        reencryptor.drop_unused().await.unwrap();
        assert_eq!(rotation.data_keys().await, 2, "rows and segments name it");
        reencryptor.round(second).await.unwrap();
        reencryptor.drop_unused().await.unwrap();
        assert_eq!(rotation.data_keys().await, 1);
        assert!(!std::fs::read_to_string(root.path().join("key-ring")).unwrap().contains("\"id\": 1,"));
        assert_eq!(rotation.progress().status().dropped, 1);
        assert_eq!(places(&world, first).await, [""; 0]);
        drop(world);

        let world = open(root.path(), &key_file).await;
        let stored = &world.stored;
        assert_eq!(stored.engine.get(&row(9).0).unwrap(), row(9).1);
        assert_eq!(stored.segments.read(&whole, SegmentCopy::Whole, 0, 1 << 20).unwrap(), vec![7; 70_000]);
        assert_eq!(world.log.read(1, 2).unwrap().len(), 1);
        assert_eq!(world.journal.read_after(JournalPosition(0)).unwrap().len(), 1);
        // The signing key's file was re-encrypted and still opens.
        assert_eq!(
            stored.directory.signing_key().unwrap().unwrap().len(),
            32 + only1mcp_storage::SEALED_BYTES
        );
    }

    /// Measured on the paused clock. The rest of the time the disk is free for the serving node.
    #[tokio::test(start_paused = true)]
    async fn reencryption_keeps_to_its_byte_rate() {
        const PER_SECOND: u64 = 10_000;
        let (root, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let world = open(root.path(), &keys.path().join("keys.json")).await;
        let World { stored, reencryptor, rotation, .. } = &world;
        stored.engine.replace_all(Box::new(std::iter::empty())).unwrap();
        stored.engine.write((0..50).map(row).collect(), true).unwrap();
        for number in 1..=3 {
            let whole = Digest([number; 32]);
            stored.segments.append(&whole, 0, &[7; 70_000]).unwrap();
            stored.segments.finish(&whole).unwrap();
        }
        let second = rotation.rotate().await.unwrap();
        let begun = tokio::time::Instant::now();
        Reencryptor { bytes_per_second: PER_SECOND, ..reencryptor.clone() }.round(second).await.unwrap();
        let (taken, bytes) = (begun.elapsed().as_secs(), rotation.progress().status().bytes);
        assert!(bytes > 210_000, "{bytes}");
        assert_eq!(taken, bytes / PER_SECOND, "seconds for {bytes} bytes");
    }

    /// Damaged data counts as using every key.
    #[tokio::test]
    async fn no_key_is_dropped_while_data_is_unreadable() {
        let (root, keys) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        let world = open(root.path(), &keys.path().join("keys.json")).await;
        let World { stored, reencryptor, rotation, .. } = &world;
        stored.engine.replace_all(Box::new(std::iter::empty())).unwrap();
        // The rows' tally is re-encrypted together with them.
        stored.engine.write((0..5).map(row).collect(), true).unwrap();
        let whole = Digest([1; 32]);
        stored.segments.append(&whole, 0, &[7; 70_000]).unwrap();
        stored.segments.finish(&whole).unwrap();
        let second = rotation.rotate().await.unwrap();
        reencryptor.round(second).await.unwrap();
        let path = stored.directory.segments().join(whole.to_string());
        let bytes = std::fs::read(&path).unwrap();
        std::fs::write(&path, &bytes[..bytes.len() - 1]).unwrap();
        assert!(reencryptor.drop_unused().await.is_err());
        assert_eq!(rotation.data_keys().await, 2);
        std::fs::write(&path, &bytes).unwrap();
        reencryptor.drop_unused().await.unwrap();
        assert_eq!(rotation.data_keys().await, 1, "{:?} names it", places(&world, 1).await);
    }
}
