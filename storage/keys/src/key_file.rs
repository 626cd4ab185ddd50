//! Key-encryption keys in a file on the node's host, for small installations and `dev`.
//!
//! The file protects against theft of the data disk, so it belongs on a different disk. It is rejected unless only
//! its owner can read it. It holds several keys: the current one wraps, and the others still unwrap.
//!
//! A copy of the file must keep opening its node. So automatic renewal derives the key `ID.1` from `ID`, `ID.2` from
//! `ID.1`, and so on. Only dedicated keys, and those that an operator adds, are random.

use std::fs::{File, OpenOptions, TryLockError};
use std::io::{Read as _, Write as _};
use std::os::unix::fs::{MetadataExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::Duration;

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use futures_util::future::{BoxFuture, ready};
use only1mcp_domain::hex;
use only1mcp_storage::Key32;
use only1mcp_storage::atomic_file::{self, AtomicFile, Temporary};
use parking_lot::RwLock;
use serde::{Deserialize, Serialize};
use zeroize::{Zeroize as _, Zeroizing};

use crate::context::KeyContext;
use crate::provider::{CreateKeyError, DedicatedKey, KeyError, KeyProvider, NewKey, ProviderKind, Wrapped};
use crate::wrap;

const FORMAT: u32 = 1;
/// The maximum size of a key file. Units: bytes.
const FILE_BYTES_MAX: u64 = 64 << 10;
/// The capacity of the buffer for a file's text. Units: bytes.
const FILE_CAPACITY: usize = 64 << 10;
/// How often locking the directory is tried. A process that changes the file locks it only briefly.
const LOCK_TRIES: u32 = 50;
const LOCK_PAUSE: Duration = Duration::from_millis(20);
const NAME: &str = "the key file";
/// The prefix of the ids of dedicated keys, which wrap one key each and are deleted with it.
const DEDICATED_PREFIX: &str = "own-";

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
/// The content of a key file.
struct Content {
    format: u32,
    /// The id of the key that wraps.
    current: String,
    keys: Vec<KeyFileEntry>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct KeyFileEntry {
    id: String,
    /// 32 bytes, base64.
    key: String,
}

impl Drop for KeyFileEntry {
    fn drop(&mut self) {
        self.key.zeroize();
    }
}

/// The keys of one file.
#[derive(Debug)]
pub struct KeyFile {
    path: PathBuf,
    keys: RwLock<Keys>,
}

#[derive(Debug)]
struct Keys {
    current: String,
    keys: Vec<(String, Key32)>,
}

fn failed(path: &Path, detail: impl ToString) -> KeyError {
    KeyError::File { path: path.display().to_string(), detail: detail.to_string() }
}

impl KeyFile {
    /// Creates a file with one new key.
    /// Errors: `File`, also when the file exists, because its keys may have wrapped data.
    pub fn create(path: &Path) -> Result<Self, KeyError> {
        let entry = new_entry(path)?;
        let content = Content { format: FORMAT, current: entry.id.clone(), keys: vec![entry] };
        let text = render(path, &content)?;
        let write = || -> std::io::Result<()> {
            // An interrupted attempt left an empty file, which holds no key that could be lost.
            if std::fs::metadata(path).is_ok_and(|found| found.is_file() && found.len() == 0) {
                std::fs::remove_file(path)?;
            }
            let mut file = OpenOptions::new().write(true).create_new(true).mode(0o600).open(path)?;
            file.write_all(&text)?;
            file.sync_all()?;
            atomic_file::sync_parent(path)
        };
        write().map_err(|error| failed(path, error))?;
        Self::parse(path, &content)
    }

    /// Adds a new key, which wraps from now on. The others stay.
    pub fn add_key(path: &Path) -> Result<Self, KeyError> {
        let entry = new_entry(path)?;
        let content = change(path, |content| {
            content.current.clone_from(&entry.id);
            content.keys.push(entry);
            Ok(())
        })?;
        Self::parse(path, &content)
    }

    /// Adds the key that derives from the current one, and wraps from now on.
    fn add_derived_key(path: &Path) -> Result<Self, KeyError> {
        let content = change(path, |content| {
            let (root, renewals) = lineage(&content.current);
            let id = format!("{root}.{}", renewals.saturating_add(1));
            let key = STANDARD.encode(Self::parse(path, content)?.find(&id)?.bytes());
            content.keys.retain(|entry| entry.id != id);
            content.current.clone_from(&id);
            content.keys.push(KeyFileEntry { id, key });
            Ok(())
        })?;
        Self::parse(path, &content)
    }

    /// Removes a key forever. What it wrapped can never be opened again.
    /// Errors: `Refused` for the current key, and for one that derives from another key of the file.
    pub fn remove_key(path: &Path, id: &str) -> Result<Self, KeyError> {
        let content = change(path, |content| {
            if content.current == id {
                let detail = format!("key {id} is the current one: add another first");
                return Err(KeyError::Refused { provider: NAME, detail });
            }
            if let Some(source) = Self::parse(path, content)?.oldest_ancestor_of(id) {
                let detail = format!("key {id} derives from key {source}: remove that one first");
                return Err(KeyError::Refused { provider: NAME, detail });
            }
            content.keys.retain(|entry| entry.id != id);
            Ok(())
        })?;
        Self::parse(path, &content)
    }

    /// Reads a key file.
    /// Errors: `File` when it cannot be read, is accessible to others than its owner, belongs to another user, or is
    /// not a key file.
    pub fn open(path: &Path) -> Result<Self, KeyError> {
        Self::parse(path, &read(path)?)
    }

    /// Reads a key file, and wraps under the key `id` instead of the current one.
    /// Errors: `Refused` when the file does not have this key.
    pub fn under(path: &Path, id: &str) -> Result<Self, KeyError> {
        let file = Self::open(path)?;
        file.find(id)?;
        file.keys.write().current = id.to_owned();
        Ok(file)
    }

    fn parse(path: &Path, content: &Content) -> Result<Self, KeyError> {
        let mut keys: Vec<(String, Key32)> = Vec::new();
        for entry in &content.keys {
            let bytes = STANDARD.decode(&entry.key).map(Zeroizing::new);
            let key = bytes.ok().and_then(|bytes| <[u8; 32]>::try_from(bytes.as_slice()).ok());
            let mut key =
                key.ok_or_else(|| failed(path, format!("key {} is not 32 bytes in base64", entry.id)))?;
            if keys.iter().any(|(id, _)| *id == entry.id) {
                return Err(failed(path, format!("there are two keys {}", entry.id)));
            }
            keys.push((entry.id.clone(), Key32::take(&mut key)));
        }
        if !keys.iter().any(|(id, _)| *id == content.current) {
            return Err(failed(path, format!("its current key {} is not in it", content.current)));
        }
        let keys = RwLock::new(Keys { current: content.current.clone(), keys });
        Ok(Self { path: path.to_path_buf(), keys })
    }

    /// Replaces the keys in memory by those of `other`.
    fn replace_keys(&self, other: Self) {
        let theirs = other.keys.into_inner();
        *self.keys.write() = theirs;
    }

    /// The id of the key that wraps.
    pub fn current(&self) -> String {
        self.keys.read().current.clone()
    }

    /// The ids of all keys, in the order of the file.
    pub fn ids(&self) -> Vec<String> {
        self.keys.read().keys.iter().map(|(id, _)| id.clone()).collect()
    }

    /// Returns the id of the stored key that provides the key `id`: itself, or the nearest one from which it derives.
    pub fn source_of(&self, id: &str) -> Option<String> {
        let (root, renewals) = lineage(id);
        let sources =
            self.ids().into_iter().filter(|own| lineage(own).0 == root && lineage(own).1 <= renewals);
        sources.max_by_key(|own| (own == id, lineage(own).1))
    }

    /// Returns the id of the oldest other stored key from which the key `id` can be derived.
    pub fn oldest_ancestor_of(&self, id: &str) -> Option<String> {
        let (root, renewals) = lineage(id);
        let ancestors =
            self.ids().into_iter().filter(|own| lineage(own).0 == root && lineage(own).1 < renewals);
        ancestors.min_by_key(|own| lineage(own).1)
    }

    fn find(&self, id: &str) -> Result<Key32, KeyError> {
        let found = self.source_of(id).and_then(|source| {
            let stored = self.keys.read().keys.iter().find(|(own, _)| *own == source)?.1.clone();
            (lineage(&source).1..lineage(id).1).try_fold(stored, |key, _| renewed(&key))
        });
        found.ok_or_else(|| KeyError::Refused { provider: NAME, detail: format!("it holds no key {id}") })
    }

    fn wrap_current(&self, plain: &Key32, context: &KeyContext) -> Result<Wrapped, KeyError> {
        self.wrap_with(self.current(), plain, context)
    }

    fn wrap_with(&self, id: String, plain: &Key32, context: &KeyContext) -> Result<Wrapped, KeyError> {
        let outer = self.find(&id)?;
        let bytes = wrap::wrap(&outer, plain, &context.bytes()).map_err(|_| no_randomness())?;
        Ok(Wrapped { provider: ProviderKind::File, key: id, bytes })
    }

    /// Adds a dedicated key to the file. `None` if the file cannot be changed.
    fn add_dedicated_key(&self, context: &KeyContext) -> Result<Option<String>, KeyError> {
        let entry = new_entry(&self.path)?;
        let id = format!("{}{}-{}", dedicated_prefix(context.ring), context.id, entry.id);
        let added = change(&self.path, |content| {
            content.keys.push(KeyFileEntry { id: id.clone(), key: entry.key.clone() });
            Ok(())
        });
        match added.and_then(|content| Self::parse(&self.path, &content)) {
            Ok(now) => {
                self.replace_keys(now);
                Ok(Some(id))
            }
            Err(error) => {
                tracing::warn!(
                    code = "KEY_NOT_APART", %error,
                    "the key file cannot be changed: the generation's key is wrapped by the key that wraps all others"
                );
                Ok(None)
            }
        }
    }

    fn destroy_dedicated_key(&self, id: &str) -> Result<u64, KeyError> {
        if !id.starts_with(DEDICATED_PREFIX) {
            let detail = format!("key {id} is not a key for a single generation");
            return Err(KeyError::Refused { provider: NAME, detail });
        }
        // A restored copy lacks the key, and may be read-only.
        let file = Self::open(&self.path)?;
        self.replace_keys(if file.find(id).is_ok() { Self::remove_key(&self.path, id)? } else { file });
        Ok(0)
    }

    fn new_key(&self, context: &KeyContext) -> Result<NewKey, KeyError> {
        let plain = wrap::random_key().map_err(|_| no_randomness())?;
        let wrapped = self.wrap_current(&plain, context)?;
        Ok(NewKey { plain, wrapped })
    }

    /// Reads the file again if it lacks the key, because the right file may have been put back since.
    fn unwrap_key(&self, wrapped: &Wrapped, context: &KeyContext) -> Result<Key32, KeyError> {
        let outer = self.find(&wrapped.key).or_else(|error| {
            let now = Self::open(&self.path).ok();
            let (found, now) = now.and_then(|now| Some((now.find(&wrapped.key).ok()?, now))).ok_or(error)?;
            self.replace_keys(now);
            Ok::<_, KeyError>(found)
        })?;
        wrap::unwrap(&outer, &wrapped.bytes, &context.bytes()).map_err(|_| KeyError::Wrong {
            provider: NAME,
            detail: "it was changed, or made for another node or purpose".into(),
        })
    }
}

/// Splits an id into that of a random key and the number of renewals since.
fn lineage(id: &str) -> (&str, u16) {
    id.rsplit_once('.').and_then(|(root, renewals)| Some((root, renewals.parse().ok()?))).unwrap_or((id, 0))
}

fn renewed(key: &Key32) -> Option<Key32> {
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key.bytes()), b"only1mcp renewed 1");
    wrap::key_from_bytes(tag.as_ref()).ok()
}

