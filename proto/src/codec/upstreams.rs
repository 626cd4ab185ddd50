//! The commands of pinned tools, and of people's tokens for upstreams.

use only1mcp_domain::model::{ObservedTool, TokenChange, ToolObservation};

use super::error::DecodeError;
use super::messages::messages;
use super::parts::{Decoded, Text as _, text};
use crate::log;
use crate::log::sighting::Tool;

impl From<&ToolObservation> for log::Sighting {
    fn from(seen: &ToolObservation) -> Self {
        let tool = |ObservedTool { name, definition, marks }| Tool { name, definition, marks };
        Self {
            tenant: seen.tenant.to_wire(),
            upstream: seen.upstream.to_wire(),
            look: seen.look.to_wire(),
            kind: seen.kind.to_wire(),
            tools: seen.tools.iter().cloned().map(tool).collect(),
        }
    }
}

impl TryFrom<log::Sighting> for ToolObservation {
    type Error = DecodeError;

    fn try_from(wire: log::Sighting) -> Decoded<Self> {
        let tool = |Tool { name, definition, marks }| ObservedTool { name, definition, marks };
        Ok(Self {
            tenant: text("Sighting.tenant", &wire.tenant)?,
            upstream: text("Sighting.upstream", &wire.upstream)?,
            look: text("Sighting.look", &wire.look)?,
            kind: text("Sighting.kind", &wire.kind)?,
            tools: wire.tools.into_iter().map(tool).collect(),
        })
    }
}

messages! {
    TokenChange <=> log::TokenChange {
        tenant: text, principal: text, upstream: text, step: text, revision, secrets: optional_message,
    }
}
