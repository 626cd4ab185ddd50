//! The handlers that read and change the settings of tools, through [`only1mcp_analysis::tool_settings`].

mod catalog;
mod plan;
mod survey;

pub(crate) use plan::plan;
pub(crate) use survey::survey;
