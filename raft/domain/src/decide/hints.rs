//! The hints in a tool's annotations.
//! Source: MCP, `ToolAnnotations`.

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::decide::{split_item, upstream_in};
use crate::ids::{TenantId, UpstreamId};
use crate::state::State;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Hints {
    pub read_only: bool,
    pub destructive: bool,
    pub open_world: bool,
}

impl Hints {
    /// The hints of a tool without annotations.
    pub const UNSTATED: Self = Self { read_only: false, destructive: true, open_world: true };
    /// Those of prompts and resources.
    pub const READING: Self = Self { read_only: true, destructive: false, open_world: true };

    /// Reads the hints from a tool's definition. A read-only tool is not destructive unless it declares so.
    pub fn of_definition(json: &str) -> Self {
        let tool: Value = serde_json::from_str(json).unwrap_or_default();
        let hint = |name: &str| tool.get("annotations")?.get(name)?.as_bool();
        let read_only = hint("readOnlyHint").unwrap_or(false);
        Self {
            read_only,
            destructive: hint("destructiveHint").unwrap_or(!read_only),
            open_world: hint("openWorldHint").unwrap_or(true),
        }
    }

    /// `None` if the pin holds no definition, or only its digest.
    pub(crate) fn of_pinned(approved: &str) -> Option<Self> {
        let is_whole = serde_json::from_str::<Value>(approved).ok()?.get("digest").is_none();
        is_whole.then(|| Self::of_definition(approved))
    }
}

impl State {
    /// Returns the hints in the approved definition of a tool; `None` if there is none, or only its digest.
    pub fn pinned_hints(&self, tenant: &TenantId, item: &str) -> Option<Hints> {
        let (upstream, tool) = split_item(item)?;
        let upstream = upstream_in(self, tenant, &UpstreamId::new(upstream).ok()?)?;
        Hints::of_pinned(&self.tool_pin(&upstream.tenant, &upstream.id, tool)?.approved)
    }
}
