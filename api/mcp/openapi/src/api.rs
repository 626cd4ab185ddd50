//! A document is read once, and only what listing and calling need is kept.

use http::{HeaderName, HeaderValue, Method, Request};
use serde_json::Value;
use serde_json::value::RawValue;

use crate::argument::Argument;
use crate::document::{self, Version, at, cut, follow, members, text};
use crate::errors::{CallError, DocumentError, Reason};
use crate::headers::Selection;
use crate::operation::{Operation, Source};
use crate::path::Template;
use crate::reserved::Reserved;
use crate::response::{self, Response};
use crate::servers::Servers;
use crate::{names, request};

const OPERATIONS_MAX: usize = 5000;
const SCHEMAS_BYTES_MAX: usize = 32 << 20;
const INSTRUCTIONS_BYTES_MAX: usize = 8192;
const METHODS: [&str; 8] = ["get", "put", "post", "delete", "options", "head", "patch", "trace"];

/// The operations of one OpenAPI document.
#[derive(Debug)]
pub struct Api {
    operations: Vec<Operation>,
    /// With the paths of operations that are left out: no argument may lead to those either.
    paths: Vec<Template>,
    reserved: Reserved,
    servers: Servers,
    left_out: Vec<String>,
    instructions: String,
}

impl Api {
    /// Reads a document. An operation that cannot be offered is no error: see [`Api::left_out`].
    pub fn read(bytes: &[u8]) -> Result<Api, DocumentError> {
        let (root, version) = document::parse(bytes)?;
        let mut api = Api {
            operations: Vec::new(),
            paths: Vec::new(),
            reserved: Reserved::read(&root),
            servers: Servers::read(&root),
            left_out: Vec::new(),
            instructions: cut(text(at(&root, "info"), "description"), INSTRUCTIONS_BYTES_MAX).to_owned(),
        };
        let sources = api.sources(&root, version)?;
        let mut spent_bytes = 0;
        for (source, name) in sources.iter().zip(names::of_tools(&sources)) {
            // Work on skipped operations counts too, so that this bounds CPU time as well as size.
            let operation = name.and_then(|name| {
                Operation::read(&root, version, source, name, &api.reserved, &mut spent_bytes)
            });
            if spent_bytes > SCHEMAS_BYTES_MAX {
                return Err(DocumentError::TooLarge("32 MiB of input schemas"));
            }
            match operation {
                Ok(operation) => api.operations.push(operation),
                Err(reason) => api.leave_out(source.method.as_str(), source.path, reason),
            }
        }
        Ok(api)
    }

    /// The MCP tool objects, in the document's order.
    pub fn tools(&self) -> Vec<Value> {
        self.operations.iter().map(|operation| operation.tool.clone()).collect()
    }

    /// Every operation that cannot be offered, with the reason.
    pub fn left_out(&self) -> &[String] {
        &self.left_out
    }

    /// The beginning of `info.description`.
    pub fn instructions(&self) -> &str {
        &self.instructions
    }

    /// The request of a call, below `base_url` and without credentials. `arguments` is JSON text, so that
    /// numbers keep their digits. Values are not checked against their schemas.
    pub fn request(
        &self,
        base_url: &str,
        tool: &str,
        arguments: &str,
    ) -> Result<Request<Vec<u8>>, CallError> {
        let operation = self.operation(tool).ok_or(CallError::UnknownTool)?;
        let arguments = Argument::parse(arguments).ok_or(CallError::NotAnObject)?;
        let base = self.servers.base(base_url, &operation.servers)?;
        request::build(operation, &self.paths, &self.reserved, base, &arguments)
    }

    /// Each unlisted name of the tool's arguments, with the listed one. [`Api::request`] accepts only the latter.
    pub fn unlisted_names<'a>(&'a self, tool: &str) -> impl Iterator<Item = (&'a str, &'a str)> + use<'a> {
        let parameters = self.operation(tool).into_iter().flat_map(|operation| &operation.parameters);
        parameters.filter_map(|one| Some((one.basic_name.as_deref()?, one.argument.as_str())))
    }

    /// The MCP `CallToolResult` of a response. It shows no header that is among `configured`, those of the upstream.
    /// `is_confidential`: the caller searches the result for secrets, so a body that cannot be decompressed is omitted.
    pub fn result(
        &self,
        tool: &str,
        response: Response<'_>,
        configured: &[(HeaderName, HeaderValue)],
        is_confidential: bool,
    ) -> Box<RawValue> {
        let declared = self.operation(tool).map(|operation| &operation.response_headers);
        response::result(
            response,
            &Selection { declared, reserved: &self.reserved, configured },
            is_confidential,
        )
    }

    fn operation(&self, tool: &str) -> Option<&Operation> {
        self.operations.iter().find(|operation| operation.name == tool)
    }

    fn sources<'a>(&mut self, root: &'a Value, version: Version) -> Result<Vec<Source<'a>>, DocumentError> {
        let mut sources = Vec::new();
        let paths = members(at(root, "paths")).filter(|(path, _)| !path.starts_with("x-"));
        for (index, (path, item)) in paths.enumerate() {
            let item = follow(root, item).unwrap_or_else(|reason| {
                self.leave_out("all of", path, reason);
                &Value::Null
            });
            let mut template = Template::read(path).ok();
            template.iter_mut().for_each(|template| template.apply_flags(root, item));
            for (key, operation) in operations(item, version).take(OPERATIONS_MAX + 1) {
                template.iter_mut().for_each(|template| template.apply_flags(root, operation));
                match cut(key, 64).to_ascii_uppercase().parse::<Method>() {
                    Ok(method) => sources.push(Source { method, path, item, operation }),
                    Err(_) => self.leave_out("one of", path, "its method is not valid"),
                }
            }
            self.paths.extend(template);
            if index >= OPERATIONS_MAX || sources.len() + self.left_out.len() > OPERATIONS_MAX {
                return Err(DocumentError::TooLarge("5000 paths or operations"));
            }
        }
        Ok(sources)
    }

    fn leave_out(&mut self, method: &str, path: &str, reason: Reason) {
        self.left_out.push(format!("{method} {}: {reason}", cut(path, 200).escape_debug()));
    }
}

/// The operations of a path item, by method.
fn operations(item: &Value, version: Version) -> impl Iterator<Item = (&String, &Value)> {
    let is_extended = version == Version::OpenApi32;
    let additional = if is_extended { at(item, "additionalOperations") } else { &Value::Null };
    let is_method = move |key: &str| METHODS.contains(&key) || (is_extended && key == "query");
    members(item).filter(move |(key, _)| is_method(key)).chain(members(additional))
}
