//! `test`: builds the tests, installs their peers, and runs one or all tiers. Start reading at `command.rs`.

mod command;
mod runner;
mod tier;
mod timings;

pub use command::{BUILD_ARGS, TestArgs, require_root_on_linux, test};
