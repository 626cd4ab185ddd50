//! Encrypts and decrypts everything that a node stores.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::{hkdf, hmac};
use only1mcp_domain::limits::LOG_RECORD_BYTES_MAX;
use parking_lot::{Mutex, RwLock};

use super::keys::{EncryptionKeys, Key32};
use crate::error::StorageError;

const VERSION: u8 = 1;
const SALT_BYTES: usize = 32;
const TAG_BYTES: usize = 16;
/// The head of an encrypted piece: version, data key id, salt, counter.
const HEAD_BYTES: usize = 1 + 4 + SALT_BYTES + 8;
/// The number of bytes that encryption adds to a piece.
pub const SEALED_BYTES: usize = HEAD_BYTES + TAG_BYTES;
/// The maximum number of cached derived keys.
const DERIVED_KEYS_MAX: usize = 256;

/// Draws random salts. It must never return the same salt twice.
pub type SaltSource = Box<dyn Fn(&mut [u8; 32]) -> Result<(), StorageError> + Send + Sync>;

/// The kind of an encrypted piece, which is part of its associated data.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub(crate) enum Kind {
    Log = 1,
    Journal = 2,
    Row = 3,
    Frame = 4,
    Tally = 5,
    CompressedFrame = 6,
    Object = 7,
    File = 16,
}

/// The id of a data key, and the salt of a key derived from it.
type KeyName = (u32, [u8; SALT_BYTES]);

/// Encrypts under the current data key and decrypts under all of them. Algorithm: see the documentation of `encryption/`.
pub struct Encryptor {
    ring: [u8; 16],
    keys: RwLock<DataKeys>,
    names: hmac::Key,
    draw: SaltSource,
    derived_keys: Mutex<BTreeMap<KeyName, Arc<LessSafeKey>>>,
    /// Streams that encrypt, or whose latest output may not have reached its store yet.
    live_streams: Mutex<Vec<Weak<Stream>>>,
    /// The amount encrypted under the current data key since that came into use. Units: bytes.
    sealed_bytes: AtomicU64,
}

/// The data keys, and the stream that encrypts.
struct DataKeys {
    data: BTreeMap<u32, Key32>,
    current: u32,
    /// Encrypts everything that is not a file of its own.
    stream: Arc<Stream>,
}

/// A key derived with a salt of its own, and the counter of the nonces it has used.
pub(crate) struct Stream {
    data_key: u32,
    salt: [u8; SALT_BYTES],
    key: LessSafeKey,
    next: AtomicU64,
    ring: [u8; 16],
}

/// Marks encrypted data that may not have reached its store yet. While it exists, the data key that was in use when it
/// was taken is not dropped, nor any later one.
pub(crate) struct Hold {
    stream: Arc<Stream>,
}

/// The unencrypted head of an encrypted piece.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct CiphertextHeader {
    pub data_key: u32,
    pub salt: [u8; 32],
    pub counter: u64,
}

impl CiphertextHeader {
    /// Parses the head; `None` where the bytes are not an encrypted piece.
    pub fn of(sealed: &[u8]) -> Option<Self> {
        let (version, rest) = sealed.split_first()?;
        let (data_key, rest) = rest.split_first_chunk::<4>()?;
        let (salt, rest) = rest.split_first_chunk::<SALT_BYTES>()?;
        let (counter, rest) = rest.split_first_chunk::<8>()?;
        let whole = *version == VERSION && rest.len() >= TAG_BYTES;
        whole.then(|| Self {
            data_key: u32::from_le_bytes(*data_key),
            salt: *salt,
            counter: u64::from_le_bytes(*counter),
        })
    }
}

/// Returns the id of the data key that encrypts a stored piece.
/// Errors: `Corrupt` for data that is not encrypted, so that it does not count as needing no key.
pub(crate) fn data_key_of(sealed: &[u8], what: &str) -> Result<u32, StorageError> {
    let head = CiphertextHeader::of(sealed).ok_or_else(|| StorageError::Corrupt {
        what: what.to_owned(),
        detail: "it is not encrypted, or is truncated".into(),
    })?;
    Ok(head.data_key)
}

impl fmt::Debug for Encryptor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Encryptor").field("current", &self.current()).finish_non_exhaustive()
    }
}

struct KeyBytes;

impl hkdf::KeyType for KeyBytes {
    fn len(&self) -> usize {
        32
    }
}

