//! Opens the stores of a stopped node's directory, and marks the directory while work on it is unfinished.

use std::fs::File;
use std::path::PathBuf;
use std::sync::Arc;

use anyhow::{Context as _, ensure};
use only1mcp_consensus::Stores;
use only1mcp_keys::KeyRing;
use only1mcp_node_protocols::erasure::keep_plain_generation;
use only1mcp_storage::stores::{self as files, Keys};
use only1mcp_storage::{DataDirectory, Encryptor, FileSegments, Key32};

use crate::config::NodeConfig;
use crate::host::HostClock;

/// The file that marks unfinished work. While it exists, the directory is in no usable state.
const MARK: &str = "unfinished";

fn mark(directory: &DataDirectory) -> PathBuf {
    directory.root().join(MARK)
}

/// Returns the command that was begun and not finished in this directory, if any.
pub fn unfinished(directory: &DataDirectory) -> anyhow::Result<Option<String>> {
    match std::fs::read_to_string(mark(directory)) {
        Ok(text) => Ok(Some(text.trim().to_owned())),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error).with_context(|| format!("{}", mark(directory).display())),
    }
}

/// Errors: work on the directory was begun and not finished, so no node may start on it.
pub fn refuse_unfinished(directory: &DataDirectory) -> anyhow::Result<()> {
    let begun = unfinished(directory)?;
    let begun_text = begun.clone().unwrap_or_default();
    ensure!(begun.is_none(), "`{begun_text}` did not finish in this directory: run it again first");
    Ok(())
}

/// Marks the directory as being worked on by `what`. Durable on return.
pub fn begin(directory: &DataDirectory, what: &str) -> anyhow::Result<()> {
    std::fs::write(mark(directory), what)?;
    File::open(mark(directory))?.sync_all()?;
    File::open(directory.root())?.sync_all()?;
    Ok(())
}

/// Removes the mark. Durable on return.
pub fn end(directory: &DataDirectory) -> anyhow::Result<()> {
    std::fs::remove_file(mark(directory))?;
    File::open(directory.root())?.sync_all()?;
    Ok(())
}

/// Opens the directory's keys, as configured. An empty directory gets a key ring. Returns `None` if nothing is
/// encrypted.
pub async fn keys(config: &NodeConfig, directory: &DataDirectory) -> anyhow::Result<Option<Arc<Encryptor>>> {
    let Some(source) = crate::keys::source(&config.keys).await.context("keys")? else {
        let encrypted =
            "the data directory is encrypted, but the configuration says `keys: { plaintext: true }`";
        ensure!(KeyRing::read(directory)?.is_none(), "{encrypted}: configure its keys");
        return Ok(None);
    };
    let owner = config.key_owner();
    let opened = crate::keys::open(directory, &source, &owner, HostClock.now_ms()).await?;
    Ok(Some(opened.encryptor))
}

/// Stores a generation key in the directory, in the same place as the running node.
pub async fn keep_generation(
    config: &NodeConfig,
    directory: &DataDirectory,
    generation: u32,
    key: &Key32,
) -> anyhow::Result<()> {
    let Some(source) = crate::keys::source(&config.keys).await.context("keys")? else {
        return keep_plain_generation(directory, generation, key);
    };
    let mut ring = KeyRing::read(directory)?.context("the directory has no key ring")?;
    ring.keep_generation(directory, source.provider.as_ref(), (generation, key), HostClock.now_ms()).await?;
    Ok(())
}

/// Opens the stores in the same way as the running node.
pub fn open(directory: &DataDirectory, keys: Keys<'_>) -> anyhow::Result<Stores> {
    Ok(Stores {
        log: files::log(directory.log(), keys)?,
        engine: Arc::from(files::rows(directory.state(), keys)?),
        segments: files::segments(FileSegments::open(directory.segments())?, keys),
    })
}
