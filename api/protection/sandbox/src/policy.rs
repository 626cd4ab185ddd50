//! What one process may access.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use crate::layout::temporary_link_of;

/// A socket's path has 107 bytes at most, of which Chromium adds 46 to `TMPDIR`, and Python 32.
const SHORT_PATH_BYTES: usize = 60;

/// The sandbox of one process. The node passes it to its own binary, so its serialized form need not stay stable.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Policy {
    /// Whether the process must not start on a kernel without Landlock.
    pub(crate) is_required: bool,
    pub(crate) read: Vec<PathBuf>,
    pub(crate) write: Vec<PathBuf>,
    pub(crate) connect_ports: Vec<u16>,
    pub(crate) listen_ports: Vec<u16>,
    /// The node's files, which no allowed path opens.
    pub(crate) protected: Vec<PathBuf>,
    /// The home directory of the node's user.
    pub(crate) user_home: Option<PathBuf>,
    /// An upstream's own directory. Only a process that has one may also read what its command line names.
    pub(crate) home: Option<PathBuf>,
    /// The directory with the installation, if `home` is a user's.
    pub(crate) template: Option<PathBuf>,
    /// Whether `~/` in arguments and variables stands for `home`.
    pub(crate) expands_tilde: bool,
    /// The directory with the CAs that the node trusts.
    pub(crate) trust_directory: Option<PathBuf>,
}

impl Policy {
    pub fn has_home(&self) -> bool {
        self.home.is_some()
    }

    /// Also allows the node's proxies, and the file from [`crate::Layout::write_trust_bundle`].
    pub fn allow_outbound(&mut self, proxy_ports: &[u16], trust_bundle: Option<&Path>) {
        self.connect_ports.extend(proxy_ports);
        self.trust_directory = trust_bundle.and_then(Path::parent).map(Path::to_owned);
    }

    /// Returns the environment variables that point the process to its own directories.
    pub fn variables(&self) -> Vec<(&'static str, PathBuf)> {
        let named =
            [("HOME", self.home.clone()), ("TMPDIR", self.temporary_link().or(self.temporary_directory()))];
        named.into_iter().filter_map(|(name, path)| Some((name, path?))).collect()
    }

    /// Returns the link that stands for a temporary directory with a long path.
    pub(crate) fn temporary_link(&self) -> Option<PathBuf> {
        let is_long = self.temporary_directory()?.as_os_str().len() > SHORT_PATH_BYTES;
        self.home.as_deref().filter(|_| is_long).map(temporary_link_of)
    }

    pub(crate) fn temporary_directory(&self) -> Option<PathBuf> {
        self.home.as_ref().map(|home| home.join("tmp"))
    }
}
