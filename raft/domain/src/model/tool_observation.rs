//! A node's observation of a pinned upstream's tools, prompts or instructions.

use super::proof::named;
use crate::ids::{TenantId, UpstreamId};
use crate::model::PinKind;

named! {
    Look {
        /// One part of an initial listing that does not fit in one entry.
        Begun = "begun",
        /// The initial listing, or its last part.
        First = "first",
        Later = "later",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ObservedTool {
    pub name: String,
    pub definition: String,
    pub marks: Vec<String>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ToolObservation {
    /// The upstream's owner.
    pub tenant: TenantId,
    pub upstream: UpstreamId,
    pub kind: PinKind,
    pub look: Look,
    pub tools: Vec<ObservedTool>,
}
