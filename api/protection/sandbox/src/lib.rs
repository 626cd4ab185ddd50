//! The sandbox of the node's child processes: stdio upstreams and SQL queries.
//!
//! The node builds a [`Policy`] from its own [`Layout`] and an upstream's record. `only1mcp confine` enters it and then
//! executes the command. `only1mcp_platform` enforces it. [`Installations`] orders the starts of an upstream,
//! [`OpenHomes`] has its users' directories, and [`Children`] keeps all processes within the node's memory. This crate reads
//! no configuration. Start at `enter.rs`.

mod children;
mod enter;
mod home;
mod installation;
mod layout;
mod packages;
mod pending_claim;
mod policy;
mod program;
mod replaced;
mod uv;
mod watch;

pub use children::{ChildStatus, Children, memory_actions};
pub use enter::{Launch, SandboxError, kernel_abi, kernel_warning};
pub use home::{Home, HomeError, HomeStatus, OpenHomes};
pub use installation::{Installations, Turn};
pub use layout::Layout;
pub use policy::Policy;
pub use watch::WATCH_THREAD;
