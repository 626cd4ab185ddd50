//! Where a node keeps its secrets and the home directories of its upstreams.

use std::collections::BTreeSet;
use std::os::unix::fs::{DirBuilderExt as _, PermissionsExt as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use only1mcp_domain::State;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::UpstreamId;
use only1mcp_domain::model::{SandboxMode, Upstream};

use crate::{Home, Policy};

/// A home directory is named `home.UPSTREAM.DIGEST`. The digest is short, because a socket's path has 107 bytes at most.
const HOME_PREFIX: &str = "home.";
const DIGEST_CHARS: usize = 12;
/// The largest number that fits in place of the digest.
pub(crate) const DIRECTORY_NUMBER_MAX: u64 = (1 << (4 * DIGEST_CHARS)) - 1;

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
    /// Returns the sandbox of an upstream's process; `None` if it runs without one. Without `home`, it runs in the
    /// upstream's own directory, which has the installation.
    pub fn upstream_policy(&self, upstream: &Upstream, home: Option<&Home>) -> Option<Policy> {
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
            home: Some(home.map_or_else(|| self.home_of(upstream), |home| home.path().to_owned())),
            template: home.map(|_| self.home_of(upstream)),
            expands_tilde: sandbox.home.is_some(),
            ..self.base_policy()
        })
    }

    /// Returns the sandbox of a query's process, which is `binary`. It is not required: that process also gives up
    /// opening files and sockets, on any kernel.
    pub fn query_policy(&self, binary: &Path) -> Policy {
        Policy { read: vec![binary.to_owned()], ..self.base_policy() }
    }

    /// Stores the CAs that processes are to trust, and returns the file. Calls must not overlap.
    pub fn write_trust_bundle(&self, pem: &str) -> io::Result<PathBuf> {
        let directory = self.homes.join("trust");
        let (file, next) = (directory.join("ca.pem"), directory.join("ca.pem.new"));
        if !fs::read(&file).is_ok_and(|stored| stored == pem.as_bytes()) {
            create_private(&directory)?;
            fs::write(&next, pem)?;
            fs::rename(&next, &file)?;
        }
        Ok(file)
    }

    fn base_policy(&self) -> Policy {
        let protected = self.protected.iter().chain([&self.homes]).cloned().collect();
        Policy { protected, user_home: self.user_home.clone(), ..Policy::default() }
    }

    /// An upstream that was reset, or removed and added again, gets a new directory.
    pub(crate) fn home_of(&self, upstream: &Upstream) -> PathBuf {
        let Upstream { tenant, id, created_at, handling, .. } = upstream;
        let digest =
            short_digest(&match handling.sandbox.as_ref().map_or(0, |sandbox| sandbox.reset_at_ms) {
                0 => format!("{tenant}/{id}/{}", created_at.0),
                reset_at_ms => format!("{tenant}/{id}/{}/{reset_at_ms}", created_at.0),
            });
        self.homes.join(format!("{HOME_PREFIX}{id}.{digest}"))
    }

    pub(crate) fn numbered_home(&self, upstream: &UpstreamId, number: u64) -> PathBuf {
        self.homes.join(format!("{HOME_PREFIX}{upstream}.{number:0DIGEST_CHARS$x}"))
    }

    /// Lists the home directories that exist. Anything else in their directory is left out.
    pub fn existing_homes(&self) -> BTreeSet<PathBuf> {
        let entries = fs::read_dir(&self.homes).into_iter().flatten().flatten();
        entries
            .filter(|entry| entry.file_name().to_str().is_some_and(is_home_name))
            .map(|entry| entry.path())
            .collect()
    }

    /// Returns those of `homes` that are not claimed in `state`, and belong neither to its upstreams nor to `unsaved`.
    pub fn unused_homes(
        &self,
        mut homes: BTreeSet<PathBuf>,
        state: &State,
        unsaved: &[Arc<Upstream>],
    ) -> BTreeSet<PathBuf> {
        let upstreams =
            state.upstreams.values().map(|record| &record.value).chain(unsaved.iter().map(Arc::as_ref));
        for upstream in upstreams.filter(|upstream| upstream.handling.sandbox.is_some()) {
            homes.remove(&self.home_of(upstream));
        }
        for (home, location) in &state.homes {
            homes.remove(&self.numbered_home(&home.upstream, location.directory));
        }
        homes
    }

    /// Errors: the last failure, after all were tried.
    pub fn remove_homes(homes: BTreeSet<PathBuf>) -> io::Result<()> {
        let mut result = Ok(());
        for home in homes {
            let _ = fs::remove_file(marker_of(&home));
            let _ = fs::remove_file(temporary_link_of(&home));
            let _ = remove_tree(&remains_of(&home));
            result = remove_tree(&home).and(result);
        }
        result
    }
}

pub(crate) fn is_home_name(name: &str) -> bool {
    let digest = name.strip_prefix(HOME_PREFIX).and_then(|rest| rest.split_once('.'));
    digest.is_some_and(|(_, digest)| {
        digest.len() == DIGEST_CHARS && digest.bytes().all(|byte| byte.is_ascii_hexdigit())
    })
}

/// Returns a name for a home's temporary directory that does not grow with the upstream's id.
pub(crate) fn temporary_link_of(home: &Path) -> PathBuf {
    home.with_file_name(format!(".{}", home.extension().unwrap_or_default().display()))
}

/// Returns the file that records whether a home directory has worked. It lies beside it, out of its processes' reach.
pub(crate) fn marker_of(home: &Path) -> PathBuf {
    home.with_file_name(format!(".{}", home.file_name().unwrap_or_default().display()))
}

