//! An HTTP API as MCP tools, from its OpenAPI document: the tools, the request of a call, the result of a response.
//! It opens no socket or file, reads no clock and adds no credential. Start at `api.rs`.
//! Source: Swagger 2.0, and OpenAPI 3.0 to 3.2.

mod api;
mod argument;
mod binary;
mod body;
mod content;
mod document;
mod errors;
mod field_names;
mod file;
mod headers;
mod media;
mod multipart;
mod names;
mod operation;
mod parameter;
mod path;
mod request;
mod reserved;
mod response;
mod routing;
mod schema;
mod servers;
mod style;
mod swagger;

pub use api::Api;
pub use document::DOCUMENT_BYTES_MAX;
pub use errors::{CallError, DocumentError};
pub use response::Response;
