//! `ctl run` starts a command inside a run, and `ctl runs` lists and stops runs. Start at `start.rs`.

pub(crate) mod list;
pub(crate) mod start;
