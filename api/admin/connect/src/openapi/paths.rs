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
const STREAM: &str = "Server-sent events. The data of each unnamed event is one message of this schema. The last event is \
                      `end`, or `error` with an `Error`.";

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
        "security": [{"apiKey": []}, {"clientCertificate": []}],
        "tags": tags.collect::<Vec<_>>(),
        "paths": paths,
        "components": components(),
    })
}

fn components() -> Value {
    let retry_after =
        json!({"description": "Seconds until a retry may succeed.", "schema": {"type": "integer"}});
    json!({
        "securitySchemes": {
            "apiKey": {"type": "http", "scheme": "bearer", "description": "An API key, or the token of `ctl login`."},
            "clientCertificate": {"type": "mutualTLS", "description": "A certificate from `only1mcp pki client`."},
        },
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
        true => json!({"description": STREAM, "content": {"text/event-stream": {"schema": output}}}),
        false => json!({"description": "Success.", "content": {"application/json": {"schema": output}}}),
    };
    json!({
        "operationId": format!("{}_{}", method.parent_service().name(), method.name()),
        "tags": [method.parent_service().name()],
        "summary": method.name(),
        "description": paragraphs(&[&comment(&method.parent_file(), method.path()), permission]),
        "parameters": [{"$ref": "#/components/parameters/Timeout"}],
        "requestBody": {"required": true, "content": {"application/json": {"schema": input}}},
        "responses": {"200": success, "default": {"$ref": "#/components/responses/Error"}},
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_document_has_comments_and_no_dangling_reference() {
        let document = document(&|method| format!("Needs {method}."));
        let text = document.to_string();
        for rest in text.split("\"$ref\":\"#").skip(1) {
            let pointer = rest.split('"').next().unwrap();
            assert!(document.pointer(pointer).is_some(), "{pointer}");
        }
        let promote = &document["paths"]["/only1mcp.admin.v1.Cluster/PromoteNode"]["post"];
        assert_eq!(promote["description"], "Promotes a learner to voter.\n\nNeeds Cluster/PromoteNode.");
        let constraints = &document["components"]["schemas"]["only1mcp.model.v1.Constraints"];
        let limit = constraints["properties"]["costLimitDailyUsd"]["description"].as_str().unwrap();
        assert!(limit.ends_with("In USD, as decimal text."), "{limit}");
    }
}
