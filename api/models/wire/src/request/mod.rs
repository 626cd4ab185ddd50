//! Requests: what the gateway decides on, what it refuses, and what it rewrites.

mod error;
mod fields;
mod input;
mod items;
mod parse;
mod parsed;
mod prefix;
mod refused;
mod rewrite;
mod tool_calls;
mod tools;

pub use error::RequestError;
pub use parsed::{CacheWrite, ModelRequest, Searches};
pub use prefix::Prefix;
pub use rewrite::Rewrite;
pub use tool_calls::ToolCalls;
