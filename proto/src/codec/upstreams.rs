//! The commands of pinned tools, and of people's tokens for upstreams.

use only1mcp_domain::model::{ObservedTool, TokenChange, ToolObservation};

use super::messages::messages;
use crate::log::{self, sighting};

messages! {
    TokenChange <=> log::TokenChange {
        tenant: text, principal: text, upstream: text, step: text, revision, secrets: optional_message,
    }
    ObservedTool <=> sighting::Tool { name, definition, marks }
    ToolObservation <=> log::Sighting { tenant: text, upstream: text, look: text, kind: text, tools: message_list }
}
