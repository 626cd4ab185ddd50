//! The parts of the MCP protocol that the gateway must understand.

pub(crate) mod alias;
pub(crate) mod apps;
mod cursor;
pub(crate) mod forwarded;
pub(crate) mod headers;
mod initialize;
mod items;
pub(crate) mod links;
mod method;
pub(crate) mod modern;
mod names;
pub(crate) mod older;
mod schema;
mod shape;
pub(crate) mod tokens;
mod version;

pub(crate) use cursor::Cursor;
pub(crate) use initialize::{InitializeRequest, client_of, discover_result};
pub(crate) use items::{Item, ListKind, Listed, PAGES_MAX, fetch, is_end_of_list};
pub(crate) use method::Method;
pub(crate) use names::{expose_link, expose_name, expose_uri, split_name, split_uri, web_address};
pub(crate) use schema::fit_result;
pub(crate) use version::{ClientCapabilities, Version};