/// A dedicated key's id names its ring, because several nodes may use one file.
fn dedicated_prefix(ring: [u8; 16]) -> String {
    format!("{DEDICATED_PREFIX}{:032x}-", u128::from_be_bytes(ring))
}

/// Locks the file's directory. The lock is released when `directory` is dropped.
/// Errors: `File` when another process keeps it locked.
fn lock_directory(path: &Path, directory: &File) -> Result<(), KeyError> {
    for _ in 0..LOCK_TRIES {
        match directory.try_lock() {
            Ok(()) => return Ok(()),
            Err(TryLockError::WouldBlock) => std::thread::sleep(LOCK_PAUSE),
            Err(TryLockError::Error(error)) => return Err(failed(path, error)),
        }
    }
    Err(failed(path, "another process keeps its directory locked: stop it, or try again"))
}

/// Reads the file, changes it and replaces it durably. Only one process does so at a time.
fn change(path: &Path, with: impl FnOnce(&mut Content) -> Result<(), KeyError>) -> Result<Content, KeyError> {
    let directory = File::open(parent(path)).map_err(|error| failed(path, error))?;
    lock_directory(path, &directory)?;
    let mut content = read(path)?;
    with(&mut content)?;
    let text = render(path, &content)?;
    let long = u64::try_from(text.len()).unwrap_or(u64::MAX);
    if long > FILE_BYTES_MAX {
        return Err(failed(path, "it holds too many keys: remove those that wrap nothing"));
    }
    let written = AtomicFile::private(path).replace(Temporary::Fixed(path.with_extension("new")), &text);
    written.map_err(|error| failed(path, error))?;
    Ok(content)
}

