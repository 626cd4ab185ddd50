//! The key ring of one data directory: all its wrapped data keys, and which of them is current.
//!
//! The file is always replaced atomically, and synced before a new key is used. Each key has a check value, so a
//! provider that returns the wrong key is detected before any read or write.

mod dedicated_keys;
mod generations;
mod migration;
mod rewrap;

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_domain::hex;
use only1mcp_storage::{DataDirectory, EncryptionKeys, Key32, StorageError};
use serde::{Deserialize, Serialize};

use crate::context::KeyContext;
use crate::provider::{KeyError, KeyProvider, NewKey, ProviderKind, Purpose, Wrapped};
use crate::recovery::{RecoveryKey, RecoveryPublic};
use crate::wrap;

use dedicated_keys::PendingKey;

const FORMAT: u32 = 1;

/// An error of a key ring.
#[derive(Debug, thiserror::Error)]
pub enum RingError {
    #[error(transparent)]
    Key(#[from] KeyError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error("the key ring cannot be read: {detail}")]
    Damaged { detail: String },
    /// The missing key-encryption keys, each with the keys it wraps and the provider's answer.
    #[error("keys that are in use are not available: {}", .missing.join("; "))]
    Lacks { missing: Vec<String> },
}

impl RingError {
    /// Whether the error may disappear without a change on this node.
    pub fn is_temporary(&self) -> bool {
        matches!(
            self,
            Self::Lacks { .. }
                | Self::Key(KeyError::Unavailable { .. } | KeyError::Refused { .. } | KeyError::Wrong { .. })
        )
    }
}

/// The owner of a data directory, to which its keys are bound.
#[derive(Clone, Debug)]
pub struct Owner {
    pub cluster: String,
    pub node: String,
}

/// A wrapped key in the ring.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Entry {
    id: u32,
    purpose: Purpose,
    created_ms: u64,
    provider: ProviderKind,
    /// The provider's name for the key-encryption key.
    key: String,
    wrapped: String,
    check: String,
    /// The same key wrapped for the recovery key; never set for a generation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    recovery: Option<String>,
    /// The generation's number, for a key that wraps personal keys.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    generation: Option<u32>,
    /// Whether its key-encryption key is dedicated: it wraps nothing else, and is destroyed with this key.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    own: bool,
    /// When it was last rewrapped; absent if never.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    wrapped_ms: Option<u64>,
}

/// The wrapped keys of one data directory.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct KeyRing {
    format: u32,
    ring: String,
    cluster: String,
    node: String,
    /// The id of the data key that encrypts.
    current: u32,
    keys: Vec<Entry>,
    /// Until when the deletion of destroyed generations' key-encryption keys can be cancelled; absent when it is final.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    destroyed_at_ms: Option<u64>,
    /// Key-encryption keys that wrap nothing anymore and still have to be destroyed.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    destroying: Vec<String>,
    /// Dedicated key-encryption keys that were requested and wrap nothing yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    making: Vec<PendingKey>,
}

fn damaged(detail: impl ToString) -> RingError {
    RingError::Damaged { detail: detail.to_string() }
}

fn not_opened(entry: &Entry) -> RingError {
    damaged(format!("key {} was not opened", entry.id))
}

fn decoded(text: &str) -> Result<Vec<u8>, RingError> {
    STANDARD.decode(text).map_err(|_| damaged("a key is not base64"))
}

impl KeyRing {
    /// Reads a directory's ring; `None` if it has none.
    pub fn read(directory: &DataDirectory) -> Result<Option<Self>, RingError> {
        directory.key_ring()?.map(|bytes| Self::decode(&bytes)).transpose()
    }

    /// Parses the output of [`KeyRing::encode`].
    pub fn decode(bytes: &[u8]) -> Result<Self, RingError> {
        let ring: Self = serde_json::from_slice(bytes).map_err(damaged)?;
        if ring.format != FORMAT {
            return Err(damaged(format!("format {}; this binary reads {FORMAT}", ring.format)));
        }
        Ok(ring)
    }

