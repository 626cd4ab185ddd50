//! `only1mcp plan`: generates deployment files from the regions, zones and roles in an `ha-deployment.yaml`, and
//! reports the impact of losing each zone and region.
//!
//! It opens no sockets, generates no secrets, and is deterministic. Start at `command.rs`; voter placement is in
//! `voters.rs`.

mod answers;
mod command;
mod deployment;
mod files;
mod haproxy;
mod losses;
mod plan;
mod report;
mod voters;

pub use command::{PlanArgs, PlanError, run};
