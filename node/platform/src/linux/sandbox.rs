//! Enforces a sandbox with Landlock, and drops all capabilities.

use std::path::{Path, PathBuf};
use std::{fs, io};

use landlock::{
    ABI, Access as _, AccessFs, AccessNet, BitFlags, NetPort, PathBeneath, PathFd, RestrictSelf, Ruleset,
    RulesetAttr as _, RulesetCreated, RulesetCreatedAttr as _, RulesetError, RulesetStatus, Scope,
};
use rustix::thread::{CapabilitySet, CapabilitySets, set_capabilities};

use super::protected::{Part, Protected};
use super::{shared_memory, system};
use crate::SandboxRules;

/// The newest restrictions that are requested. An older kernel enforces those that it knows.
const REQUESTED: ABI = ABI::V10;
const DNS_PORT: u16 = 53;

pub(super) fn kernel_abi() -> u32 {
    let status = RestrictSelf::default().no_new_privs(false).apply();
    status.map_or(0, |status| ABI::from(status.landlock) as u32)
}

pub(super) fn enter(rules: &SandboxRules<'_>) -> io::Result<Vec<PathBuf>> {
    let mut ruleset = empty_ruleset().map_err(io::Error::other)?;
    allow_ports(rules, &mut ruleset).map_err(io::Error::other)?;
    let reduced = allow_paths(rules, &mut ruleset).map_err(io::Error::other)?;
    let is_isolated = rules.can_isolate_shared_memory && !uses_shared_memory_of_host(rules);
    if is_isolated {
        shared_memory::isolate()?;
    }
    // These may lie inside a protected directory, so they do not go through `allow_paths`.
    for (directory, access) in [
        (rules.home, write_access()),
        (rules.trust_directory, AccessFs::from_read(REQUESTED)),
        (rules.template, AccessFs::from_read(REQUESTED)),
        (is_isolated.then_some(Path::new(shared_memory::DIRECTORY)), write_access()),
    ] {
        let Some(directory) = directory else { continue };
        let handle = PathFd::new(directory).map_err(io::Error::other)?;
        ruleset = ruleset.add_rule(PathBeneath::new(handle, access)).map_err(io::Error::other)?;
    }
    // This also sets `no_new_privs`, so not even root regains capabilities by executing a file.
    if ruleset.restrict_self().map_err(io::Error::other)?.ruleset == RulesetStatus::NotEnforced {
        return Err(io::ErrorKind::Unsupported.into());
    }
    // Some capabilities bypass Landlock's check on reading another process's environment.
    let none = CapabilitySet::empty();
    set_capabilities(None, CapabilitySets { effective: none, permitted: none, inheritable: none })
        .map_err(io::Error::other)?;
    Ok(reduced)
}

/// Whether a directory of its own would hide a path that the process may use.
fn uses_shared_memory_of_host(rules: &SandboxRules<'_>) -> bool {
    let paths = [rules.read, rules.write, rules.installation].into_iter().flatten().map(PathBuf::as_path);
    paths.chain(rules.home).flat_map(fs::canonicalize).any(|path| path.starts_with(shared_memory::DIRECTORY))
}

fn allow_paths(rules: &SandboxRules<'_>, ruleset: &mut RulesetCreated) -> Result<Vec<PathBuf>, RulesetError> {
    let protected = Protected::new(rules.protected);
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
    // Python lists a directory to import from it, and `only1mcp dev` keeps its nodes below the current one.
    // This shows the names of their files, but no content.
    allow(rules.installation, read_access, true)?;
    // A path below a writable directory needs no rule, and an earlier process may have replaced it with a link.
    let writable = protected.opened_by(rules.write);
    let is_fixed = |path: &&PathBuf| {
        let mut parents = path.ancestors().skip(1).flat_map(fs::canonicalize);
        !parents.any(|parent| writable.iter().any(|directory| parent.starts_with(directory)))
    };
    let read: Vec<PathBuf> = rules.read.iter().filter(is_fixed).cloned().collect();
    let write: Vec<PathBuf> = rules.write.iter().filter(is_fixed).cloned().collect();
    Ok([allow(&read, read_access, false)?, allow(&write, write_access(), false)?].concat())
}

fn allow_ports(rules: &SandboxRules<'_>, ruleset: &mut RulesetCreated) -> Result<(), RulesetError> {
    let connect = AccessNet::ConnectTcp | AccessNet::ConnectSendUdp;
    let listen = AccessNet::BindTcp | AccessNet::BindUdp;
    let mut ports: Vec<NetPort> = rules.listen_ports.iter().map(|port| NetPort::new(*port, listen)).collect();
    if !rules.connect_ports.is_empty() {
        ports.extend(rules.connect_ports.iter().chain([&DNS_PORT]).map(|port| NetPort::new(*port, connect)));
        // Sending a datagram binds its socket to a port that the kernel chooses.
        ports.push(NetPort::new(0, AccessNet::BindUdp));
    }
    for rule in ports {
        ruleset.add_rule(rule)?;
    }
    Ok(())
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