fn no_randomness() -> KeyError {
    KeyError::Unavailable { provider: NAME, detail: "the system's random source failed".into() }
}

fn new_entry(path: &Path) -> Result<KeyFileEntry, KeyError> {
    let random = |_| failed(path, "the system's random source failed");
    let key = wrap::random_key().map_err(random)?;
    let mut id = [0; 8];
    aws_lc_rs::rand::fill(&mut id).map_err(random)?;
    let id = hex::encode(&id);
    Ok(KeyFileEntry { id, key: STANDARD.encode(key.bytes()) })
}

fn render(path: &Path, content: &Content) -> Result<Zeroizing<Vec<u8>>, KeyError> {
    let mut out = Zeroizing::new(Vec::with_capacity(FILE_CAPACITY));
    serde_json::to_writer_pretty(&mut *out, content).map_err(|error| failed(path, error))?;
    Ok(out)
}

fn read(path: &Path) -> Result<Content, KeyError> {
    let mut file = File::open(path).map_err(|error| failed(path, error))?;
    let meta = file.metadata().map_err(|error| failed(path, error))?;
    if meta.mode() & 0o077 != 0 {
        return Err(failed(path, "it is accessible to other users: chmod 600"));
    }
    if meta.uid() != rustix::process::geteuid().as_raw() {
        return Err(failed(path, "it belongs to another user than the current one"));
    }
    if !meta.is_file() || meta.len() > FILE_BYTES_MAX {
        return Err(failed(path, "it is not a key file"));
    }
    // The buffer has the file's length from the start, because growing it would leave copies of keys in memory.
    let length = usize::try_from(meta.len()).unwrap_or_default();
    let mut bytes = Zeroizing::new(Vec::with_capacity(length.saturating_add(1)));
    file.read_to_end(&mut bytes).map_err(|error| failed(path, error))?;
    let text = only1mcp_text::decode(&bytes).map_err(|fault| failed(path, fault))?;
    // The parser's message is dropped, because it could contain a key.
    let content: Content = serde_json::from_str(&text).map_err(|_| failed(path, "it is not a key file"))?;
    if content.format != FORMAT {
        return Err(failed(path, format!("it has format {}; this binary reads {FORMAT}", content.format)));
    }
    Ok(content)
}

