//! Restricts the current process, and everything that it executes or starts, to a policy.

use std::ffi::OsString;
use std::fs::{self, DirBuilder};
use std::io;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use landlock::{
    ABI, Access as _, AccessFs, AccessNet, BitFlags, NetPort, PathBeneath, PathFd, RestrictSelf, Ruleset,
    RulesetAttr as _, RulesetCreated, RulesetCreatedAttr as _, RulesetError, RulesetStatus, Scope,
};
use only1mcp_domain::model::LandlockAbi;
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};

use crate::program::{Lookup, has_relative_path};
use crate::protected::{Part, Protected};
use crate::{Policy, system};

/// The newest restrictions that are requested. An older kernel enforces those that it knows.
const REQUESTED: ABI = ABI::V10;
const DNS_PORT: u16 = 53;

/// Why a process cannot enter its sandbox. It must not run then.
#[derive(Debug, thiserror::Error)]
pub enum SandboxError {
    #[error(
        "this node's kernel has no Landlock: enable it, or set the upstream's sandbox mode to best_effort \
         (SANDBOX_UNAVAILABLE)"
    )]
    Unavailable,
    #[error(
        "cannot use {}: {error}; set sandbox_dir in the node's configuration to a directory that it can write \
         (SANDBOX_HOME_UNUSABLE)",
        path.display()
    )]
    Home { path: PathBuf, error: io::Error },
    #[error("cannot enter the sandbox: {0} (SANDBOX_FAILED)")]
    Failed(String),
}

fn failed(error: impl std::fmt::Display) -> SandboxError {
    SandboxError::Failed(error.to_string())
}

/// Returns the version of this kernel's Landlock interface. Restricts nothing.
pub fn kernel_abi() -> LandlockAbi {
    let status = RestrictSelf::default().no_new_privs(false).apply();
    LandlockAbi(status.map_or(0, |status| ABI::from(status.landlock) as u32))
}

impl Policy {
    /// Restricts the calling thread, which must be the only one, for executing `command`. Returns the paths of the
    /// policy that were not allowed in full, because they contain the node's files.
    pub fn enter(&self, command: &[OsString]) -> Result<Vec<PathBuf>, SandboxError> {
        self.enter_on(kernel_abi(), command)
    }

    fn enter_on(&self, abi: LandlockAbi, command: &[OsString]) -> Result<Vec<PathBuf>, SandboxError> {
        if self.is_required && !abi.is_available() {
            return Err(SandboxError::Unavailable);
        }
        let unusable = |path: &Path, error| SandboxError::Home { path: path.to_owned(), error };
        if let Some(home) = &self.home {
            DirBuilder::new()
                .recursive(true)
                .mode(0o700)
                .create(home)
                .map_err(|error| unusable(home, error))?;
        }
        let reduced = if abi.is_available() { self.restrict(command)? } else { Vec::new() };
        // Only now, because an earlier process may have left a link there. Nor may that keep this one from starting.
        let _ = self.temporary_directory().map(fs::create_dir_all);
        // Launchers read settings from the working directory, and fail if they find some that they cannot open.
        if let Some(home) = self.home.as_ref().filter(|_| !has_relative_path(command)) {
            std::env::set_current_dir(home).map_err(|error| unusable(home, error))?;
        }
        Ok(reduced)
    }