fn derive(data_key: &Key32, salt: &[u8; SALT_BYTES], ring: &[u8; 16]) -> Result<LessSafeKey, StorageError> {
    let unusable = |_| StorageError::Corrupt { what: "key".into(), detail: "no key could be derived".into() };
    let info: [&[u8]; 2] = [b"only1mcp sealed 1", ring];
    let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, salt).extract(data_key.bytes());
    let mut derived = [0; 32];
    secret.expand(&info, KeyBytes).and_then(|okm| okm.fill(&mut derived)).map_err(unusable)?;
    let derived = Key32::take(&mut derived);
    Ok(LessSafeKey::new(UnboundKey::new(&AES_256_GCM, derived.bytes()).map_err(unusable)?))
}

fn nonce(counter: u64) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    if let Some(end) = bytes.last_chunk_mut::<8>() {
        *end = counter.to_be_bytes();
    }
    Nonce::assume_unique_for_key(bytes)
}

fn associated(head: &[u8], ring: &[u8; 16], kind: Kind, position: &[u8]) -> Vec<u8> {
    let mut out = Vec::with_capacity(head.len() + ring.len() + 1 + position.len());
    out.extend_from_slice(head);
    out.extend_from_slice(ring);
    out.push(kind as u8);
    out.extend_from_slice(position);
    out
}

impl Stream {
    fn new(data_key: (u32, &Key32), salt: [u8; SALT_BYTES], ring: [u8; 16]) -> Result<Self, StorageError> {
        let key = derive(data_key.1, &salt, &ring)?;
        Ok(Self { data_key: data_key.0, salt, key, next: AtomicU64::new(0), ring })
    }

    /// Encrypts `plain`, bound to its kind and position.
    /// Errors: `Corrupt` only when the cipher itself fails.
    pub fn seal(&self, kind: Kind, position: &[u8], plain: &[u8]) -> Result<Vec<u8>, StorageError> {
        let counter = self.next.fetch_add(1, Ordering::Relaxed);
        let mut out = Vec::with_capacity(plain.len() + SEALED_BYTES);
        out.push(VERSION);
        out.extend(self.data_key.to_le_bytes());
        out.extend(self.salt);
        out.extend(counter.to_le_bytes());
        let aad = associated(&out, &self.ring, kind, position);
        out.extend_from_slice(plain);
        let failed = || StorageError::Corrupt { what: "cipher".into(), detail: "encryption failed".into() };
        let body = out.get_mut(HEAD_BYTES..).ok_or_else(failed)?;
        let tag = self
            .key
            .seal_in_place_separate_tag(nonce(counter), Aad::from(aad.as_slice()), body)
            .map_err(|_| failed())?;
        out.extend_from_slice(tag.as_ref());
        Ok(out)
    }
}

impl Encryptor {
    /// Errors: `Refused` when the current key is not among the keys; any error of `draw`.
    pub fn new(keys: EncryptionKeys, draw: SaltSource) -> Result<Self, StorageError> {
        let mut salt = [0; SALT_BYTES];
        draw(&mut salt)?;
        let current = keys.data.get(&keys.current).ok_or_else(|| no_key(keys.current))?;
        let stream = Arc::new(Stream::new((keys.current, current), salt, keys.ring)?);
        Ok(Self {
            live_streams: Mutex::new(vec![Arc::downgrade(&stream)]),
            ring: keys.ring,
            names: hmac::Key::new(hmac::HMAC_SHA256, keys.names.bytes()),
            keys: RwLock::new(DataKeys { data: keys.data, current: keys.current, stream }),
            draw,
            derived_keys: Mutex::default(),
            sealed_bytes: AtomicU64::new(0),
        })
    }

    /// Creates an encryptor that draws salts from the system's randomness.
    pub fn with_system_randomness(keys: EncryptionKeys) -> Result<Self, StorageError> {
        let draw = |salt: &mut [u8; 32]| {
            aws_lc_rs::rand::fill(salt).map_err(|_| {
                let none = std::io::Error::other("the system's random source failed");
                StorageError::io("draw", "salt", none)
            })
        };
        Self::new(keys, Box::new(draw))
    }

    /// Returns the id of the data key that encrypts.
    pub fn current(&self) -> u32 {
        self.keys.read().current
    }

    /// Returns how much was encrypted under the current data key, as far as this process knows
    /// ([`Encryptor::add_sealed_bytes`]). Data that was only re-encrypted does not count. Otherwise a store larger than
    /// the limit for changing keys would cause one change after another.
    /// Units: bytes.
    pub fn sealed_bytes(&self) -> u64 {
        self.sealed_bytes.load(Ordering::Relaxed)
    }

    /// Adds what an earlier process encrypted under `data_key`. Units: bytes.
    pub fn add_sealed_bytes(&self, data_key: u32, bytes: u64) {
        if data_key == self.current() {
            self.sealed_bytes.fetch_add(bytes, Ordering::Relaxed);
        }
    }

