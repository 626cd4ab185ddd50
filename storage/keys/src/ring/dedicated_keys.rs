//! Dedicated key-encryption keys, each of which wraps a single key of the ring.
//!
//! A provider may not know a new key for minutes, and its answer may be lost. So the ring records the request before it
//! is sent, and the key's name as soon as it is known. A later attempt, also after a restart, uses that key and does
//! not create another.

use only1mcp_storage::{DataDirectory, Key32};
use serde::{Deserialize, Serialize};

use super::{KeyRing, RingError};
use crate::context::KeyContext;
use crate::provider::{CreateKeyError, KeyError, KeyProvider, ProviderKind, Wrapped};

/// A key is lost permanently when the provider still does not know it after this many times
/// [`KeyProvider::settles_in`].
const LOST_AFTER_SETTLE_TIMES: u64 = 12;
/// The maximum difference between the provider's clock and the node's.
const CLOCK_DIFFERENCE_MAX_MS: u64 = 5 * 60_000;

/// A dedicated key-encryption key that was requested and wraps nothing yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct PendingKey {
    /// The id of the key in the ring that it will wrap.
    pub id: u32,
    provider: ProviderKind,
    asked_ms: u64,
    /// The key's name; absent as long as it is unknown whether the key exists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub key: Option<String>,
}

/// A generation's wrapped key.
pub(super) struct WrappedGeneration {
    pub wrapped: Wrapped,
    /// Whether the key-encryption key is dedicated, and may be destroyed with the wrapped key.
    pub own: bool,
}

/// Returns how long a new key may be unknown to `provider`. Units: milliseconds.
pub(super) fn settle_ms(provider: &dyn KeyProvider) -> u64 {
    u64::try_from(provider.settles_in().as_millis()).unwrap_or(u64::MAX)
}

impl KeyRing {
    /// Wraps `plain` under a dedicated key-encryption key, which an earlier attempt may have created, or under the
    /// common one if the provider creates none. Before storing the ring with the result, call
    /// [`KeyRing::remove_pending`]. After an error, a key that was created stays recorded for the next attempt.
    pub(super) async fn wrap_generation(
        &mut self,
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
        (plain, context): (&Key32, &KeyContext),
        now_ms: u64,
    ) -> Result<WrappedGeneration, RingError> {
        let Some(key) = self.dedicated_key(directory, provider, context, now_ms).await? else {
            return Ok(WrappedGeneration { wrapped: provider.wrap(plain, context).await?, own: false });
        };
        match provider.wrap_under(&key, plain, context).await {
            Ok(wrapped) => Ok(WrappedGeneration { wrapped, own: true }),
            Err(error) => {
                if let Err(check_error) =
                    self.drop_pending_if_lost(directory, provider, context.id, now_ms).await
                {
                    tracing::debug!(%check_error, "whether the new key-encryption key still exists is not known");
                }
                Err(error.into())
            }
        }
    }

    /// Removes the record of a pending key, whose name is now in the entry that uses it.
    pub(super) fn remove_pending(&mut self, id: u32) {
        self.making.retain(|making| making.id != id);
    }

    /// Whether it is still unknown if a key for `id` was created.
    pub(crate) fn is_uncertain(&self, id: u32) -> bool {
        self.making.iter().any(|making| making.id == id && making.key.is_none())
    }

    fn save_pending(&mut self, directory: &DataDirectory, making: PendingKey) -> Result<(), RingError> {
        let mut next = self.clone();
        next.remove_pending(making.id);
        next.making.push(making);
        next.write(directory)?;
        *self = next;
        Ok(())
    }

    fn drop_pending(&mut self, directory: &DataDirectory, id: u32) -> Result<(), RingError> {
        let mut next = self.clone();
        next.remove_pending(id);
        next.write(directory)?;
        *self = next;
        Ok(())
    }

    /// Returns the dedicated key for `context`, which is created if necessary; `None` if the provider creates none.
    async fn dedicated_key(
        &mut self,
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
        context: &KeyContext,
        now_ms: u64,
    ) -> Result<Option<String>, RingError> {
        let id = context.id;
        match self.making.iter().find(|making| making.id == id).cloned() {
            Some(PendingKey { key: Some(key), provider: by, .. }) if by != provider.kind() => {
                tracing::error!(
                    code = "KEY_LEFT",
                    key,
                    "a key-encryption key of the previous provider is not needed: delete it"
                );
            }
            Some(PendingKey { key: Some(key), .. }) => return Ok(Some(key)),
            Some(before) if before.provider == provider.kind() => {
                if let Some(key) = self.find_pending(provider, &before, now_ms).await? {
                    self.save_pending(directory, PendingKey { key: Some(key.clone()), ..before })?;
                    return Ok(Some(key));
                }
            }
            Some(_) | None => {}
        }
        let asked = PendingKey { id, provider: provider.kind(), asked_ms: now_ms, key: None };
        self.save_pending(directory, asked.clone())?;
        match provider.make_dedicated_key(context).await {
            Ok(Some(key)) => {
                self.save_pending(directory, PendingKey { key: Some(key.clone()), ..asked })?;
                Ok(Some(key))
            }
            Ok(None) => {
                self.drop_pending(directory, id)?;
                Ok(None)
            }
            Err(CreateKeyError { error, may_exist }) => {
                if !may_exist {
                    self.drop_pending(directory, id)?;
                }
                Err(error.into())
            }
        }
    }

    /// Looks for a key that an earlier attempt may have created, although the answer was lost. `None`: another one may
    /// be created.
    /// Errors: `Unavailable` as long as the provider may not list it yet.
    async fn find_pending(
        &self,
        provider: &dyn KeyProvider,
        before: &PendingKey,
        now_ms: u64,
    ) -> Result<Option<String>, RingError> {
        let made = match provider.list_dedicated_keys(self.id()?).await {
            Ok(made) => made,
            Err(error @ KeyError::Refused { .. }) => {
                tracing::warn!(
                    code = "KEY_MAY_BE_LEFT", %error,
                    "a key-encryption key may have been created although the answer was lost, and this node may not list keys: \
                     another one is created"
                );
                return Ok(None);
            }
            Err(error) => return Err(error.into()),
        };
        let since_ms = before.asked_ms.saturating_sub(CLOCK_DIFFERENCE_MAX_MS);
        let mut made = made.into_iter().filter(|made| made.id == before.id && made.made_ms >= since_ms);
        if let Some(found) = made.find(|made| !self.referenced_keys().any(|named| named == made.key)) {
            return Ok(Some(found.key));
        }
        if now_ms.saturating_sub(before.asked_ms) >= settle_ms(provider) {
            return Ok(None);
        }
        let detail = "the answer to the request for a new key was lost: the key is looked for before another one is created";
        Err(KeyError::Unavailable { provider: provider.kind().name(), detail: detail.to_owned() }.into())
    }

    /// Removes the record of a pending key that is lost permanently, so that the next attempt creates another.
    async fn drop_pending_if_lost(
        &mut self,
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
        id: u32,
        now_ms: u64,
    ) -> Result<(), RingError> {
        let Some(making) = self.making.iter().find(|making| making.id == id) else { return Ok(()) };
        let settled_ms = settle_ms(provider).saturating_mul(LOST_AFTER_SETTLE_TIMES);
        let Some(key) = making.key.clone() else { return Ok(()) };
        if now_ms.saturating_sub(making.asked_ms) < settled_ms || !provider.is_gone(&key).await? {
            return Ok(());
        }
        tracing::warn!(
            code = "KEY_GONE",
            key,
            "a new key-encryption key was deleted before it was used: another one is created"
        );
        self.drop_pending(directory, id)
    }
}
