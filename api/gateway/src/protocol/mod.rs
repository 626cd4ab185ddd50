//! The parts of the MCP protocol that the gateway must understand.

mod cursor;
mod initialize;
mod items;
pub(crate) mod links;
mod names;
mod schema;
mod shape;
mod version;

pub(crate) use cursor::Cursor;
pub(crate) use initialize::{InitializeRequest, initialize_result};
pub(crate) use items::{ListKind, Listed, PAGES_MAX, fetch};
pub(crate) use names::{expose_name, expose_uri, split_name, split_uri};
pub(crate) use version::{ClientCapabilities, Version};
