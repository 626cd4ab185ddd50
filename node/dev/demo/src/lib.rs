//! The demo MCP server. Each tool exercises one feature that a gateway must forward unchanged. It also serves an
//! identity provider with example users, a small office for flow rules, and a demo model.
//!
//! `dev` runs it behind the gateway, and tests use it. It is not part of a production cluster.

mod arguments;
mod command;
mod model;
mod office;
mod people;
mod sample;
mod server;

pub use command::{DEMO_PATH, DemoArgs, run};
pub use model::{MODEL_CONTEXT_TOKENS, MODEL_ID, MODEL_OUTPUT_TOKENS};
pub use office::{OFFICE_PAGE, OFFICE_PATH};
pub use people::{PEOPLE_PATH, people};
pub use sample::{SAMPLE_PATH, SampleTool};
pub use server::DemoServer;

#[cfg(test)]
mod tests;
