//! The handshake with a client.

use only1mcp_domain::limits;
use serde_json::json;
use serde_json::value::RawValue;

use crate::json::{RawObject, raw, string};
use crate::protocol::modern::{SKILLS, TASKS};
use crate::protocol::{ClientCapabilities, Version};
use crate::upstream::implementation;

/// The client's `initialize` request.
pub(crate) struct InitializeRequest {
    pub(crate) version: Version,
    pub(crate) capabilities: ClientCapabilities,
    /// The capabilities as the client stated them. Upstreams of the session receive the same.
    pub(crate) stated: Box<RawValue>,
    pub(crate) client_name: String,
    pub(crate) client_version: String,
}

impl InitializeRequest {
    /// Errors: the reason why the parameters are not valid.
    pub(crate) fn read(params: &RawObject) -> Result<Self, &'static str> {
        let asked = params.text("protocolVersion").ok_or("protocolVersion must be a string")?;
        let stated = params.get("capabilities").ok_or("capabilities are missing")?;
        let capabilities = RawObject::of(stated).ok_or("capabilities must be an object")?;
        if stated.get().len() > limits::ROW_BYTES_MAX {
            return Err("capabilities are too large");
        }
        let client = params.object("clientInfo").ok_or("clientInfo must be an object")?;
        let [client_name, client_version] = client_of(&client);
        Ok(Self {
            // An unknown version is answered with the newest one: the client decides whether it can go on.
            version: Version::parse(&asked).unwrap_or(Version::LATEST),
            capabilities: ClientCapabilities::read(&capabilities),
            stated: stated.to_owned(),
            client_name,
            client_version,
        })
    }
}

/// Returns the name and version of a client, as far as events hold them.
pub(crate) fn client_of(info: &RawObject) -> [String; 2] {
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

/// Returns the result of `initialize` or `server/discover`. It announces everything that the gateway may offer, because
/// upstreams can be added during a session.
pub(crate) fn initialize_result(version: Version, instructions: &str, has_tasks: bool) -> Box<RawValue> {
    let capabilities = json!({
        "completions": {},
        "logging": {},
        "prompts": {"listChanged": true},
        "resources": {"listChanged": true, "subscribe": true},
        "tools": {"listChanged": true},
    });
    let (mut capabilities, mut result) =
        (RawObject::of(&raw(&capabilities)).unwrap_or_default(), RawObject::default());
    if version == Version::SESSIONLESS {
        capabilities.set("extensions", raw(&json!({TASKS: {}, SKILLS: {"directoryRead": true}})));
        result.set("supportedVersions", raw(&Version::supported()));
    } else {
        result.set("protocolVersion", string(version.text()));
        result.set("serverInfo", implementation());
    }
    // The extension is specified for 2026-07-28, but servers declare it in `initialize` too.
    if version == Version::LATEST {
        capabilities.set("extensions", raw(&json!({SKILLS: {"directoryRead": true}})));
    }
    if version == Version::LATEST && has_tasks {
        capabilities
            .set("tasks", raw(&json!({"list": {}, "cancel": {}, "requests": {"tools": {"call": {}}}})));
    }
    result.set("capabilities", capabilities.to_raw());
    if !instructions.is_empty() {
        result.set("instructions", string(instructions));
    }
    result.to_raw()
}
