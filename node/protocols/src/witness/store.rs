//! A witness's directory: its key, and the last checkpoint of each chain.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, File, OpenOptions};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::Context as _;
use only1mcp_domain::audit::merkle::TreeHead;
use only1mcp_domain::ids::Digest;
use only1mcp_proofs::{Origin, SigningKey};
use only1mcp_storage::atomic_file::{AtomicFile, Temporary};
use only1mcp_tls::host::HostEntropy;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
struct Seen {
    size: u64,
    root: String,
}

/// The open directory. It is locked, because two witnesses sharing it could sign two different histories.
pub struct Store {
    directory: PathBuf,
    seen: BTreeMap<String, TreeHead>,
    _lock: File,
}

/// Replaces a file atomically: after a crash it is the old file or the new one. Only its owner can read it.
fn replace(path: &Path, content: &[u8]) -> anyhow::Result<()> {
    AtomicFile::private(path)
        .replace(Temporary::Fixed(path.with_extension("new")), content)
        .with_context(|| format!("cannot write {}", path.display()))
}

impl Store {
    /// Opens the directory, creating it and the key if missing.
    /// Errors: the directory is in use, or its files cannot be read. A witness that lost its state must not sign.
    pub fn open(directory: &Path) -> anyhow::Result<(Self, SigningKey)> {
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        let lock =
            OpenOptions::new().create(true).truncate(false).write(true).open(directory.join("lock"))?;
        lock.try_lock()
            .map_err(|_| anyhow::anyhow!("{} is in use by another witness", directory.display()))?;
        let (key_path, seen_path) = (directory.join("key"), directory.join("checkpoints.json"));
        let seed: [u8; 32] = if key_path.exists() {
            let content = std::fs::read(&key_path)?;
            content.try_into().map_err(|_| anyhow::anyhow!("{} holds no key", key_path.display()))?
        } else {
            anyhow::ensure!(
                !seen_path.exists(),
                "{} is missing, but there are checkpoints",
                key_path.display()
            );
            let seed: [u8; 32] = HostEntropy.bytes();
            replace(&seen_path, b"{}")?;
            replace(&key_path, &seed)?;
            seed
        };
        let text = std::fs::read_to_string(&seen_path).with_context(|| seen_path.display().to_string())?;
        let read: BTreeMap<String, Seen> = serde_json::from_str(&text)?;
        let mut seen = BTreeMap::new();
        for (origin, Seen { size, root }) in read {
            let root = Digest::parse_hex(&root).context("checkpoints.json: a root is not a hash")?;
            seen.insert(origin, TreeHead { size, root });
        }
        let key = SigningKey::from_seed(seed);
        Ok((Self { directory: directory.to_owned(), seen, _lock: lock }, key))
    }

    pub fn known(&self, origin: Origin) -> Option<TreeHead> {
        self.seen.get(&origin.to_string()).copied()
    }

    /// Stores the last checkpoint of a chain. Durable on return.
    pub fn remember(&mut self, origin: Origin, head: TreeHead) -> anyhow::Result<()> {
        let mut next = self.seen.clone();
        next.insert(origin.to_string(), head);
        let written: BTreeMap<&String, Seen> = next
            .iter()
            .map(|(origin, head)| (origin, Seen { size: head.size, root: head.root.to_string() }))
            .collect();
        replace(&self.directory.join("checkpoints.json"), serde_json::to_string(&written)?.as_bytes())?;
        self.seen = next;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_test_support::golden::golden;

    use super::*;

    /// A witness must never lose what it has signed.
    #[test]
    fn checkpoints_file_format_is_stable() {
        let directory = tempfile::tempdir().unwrap();
        let origin = |epoch| Origin { cluster: Digest([1; 32]), epoch };
        let head = |size| TreeHead { size, root: Digest([3; 32]) };
        let (mut store, key) = Store::open(directory.path()).unwrap();
        store.remember(origin(1), head(7)).unwrap();
        store.remember(origin(2), head(9)).unwrap();
        drop(store);
        let path = directory.path().join("checkpoints.json");
        let stored = golden("witness-checkpoints.v1.json", &std::fs::read(&path).unwrap());
        std::fs::write(&path, stored).unwrap();
        let (store, again) = Store::open(directory.path()).unwrap();
        assert_eq!([1, 2].map(|epoch| store.known(origin(epoch))), [Some(head(7)), Some(head(9))]);
        assert_eq!(again.public(), key.public());
        assert_eq!(std::fs::read(directory.path().join("key")).unwrap(), key.seed());
    }
}
