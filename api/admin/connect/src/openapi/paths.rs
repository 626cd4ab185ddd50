//! The document, and the operation of each method.

use prost_reflect::MethodDescriptor;
use serde_json::{Map, Value, json};

use super::comments::{comment, paragraphs};
use super::schemas::{self, ERROR, reference};
use crate::descriptors;
use crate::request::TIMEOUT_HEADER;

const DESCRIPTION: &str = "The admin API of an Only1MCP cluster, on the admin port of any node. Each operation is a gRPC \
                           method, called with JSON. Requests accept field names in lowerCamelCase and in snake_case, \
                           and 64-bit integers as strings or numbers. The guide `admin-api.md` of the manual describes \
                           consistency, retries, paging and failover.";
/// The certificate has no scheme of its own, because openapi-generator does not support the type `mutualTLS`.
const CREDENTIALS: &str = "An API key, or the token of `ctl login`. A client that presents a certificate from \
                           `only1mcp pki client` in the TLS handshake needs neither.";

/// Generates the document. `permission` says in a sentence what a caller of `Service/Method` needs.
pub fn document(permission: &dyn Fn(&str) -> String) -> Value {
    let tags = descriptors::services().map(|service| {
        json!({"name": service.name(), "description": comment(&service.parent_file(), service.path())})
    });
    let mut paths = Map::new();
    for method in descriptors::methods() {
        let operation = operation(&method, &permission(&descriptors::short_name(&method)));
        paths.insert(descriptors::path(&method), json!({"post": operation}));
    }
    json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Only1MCP admin API",
            "version": env!("CARGO_PKG_VERSION"),
            "description": DESCRIPTION,
            "license": {"name": "Apache 2.0", "identifier": env!("CARGO_PKG_LICENSE")},
        },
        "servers": [{"url": "https://{node}", "variables": {"node": {"default": "127.0.0.1:7402"}}}],
        "security": [{"apiKey": []}],
        "tags": tags.collect::<Vec<_>>(),
        "paths": paths,
        "components": components(),
    })
}

fn components() -> Value {
    let retry_after =
        json!({"description": "Seconds until a retry may succeed.", "schema": {"type": "integer"}});
    json!({
        "securitySchemes": {"apiKey": {"type": "http", "scheme": "bearer", "description": CREDENTIALS}},
        "parameters": {"Timeout": {
            "name": TIMEOUT_HEADER,
            "in": "header",
            "description": "The deadline in milliseconds: 10,000 by default, and at most 120,000.",
            "schema": {"type": "integer", "minimum": 1},
        }},
        "responses": {"Error": {
            "description": "The request failed.",
            "headers": {"Retry-After": retry_after},
            "content": {"application/json": {"schema": reference(ERROR)}},
        }},
        "schemas": schemas::all(),
    })
}

fn operation(method: &MethodDescriptor, permission: &str) -> Value {
    let (input, output) = (reference(method.input().full_name()), reference(method.output().full_name()));
    let success = match method.is_server_streaming() {
        true => {
            let description = format!(
                "Server-sent events. The data of each unnamed event is one `{}`. The last event is `end`, or `error` \
                 with an `Error`.",
                method.output().name()
            );
            let events = json!({"schema": {"type": "string"}, "x-event-schema": output});
            json!({"description": description, "content": {"text/event-stream": events}})
        }
        false => json!({"description": "Success.", "content": {"application/json": {"schema": output}}}),
    };
    // Generated Python clients parse errors by status range, and ignore `default`.
    let error = json!({"$ref": "#/components/responses/Error"});
    json!({
        "operationId": format!("{}_{}", method.parent_service().name(), method.name()),
        "tags": [method.parent_service().name()],
        "summary": method.name(),
        "description": paragraphs(&[&comment(&method.parent_file(), method.path()), permission]),
        "parameters": [{"$ref": "#/components/parameters/Timeout"}],
        "requestBody": {"required": true, "content": {"application/json": {"schema": input}}},
        "responses": {"200": success, "4XX": error, "5XX": error},
    })
}
