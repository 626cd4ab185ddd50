//! The admin services over HTTP: the Connect protocol, streams also as server-sent events, and the OpenAPI
//! document of both. All of it follows from the descriptors, so a new RPC needs nothing here.
//!
//! This crate only translates: requests reach the same handlers as over gRPC, which authorize them. Start at `server.rs`
//! (from a request to a response), then `json/` (messages as JSON) and `error.rs`.
//!
//! Source: Connect Protocol Reference, "Unary (Request-Response) RPCs"; Protocol Buffers, "ProtoJSON Format".

mod descriptors;
mod discard;
mod entries;
mod envelopes;
mod error;
mod events;
mod json;
mod openapi;
mod plain_rows;
mod request;
mod server;

pub use entries::{EncodedRequest, TooManyEntries, check_entries, is_large};
pub use error::{http_status, status_from_json};
pub use json::to_json;
pub use openapi::document as openapi_document;
pub use server::{AdminHost, add_json_transport};
