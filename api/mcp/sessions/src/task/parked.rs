//! A call that the gateway runs as a task of its own.

use only1mcp_domain::model::Tags;
use only1mcp_pipeline::ArgumentChanges;
use serde::{Deserialize, Serialize};

/// What the id of such a task holds beside its item and its first approval.
#[derive(Clone, Serialize, Deserialize)]
pub struct ParkedTask {
    /// The tool as its client named it.
    pub name: String,
    pub tags: Tags,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub purpose: String,
    pub created_at_ms: u64,
    pub ttl_ms: u64,
    /// Whether a mask applied when the task began. Without one, its result may have been kept unmasked.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_masked: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub changes: Option<ArgumentChanges>,
    /// Its call needed no approval, and runs from the start.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_awaited: bool,
}
