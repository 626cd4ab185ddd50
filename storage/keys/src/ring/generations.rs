//! Stores the generation keys in a ring, and removes them forever.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use only1mcp_storage::{DataDirectory, Key32};

use super::dedicated_keys::WrappedGeneration;
use super::{Entry, KeyRing, RingError, damaged};
use crate::provider::{KeyProvider, Purpose};
use crate::wrap;

impl KeyRing {
    /// Stores a generation key, in place of an earlier one of that number. The ring is stored on return, and the
    /// key was checked by unwrapping it.
    ///
    /// It is not wrapped for the recovery key. That key outlives generations, and with an old copy of the ring it would
    /// open every generation that was destroyed.
    pub async fn keep_generation(
        &mut self,
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
        (generation, key): (u32, &Key32),
        created_ms: u64,
    ) -> Result<(), RingError> {
        let mut entry =
            self.new_entry(self.generation_id(), Purpose::Generation, provider.kind(), created_ms);
        entry.generation = Some(generation);
        let context = self.context(&entry)?;
        entry.check = STANDARD.encode(wrap::check_value(key, &context.bytes()));
        let WrappedGeneration { wrapped, own } =
            self.wrap_generation(directory, provider, (key, &context), created_ms).await?;
        // INVARIANT: P6 (no key is stored that cannot be unwrapped)
        let opened = provider.unwrap(&wrapped, &context).await?;
        entry.checked(opened, &context, provider.kind().name())?;
        entry.key = wrapped.key;
        entry.own = own;
        entry.wrapped = STANDARD.encode(&wrapped.bytes);
        let mut next = self.clone();
        next.remove_pending(entry.id);
        let (replaced, kept): (Vec<Entry>, _) =
            next.keys.into_iter().partition(|old| old.generation == Some(generation));
        next.keys = kept;
        next.keys.push(entry);
        for old in replaced.into_iter().filter(|old| old.own) {
            if !next.is_in_use(&old.key) {
                next.destroying.push(old.key);
            }
        }
        next.write(directory)?;
        *self = next;
        if let Err(error) = self.destroy_unused(directory, provider).await {
            tracing::warn!(code = "KEY_LEFT", %error, "a key-encryption key is not needed any more and could not be destroyed: retrying later");
        }
        Ok(())
    }

    /// Whether `key` is the one that the ring stores for `generation`, which may be locked.
    pub fn is_key_of(&self, generation: u32, key: &Key32) -> bool {
        self.keys.iter().filter(|entry| entry.generation == Some(generation)).any(|entry| {
            self.context(entry).and_then(|context| entry.checked(key.clone(), &context, "")).is_ok()
        })
    }

    /// Returns the ring's generations that are not among the `opened` ones.
    pub fn locked_generations(&self, opened: &BTreeMap<u32, Key32>) -> BTreeSet<u32> {
        self.generations().into_iter().filter(|generation| !opened.contains_key(generation)).collect()
    }

    /// Returns the generations whose dedicated key the provider reports as gone.
    pub async fn lost_generations(&self, provider: &dyn KeyProvider) -> Vec<u32> {
        let mut lost = Vec::new();
        for entry in self.keys.iter().filter(|entry| entry.own) {
            if provider.is_gone(&entry.key).await == Ok(true) {
                lost.extend(entry.generation);
            }
        }
        lost
    }

    /// Removes locked generations forever. The ring is stored on return.
    pub fn discard_generations(
        &mut self,
        directory: &DataDirectory,
        locked: &BTreeSet<u32>,
    ) -> Result<(), RingError> {
        let mut next = self.clone();
        next.keys.retain(|entry| entry.generation.is_none_or(|generation| !locked.contains(&generation)));
        next.write(directory)?;
        *self = next;
        Ok(())
    }

    /// Returns the id for the next generation's key. If an earlier attempt already requested a dedicated key, its id is
    /// used again.
    fn generation_id(&self) -> u32 {
        let is_new = |id: u32| self.keys.iter().all(|entry| entry.id != id);
        let begun = self.making.iter().map(|making| making.id).find(|id| is_new(*id));
        begun.unwrap_or_else(|| self.next_id())
    }

    fn is_in_use(&self, key: &str) -> bool {
        self.keys.iter().any(|entry| entry.key == key)
    }

    /// Removes the generation keys before `oldest` forever. The ring is stored on return. Then the provider
    /// destroys their dedicated key-encryption keys.
    /// Errors: the provider could not destroy a key. The generations are removed nevertheless. Call this again to
    /// destroy the rest ([`KeyRing::has_keys_to_destroy`]), also after a restart.
    pub async fn forget_generations(
        &mut self,
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
        oldest: u32,
    ) -> Result<(), RingError> {
        let mut next = self.clone();
        let is_past = |entry: &Entry| entry.generation.is_some_and(|generation| generation < oldest);
        let past: Vec<&Entry> = self.keys.iter().filter(|entry| is_past(entry)).collect();
        next.keys.retain(|entry| !is_past(entry));
        for entry in past.into_iter().filter(|entry| entry.own) {
            if next.is_in_use(&entry.key) {
                return Err(damaged(format!("key {} wraps more than a generation", entry.key)));
            }
            next.destroying.push(entry.key.clone());
        }
        // The ring is stored first: one that names a destroyed key could not be opened anymore.
        next.write(directory)?;
        *self = next;
        self.destroy_unused(directory, provider).await
    }

    async fn destroy_unused(
        &mut self,
        directory: &DataDirectory,
        provider: &dyn KeyProvider,
    ) -> Result<(), RingError> {
        while let Some(key) = self.destroying.last() {
            let at_ms = provider.destroy(key).await?;
            let mut next = self.clone();
            next.destroying.pop();
            next.destroyed_at_ms = next.destroyed_at_ms.max((at_ms > 0).then_some(at_ms));
            next.write(directory)?;
            *self = next;
        }
        Ok(())
    }

    /// Whether key-encryption keys of removed generations still have to be destroyed.
    pub fn has_keys_to_destroy(&self) -> bool {
        !self.destroying.is_empty()
    }
}
