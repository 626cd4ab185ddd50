//! Checks that the files of a data directory are present, intact and accessible. A node may be writing them.

use std::path::Path;

use anyhow::{Context as _, bail, ensure};
use only1mcp_node_protocols::members::identity::Identity;
use only1mcp_storage::DataDirectory;
use rustix::fs::{Access, access};
use rustix::io::Errno;

use super::host::DirectoryState;

/// The deepest files that a start opens are `state/rows-N/db` and `log/wal/FILE`.
const DEPTH: u8 = 2;

pub fn files(directory: &DataDirectory) -> anyhow::Result<()> {
    directory.check_startup_files()?;
    for path in [directory.root().join("lock"), directory.log(), directory.journal(), directory.state()] {
        accessible(&path, DEPTH)?;
    }
    accessible(&directory.segments(), 0)?;
    let Some(identity) = Identity::read(directory)? else {
        ensure!(!directory.holds_data(), "the file `identity` is missing: replace the node");
        return Ok(());
    };
    if identity.took_part {
        let has_log = directory.log().join("format").exists() && has_records(&directory.log().join("wal"));
        ensure!(has_log, "files of the Raft log are missing: replace the node");
        let is_whole = directory.journal().join("format").exists() == has_records(&directory.journal());
        ensure!(is_whole, "files of the journal are missing: replace the node");
    }
    Ok(())
}

/// Only for a running node: a stopped one may have a torn write, which `doctor` tells from damage.
pub fn records(directory: &DirectoryState) -> anyhow::Result<()> {
    match directory {
        DirectoryState::InUse(directory) if directory.holds_data() => {
            directory.check_records().context("take a backup, and replace the node")
        }
        _ => Ok(()),
    }
}

/// Files with records are numbered.
fn has_records(directory: &Path) -> bool {
    let mut entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    entries.any(|entry| entry.file_name().as_encoded_bytes().iter().any(u8::is_ascii_digit))
}

fn accessible(path: &Path, depth: u8) -> anyhow::Result<()> {
    match access(path, Access::READ_OK | Access::WRITE_OK) {
        Ok(()) => {}
        Err(Errno::NOENT) => return Ok(()),
        Err(error) => bail!("{}: {error}: the node's user must be able to read and write it", path.display()),
    }
    if let Some(depth) = depth.checked_sub(1) {
        for entry in std::fs::read_dir(path).into_iter().flatten().flatten() {
            accessible(&entry.path(), depth)?;
        }
    }
    Ok(())
}