    /// Encodes the ring. All its keys are wrapped, so it may be stored beside the data that they encrypt.
    pub fn encode(&self) -> Result<Vec<u8>, RingError> {
        serde_json::to_vec_pretty(self).map_err(damaged)
    }

    /// Creates and stores a ring with a data key and a key for names. Both are checked by unwrapping them through the
    /// provider.
    pub async fn create(
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
        owner: &Owner,
        recovery: Option<&RecoveryPublic>,
        now_ms: u64,
    ) -> Result<(Self, EncryptionKeys), RingError> {
        let (mut ring, keys) = Self::begin(provider, owner, recovery, now_ms).await?;
        ring.write(directory)?;
        Ok((ring, keys))
    }

    /// Does the same without storing the ring. The caller has to store it before anything is encrypted.
    pub async fn begin(
        provider: &dyn KeyProvider,
        owner: &Owner,
        recovery: Option<&RecoveryPublic>,
        now_ms: u64,
    ) -> Result<(Self, EncryptionKeys), RingError> {
        let mut id = [0; 16];
        aws_lc_rs::rand::fill(&mut id).map_err(|_| damaged("the system's random source failed"))?;
        let mut ring = Self {
            format: FORMAT,
            ring: hex::encode(&id),
            cluster: owner.cluster.clone(),
            node: owner.node.clone(),
            current: 1,
            keys: Vec::new(),
            destroyed_at_ms: None,
            destroying: Vec::new(),
            making: Vec::new(),
        };
        for (id, purpose) in [(1, Purpose::Data), (2, Purpose::Names)] {
            ring.add(provider, recovery, (id, purpose), now_ms).await?;
        }
        let keys = ring.open(provider).await?;
        Ok((ring, keys))
    }

    /// Unwraps every key.
    pub async fn open(&self, provider: &dyn KeyProvider) -> Result<EncryptionKeys, RingError> {
        let mut plain = Vec::new();
        let mut refused: BTreeMap<&str, KeyError> = BTreeMap::new();
        for entry in &self.keys {
            if refused.contains_key(entry.key.as_str()) {
                continue;
            }
            if entry.provider != provider.kind() {
                let (found, configured) = (entry.provider.name(), provider.kind().name());
                return Err(KeyError::OtherProvider { found, configured }.into());
            }
            let wrapped = entry.wrapped()?;
            let context = self.context(entry)?;
            match provider.unwrap(&wrapped, &context).await {
                Ok(key) => plain.push(entry.checked(key, &context, provider.kind().name())?),
                Err(error @ KeyError::Refused { .. }) => drop(refused.insert(&entry.key, error)),
                Err(error) => return Err(error.into()),
            }
        }
        if !refused.is_empty() {
            let uses = self.uses();
            let wraps = |key: &str| uses.get(key).map(|uses| uses.join(", ")).unwrap_or_default();
            let missing =
                refused.iter().map(|(key, error)| format!("{key}, which wraps {} ({error})", wraps(key)));
            return Err(RingError::Lacks { missing: missing.collect() });
        }
        self.encryption_keys(plain)
    }

    /// As [`KeyRing::open`], but skips generations whose dedicated key is not in the key file. An older copy of the file
    /// must lack those keys, or it would undo erasures. The generations stay in the ring, *locked*.
    pub async fn open_available(&self, provider: &dyn KeyProvider) -> Result<EncryptionKeys, RingError> {
        let mut available = self.clone();
        for entry in self.keys.iter().filter(|entry| entry.own && provider.kind() == ProviderKind::File) {
            let unwrapped = provider.unwrap(&entry.wrapped()?, &self.context(entry)?).await;
            if matches!(unwrapped, Err(KeyError::Refused { .. } | KeyError::Wrong { .. })) {
                available.keys.retain(|other| other.id != entry.id);
            }
        }
        let opened = available.open(provider).await;
        let is_service = matches!(provider.kind(), ProviderKind::Vault | ProviderKind::Pkcs11);
        if !is_service || !matches!(opened, Err(RingError::Lacks { .. })) {
            return opened;
        }
        // A service that was restored from a snapshot lacks newer keys too. A refusal alone may be due to its policy.
        for entry in self.keys.iter().filter(|entry| entry.own) {
            if provider.is_gone(&entry.key).await == Ok(true) {
                available.keys.retain(|other| other.id != entry.id);
            }
        }
        if available.keys.len() == self.keys.len() { opened } else { available.open(provider).await }
    }

