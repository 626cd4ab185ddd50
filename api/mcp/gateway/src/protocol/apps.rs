//! What a tool's definition says about user interfaces. Source: MCP Apps (SEP-1865), "Tool metadata".

use serde_json::value::RawValue;

use crate::json::RawObject;

/// The extension's name in a client's capabilities.
pub(crate) const EXTENSION: &str = "io.modelcontextprotocol/ui";

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct AppRole {
    /// The host shows an app for its results.
    pub(crate) has_app: bool,
    pub(crate) is_for_model: bool,
    pub(crate) is_for_apps: bool,
}

impl AppRole {
    /// A tool without `visibility` is for both.
    pub(crate) const DEFAULT: Self = Self { has_app: false, is_for_model: true, is_for_apps: true };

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
            // The flat name is the extension's earlier form.
            has_app: ui.get("resourceUri").is_some() || meta.source("ui/resourceUri").is_some(),
            is_for_model: is_for("model"),
            is_for_apps: is_for("app"),
        }
    }
}
