//! Rewraps every key of a ring.

use std::collections::BTreeSet;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_storage::{DataDirectory, EncryptionKeys, Key32};

use super::dedicated_keys::{WrappedGeneration, settle_ms};
use super::{Entry, KeyRing, RingError, not_opened};
use crate::context::KeyContext;
use crate::provider::{KeyError, KeyProvider, ProviderKind, Purpose};
use crate::recovery::RecoveryPublic;

/// Returns a generation's key if `provider` can unwrap it.
/// Errors: the provider cannot be reached, or does not know a new key yet. The generation must not be given up for
/// that.
async fn open_generation(
    entry: &Entry,
    provider: &dyn KeyProvider,
    context: &KeyContext,
    now_ms: u64,
) -> Result<Option<Key32>, RingError> {
    if entry.purpose != Purpose::Generation || entry.provider != provider.kind() {
        return Ok(None);
    }
    match provider.unwrap(&entry.wrapped()?, context).await {
        Ok(key) => Ok(entry.checked(key, context, provider.kind().name()).ok().map(|(_, _, key)| key)),
        Err(error @ KeyError::Unavailable { .. }) => Err(error.into()),
        Err(error @ KeyError::Refused { .. }) if entry.own && is_new(entry, provider, now_ms) => {
            Err(error.into())
        }
        Err(_) => Ok(None),
    }
}

/// Fails if a key service still lists the dedicated key that it refuses to use, as under a wrong policy.
async fn ensure_lost(entry: &Entry, provider: &dyn KeyProvider) -> Result<(), KeyError> {
    let is_service =
        matches!(entry.provider, ProviderKind::AwsKms | ProviderKind::Vault | ProviderKind::Pkcs11);
    if entry.own
        && is_service
        && entry.provider == provider.kind()
        && provider.is_gone(&entry.key).await == Ok(false)
    {
        let detail = format!(
            "key {} exists, but does not unwrap its generation: allow this node to use the key, or delete it to give \
             up the generation",
            entry.key
        );
        return Err(KeyError::Refused { provider: provider.kind().name(), detail });
    }
    Ok(())
}

fn is_new(entry: &Entry, provider: &dyn KeyProvider, now_ms: u64) -> bool {
    let since_ms = entry.wrapped_ms.unwrap_or(entry.created_ms);
    now_ms.saturating_sub(since_ms) < settle_ms(provider)
}

impl KeyRing {
    /// Wraps every key under the newest key-encryption key of `provider`, which may be of another kind than before. A
    /// generation under a dedicated key stays as it is if `provider` can unwrap it. A generation that is neither in
    /// `keys`, as after [`KeyRing::recover`], nor unwrapped by `provider` is removed from the ring. Returns the
    /// dedicated keys that this ring does not need anymore.
    pub async fn rewrap(
        &mut self,
        directory: &DataDirectory,
        keys: &EncryptionKeys,
        provider: &dyn KeyProvider,
        recovery: Option<&RecoveryPublic>,
        now_ms: u64,
    ) -> Result<Vec<String>, RingError> {
        let mut rewrapped = self.keys.clone();
        let mut left_over = Vec::new();
        let mut lost = BTreeSet::new();
        for entry in &mut rewrapped {
            let context = self.context(entry)?;
            let apart = entry.purpose == Purpose::Generation;
            let opened = open_generation(entry, provider, &context, now_ms).await?;
            if entry.own && opened.is_some() {
                continue;
            }
            let plain = match entry.plain_in(keys).or(opened.as_ref()) {
                Some(plain) => plain,
                None if apart => {
                    ensure_lost(entry, provider).await?;
                    lost.insert(entry.id);
                    if entry.own {
                        left_over.push(std::mem::take(&mut entry.key));
                    }
                    continue;
                }
                None => return Err(not_opened(entry)),
            };
            let WrappedGeneration { wrapped, own } = if apart {
                self.wrap_generation(directory, provider, (plain, &context), now_ms).await?
            } else {
                WrappedGeneration { wrapped: provider.wrap(plain, &context).await?, own: false }
            };
            // INVARIANT: P6 (no key is stored that cannot be unwrapped)
            let back = provider.unwrap(&wrapped, &context).await?;
            entry.checked(back, &context, provider.kind().name())?;
            if entry.own {
                left_over.push(std::mem::take(&mut entry.key));
            }
            entry.own = own;
            entry.set_wrapped(wrapped, now_ms);
            let recovery = recovery.filter(|_| !apart);
            let recoverable = recovery.map(|recovery| recovery.wrap(plain, &context)).transpose()?;
            entry.recovery = recoverable.map(|wrapped| STANDARD.encode(wrapped));
        }
        rewrapped.retain(|entry| !lost.contains(&entry.id));
        let mut next = self.clone();
        for entry in &rewrapped {
            next.remove_pending(entry.id);
        }
        next.keys = rewrapped;
        // The new provider could never destroy these, which would block every later erasure.
        if self.keys.iter().any(|entry| entry.provider != provider.kind()) {
            left_over.append(&mut next.destroying);
        }
        next.write(directory)?;
        *self = next;
        Ok(left_over)
    }
}