    /// Encrypts under `key` from now on. All other keys still decrypt. The key must already be in the ring on disk.
    pub fn use_key(&self, id: u32, key: Key32) -> Result<(), StorageError> {
        let mut salt = [0; SALT_BYTES];
        (self.draw)(&mut salt)?;
        let stream = Arc::new(Stream::new((id, &key), salt, self.ring)?);
        let mut keys = self.keys.write();
        self.track(&stream);
        keys.data.insert(id, key);
        keys.current = id;
        keys.stream = stream;
        self.sealed_bytes.store(0, Ordering::Relaxed);
        Ok(())
    }

    /// Returns a stream for one file, with a salt of its own.
    pub(crate) fn stream(&self) -> Result<Arc<Stream>, StorageError> {
        let mut salt = [0; SALT_BYTES];
        (self.draw)(&mut salt)?;
        let keys = self.keys.read();
        let current = keys.data.get(&keys.current).ok_or_else(|| no_key(keys.current))?;
        let stream = Arc::new(Stream::new((keys.current, current), salt, self.ring)?);
        // The keys are still locked, so no other key comes into use in between.
        self.track(&stream);
        Ok(stream)
    }

    fn track(&self, stream: &Arc<Stream>) {
        let mut live_streams = self.live_streams.lock();
        live_streams.retain(|stream| stream.strong_count() > 0);
        live_streams.push(Arc::downgrade(stream));
    }

    /// Marks data that is about to be encrypted. Take it before encrypting, and keep it until the store has the data.
    pub(crate) fn hold(&self) -> Hold {
        let keys = self.keys.read();
        Hold { stream: Arc::clone(&keys.stream) }
    }

    /// Returns the oldest data key with data that may still be on its way to a store. Everything encrypted under
    /// earlier keys is stored.
    pub fn oldest_key_in_use(&self) -> u32 {
        let live_streams = self.live_streams.lock();
        let streams = live_streams.iter().filter_map(Weak::upgrade).map(|stream| stream.data_key);
        streams.min().unwrap_or(0)
    }

    /// Wipes the data keys in `unused`, which no stored data needs. The current key always stays.
    pub fn forget(&self, unused: &BTreeSet<u32>) {
        // The locks are taken in the same order as for decrypting.
        let mut derived_keys = self.derived_keys.lock();
        let mut keys = self.keys.write();
        let current = keys.current;
        keys.data.retain(|id, _| *id == current || !unused.contains(id));
        derived_keys.retain(|(id, _), _| *id == current || !unused.contains(id));
    }

    pub(crate) fn count(&self, bytes: usize) {
        self.sealed_bytes.fetch_add(u64::try_from(bytes).unwrap_or(u64::MAX), Ordering::Relaxed);
    }

    /// Encrypts a small secret with a file of its own. `name` is the position that it is bound to.
    pub fn encrypt_file(&self, name: &str, plain: &[u8]) -> Result<Vec<u8>, StorageError> {
        self.seal(Kind::File, name.as_bytes(), plain)
    }

    /// Decrypts what [`Encryptor::encrypt_file`] returned for the same name.
    pub fn open_file(&self, name: &str, sealed: &[u8]) -> Result<Vec<u8>, StorageError> {
        self.open(Kind::File, name.as_bytes(), sealed)
    }

    pub(crate) fn seal(&self, kind: Kind, position: &[u8], plain: &[u8]) -> Result<Vec<u8>, StorageError> {
        let sealed = self.hold().stream.seal(kind, position, plain)?;
        self.count(sealed.len());
        Ok(sealed)
    }

    /// Encrypts data that was under another data key before. It does not count towards [`Encryptor::sealed_bytes`].
    pub(crate) fn seal_again(
        &self,
        kind: Kind,
        position: &[u8],
        plain: &[u8],
    ) -> Result<Vec<u8>, StorageError> {
        self.hold().stream.seal(kind, position, plain)
    }

    /// Decrypts a piece.
    /// Errors: `Corrupt`, without any detail of the content.
    pub(crate) fn open(&self, kind: Kind, position: &[u8], sealed: &[u8]) -> Result<Vec<u8>, StorageError> {
        let head = header(kind, sealed)?;
        let key = self.derived_key(kind, &head)?;
        let (clear, body) = sealed.split_at_checked(HEAD_BYTES).unwrap_or_default();
        let mut plain = body.to_vec();
        let length =
            decrypt(&key, kind, head.counter, &associated(clear, &self.ring, kind, position), &mut plain)?
                .len();
        plain.truncate(length);
        Ok(plain)
    }

