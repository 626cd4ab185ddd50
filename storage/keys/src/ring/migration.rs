//! Moves a ring from the provider in `keys.previous` to the configured one.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_storage::{DataDirectory, EncryptionKeys};

use super::{KeyRing, RingError, not_opened};
use crate::config::KeysConfig;
use crate::orphans::id_of;
use crate::provider::KeyError;
use crate::source::{Source, source};

impl KeyRing {
    /// Unwraps every key with `current`, or else with the previous provider of `config`, which is then returned too.
    pub async fn open_or_previous(
        &self,
        current: &Source,
        config: &KeysConfig,
    ) -> Result<(EncryptionKeys, Option<Source>), RingError> {
        let error = match self.open(current.provider.as_ref()).await {
            Ok(keys) => return Ok((keys, None)),
            Err(error) => error,
        };
        let Some(previous) = config.read_previous()? else { return Err(error) };
        let Some(previous) = Box::pin(source(&previous)).await? else { return Err(error) };
        match self.open(previous.provider.as_ref()).await {
            Ok(keys) => Ok((keys, Some(previous))),
            Err(RingError::Key(KeyError::OtherProvider { .. })) => Err(error),
            Err(error) => Err(error),
        }
    }

    /// Rewraps a stopped node's keys under `to`. Its dedicated keys at the previous provider are destroyed, because with
    /// an old copy of the ring they would undo later erasures. Returns those that could not be.
    pub async fn migrate(
        &mut self,
        directory: &DataDirectory,
        to: &Source,
        config: &KeysConfig,
        now_ms: u64,
    ) -> Result<Vec<String>, RingError> {
        let (keys, previous) = self.open_or_previous(to, config).await?;
        // Another service of the same kind would report these as gone.
        let pending = self.destroying.clone();
        let mut unused =
            self.rewrap(directory, &keys, to.provider.as_ref(), to.recovery.as_deref(), now_ms).await?;
        let Some(previous) = previous else {
            Box::pin(self.finish_migration(directory, config)).await.map_err(|error| KeyError::Unavailable {
                provider: "keys.previous",
                detail: format!(
                    "the keys are rewrapped, but generation keys may remain there: try again, or delete them and \
                     remove keys.previous ({error})"
                ),
            })?;
            return Ok(unused);
        };
        unused.retain(|key| !pending.contains(key));
        let mut left = Vec::new();
        for key in unused.into_iter().chain(pending) {
            match previous.provider.destroy(&key).await {
                Ok(at_ms) => self.destroyed_at_ms = self.destroyed_at_ms.max((at_ms > 0).then_some(at_ms)),
                Err(_) => left.push(key),
            }
        }
        self.write(directory)?;
        Ok(left)
    }

    /// Destroys what an interrupted migration left at the previous provider, which may share the current one's service.
    async fn finish_migration(
        &mut self,
        directory: &DataDirectory,
        config: &KeysConfig,
    ) -> Result<(), RingError> {
        let Some(previous) = config.read_previous()? else { return Ok(()) };
        let Some(previous) = Box::pin(source(&previous)).await? else { return Ok(()) };
        let mut left = self.list_dedicated_keys(previous.provider.as_ref()).await?;
        left.retain(|made| {
            let is_named = self.referenced_keys().any(|named| id_of(named) == id_of(&made.key));
            self.destroying.contains(&made.key) || (!is_named && made.id <= self.newest_id())
        });
        for made in left {
            let at_ms = previous.provider.destroy(&made.key).await?;
            self.destroyed_at_ms = self.destroyed_at_ms.max((at_ms > 0).then_some(at_ms));
            self.write(directory)?;
        }
        Ok(())
    }

    /// Returns the ring of a backup location, which has no generations, wrapped under the newest key of `to`.
    pub async fn rewrapped(
        &self,
        keys: &EncryptionKeys,
        to: &Source,
        now_ms: u64,
    ) -> Result<Self, RingError> {
        let mut next = self.clone();
        for entry in &mut next.keys {
            let (plain, context) =
                (entry.plain_in(keys).ok_or_else(|| not_opened(entry))?, self.context(entry)?);
            entry.set_wrapped(to.provider.wrap(plain, &context).await?, now_ms);
            if let Some(recovery) = &to.recovery {
                entry.recovery = Some(STANDARD.encode(recovery.wrap(plain, &context)?));
            }
        }
        // INVARIANT: P6 (no key is stored that cannot be unwrapped)
        next.open(to.provider.as_ref()).await?;
        Ok(next)
    }

    /// Whether both rings hold the same keys, however they are wrapped.
    pub fn has_same_keys(&self, other: &Self) -> bool {
        self.keys.iter().map(|entry| &entry.check).eq(other.keys.iter().map(|entry| &entry.check))
    }
}
