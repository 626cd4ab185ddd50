//! Where a node keeps its secrets and the home directories of its upstreams.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::{fs, io};

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::model::{SandboxMode, Upstream};

use crate::Policy;

/// A home directory is named `home.UPSTREAM.DIGEST`. The digest is short, because a socket's path has 107 bytes at most.
const HOME_PREFIX: &str = "home.";
const DIGEST_CHARS: usize = 12;

/// The paths of one node. They may be relative to its working directory, except for `homes`.
#[derive(Clone, Debug)]
pub struct Layout {
    /// The node's keys, data, configuration and control socket. They need not exist yet.
    pub protected: Vec<PathBuf>,
    /// The directory with a home directory for each sandboxed upstream.
    pub homes: PathBuf,
    /// The home directory of the node's user.
    pub user_home: Option<PathBuf>,
}

impl Layout {
    /// Returns the sandbox of an upstream's processes; `None` if they run without one.
    pub fn upstream_policy(&self, upstream: &Upstream) -> Option<Policy> {
        let sandbox = upstream.handling.sandbox.as_deref()?;
        let is_required = match sandbox.mode {
            SandboxMode::Required => true,
            SandboxMode::BestEffort => false,
            SandboxMode::Disabled => return None,
        };
        Some(Policy {
            is_required,
            read: sandbox.read.iter().map(PathBuf::from).collect(),
            write: sandbox.write.iter().map(PathBuf::from).collect(),
            connect_ports: sandbox.outbound_ports(),
            listen_ports: sandbox.listen_ports.iter().filter_map(|port| u16::try_from(*port).ok()).collect(),
            home: Some(self.home_of(upstream)),
            ..self.base_policy()
        })
    }

    /// Returns the sandbox of a query's process, which is `binary`. It is not required: that process also gives up
    /// opening files and sockets, on any kernel.
    pub fn query_policy(&self, binary: &Path) -> Policy {
        let write = Vec::from_iter(only1mcp_platform::current().oom_score_file().map(Path::to_owned));
        Policy { read: vec![binary.to_owned()], write, ..self.base_policy() }
    }

    fn base_policy(&self) -> Policy {
        let protected = self.protected.iter().chain([&self.homes]).cloned().collect();
        Policy { protected, user_home: self.user_home.clone(), ..Policy::default() }
    }

    /// An upstream that was removed and added again gets a new directory.
    fn home_of(&self, upstream: &Upstream) -> PathBuf {
        let Upstream { tenant, id, created_at, .. } = upstream;
        let digest = Sha3::digest(format!("{tenant}/{id}/{}", created_at.0)).to_string();
        let digest: String = digest.chars().take(DIGEST_CHARS).collect();
        self.homes.join(format!("{HOME_PREFIX}{id}.{digest}"))
    }

    /// Lists the home directories that exist. Anything else in their directory is left out.
    pub fn existing_homes(&self) -> BTreeSet<PathBuf> {
        let is_home = |name: &str| {
            let digest = name.strip_prefix(HOME_PREFIX).and_then(|rest| rest.split_once('.'));
            digest.is_some_and(|(_, digest)| {
                digest.len() == DIGEST_CHARS && digest.bytes().all(|byte| byte.is_ascii_hexdigit())
            })
        };
        let entries = fs::read_dir(&self.homes).into_iter().flatten().flatten();
        entries
            .filter(|entry| entry.file_name().to_str().is_some_and(is_home))
            .map(|entry| entry.path())
            .collect()
    }

    /// Deletes those of `homes` that belong to none of `upstreams`.
    /// Errors: the last failure, after all were tried.
    pub fn remove_unused_homes<'u>(
        &self,
        mut homes: BTreeSet<PathBuf>,
        upstreams: impl Iterator<Item = &'u Upstream>,
    ) -> io::Result<()> {
        for upstream in upstreams.filter(|upstream| upstream.handling.sandbox.is_some()) {
            homes.remove(&self.home_of(upstream));
        }
        let mut result = Ok(());
        for home in homes {
            result = fs::remove_dir_all(home).and(result);
        }
        result
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_home_directories_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let homes = directory.path().to_owned();
        for name in ["home.files.0123456789ab", "home.backup", "home.files.not-a-digest", "other"] {
            fs::create_dir_all(homes.join(name).join("tmp")).unwrap();
        }
        std::os::unix::fs::symlink(homes.join("other"), homes.join("home.files.0123456789ab/link")).unwrap();
        let layout = Layout { protected: Vec::new(), homes, user_home: None };
        layout.remove_unused_homes(layout.existing_homes(), std::iter::empty()).unwrap();
        assert!(layout.existing_homes().is_empty() && layout.homes.join("other/tmp").exists());
        assert_eq!(fs::read_dir(&layout.homes).unwrap().count(), 3);
    }
}
