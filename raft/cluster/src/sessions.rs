//! The default session limits, which the gateway and the node's configuration share.

/// The number of MCP sessions whose home is one node.
pub const DEFAULT_SESSIONS_MAX: usize = 10_000;
/// The number of those sessions for one principal.
pub const DEFAULT_SESSIONS_PER_PRINCIPAL_MAX: usize = 256;
