//! The demo MCP server. Each tool exercises one feature that a gateway must forward unchanged. It also serves an
//! identity provider with example users.
//!
//! `dev` runs it behind the gateway, and tests use it. It is not part of a production cluster.

mod arguments;
mod command;
mod people;
mod sample;
mod server;

pub use command::{DEMO_PATH, DemoArgs, run};
pub use people::{PEOPLE_PATH, people};
pub use sample::{SAMPLE_PATH, SampleTool};
pub use server::DemoServer;

#[cfg(test)]
mod tests;
