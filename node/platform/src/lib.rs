//! What differs between operating systems: clocks, process limits, the sandbox and kernel settings.
//!
//! [`Platform`] has a Linux and a portable Unix implementation. No other product code may use a Linux-only interface;
//! `cargo xtask check` enforces that. This crate decides no policy and starts no process. Start at `platform.rs`.

mod clock;
#[cfg(target_os = "linux")]
mod linux;
mod platform;
#[cfg(any(not(target_os = "linux"), debug_assertions))]
mod portable;
mod processes;
mod sandbox;
mod select;
mod test_settings;

pub use clock::{now_ms, suspended_ms};
pub use platform::Platform;
pub use processes::{Descendant, MemoryLimit, ProcessTree};
pub use sandbox::{SHARED_DIRECTORIES, SandboxRules};
pub use select::{child_variable, current};
pub use test_settings::test_setting;
