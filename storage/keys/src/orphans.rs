//! Finds and destroys orphaned key-encryption keys: those that were created for a key ring but never recorded in it.
//!
//! A key has to be created before the ring can name it. A crash, a late answer or a failed write in between leaves a
//! key that costs money and wraps nothing.

use crate::provider::{DedicatedKey, KeyError, KeyProvider};
use crate::ring::{KeyRing, RingError};

/// Returns a key's id without region and account. The same key may be named in several ways.
pub(crate) fn id_of(key: &str) -> &str {
    key.rsplit('/').next().unwrap_or(key)
}

impl KeyRing {
    /// Lists the dedicated keys that were created for this ring or a copy of it. Call it before locking the ring for
    /// [`KeyRing::destroy_orphaned_keys`], so that a key that is being created is not taken for an orphan.
    pub async fn list_dedicated_keys(
        &self,
        provider: &dyn KeyProvider,
    ) -> Result<Vec<DedicatedKey>, RingError> {
        Ok(provider.list_dedicated_keys(self.id()?).await?)
    }

    /// Destroys the keys in `made` that the ring does not name. A key for an id above the ring's newest one stays:
    /// after a directory was restored from a backup, a newer copy of the ring may need it. Returns the lowest such id.
    /// Once the ring has reached that id, it is clear whether the key is an orphan.
    pub async fn destroy_orphaned_keys(
        &self,
        provider: &dyn KeyProvider,
        made: Vec<DedicatedKey>,
    ) -> Result<Option<u32>, KeyError> {
        let is_named = |key: &str| self.referenced_keys().any(|named| id_of(named) == id_of(key));
        let newest = self.newest_id();
        let mut beyond = None;
        // A key whose creation is still uncertain is left to the request that creates it.
        let left = made.into_iter().filter(|made| !is_named(&made.key) && !self.is_uncertain(made.id));
        for DedicatedKey { key, id, .. } in left {
            if id > newest {
                beyond = Some(beyond.map_or(id, |lowest: u32| lowest.min(id)));
                continue;
            }
            let until_ms = provider.destroy(&key).await?;
            tracing::warn!(
                code = "KEY_ORPHANED",
                key,
                until_ms,
                "a key-encryption key was created for this node and wraps nothing: its deletion is scheduled, and can be \
                 cancelled until then"
            );
        }
        Ok(beyond)
    }
}