pub(crate) fn remains_of(home: &Path) -> PathBuf {
    home.with_file_name(format!("remains.{}", home.file_name().unwrap_or_default().display()))
}

/// Moves a home's entries, which may be data, to its remains. Only the first of each name is kept, so that repeated
/// failures cannot fill the disk.
pub(crate) fn set_aside(home: &Path) -> io::Result<()> {
    let remains = remains_of(home);
    create_private(&remains)?;
    for entry in fs::read_dir(home)? {
        let entry = entry?;
        let kept = remains.join(entry.file_name());
        if kept.symlink_metadata().is_err() {
            // A read-only directory cannot change its parent.
            if entry.file_type()?.is_dir() {
                fs::set_permissions(entry.path(), fs::Permissions::from_mode(0o700))?;
            }
            fs::rename(entry.path(), kept)?;
        }
    }
    remove_tree(home)?;
    create_private(home)
}

pub(crate) fn short_digest(text: &str) -> String {
    Sha3::digest(text).to_string().chars().take(DIGEST_CHARS).collect()
}

pub(crate) fn create_private(directory: &Path) -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)
}

/// Also deletes read-only directories, such as those of Go's module cache.
pub(crate) fn remove_tree(root: &Path) -> io::Result<()> {
    if fs::remove_dir_all(root).is_ok() {
        return Ok(());
    }
    let mut left = vec![root.to_owned()];
    while let Some(path) = left.pop() {
        if path.symlink_metadata().is_ok_and(|found| found.is_dir()) {
            fs::set_permissions(&path, fs::Permissions::from_mode(0o700))?;
            left.extend(fs::read_dir(path)?.flatten().map(|entry| entry.path()));
        }
    }
    fs::remove_dir_all(root)
}

#[cfg(test)]
pub(crate) mod tests {
    use only1mcp_domain::ids::TenantId;
    use only1mcp_domain::model::{Handling, SessionMode, Transport};
    use only1mcp_domain::time::TimestampMs;

    use super::*;

    pub(crate) fn sample() -> (tempfile::TempDir, Layout, Upstream) {
        let directory = tempfile::tempdir().unwrap();
        let layout = Layout { protected: Vec::new(), homes: directory.path().join("homes"), user_home: None };
        let upstream = Upstream {
            tenant: TenantId::system(),
            id: UpstreamId::new("files").unwrap(),
            description: String::new(),
            environment: Default::default(),
            transport: Transport::Stdio { command: "npx".into(), args: Vec::new(), env: Default::default() },
            session_mode: SessionMode::PerSession,
            headers: Vec::new(),
            secrets: None,
            enabled: true,
            disabled_tools: Vec::new(),
            concurrency_max: 1,
            call_timeout_ms: 1,
            handling: Handling { sandbox: Some(Box::default()), ..Handling::default() },
            created_at: TimestampMs(1),
            updated_at: TimestampMs(1),
        };
        (directory, layout, upstream)
    }

    #[test]
    fn reset_leaves_nothing_of_the_old_home() {
        let (_directory, layout, mut upstream) = sample();
        let old = layout.home_of(&upstream);
        fs::create_dir_all(old.join("cache/module")).unwrap();
        fs::set_permissions(old.join("cache"), fs::Permissions::from_mode(0o500)).unwrap();
        fs::write(marker_of(&old), "").unwrap();
        set_aside(&old).unwrap();
        fs::create_dir_all(old.join("cache/module")).unwrap();
        fs::set_permissions(old.join("cache"), fs::Permissions::from_mode(0o500)).unwrap();
        for (reset_at_ms, entries) in [(0, 3), (5, 0)] {
            upstream.handling.sandbox.as_mut().unwrap().reset_at_ms = reset_at_ms;
            let unused =
                layout.unused_homes(layout.existing_homes(), &State::default(), &[upstream.clone().into()]);
            Layout::remove_homes(unused).unwrap();
            assert_eq!(fs::read_dir(&layout.homes).unwrap().count(), entries);
        }
    }

    #[test]
    fn long_id_leaves_room_for_sockets() {
        let (_directory, layout, mut upstream) = sample();
        upstream.id = UpstreamId::new("company-data-analysis-server").unwrap();
        let policy = layout.upstream_policy(&upstream, None).unwrap();
        let restricted = std::thread::spawn(move || {
            policy.enter(&["./Cargo.toml".into()], false).unwrap();
            let (_, temporary) = policy.variables().pop().unwrap();
            std::os::unix::net::UnixListener::bind(temporary.join("s".repeat(40))).unwrap();
        });
        restricted.join().unwrap();
        Layout::remove_homes(layout.existing_homes()).unwrap();
        assert_eq!(fs::read_dir(&layout.homes).unwrap().count(), 0);
    }

    #[test]
    fn only_home_directories_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let homes = directory.path().to_owned();
        for name in ["home.files.0123456789ab", "home.backup", "home.files.not-a-digest", "other"] {
            fs::create_dir_all(homes.join(name).join("tmp")).unwrap();
        }
        std::os::unix::fs::symlink(homes.join("other"), homes.join("home.files.0123456789ab/link")).unwrap();
        let layout = Layout { protected: Vec::new(), homes, user_home: None };
        Layout::remove_homes(layout.existing_homes()).unwrap();
        assert!(layout.existing_homes().is_empty() && layout.homes.join("other/tmp").exists());
        assert_eq!(fs::read_dir(&layout.homes).unwrap().count(), 3);
    }
}
