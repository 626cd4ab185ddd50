//! `only1 run` starts a command inside a run, and ends the run when the command exits. Start at `start.rs`.

mod agents;
mod bypass;
mod child;
mod codex;
mod duration;
mod end;
mod environment;
mod launched;
mod start;
mod surroundings;

pub(crate) use bypass::diverting_file;
pub use duration::{duration_text, lifetime};
pub use start::{TaskArgs, run};
pub use surroundings::enclosing_run;
pub(crate) use surroundings::run_variable;
