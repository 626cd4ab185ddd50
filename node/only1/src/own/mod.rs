//! The commands about the caller's own tools, models, limits, runs and approvals.
//!
//! They read the JSON of the admin API, as the gateway's public port serves it. `only1mcp ctl` and the console convert
//! their responses to that JSON, and show them with the same functions.

mod approvals;
mod command;
pub(crate) mod fields;
mod limits;
mod models;
mod runs;
mod tools;

pub use command::{Command, run};
pub use limits::{amount_text, print_limits};
pub use models::print_models;
pub use runs::{RUN_COLUMNS, RunRow, run_tree, spend_text};
pub use tools::{CallArgs, ToolsArgs, print_call, print_tools};