    fn restrict(&self, command: &[OsString]) -> Result<Vec<PathBuf>, SandboxError> {
        let mut ruleset = empty_ruleset().map_err(failed)?;
        self.allow_ports(&mut ruleset).map_err(failed)?;
        let reduced = self.allow_paths(&mut ruleset, command).map_err(failed)?;
        if let Some(home) = &self.home {
            // It lies inside a protected directory, so it does not go through `allow_paths`.
            let handle = PathFd::new(home).map_err(failed)?;
            ruleset = ruleset.add_rule(PathBeneath::new(handle, write_access())).map_err(failed)?;
        }
        // This also sets `no_new_privs`, so not even root regains capabilities by executing a file.
        if ruleset.restrict_self().map_err(failed)?.ruleset == RulesetStatus::NotEnforced {
            return Err(SandboxError::Unavailable);
        }
        // Some capabilities bypass Landlock's check on reading another process's environment.
        let none = CapabilitySet::empty();
        set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })
            .map_err(failed)?;
        Ok(reduced)
    }

    fn allow_paths(
        &self,
        ruleset: &mut RulesetCreated,
        command: &[OsString],
    ) -> Result<Vec<PathBuf>, RulesetError> {
        let protected = Protected::new(&self.protected);
        let mut allow = |paths: &[PathBuf], access: BitFlags<AccessFs>, may_list_ancestors: bool| {
            let mut add = |part: Part| match part {
                Part::Whole(handle) => ruleset.add_rule(PathBeneath::new(handle, access)).map(drop),
                Part::Ancestor(handle) if may_list_ancestors => {
                    ruleset.add_rule(PathBeneath::new(handle, AccessFs::ReadDir)).map(drop)
                }
                Part::Ancestor(_) => Ok(()),
            };
            let mut reduced = Vec::new();
            for path in paths {
                if !protected.visit(path, &mut add)? {
                    reduced.push(path.clone());
                }
            }
            Ok::<_, RulesetError>(reduced)
        };
        let read_access = AccessFs::from_read(REQUESTED);
        allow(&system::readable(), read_access, false)?;
        allow(&system::writable(), write_access(), false)?;
        if self.home.is_some() {
            let search_path = std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect();
            let lookup = Lookup { search_path, user_home: self.user_home.as_deref() };
            // Python lists a directory to import from it, and `only1mcp dev` keeps its nodes below the current one.
            // This shows the names of their files, but no content.
            allow(&lookup.readable(command), read_access, true)?;
        }
        // A path below a writable directory needs no rule, and an earlier process may have replaced it with a link.
        let writable = protected.opened_by(&self.write);
        let is_fixed = |path: &&PathBuf| {
            let mut parents = path.ancestors().skip(1).flat_map(fs::canonicalize);
            !parents.any(|parent| writable.iter().any(|directory| parent.starts_with(directory)))
        };
        let read: Vec<PathBuf> = self.read.iter().filter(is_fixed).cloned().collect();
        let write: Vec<PathBuf> = self.write.iter().filter(is_fixed).cloned().collect();
        Ok([allow(&read, read_access, false)?, allow(&write, write_access(), false)?].concat())
    }

    fn allow_ports(&self, ruleset: &mut RulesetCreated) -> Result<(), RulesetError> {
        let connect = AccessNet::ConnectTcp | AccessNet::ConnectSendUdp;
        let listen = AccessNet::BindTcp | AccessNet::BindUdp;
        let mut rules: Vec<NetPort> =
            self.listen_ports.iter().map(|port| NetPort::new(*port, listen)).collect();
        if !self.connect_ports.is_empty() {
            rules.extend(
                self.connect_ports.iter().chain([&DNS_PORT]).map(|port| NetPort::new(*port, connect)),
            );
            // Sending a datagram binds its socket to a port that the kernel chooses.
            rules.push(NetPort::new(0, AccessNet::BindUdp));
        }
        for rule in rules {
            ruleset.add_rule(rule)?;
        }
        Ok(())
    }
}

/// Returns a ruleset that denies everything that Landlock can.
fn empty_ruleset() -> Result<RulesetCreated, RulesetError> {
    Ruleset::default()
        .handle_access(AccessFs::from_all(REQUESTED))?
        .handle_access(AccessNet::from_all(REQUESTED))?
        .scope(Scope::from_all(REQUESTED))?
        .create()
}

/// Everything but creating devices. For a file, the `landlock` crate drops the rights that apply only to directories.
fn write_access() -> BitFlags<AccessFs> {
    AccessFs::from_all(REQUESTED) & !(AccessFs::MakeBlock | AccessFs::MakeChar)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_landlock_only_an_optional_sandbox_lets_the_process_start() {
        let required = Policy { is_required: true, ..Policy::default() };
        assert!(matches!(required.enter_on(LandlockAbi(0), &[]), Err(SandboxError::Unavailable)));
        assert!(Policy::default().enter_on(LandlockAbi(0), &[]).is_ok());
    }

    #[test]
    fn link_below_a_writable_directory_opens_nothing_else() {
        let directory = tempfile::tempdir().unwrap();
        let [own, other] = ["own", "other"].map(|name| directory.path().join(name));
        fs::create_dir_all(own.join("real")).unwrap();
        fs::create_dir(&other).unwrap();
        std::os::unix::fs::symlink(&other, own.join("link")).unwrap();
        let write = vec![own.join("link"), own.join("real"), own.clone()];
        let policy = Policy { is_required: true, read: vec![own.join("link")], write, ..Policy::default() };
        let restricted = std::thread::spawn(move || {
            policy.enter(&[]).unwrap();
            fs::write(own.join("real/new"), "").unwrap();
            assert_eq!(fs::write(other.join("new"), "").unwrap_err().kind(), io::ErrorKind::PermissionDenied);
            assert_eq!(fs::read_dir(&other).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
        });
        restricted.join().unwrap();
    }

    /// Landlock restricts only the calling thread.
    #[test]
    fn query_process_cannot_read_write_or_connect() {
        let directory = tempfile::tempdir().unwrap();
        let file = directory.path().join("file");
        fs::write(&file, "text").unwrap();
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let layout =
            crate::Layout { protected: Vec::new(), homes: directory.path().join("homes"), user_home: None };
        let abi = kernel_abi();
        assert!(abi.is_available(), "this test needs a kernel with Landlock");
        let restricted = std::thread::spawn(move || {
            layout.query_policy(Path::new("/proc/self/exe")).enter(&[]).unwrap();
            assert!(fs::File::open("/proc/self/exe").is_ok());
            assert_eq!(fs::read(&file).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
            assert_eq!(fs::remove_file(&file).unwrap_err().kind(), io::ErrorKind::PermissionDenied);
            let connected = std::net::TcpStream::connect(listener.local_addr().unwrap());
            assert_eq!(connected.is_err(), abi.enforced().contains(&"tcp_ports"));
        });
        restricted.join().unwrap();
    }
}
