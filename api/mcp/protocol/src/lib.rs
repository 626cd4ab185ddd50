//! The parts of MCP that the gateway must understand: JSON-RPC messages, versions, names and lists.
//!
//! It does no I/O, and keeps no typed models of the messages that pass through, so unknown fields reach the other side unchanged.
//! Start at `json/message.rs` for a message, at `target.rs` for what a call asks for.

pub mod alias;
pub mod apps;
pub mod cookies;
mod cursor;
mod envelope;
mod extensions;
pub mod forwarded;
#[cfg(test)]
mod fuzz_tests;
pub mod headers;
mod initialize;
mod items;
pub mod json;
pub mod links;
mod list_kind;
mod method;
pub mod modern;
mod names;
pub mod older;
mod schema;
mod shape;
mod target;
pub mod tokens;
pub mod trace;
mod version;

pub use cursor::Cursor;
pub use envelope::{Envelope, LOG_LEVELS, check_headers, missing_capability, severity};
pub use extensions::{contents, extensions, with_extensions, with_member};
pub use initialize::{InitializeRequest, client_of, discover_result};
pub use items::{Item, Listed, NAMED_MAX};
pub use list_kind::ListKind;
pub use method::Method;
pub use names::{expose_link, expose_name, expose_uri, split_name, split_uri, web_address};
pub use schema::fit_result;
pub use target::{LOG_IN, PURPOSE, TAGS, Target, WRAPPED};
pub use version::{ClientCapabilities, Version, implementation};
