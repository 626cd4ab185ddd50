//! What Vault and PKCS#11 tokens have in common: keys that have names and never leave the service.

mod keys;
pub(crate) mod names;

use futures_util::future::BoxFuture;
pub use keys::ServiceKeys;
use zeroize::Zeroizing;

use crate::provider::{KeyError, ProviderKind, Wrapped};

pub(crate) type Reply<'a, T> = BoxFuture<'a, Result<T, KeyError>>;

/// The operations of a key service. [`ServiceKeys`] validates all names first.
pub(crate) trait KeyService: std::fmt::Debug + Send + Sync + 'static {
    fn kind(&self) -> ProviderKind;

    /// The service's name in errors.
    fn name(&self) -> &'static str;

    /// Encrypts under the newest version of `key`. It never creates a key.
    fn encrypt(&self, key: String, plain: Zeroizing<Vec<u8>>, associated: Vec<u8>) -> Reply<'_, Wrapped>;

    fn decrypt(&self, wrapped: Wrapped, associated: Vec<u8>) -> Reply<'_, Zeroizing<Vec<u8>>>;

    /// Creates a key unless it exists.
    fn create(&self, key: String) -> Reply<'_, ()>;

    /// Adds a version to an existing key.
    fn rotate(&self, key: String) -> Reply<'_, ()>;

    /// Deletes a key for good. Errors: also when it was not found.
    fn delete(&self, key: String) -> Reply<'_, ()>;

    /// Returns the names of all visible keys, without versions.
    fn list(&self) -> Reply<'_, Vec<String>>;
}
