//! Sets space and inodes aside, so that a node can start on a full volume for a backup or for retention.
//!
//! Only a start releases the reserve. Released earlier, it would go to whatever is filling the volume.

use std::fs::{self, DirBuilder, File};
use std::io;
use std::os::unix::fs::{DirBuilderExt as _, MetadataExt as _, OpenOptionsExt as _};
use std::path::Path;

use only1mcp_storage::{free_bytes, inodes};

const DIRECTORY: &str = "disk-reserve";
/// Enough for a new file of the journal, of the log and of the rows, twice over.
const BYTES: u64 = 64 << 20;
const FILES: u64 = 64;
/// A lower `disk_low_bytes` indicates a volume that is too small for a reserve.
const LOW_BYTES_MIN: u64 = 2 * BYTES;

/// Creates or completes the reserve. The volume must have room to spare.
pub fn create(data_dir: &Path, low_bytes: u64) {
    if low_bytes >= LOW_BYTES_MIN
        && let Err(error) = allocate(&data_dir.join(DIRECTORY))
    {
        tracing::warn!(%error, "cannot reserve disk space: this node would not start on a full volume");
    }
}

fn allocate(directory: &Path) -> io::Result<()> {
    if !directory.is_dir() {
        DirBuilder::new().mode(0o700).create(directory)?;
    }
    let open = |name: &str| File::options().create(true).append(true).mode(0o600).open(directory.join(name));
    for number in 1..FILES {
        open(&format!("inode-{number}"))?;
    }
    // The file stays empty, so that a copy of the data directory does not grow.
    only1mcp_platform::current().hold_space(&open("space")?, BYTES)
}

/// Returns the bytes and the inodes that the reserve holds.
pub fn held(data_dir: &Path) -> (u64, u64) {
    let files = fs::read_dir(data_dir.join(DIRECTORY)).into_iter().flatten().flatten();
    let sizes = files.filter_map(|file| file.metadata().ok()).map(|file| file.blocks() * 512);
    sizes.fold((0, 0), |(bytes, count), size| (bytes + size, count + 1))
}

/// Deletes the reserve if the volume has less than its size left.
pub fn release_if_needed(data_dir: &Path) {
    let is_needed = free_bytes(data_dir).is_ok_and(|free| free < BYTES)
        || inodes(data_dir).ok().flatten().is_some_and(|(_, free)| free < FILES);
    let directory = data_dir.join(DIRECTORY);
    if !is_needed || !directory.exists() {
        return;
    }
    // Some file systems reuse the blocks only once the deletion is durable.
    match fs::remove_dir_all(directory).and_then(|()| File::open(data_dir)?.sync_all()) {
        Ok(()) => tracing::warn!(
            code = "DISK_RESERVE_RELEASED",
            "the volume of data_dir is full, and the node starts on its reserve: free space or enlarge it"
        ),
        Err(error) => tracing::error!(%error, "cannot release the reserved disk space"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reserve_is_created_once_and_kept_while_there_is_room() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path();
        create(path, LOW_BYTES_MIN - 1);
        assert_eq!(held(path), (0, 0));
        for _ in 0..2 {
            create(path, LOW_BYTES_MIN);
            release_if_needed(path);
            let (bytes, files) = held(path);
            assert_eq!((bytes / BYTES, files), (1, FILES));
        }
    }
}
