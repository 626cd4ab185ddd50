//! MCP's part in the pipeline's inspection: input schemas, the members that are inspected, and the form of refusals.

mod answers;
mod arguments;
mod change_note;
mod checker_client;
mod envelope;
mod input;

pub(crate) use answers::{SUBJECTS_NOT_RECORDED, check_error_text, decline, inspect_interim, with_member};
pub(crate) use arguments::{correctable_refusal, input_schema, inspected_uri, tool_refusal};
pub(crate) use change_note::ChangeNote;
pub(crate) use checker_client::CheckerClient;
pub(crate) use envelope::{contents, extensions, with_extensions};
pub(crate) use only1mcp_pipeline::{CallInspection, EarlierRules};
