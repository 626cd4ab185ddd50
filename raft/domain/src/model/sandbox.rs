//! What the process of a stdio upstream may access, and how much of that a kernel can enforce.

use crate::records::{sum, texts};

/// The port that a sandbox allows unless it denies HTTPS. Launchers such as `npx` download their server through it.
const HTTPS_PORT: u16 = 443;

/// Each restriction, with the first Landlock ABI that enforces it.
const RESTRICTIONS: [(&str, u32); 7] = [
    ("files", 1),
    ("process_memory", 1),
    ("file_truncation", 3),
    ("tcp_ports", 4),
    ("signals", 6),
    ("unix_sockets", 9),
    ("udp_ports", 10),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum SandboxMode {
    /// The process does not start on a kernel without Landlock. INVARIANT: P5
    #[default]
    Required,
    /// The process runs unrestricted on such a kernel.
    BestEffort,
    Disabled,
}

/// Whose data a home directory holds.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum HomeMode {
    /// Each principal has one, on one node.
    Private,
    /// Everybody uses the same, on one node.
    Shared,
    /// Each node has one, for all sessions that it serves.
    PerNode,
}

/// What a process may access besides the system's files, its own installation and its home directory.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Sandbox {
    pub mode: SandboxMode,
    /// Absolute paths that it may read and execute.
    pub read: Vec<String>,
    /// Absolute paths that it may also change.
    pub write: Vec<String>,
    pub connect_ports: Vec<u32>,
    pub listen_ports: Vec<u32>,
    pub deny_https: bool,
    /// When its home directories were last replaced by empty ones; 0 if never. Only `ResetUpstream` changes it.
    pub reset_at_ms: u64,
    /// `None` in an upstream from before release 36: it has a directory per node, and gets its clients' roots.
    pub home: Option<HomeMode>,
    /// Whether the process may ask a client for its roots.
    pub pass_roots: bool,
}

/// The version of a kernel's Landlock interface; 0 without Landlock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LandlockAbi(pub u32);

impl SandboxMode {
    pub const ALL: [Self; 3] = [Self::Required, Self::BestEffort, Self::Disabled];

    pub fn name(self) -> &'static str {
        match self {
            Self::Required => "required",
            Self::BestEffort => "best_effort",
            Self::Disabled => "disabled",
        }
    }
}

impl HomeMode {
    pub fn name(self) -> &'static str {
        match self {
            Self::Private => "private",
            Self::Shared => "shared",
            Self::PerNode => "per_node",
        }
    }
}

impl Sandbox {
    /// Returns the ports that the process may connect to, including the default one.
    pub fn outbound_ports(&self) -> Vec<u16> {
        let named = self.connect_ports.iter().filter_map(|port| u16::try_from(*port).ok());
        named.chain((!self.deny_https).then_some(HTTPS_PORT)).collect()
    }

    pub fn size_bytes(&self) -> usize {
        let ports = sum([self.connect_ports.len(), self.listen_ports.len()]);
        sum([texts(&self.read), texts(&self.write), ports.saturating_mul(PORT_BYTES)])
    }
}

impl super::Upstream {
    /// Returns `None` if the node manages no home directory for it.
    pub fn home_mode(&self) -> Option<HomeMode> {
        let sandbox =
            self.handling.sandbox.as_deref().filter(|sandbox| sandbox.mode != SandboxMode::Disabled)?;
        Some(sandbox.home.unwrap_or(HomeMode::PerNode))
    }

    /// Whether two clients never use the same process, even if they have the same key.
    pub fn has_process_per_client(&self) -> bool {
        self.session_mode == super::SessionMode::PerSession
            && self.handling.sandbox.as_ref().is_some_and(|sandbox| sandbox.home.is_some())
    }

    /// Roots are paths on the client's machine, which a process would look for on the node.
    pub fn gets_roots(&self) -> bool {
        self.handling.sandbox.as_ref().is_none_or(|sandbox| sandbox.pass_roots || sandbox.home.is_none())
    }

    /// Takes over the last reset of the stored record, so that a change keeps the home directories.
    pub fn keep_reset_of(&mut self, stored: Option<&Self>) {
        if let Some(sandbox) = &mut self.handling.sandbox {
            let old = stored.and_then(|old| old.handling.sandbox.as_deref());
            sandbox.reset_at_ms = old.map_or(0, |old| old.reset_at_ms);
        }
    }
}

impl LandlockAbi {
    pub fn is_available(self) -> bool {
        self.0 > 0
    }

    /// Returns the names of the restrictions that the kernel enforces.
    pub fn enforced(self) -> Vec<&'static str> {
        RESTRICTIONS.into_iter().filter(|(_, since)| *since <= self.0).map(|(name, _)| name).collect()
    }

    pub fn not_enforced(self) -> Vec<&'static str> {
        RESTRICTIONS.into_iter().filter(|(_, since)| *since > self.0).map(|(name, _)| name).collect()
    }
}

/// An upper bound on the stored size of a port number.
const PORT_BYTES: usize = 5;
