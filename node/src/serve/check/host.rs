//! Checks the host: writable directories, free ports, and a plausible clock.

use std::io::ErrorKind;
use std::net::{SocketAddr, TcpListener};
use std::path::Path;
use std::time::UNIX_EPOCH;

use anyhow::{Context as _, anyhow, ensure};
use only1mcp_node_protocols::members::identity::Identity;
use only1mcp_storage::{DataDirectory, StorageError, free_bytes, inodes};
use rustix::fs::{Access, access};

use super::report::CheckReport;
use crate::config::NodeConfig;
use crate::offline;
use crate::serve::watch::{disk_reserve, disk_watch};

/// 2026-01-01T00:00:00Z. This binary was built later, so an earlier clock is wrong.
const CLOCK_MS_MIN: u64 = 1_767_225_600_000;
/// A data directory that was written to further in the future than this shows that the clock was set back.
const SET_BACK_MS_MAX: u64 = 3_600_000;
/// A start creates the control socket, and replaces a few small files.
const START_BYTES_MIN: u64 = 1 << 20;
const START_INODES_MIN: u64 = 8;

/// The state of the data directory.
pub enum DirectoryState {
    /// It does not exist yet, or is empty.
    New,
    Found(DataDirectory),
    /// A node runs on it.
    InUse(DataDirectory),
    Unusable(StorageError),
}

impl DirectoryState {
    pub fn open(config: &NodeConfig) -> Self {
        if !config.data_dir.join("lock").exists() {
            return Self::New;
        }
        match DataDirectory::existing(&config.data_dir) {
            Ok(directory) => Self::Found(directory),
            Err(StorageError::Locked { .. }) => Self::InUse(DataDirectory::unlocked(&config.data_dir)),
            Err(error) => Self::Unusable(error),
        }
    }

    /// Checks and describes the directory and its free space.
    /// Errors: it belongs to another node, or no node could start on it.
    pub fn check(&self, config: &NodeConfig) -> anyhow::Result<String> {
        let path = &config.data_dir;
        let there = path.ancestors().find(|directory| directory.exists()).unwrap_or(Path::new("."));
        may_write(there)?;
        let (reserved_bytes, reserved_inodes) = disk_reserve::held(path);
        let free_inodes = inodes(there)?.map(|(_, free)| free.saturating_add(reserved_inodes));
        ensure!(
            has_room_to_start(free_bytes(there)?.saturating_add(reserved_bytes), free_inodes),
            "the volume of {} is out of space or inodes: enlarge it",
            there.display()
        );
        // Not an error: the node must start for a backup, or for retention to free space.
        let low = disk_watch::shortage(there, config.disk_low_bytes)
            .map(|shortage| format!("; calls are refused, because {shortage}"))
            .unwrap_or_default();
        let shown = path.display();
        match self {
            Self::New => Ok(format!("{shown}, to be created{low}")),
            Self::Unusable(error) => Err(anyhow!("{error}: `only1mcp doctor {shown}` shows details")),
            Self::Found(directory) | Self::InUse(directory) => {
                offline::refuse_unfinished(directory)?;
                super::stored::files(directory)?;
                if let Some(mut identity) = Identity::read(directory)? {
                    identity.belong_to(&config.name, directory)?;
                }
                let running =
                    if matches!(self, Self::InUse(_)) { ", on which a node is running" } else { "" };
                Ok(format!("{shown}{running}{low}"))
            }
        }
    }

    pub fn identity(&self) -> anyhow::Result<Option<Identity>> {
        self.existing().map_or(Ok(None), Identity::read)
    }

    pub fn existing(&self) -> Option<&DataDirectory> {
        match self {
            Self::Found(directory) | Self::InUse(directory) => Some(directory),
            Self::New | Self::Unusable(_) => None,
        }
    }
}

fn has_room_to_start(bytes: u64, inodes: Option<u64>) -> bool {
    bytes >= START_BYTES_MIN && inodes.is_none_or(|free| free >= START_INODES_MIN)
}

pub fn may_write(directory: &Path) -> anyhow::Result<()> {
    ensure!(directory.is_dir(), "{} is not a directory", directory.display());
    access(directory, Access::WRITE_OK | Access::EXEC_OK)
        .with_context(|| format!("{} is not writable by the current user", directory.display()))
}