    /// Returns what each key-encryption key wraps, by the provider's name for it.
    pub fn uses(&self) -> BTreeMap<String, Vec<String>> {
        let mut out: BTreeMap<String, Vec<String>> = BTreeMap::new();
        for entry in &self.keys {
            let what = match (entry.purpose, entry.generation) {
                (Purpose::Data, _) => format!("data key {}", entry.id),
                (Purpose::Names, _) => "the key for names".to_owned(),
                (Purpose::Generation, generation) => format!("generation {}", generation.unwrap_or_default()),
                (Purpose::Tenant, _) => "a tenant's key".to_owned(),
            };
            out.entry(entry.key.clone()).or_default().push(what);
        }
        out
    }

    /// Returns when the oldest wrapping was made, without dedicated keys. Units: milliseconds since the epoch.
    pub fn oldest_wrapped_ms(&self) -> u64 {
        let shared = self.keys.iter().filter(|entry| !entry.own);
        shared.map(|entry| entry.wrapped_ms.unwrap_or(entry.created_ms)).min().unwrap_or(0)
    }

    /// Returns until when the deletion of destroyed generations' key-encryption keys can be cancelled; 0: it is final.
    /// Units: milliseconds since the epoch.
    pub fn destroyed_at_ms(&self) -> u64 {
        self.destroyed_at_ms.unwrap_or(0)
    }

    /// Unwraps every key except those of generations with the recovery key.
    pub fn recover(&self, recovery: &RecoveryKey) -> Result<EncryptionKeys, RingError> {
        let mut plain = Vec::new();
        for entry in self.keys.iter().filter(|entry| entry.purpose != Purpose::Generation) {
            let context = self.context(entry)?;
            let wrapped = entry
                .recovery
                .as_ref()
                .ok_or_else(|| damaged(format!("key {} was not wrapped for a recovery key", entry.id)))?;
            let key = recovery.unwrap(&decoded(wrapped)?, &context)?;
            plain.push(entry.checked(key, &context, "the recovery key")?);
        }
        self.encryption_keys(plain)
    }

    fn encryption_keys(&self, plain: Vec<(u32, Purpose, Key32)>) -> Result<EncryptionKeys, RingError> {
        let mut data = BTreeMap::new();
        let mut names = None;
        let mut generations = BTreeMap::new();
        for (id, purpose, key) in plain {
            match purpose {
                Purpose::Data => drop(data.insert(id, key)),
                Purpose::Names => names = Some(key),
                Purpose::Tenant => return Err(damaged("a tenant's key, which does not belong in a ring")),
                Purpose::Generation => {
                    let entry = self.keys.iter().find(|entry| entry.id == id);
                    let generation = entry.and_then(|entry| entry.generation);
                    let generation =
                        generation.ok_or_else(|| damaged("a generation's key without its number"))?;
                    drop(generations.insert(generation, key));
                }
            }
        }
        let names = names.ok_or_else(|| damaged("it holds no key for names"))?;
        if !data.contains_key(&self.current) {
            return Err(damaged(format!("its current key {} is not in it", self.current)));
        }
        Ok(EncryptionKeys { ring: self.id()?, data, current: self.current, names, generations })
    }

