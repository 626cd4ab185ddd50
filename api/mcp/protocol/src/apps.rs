//! What tools and resources say about user interfaces.
//! Source: MCP Apps (SEP-1865), "Tool metadata"; OpenAI Apps SDK.

use serde_json::value::RawValue;

use crate::json::RawObject;

/// The extension's name in a client's capabilities.
pub(crate) const EXTENSION: &str = "io.modelcontextprotocol/ui";
pub(crate) const MIME_TYPE: &str = "text/html;profile=mcp-app";
/// Members of `_meta` that name a tool's app as `ui.resourceUri` does: its earlier form, and ChatGPT's.
const UI_RESOURCES: [&str; 2] = ["ui/resourceUri", "openai/outputTemplate"];
/// Claude's origins for apps. Their first label is a hash of the URL under which it knows the server.
const HASHED_DOMAIN: &str = ".claudemcpcontent.com";

/// Whether a client's capabilities include MCP Apps.
pub fn is_declared(capabilities: &RawValue) -> bool {
    let extensions = RawObject::of(capabilities).and_then(|all| all.object("extensions"));
    extensions.is_some_and(|all| all.source(EXTENSION).is_some())
}

/// Removes a resource's `_meta.ui.domain` if it was derived from the upstream's URL. The host knows only the gateway's
/// URL, and does not show an app whose domain differs. A domain derived from that URL would give the apps of all
/// upstreams one origin. Returns whether it changed anything.
pub fn remove_hashed_domain(resource: &mut RawObject) -> bool {
    let is_hashed = |ui: &RawObject| ui.text("domain").is_some_and(|domain| domain.ends_with(HASHED_DOMAIN));
    let Some(mut ui) = resource.object("_meta").and_then(|meta| meta.object("ui")).filter(is_hashed) else {
        return false;
    };
    ui.remove("domain");
    resource.set_meta("ui", ui.to_raw());
    true
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AppRole {
    /// The host shows an app for its results.
    pub has_app: bool,
    pub is_for_model: bool,
    pub is_for_apps: bool,
}

impl AppRole {
    /// A tool without `visibility` is for both.
    pub const DEFAULT: Self = Self { has_app: false, is_for_model: true, is_for_apps: true };

    pub(crate) fn of(definition: &RawValue) -> Self {
        let Some(meta) = RawObject::of(definition).and_then(|tool| tool.object("_meta")) else {
            return Self::DEFAULT;
        };
        let ui = meta.sorted("ui");
        let is_for = |whom: &str| {
            ui.get("visibility")
                .and_then(|all| all.as_array())
                .is_none_or(|all| all.iter().any(|one| one == whom))
        };
        Self {
            has_app: ui.get("resourceUri").is_some()
                || UI_RESOURCES.iter().any(|name| meta.source(name).is_some()),
            is_for_model: is_for("model") && meta.sorted("openai/visibility") != "private",
            is_for_apps: is_for("app"),
        }
    }
}
