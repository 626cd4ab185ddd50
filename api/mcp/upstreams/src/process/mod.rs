//! Upstreams that are child processes. Start at `child.rs`; `stdio.rs` exchanges messages with one.

mod child;
mod command;
mod group;
mod home_guard;
mod home_request;
mod id_scanner;
mod lines;
mod stderr;
mod stdio;

pub(crate) use child::{INPUT_MAX, Output, Process};
pub use home_guard::HomeGuard;
pub use home_request::HomeRequest;
pub(crate) use id_scanner::IdScanner;
pub(crate) use lines::{Lines, OutputLine};
pub(crate) use stdio::StdioLink;
