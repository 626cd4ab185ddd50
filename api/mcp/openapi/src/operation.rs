//! Builds a tool together with its request plan, so that the schema offers only what can be sent.

use std::collections::BTreeSet;

use http::Method;
use serde_json::{Map, Value, json};

use crate::body::Body;
use crate::document::{DESCRIPTION_BYTES_MAX, Version, at, cut, follow, text};
use crate::errors::Reason;
use crate::parameter::{self, Parameter, described};
use crate::path::Template;
use crate::reserved::Reserved;
use crate::schema::Schemas;
use crate::{headers, servers, swagger};

/// An operation as the document has it.
pub(crate) struct Source<'a> {
    pub method: Method,
    pub path: &'a str,
    pub item: &'a Value,
    pub operation: &'a Value,
}

#[derive(Debug)]
pub(crate) struct Operation {
    pub name: String,
    pub tool: Value,
    pub method: Method,
    pub path: Template,
    pub parameters: Vec<Parameter>,
    pub body: Option<Body>,
    pub response_headers: BTreeSet<String>,
    pub servers: Vec<String>,
}

impl Operation {
    /// Adds what was examined or copied to `spent_bytes`, also on error.
    pub fn read(
        root: &Value,
        version: Version,
        source: &Source<'_>,
        name: String,
        reserved: &Reserved,
        spent_bytes: &mut usize,
    ) -> Result<Self, Reason> {
        if matches!(source.method, Method::TRACE | Method::CONNECT) {
            return Err("TRACE and CONNECT would expose the gateway's credentials or network to the caller");
        }
        if !source.operation.is_object() || source.operation.get("$ref").is_some() {
            return Err("it is not an inline operation");
        }
        let mut budget = Schemas::new(root);
        let response_headers = headers::declared(root, source.operation, &mut budget);
        let converted = (version == Version::Swagger2).then(|| swagger::convert(root, source, &mut budget));
        *spent_bytes += budget.spent_bytes();
        let (response_headers, converted) = (response_headers?, converted.transpose()?);
        let (item, operation) =
            converted.as_ref().map_or((source.item, source.operation), |converted| (&Value::Null, converted));
        let source = Source { method: source.method.clone(), path: source.path, item, operation };
        let mut plan = |body| {
            let mut schemas = Schemas::new(root);
            let operation = Self::plan(
                root,
                &source,
                body,
                name.clone(),
                response_headers.clone(),
                reserved,
                &mut schemas,
            );
            *spent_bytes += schemas.spent_bytes();
            operation
        };
        match at(source.operation, "requestBody") {
            // Such a body is often declared by mistake, so it must not cost the operation its tool.
            body if !body.is_null() && has_unusual_body(&source.method) => {
                plan(body).or_else(|_| plan(&Value::Null))
            }
            body => plan(body),
        }
    }

    fn plan<'a>(
        root: &'a Value,
        source: &Source<'a>,
        declared_body: &'a Value,
        name: String,
        response_headers: BTreeSet<String>,
        reserved: &Reserved,
        schemas: &mut Schemas<'a>,
    ) -> Result<Self, Reason> {
        let mut path = Template::read(source.path)?;
        path.apply_flags(root, source.item);
        path.apply_flags(root, source.operation);
        let declared_body = follow(root, declared_body)?;
        let (mut body, body_schema) = Body::read(root, declared_body, schemas)?.unzip();
        let is_unusual = has_unusual_body(&source.method);
        let (parameters, mut properties) =
            parameter::read(root, source, &path, body.is_some() && !is_unusual, reserved, schemas)?;
        if let Some(body) = body.as_mut().filter(|_| is_unusual) {
            if properties.contains_key("body") {
                return Err("a parameter is named `body`");
            }
            body.required = false;
        }
        if let Some(schema) = body_schema {
            properties.insert("body".into(), described(schema, declared_body, schemas)?.into());
        }
        let required = parameters.iter().filter(|one| one.required).map(|one| one.argument.as_str());
        let required = required.chain(body.iter().filter(|body| body.required).map(|_| "body"));
        let mut input = Map::new();
        input.insert("type".into(), "object".into());
        input.insert("properties".into(), properties.into());
        input.insert("required".into(), required.collect());
        input.insert("additionalProperties".into(), false.into());
        let definitions = schemas.definitions()?;
        if !definitions.is_empty() {
            input.insert("$defs".into(), definitions.into());
        }
        Ok(Self {
            tool: tool(source, &name, &input),
            name,
            method: source.method.clone(),
            path,
            parameters,
            body,
            response_headers,
            servers: servers::of_operation(source),
        })
    }
}

/// HTTP gives the body of these methods no meaning, but some APIs read it, such as those for searches.
fn has_unusual_body(method: &Method) -> bool {
    matches!(*method, Method::GET | Method::HEAD)
}

fn tool(source: &Source<'_>, name: &str, input: &Map<String, Value>) -> Value {
    let part = |key| cut(text(source.operation, key), DESCRIPTION_BYTES_MAX).trim();
    let deprecated = if at(source.operation, "deprecated") == true { "Deprecated." } else { "" };
    let mut parts = vec![deprecated, part("summary"), part("description")];
    parts.retain(|part| !part.is_empty());
    parts.dedup();
    let description =
        if parts.is_empty() { format!("{} {}", source.method, source.path) } else { parts.join("\n\n") };
    json!({
        "name": name,
        "description": cut(&description, DESCRIPTION_BYTES_MAX),
        "inputSchema": input,
        "annotations": {
            // Included so that a tool pin detects a changed method or path.
            "only1mcp/operation": format!("{} {}", source.method, source.path),
            "readOnlyHint": source.method.is_safe(),
            // A POST may do anything.
            "destructiveHint": !source.method.is_safe(),
            "idempotentHint": source.method.is_idempotent(),
        },
    })
}