pub fn control_socket(config: &NodeConfig) -> anyhow::Result<()> {
    let path = config.control_socket();
    std::os::unix::net::SocketAddr::from_pathname(&path).with_context(|| {
        format!("{} is too long a path for a socket: set control_socket to a shorter one", path.display())
    })?;
    match path.parent() {
        Some(directory) if config.control_socket.is_some() => may_write(directory),
        _ => Ok(()),
    }
}

/// Errors: the clock is certainly wrong.
pub fn clock(config: &NodeConfig, now_ms: u64) -> anyhow::Result<String> {
    ensure!(now_ms >= CLOCK_MS_MIN, "this host's clock is set before 2026: set it");
    let written = std::fs::metadata(&config.data_dir).and_then(|directory| directory.modified()).ok();
    let written = written.and_then(|time| time.duration_since(UNIX_EPOCH).ok()).unwrap_or_default();
    let written_ms = u64::try_from(written.as_millis()).unwrap_or(u64::MAX);
    ensure!(
        written_ms <= now_ms.saturating_add(SET_BACK_MS_MAX),
        "the data directory has a modification time in the future: set the clock"
    );
    Ok("plausible".to_owned())
}

pub fn ports(config: &NodeConfig, directory: &DirectoryState, report: &mut CheckReport) {
    if config.peer.listen.ip().is_unspecified() && config.peer.advertise.is_none() {
        let address = config.peer.listen;
        let problem = anyhow!(
            "other nodes cannot reach {address}: set it to the HOST:PORT at which they reach this host"
        );
        report.add("peer.advertise", Err(problem));
    }
    if matches!(directory, DirectoryState::InUse(_)) {
        return;
    }
    let wanted = [
        ("peer.listen", config.peer.listen),
        ("admin.listen", config.admin.listen),
        ("http.listen", config.http.listen),
    ];
    // The listeners are kept until all ports are tried, because two fields may name the same port.
    let mut kept = Vec::new();
    for (field, address) in wanted {
        let found = listen(address).map(|listener| {
            kept.push(listener);
            format!("{address} is free")
        });
        report.add(field, found);
    }
}

pub fn listen(address: SocketAddr) -> anyhow::Result<TcpListener> {
    TcpListener::bind(address).map_err(|error| match error.kind() {
        ErrorKind::AddrInUse => {
            anyhow!("{address} is taken: stop the process that listens on it, or use another port")
        }
        ErrorKind::AddrNotAvailable => anyhow!("{address} is not an address of this host"),
        _ => anyhow!("{address}: {error}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn config(data_dir: &Path) -> NodeConfig {
        let text = format!(
            "name: node-1\ndata_dir: {}\nkeys: {{ plaintext: true }}\nhttp: {{ listen: '127.0.0.1:1' }}\n\
             peer: {{ listen: '127.0.0.1:2', tls: {{ cert: c, key: k, ca: a }} }}\n\
             admin: {{ listen: '127.0.0.1:3', tls: {{ cert: c, key: k }} }}\n",
            data_dir.display()
        );
        only1mcp_yaml::from_str(&text).unwrap()
    }

    #[test]
    fn clock_ms_min_and_set_back_ms_max() {
        let directory = tempfile::tempdir().unwrap();
        let config = config(directory.path());
        let written = std::fs::metadata(directory.path()).unwrap().modified().unwrap();
        let written = u64::try_from(written.duration_since(UNIX_EPOCH).unwrap().as_millis()).unwrap();
        assert!(clock(&config, written - SET_BACK_MS_MAX).is_ok());
        assert!(clock(&config, written - SET_BACK_MS_MAX - 1).is_err());
        let nowhere = NodeConfig { data_dir: directory.path().join("none"), ..config };
        assert!(clock(&nowhere, CLOCK_MS_MIN).is_ok());
        assert!(clock(&nowhere, CLOCK_MS_MIN - 1).is_err());
    }

    #[test]
    fn start_needs_space_and_inodes() {
        assert!(has_room_to_start(START_BYTES_MIN, Some(START_INODES_MIN)));
        assert!(has_room_to_start(START_BYTES_MIN, None));
        assert!(!has_room_to_start(START_BYTES_MIN - 1, None));
        assert!(!has_room_to_start(START_BYTES_MIN, Some(START_INODES_MIN - 1)));
    }

    #[test]
    fn too_long_socket_path_is_refused() {
        let long = config(&Path::new("/tmp").join("d".repeat(120)));
        assert!(control_socket(&long).unwrap_err().to_string().contains("set control_socket"));
        assert!(control_socket(&config(Path::new("/tmp/data"))).is_ok());
    }
}