fn parent(path: &Path) -> PathBuf {
    let parent = path.parent().filter(|parent| !parent.as_os_str().is_empty());
    parent.map_or_else(|| PathBuf::from("."), Path::to_path_buf)
}

impl KeyProvider for KeyFile {
    fn kind(&self) -> ProviderKind {
        ProviderKind::File
    }

    fn generate<'a>(&'a self, context: &'a KeyContext) -> BoxFuture<'a, Result<NewKey, KeyError>> {
        Box::pin(ready(self.new_key(context)))
    }

    fn unwrap<'a>(
        &'a self,
        wrapped: &'a Wrapped,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Key32, KeyError>> {
        Box::pin(ready(self.unwrap_key(wrapped, context)))
    }

    fn wrap<'a>(
        &'a self,
        plain: &'a Key32,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Wrapped, KeyError>> {
        Box::pin(ready(self.wrap_current(plain, context)))
    }

    fn make_dedicated_key<'a>(
        &'a self,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Option<String>, CreateKeyError>> {
        Box::pin(ready(self.add_dedicated_key(context).map_err(CreateKeyError::from)))
    }

    fn wrap_under<'a>(
        &'a self,
        key: &'a str,
        plain: &'a Key32,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Wrapped, KeyError>> {
        Box::pin(ready(self.wrap_with(key.to_owned(), plain, context)))
    }

    /// A new key in the file can be used at once.
    fn settles_in(&self) -> Duration {
        Duration::ZERO
    }

    fn is_gone<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<bool, KeyError>> {
        Box::pin(ready(Ok(self.find(key).is_err())))
    }

    fn destroy<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<u64, KeyError>> {
        Box::pin(ready(self.destroy_dedicated_key(key)))
    }

    /// Finds keys that a restored copy has brought back. The file does not record when a key was made.
    fn list_dedicated_keys(&self, ring: [u8; 16]) -> BoxFuture<'_, Result<Vec<DedicatedKey>, KeyError>> {
        let prefix = dedicated_prefix(ring);
        let listed = self.ids().into_iter().filter_map(|key| {
            let id = key.strip_prefix(&prefix)?.split_once('-')?.0.parse().ok()?;
            Some(DedicatedKey { key, id, made_ms: 0 })
        });
        Box::pin(ready(Ok(listed.collect())))
    }

    fn renew(&self) -> BoxFuture<'_, Result<(), KeyError>> {
        Box::pin(ready(Self::add_derived_key(&self.path).map(|now| self.replace_keys(now))))
    }

    fn reload(&self) -> Result<(), KeyError> {
        self.replace_keys(Self::open(&self.path)?);
        Ok(())
    }
}
