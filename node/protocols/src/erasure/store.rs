//! Stores generation keys on this node's disk: in its key ring, or in a separate file if encryption is off. They are
//! neither backed up nor replicated.

use std::collections::BTreeMap;
use std::sync::Arc;

use anyhow::Context as _;
use only1mcp_domain::ids::Digest;
use only1mcp_storage::{DataDirectory, Key32};

use crate::encryption::rotate::Rotation;

pub enum GenerationStore {
    Ring(Arc<Rotation>),
    Plain(Arc<DataDirectory>),
}

/// Reads the generation keys of a directory that is not encrypted.
pub fn plain_generations(directory: &DataDirectory) -> anyhow::Result<BTreeMap<u32, Key32>> {
    let Some(bytes) = directory.generations()? else { return Ok(BTreeMap::new()) };
    let texts: BTreeMap<u32, String> = serde_json::from_slice(&bytes).context("generations")?;
    let key = |(generation, text): (u32, String)| {
        let Digest(mut bytes) = Digest::parse_hex(&text).context("generations: a key is not 32 bytes")?;
        Ok((generation, Key32::take(&mut bytes)))
    };
    texts.into_iter().map(key).collect()
}

fn write_plain(directory: &DataDirectory, keys: &BTreeMap<u32, Key32>) -> anyhow::Result<()> {
    let texts = keys.iter().map(|(generation, key)| (*generation, Digest(*key.bytes()).to_string()));
    let texts: BTreeMap<u32, String> = texts.collect();
    Ok(directory.write_generations(&serde_json::to_vec(&texts)?)?)
}

/// Adds a generation key to a directory that is not encrypted. Durable on return.
pub fn keep_plain_generation(directory: &DataDirectory, generation: u32, key: &Key32) -> anyhow::Result<()> {
    let mut keys = plain_generations(directory)?;
    keys.insert(generation, key.clone());
    write_plain(directory, &keys)
}

impl GenerationStore {
    /// Stores a generation key. Durable on return.
    pub async fn keep(&self, generation: u32, key: &Key32) -> anyhow::Result<()> {
        match self {
            Self::Ring(rotation) => Ok(rotation.keep_generation(generation, key).await?),
            Self::Plain(directory) => keep_plain_generation(directory, generation, key),
        }
    }

    /// Removes the generation keys before `oldest`. They are gone from disk on return.
    pub async fn forget(&self, oldest: u32) -> anyhow::Result<()> {
        match self {
            Self::Ring(rotation) => Ok(rotation.forget_generations(oldest).await?),
            Self::Plain(directory) => {
                let mut keys = plain_generations(directory)?;
                keys.retain(|generation, _| *generation >= oldest);
                write_plain(directory, &keys)
            }
        }
    }

    /// The time until which the keys that wrapped destroyed generations can be restored at their provider; 0: they are
    /// destroyed. Units: milliseconds.
    pub fn destroyed_at_ms(&self) -> u64 {
        match self {
            Self::Ring(rotation) => rotation.destroyed_at_ms(),
            Self::Plain(_) => 0,
        }
    }

    /// Whether a key that wrapped a removed generation is still to be destroyed.
    pub fn has_keys_to_destroy(&self) -> bool {
        self.rotation().is_some_and(|rotation| rotation.has_keys_to_destroy())
    }

    pub fn rotation(&self) -> Option<&Arc<Rotation>> {
        match self {
            Self::Ring(rotation) => Some(rotation),
            Self::Plain(_) => None,
        }
    }
}
