//! Adds servers from a URL or a pasted `mcp.json`. The text may hold secrets, so it is never rendered: between the steps
//! it travels encrypted. Start at `steps.rs`.

mod candidate;
mod pages;
mod steps;

pub(super) use steps::{open, submit};