    /// Adds a data key that encrypts from now on. The ring is stored on return; pass the key to
    /// [`only1mcp_storage::Encryptor::use_key`].
    pub async fn rotate(
        &mut self,
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
        recovery: Option<&RecoveryPublic>,
        now_ms: u64,
    ) -> Result<(u32, Key32), RingError> {
        let mut next = self.clone();
        let id = next.next_id();
        let key = next.add(provider, recovery, (id, Purpose::Data), now_ms).await?;
        next.current = id;
        next.write(directory)?;
        *self = next;
        Ok((id, key))
    }

    /// Removes data keys that no stored data needs anymore, forever. The ring is stored on return.
    /// Errors: `Damaged` when the current key is among them. Nothing is removed then.
    pub fn drop_data_keys(
        &mut self,
        directory: &DataDirectory,
        unused: &BTreeSet<u32>,
    ) -> Result<(), RingError> {
        if unused.contains(&self.current) {
            return Err(damaged(format!("its current key {} was to be dropped", self.current)));
        }
        let mut next = self.clone();
        next.keys.retain(|entry| entry.purpose != Purpose::Data || !unused.contains(&entry.id));
        next.write(directory)?;
        *self = next;
        Ok(())
    }

    /// Wraps for the recovery key all keys that are not yet. Stores the ring only if it changed. Returns whether the
    /// ring still had a generation wrapped for the recovery key, as older versions did.
    pub fn wrap_for_recovery(
        &mut self,
        directory: &DataDirectory,
        keys: &EncryptionKeys,
        recovery: Option<&RecoveryPublic>,
    ) -> Result<bool, RingError> {
        let mut next = self.clone();
        let mut lacked = false;
        if let Some(recovery) = recovery {
            let lacking =
                |entry: &&mut Entry| entry.purpose != Purpose::Generation && entry.recovery.is_none();
            for entry in next.keys.iter_mut().filter(lacking) {
                let plain = entry.plain_in(keys).ok_or_else(|| not_opened(entry))?;
                entry.recovery = Some(STANDARD.encode(recovery.wrap(plain, &self.context(entry)?)?));
                lacked = true;
            }
        }
        let had_generation =
            next.keys.iter().any(|entry| entry.generation.is_some() && entry.recovery.is_some());
        if lacked || had_generation {
            next.write(directory)?;
            *self = next;
        }
        Ok(had_generation)
    }

    /// Returns when the current data key was created. Units: milliseconds since the epoch.
    pub fn current_created_ms(&self) -> u64 {
        self.keys.iter().find(|entry| entry.id == self.current).map_or(0, |entry| entry.created_ms)
    }

    /// Returns id, key-encryption key and creation time of each data key, oldest first.
    pub fn data_keys(&self) -> Vec<(u32, String, u64)> {
        let data = self.keys.iter().filter(|entry| entry.purpose == Purpose::Data);
        data.map(|entry| (entry.id, entry.key.clone(), entry.created_ms)).collect()
    }

    pub fn current(&self) -> u32 {
        self.current
    }

    /// Returns the generations whose keys are in the ring.
    pub fn generations(&self) -> BTreeSet<u32> {
        self.keys.iter().filter_map(|entry| entry.generation).collect()
    }

    async fn add(
        &mut self,
        provider: &dyn KeyProvider,
        recovery: Option<&RecoveryPublic>,
        (id, purpose): (u32, Purpose),
        created_ms: u64,
    ) -> Result<Key32, RingError> {
        let mut entry = self.new_entry(id, purpose, provider.kind(), created_ms);
        let context = self.context(&entry)?;
        let NewKey { plain, wrapped } = provider.generate(&context).await?;
        entry.check = STANDARD.encode(wrap::check_value(&plain, &context.bytes()));
        // INVARIANT: P6 (nothing is encrypted under a key that cannot be unwrapped)
        let back = provider.unwrap(&wrapped, &context).await?;
        entry.checked(back, &context, provider.kind().name())?;
        let recoverable = recovery.map(|recovery| recovery.wrap(&plain, &context)).transpose()?;
        entry.recovery = recoverable.map(|wrapped| STANDARD.encode(wrapped));
        entry.key = wrapped.key;
        entry.wrapped = STANDARD.encode(&wrapped.bytes);
        self.keys.push(entry);
        Ok(plain)
    }

