//! MCP's part in the pipeline's inspection: input schemas, the members that are inspected, and the form of refusals.

mod answers;
mod arguments;
mod checker_client;

pub(crate) use answers::{inspect_interim, with_member};
pub(crate) use arguments::{input_schema, inspected_uri, invalid_arguments};
pub(crate) use checker_client::CheckerClient;
pub(crate) use only1mcp_pipeline::{CallInspection, EarlierRules};