    /// Derives the key of a piece.
    fn key_of(&self, kind: Kind, head: &CiphertextHeader) -> Result<LessSafeKey, StorageError> {
        let keys = self.keys.read();
        let id = head.data_key;
        let unknown = || undecryptable(kind, format!("its data key {id} is not in this node's key ring"));
        derive(keys.data.get(&id).ok_or_else(unknown)?, &head.salt, &self.ring)
    }

    /// Returns the key of a piece, from the cache if possible.
    fn derived_key(&self, kind: Kind, head: &CiphertextHeader) -> Result<Arc<LessSafeKey>, StorageError> {
        let name = (head.data_key, head.salt);
        let mut derived_keys = self.derived_keys.lock();
        if let Some(key) = derived_keys.get(&name) {
            return Ok(Arc::clone(key));
        }
        let key = Arc::new(self.key_of(kind, head)?);
        if derived_keys.len() >= DERIVED_KEYS_MAX {
            derived_keys.clear();
        }
        derived_keys.insert(name, Arc::clone(&key));
        Ok(key)
    }

    /// Returns a pseudonym for `name`, which reveals nothing about it. It is always the same within one data directory.
    pub(crate) fn pseudonym(&self, name: &[u8]) -> [u8; 16] {
        self.keyed_hash(b"name", name).first_chunk::<16>().copied().unwrap_or_default()
    }

    pub(crate) fn fingerprint(&self, row: &[u8]) -> u64 {
        u64::from_le_bytes(self.keyed_hash(b"row", row).first_chunk::<8>().copied().unwrap_or_default())
    }

    fn keyed_hash(&self, purpose: &[u8], bytes: &[u8]) -> [u8; 32] {
        let mut context = hmac::Context::with_key(&self.names);
        context.update(&self.ring);
        context.update(&[u8::try_from(purpose.len()).unwrap_or(u8::MAX)]);
        context.update(purpose);
        context.update(bytes);
        context.sign().as_ref().first_chunk::<32>().copied().unwrap_or_default()
    }
}

/// Decrypts the pieces of one file in place. It keeps their key, so a scan of many files neither locks nor evicts the
/// cached keys that rows and the log need.
pub(crate) struct FileDecryptor {
    encryptor: Arc<Encryptor>,
    first_key: OnceLock<(KeyName, LessSafeKey)>,
}

impl FileDecryptor {
    pub fn new(encryptor: Arc<Encryptor>) -> Self {
        Self { encryptor, first_key: OnceLock::new() }
    }

    /// Errors: as [`Encryptor::open`].
    pub fn open<'b>(
        &self,
        kind: Kind,
        position: &[u8],
        sealed: &'b mut [u8],
    ) -> Result<&'b [u8], StorageError> {
        let head = header(kind, sealed)?;
        let name = (head.data_key, head.salt);
        let (clear, body) = sealed.split_at_mut_checked(HEAD_BYTES).unwrap_or_default();
        let aad = associated(clear, &self.encryptor.ring, kind, position);
        if let Some((_, key)) = self.first_key.get().filter(|(known, _)| *known == name) {
            return decrypt(key, kind, head.counter, &aad, body);
        }
        // A file has several keys only if its transfer was resumed.
        let key = self.encryptor.key_of(kind, &head)?;
        let plain = decrypt(&key, kind, head.counter, &aad, body)?;
        self.first_key.get_or_init(|| (name, key));
        Ok(plain)
    }
}

fn header(kind: Kind, sealed: &[u8]) -> Result<CiphertextHeader, StorageError> {
    CiphertextHeader::of(sealed).ok_or_else(|| undecryptable(kind, "it is not encrypted, or is truncated"))
}

fn decrypt<'b>(
    key: &LessSafeKey,
    kind: Kind,
    counter: u64,
    aad: &[u8],
    body: &'b mut [u8],
) -> Result<&'b [u8], StorageError> {
    match key.open_in_place(nonce(counter), Aad::from(aad), body) {
        Ok(plain) => Ok(plain),
        Err(_) => Err(undecryptable(kind, "it was changed, moved, or encrypted by another node")),
    }
}

fn undecryptable(kind: Kind, detail: impl Into<String>) -> StorageError {
    StorageError::Corrupt { what: format!("sealed {kind:?}"), detail: detail.into() }
}

fn no_key(id: u32) -> StorageError {
    StorageError::Refused { operation: "seal", detail: format!("data key {id} is not in the key ring") }
}

// A record's length on disk is a u32.
const _: () = assert!(LOG_RECORD_BYTES_MAX + SEALED_BYTES < u32::MAX as usize);
