//! Builds requests.

use only1mcp_model_wire::{Endpoint, ModelRequest, RequestError};

/// Parses a request that has a model and these members.
pub fn parse(endpoint: Endpoint, members: &str) -> Result<ModelRequest, RequestError> {
    let separator = if members.is_empty() { "" } else { "," };
    ModelRequest::parse(endpoint, format!(r#"{{"model":"m"{separator}{members}}}"#).into())
}

pub fn request(endpoint: Endpoint, members: &str) -> ModelRequest {
    parse(endpoint, members).unwrap_or_else(|error| panic!("{members}: {error}"))
}

/// The member `messages`, with one message of these blocks.
pub fn message(blocks: &str) -> String {
    format!(r#""messages":[{{"role":"user","content":[{blocks}]}}]"#)
}
