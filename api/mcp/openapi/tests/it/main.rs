//! Tests of documents, calls and results through the public interface. Nothing is sent.
#![allow(clippy::unwrap_used, clippy::indexing_slicing, reason = "tests may fail loudly")]

mod binary;
mod bodies;
mod bounds;
mod calls;
mod documents;
mod fuzz;
mod paths;
mod responses;
mod swagger;
mod yaml;

use only1mcp_openapi::{Api, CallError, DocumentError};
use serde_json::{Value, json};

fn read(paths: Value, schemas: Value) -> Result<Api, DocumentError> {
    let schemes = json!({"q": {"in": "query", "name": "api_key"}, "h": {"in": "header", "name": "X-Key"}});
    let components = json!({"schemas": schemas, "securitySchemes": schemes});
    Api::read(json!({"openapi": "3.0.3", "paths": paths, "components": components}).to_string().as_bytes())
}

/// An API with the one tool `post_a`.
fn one(operation: Value) -> Api {
    read(json!({"/a": {"post": operation}}), json!({})).unwrap()
}

fn taking(schema: Value) -> Value {
    json!({"requestBody": {"required": true, "content": {"application/json": {"schema": schema}}}})
}

#[track_caller]
fn edge(most: usize, fits: impl Fn(usize) -> bool) {
    assert_eq!((fits(most), fits(most + 1)), (true, false));
}

fn url(api: &Api, tool: &str, arguments: Value) -> Result<String, CallError> {
    Ok(api.request("http://api.test/v1/?v=2", tool, &arguments.to_string())?.uri().to_string())
}
