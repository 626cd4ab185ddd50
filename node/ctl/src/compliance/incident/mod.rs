//! `ctl compliance incident`. `command.rs` has the arguments and the writes, `report.rs` prints, and `evidence.rs`
//! writes the files.

mod command;
mod evidence;
mod report;

pub(crate) use command::{Command, run};
