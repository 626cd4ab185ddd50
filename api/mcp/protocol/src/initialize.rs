//! The handshake with a client.

use only1mcp_domain::limits;
use serde_json::json;
use serde_json::value::RawValue;

use crate::apps;
use crate::json::{RawObject, raw, string};
use crate::modern::{SKILLS, TASKS};
use crate::version::{ClientCapabilities, Version, implementation};

/// The client's `initialize` request.
pub struct InitializeRequest {
    pub version: Version,
    /// The name of that version in the answer.
    pub agreed: &'static str,
    pub capabilities: ClientCapabilities,
    /// The capabilities as the client stated them. Upstreams of the session receive the same.
    pub stated: Box<RawValue>,
    pub client_name: String,
    pub client_version: String,
}

impl InitializeRequest {
    /// Errors: the reason why the parameters are not valid.
    pub fn read(params: &RawObject) -> Result<Self, &'static str> {
        let asked = params.text("protocolVersion").ok_or("protocolVersion must be a string")?;
        let stated = params.get("capabilities").ok_or("capabilities are missing")?;
        let capabilities = RawObject::of(stated).ok_or("capabilities must be an object")?;
        if stated.get().len() > limits::ROW_BYTES_MAX {
            return Err("capabilities are too large");
        }
        let client = params.object("clientInfo").ok_or("clientInfo must be an object")?;
        let [client_name, client_version] = client_of(&client);
        // An unknown version is answered with the newest one: the client decides whether it can go on.
        let version = Version::parse(&asked).unwrap_or(Version::LATEST);
        Ok(Self {
            version,
            agreed: if asked == Version::FIRST { Version::FIRST } else { version.text() },
            capabilities: ClientCapabilities::read(&capabilities),
            stated: stated.to_owned(),
            client_name,
            client_version,
        })
    }

    /// Older clients get extensions only if they have some, because they may reject members that they do not know.
    pub fn result(&self, instructions: &str) -> Box<RawValue> {
        let (mut capabilities, mut extensions) = (capabilities(), RawObject::default());
        if self.version == Version::LATEST {
            // The extension is specified for 2026-07-28, but servers declare it in `initialize` too.
            extensions.set(SKILLS, raw(&json!({"directoryRead": true})));
            capabilities
                .set("tasks", raw(&json!({"list": {}, "cancel": {}, "requests": {"tools": {"call": {}}}})));
        }
        if apps::is_declared(&self.stated) {
            extensions.set(apps::EXTENSION, raw(&json!({"mimeTypes": [apps::MIME_TYPE]})));
        }
        if extensions.names().next().is_some() {
            capabilities.set("extensions", extensions.to_raw());
        }
        let result = RawObject::default()
            .with("protocolVersion", string(self.agreed))
            .with("serverInfo", implementation());
        complete(result, &capabilities, instructions)
    }
}

/// Returns the name and version of a client, as far as events hold them.
pub fn client_of(info: &RawObject) -> [String; 2] {
    ["name", "version"].map(|name| cut(info.text(name).unwrap_or_default()))
}

fn cut(mut text: String) -> String {
    let mut end = limits::LABEL_BYTES_MAX.min(text.len());
    while !text.is_char_boundary(end) {
        end -= 1;
    }
    text.truncate(end);
    text
}

/// Returns the result of `server/discover`.
pub fn discover_result(instructions: &str) -> Box<RawValue> {
    let extensions = json!({TASKS: {}, SKILLS: {"directoryRead": true}, apps::EXTENSION: {"mimeTypes": [apps::MIME_TYPE]}});
    let result = RawObject::default().with("supportedVersions", raw(&Version::supported()));
    complete(result, &capabilities().with("extensions", raw(&extensions)), instructions)
}

/// Everything that the gateway may offer is announced, because upstreams can be added during a session.
fn capabilities() -> RawObject {
    let all = json!({
        "completions": {},
        "logging": {},
        "prompts": {"listChanged": true},
        "resources": {"listChanged": true, "subscribe": true},
        "tools": {"listChanged": true},
    });
    RawObject::of(&raw(&all)).unwrap_or_default()
}

fn complete(mut result: RawObject, capabilities: &RawObject, instructions: &str) -> Box<RawValue> {
    result.set("capabilities", capabilities.to_raw());
    if !instructions.is_empty() {
        result.set("instructions", string(instructions));
    }
    result.to_raw()
}
