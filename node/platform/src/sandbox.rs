//! What a sandbox allows, independently of how a system enforces it.

use std::path::{Path, PathBuf};

/// System directories that hold the files of unrelated programs.
pub const SHARED_DIRECTORIES: [&str; 7] = ["/dev", "/etc", "/proc", "/root", "/run", "/tmp", "/var/tmp"];

/// What a process may access, besides the system's libraries and public settings.
#[derive(Debug, Default)]
pub struct SandboxRules<'a> {
    pub read: &'a [PathBuf],
    pub write: &'a [PathBuf],
    /// The files of the command. They are readable, and can be listed even where they contain a protected path.
    pub installation: &'a [PathBuf],
    /// Paths that none of the above opens.
    pub protected: &'a [PathBuf],
    /// A writable directory, which may be inside a protected one.
    pub home: Option<&'a Path>,
    /// A readable directory, which may be inside a protected one.
    pub trust_directory: Option<&'a Path>,
    /// Another one: the installation that the home directory links to.
    pub template: Option<&'a Path>,
    /// Whether [`crate::Platform::isolate_shared_memory`] is known to work.
    pub can_isolate_shared_memory: bool,
    pub connect_ports: &'a [u16],
    pub listen_ports: &'a [u16],
}
