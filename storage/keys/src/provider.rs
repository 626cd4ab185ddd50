//! The interface to a provider, which holds key-encryption keys.

use std::time::Duration;

use futures_util::future::BoxFuture;
use only1mcp_storage::Key32;
use serde::{Deserialize, Serialize};

use crate::context::KeyContext;

/// What a key of the ring is used for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Purpose {
    /// Encrypts stored data.
    Data,
    /// Hides names in row keys, and protects the tally of rows.
    Names,
    /// Wraps personal keys. It belongs to the whole cluster and is the same on each member.
    Generation,
    /// Encrypts data that stays in a tenant's region. It is stored in the replicated state, not in a ring.
    Tenant,
}

impl Purpose {
    pub fn name(self) -> &'static str {
        match self {
            Self::Data => "data",
            Self::Names => "names",
            Self::Generation => "generation",
            Self::Tenant => "tenant",
        }
    }
}

/// The kind of a provider.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProviderKind {
    File,
    AwsKms,
    Vault,
    Pkcs11,
}

impl ProviderKind {
    pub fn name(self) -> &'static str {
        match self {
            Self::File => "file",
            Self::AwsKms => "aws_kms",
            Self::Vault => "vault",
            Self::Pkcs11 => "pkcs11",
        }
    }
}

/// A wrapped data key, which may be stored.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wrapped {
    pub provider: ProviderKind,
    /// The provider's name for the key-encryption key.
    pub key: String,
    pub bytes: Vec<u8>,
}

/// A new data key, plain and wrapped.
#[derive(Debug)]
pub struct NewKey {
    pub plain: Key32,
    pub wrapped: Wrapped,
}

/// An error of a provider. Its text never contains key material.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum KeyError {
    /// The provider cannot be reached, but may be later.
    #[error("{provider} cannot be reached: {detail}")]
    Unavailable { provider: &'static str, detail: String },
    /// The provider refuses, until somebody changes its configuration.
    #[error("{provider} refuses: {detail}")]
    Refused { provider: &'static str, detail: String },
    /// A wrapped or returned key is not the expected one.
    #[error("{provider}: the wrapped key cannot be opened: {detail}")]
    Wrong { provider: &'static str, detail: String },
    #[error(
        "the key was wrapped by {found}, but the node is configured for {configured}: to change providers, set keys.previous and rewrap"
    )]
    OtherProvider { found: &'static str, configured: &'static str },
    #[error("{path}: {detail}")]
    File { path: String, detail: String },
}

/// An error from [`KeyProvider::make_dedicated_key`].
#[derive(Debug)]
pub struct CreateKeyError {
    pub error: KeyError,
    /// Whether a key may exist nevertheless, because the answer was lost.
    pub may_exist: bool,
}

impl From<KeyError> for CreateKeyError {
    /// For errors after which no key exists.
    fn from(error: KeyError) -> Self {
        Self { error, may_exist: false }
    }
}

/// A dedicated key-encryption key, created by [`KeyProvider::make_dedicated_key`] for one key of a ring.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct DedicatedKey {
    /// The provider's name for it.
    pub key: String,
    /// The id of the key in the ring that it is for.
    pub id: u32,
    /// When it was created, by the provider's clock. Units: milliseconds since the epoch.
    pub made_ms: u64,
}

/// Holds key-encryption keys, and creates, wraps and unwraps data keys.
pub trait KeyProvider: Send + Sync + 'static {
    fn kind(&self) -> ProviderKind;

    /// Creates a data key, wrapped under the newest key-encryption key.
    fn generate<'a>(&'a self, context: &'a KeyContext) -> BoxFuture<'a, Result<NewKey, KeyError>>;

    /// Unwraps a data key.
    /// Errors: `Wrong` also for another context than the key was wrapped for.
    fn unwrap<'a>(
        &'a self,
        wrapped: &'a Wrapped,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Key32, KeyError>>;

    /// Wraps a data key under the newest key-encryption key.
    fn wrap<'a>(
        &'a self,
        plain: &'a Key32,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Wrapped, KeyError>>;

    /// Creates a dedicated key-encryption key for `context`. Returns its name, or `None` when the provider is
    /// configured not to create any or cannot store one.
    fn make_dedicated_key<'a>(
        &'a self,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Option<String>, CreateKeyError>>;

    /// Wraps a data key under a dedicated key.
    fn wrap_under<'a>(
        &'a self,
        key: &'a str,
        plain: &'a Key32,
        context: &'a KeyContext,
    ) -> BoxFuture<'a, Result<Wrapped, KeyError>>;

    /// How long after its creation a key may be unknown to the provider or missing from its list.
    fn settles_in(&self) -> Duration;

    /// Whether a dedicated key does not exist anymore or is scheduled for deletion.
    fn is_gone<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<bool, KeyError>>;

    /// Destroys a dedicated key. Repeating this does no harm. Returns until when the deletion can be cancelled; 0: it
    /// is final. Units: milliseconds since the epoch.
    /// Errors: `Refused` for any other key, which is not destroyed.
    fn destroy<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<u64, KeyError>>;

    /// Lists the dedicated keys of `ring`, as far as the provider can identify them, without those scheduled for
    /// deletion.
    /// Errors: `Refused` when this node may not list keys.
    fn list_dedicated_keys(&self, ring: [u8; 16]) -> BoxFuture<'_, Result<Vec<DedicatedKey>, KeyError>>;

    /// Creates a new key-encryption key, which wraps from now on. Does nothing where the provider renews its keys
    /// itself, as a KMS does.
    fn renew(&self) -> BoxFuture<'_, Result<(), KeyError>>;

    /// Reads the provider's keys again after a change.
    fn reload(&self) -> Result<(), KeyError>;
}
