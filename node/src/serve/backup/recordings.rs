//! Restores the recordings of a backup.

use anyhow::Context as _;
use only1mcp_backup::{Manifest, Target, read_recordings};
use only1mcp_storage::Segments;

/// Copies the recordings into the store of a node that is not running. Returns the number of files.
pub(crate) fn restore_recordings(
    target: &Target,
    manifest: &Manifest,
    files: &dyn Segments,
) -> anyhow::Result<usize> {
    for address in &manifest.recordings {
        let failed = || format!("the file of recordings {address}");
        let exported = read_recordings(target, address).with_context(failed)?;
        only1mcp_recordings::import(files, &exported).with_context(failed)?;
    }
    Ok(manifest.recordings.len())
}