    /// Returns the highest id of a key in the ring.
    pub fn newest_id(&self) -> u32 {
        self.keys.iter().map(|entry| entry.id).max().unwrap_or(0)
    }

    /// Returns the next free id. Ids of keys that are still being created are taken.
    fn next_id(&self) -> u32 {
        let making = self.making.iter().map(|making| making.id).max().unwrap_or(0);
        self.newest_id().max(making).saturating_add(1)
    }

    /// Returns all key-encryption keys that the ring names, also those that are not used yet or still have to be
    /// destroyed.
    pub(crate) fn referenced_keys(&self) -> impl Iterator<Item = &str> {
        let making = self.making.iter().filter_map(|making| making.key.as_ref());
        self.keys.iter().map(|entry| &entry.key).chain(&self.destroying).chain(making).map(String::as_str)
    }

    fn new_entry(&self, id: u32, purpose: Purpose, provider: ProviderKind, created_ms: u64) -> Entry {
        Entry {
            id,
            purpose,
            created_ms,
            provider,
            key: String::new(),
            wrapped: String::new(),
            check: String::new(),
            recovery: None,
            generation: None,
            own: false,
            wrapped_ms: None,
        }
    }

    pub(crate) fn id(&self) -> Result<[u8; 16], RingError> {
        let bytes = u128::from_str_radix(&self.ring, 16).map_err(|_| damaged("its id"))?;
        Ok(bytes.to_be_bytes())
    }

    fn context(&self, entry: &Entry) -> Result<KeyContext, RingError> {
        Ok(KeyContext {
            cluster: self.cluster.clone(),
            node: self.node.clone(),
            ring: self.id()?,
            id: entry.id,
            purpose: entry.purpose,
        })
    }

    fn write(&mut self, directory: &DataDirectory) -> Result<(), RingError> {
        // Older versions also wrapped generations for the recovery key.
        let generations = self.keys.iter_mut().filter(|entry| entry.purpose == Purpose::Generation);
        generations.for_each(|entry| entry.recovery = None);
        directory.write_key_ring(&self.encode()?)?;
        Ok(())
    }
}

impl Entry {
    fn plain_in<'a>(&self, keys: &'a EncryptionKeys) -> Option<&'a Key32> {
        match self.purpose {
            Purpose::Data => keys.data.get(&self.id),
            Purpose::Names => Some(&keys.names),
            Purpose::Tenant => None,
            Purpose::Generation => keys.generations.get(&self.generation?),
        }
    }

    fn set_wrapped(&mut self, wrapped: Wrapped, now_ms: u64) {
        self.wrapped_ms = Some(now_ms);
        self.provider = wrapped.provider;
        self.key = wrapped.key;
        self.wrapped = STANDARD.encode(&wrapped.bytes);
    }

    fn wrapped(&self) -> Result<Wrapped, RingError> {
        Ok(Wrapped { provider: self.provider, key: self.key.clone(), bytes: decoded(&self.wrapped)? })
    }

    /// Checks an unwrapped key against its check value.
    /// Errors: `Wrong` for another key than the stored one.
    fn checked(
        &self,
        key: Key32,
        context: &KeyContext,
        provider: &'static str,
    ) -> Result<(u32, Purpose, Key32), RingError> {
        if decoded(&self.check)? == wrap::check_value(&key, &context.bytes()) {
            return Ok((self.id, self.purpose, key));
        }
        let detail = format!("it returned another key than key {} of the ring", self.id);
        Err(KeyError::Wrong { provider, detail }.into())
    }
}
