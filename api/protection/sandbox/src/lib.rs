//! The sandbox of the node's child processes: stdio upstreams and SQL queries.
//!
//! The node builds a [`Policy`] from its own [`Layout`] and an upstream's record. `only1mcp confine` enters it and then
//! executes the command. `only1mcp_platform` enforces it. This crate starts no process and reads no configuration.
//! Start at `enter.rs`.

mod enter;
mod layout;
mod policy;
mod program;

pub use enter::{SandboxError, kernel_abi};
pub use layout::Layout;
pub use policy::Policy;
