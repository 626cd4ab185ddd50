//! `ctl audit`, and the offline verifier behind `only1mcp audit verify`.

mod check;
mod command;
mod export;
mod export_file;
pub(crate) mod progress;
mod prove;
mod retention;
mod story;
pub mod verify;
mod verify_chain;
mod verify_pack;

pub(crate) use command::{Command, WALK, failure, run, without_deadline};
pub(crate) use export::export_to_file;
