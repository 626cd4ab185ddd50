//! Tool pins: the approved definition of a tool, and any different one seen since. Definitions are JSON that only
//! nodes parse. A pin with an empty tool name marks the initial listing of its upstream as complete.

use crate::ids::{RecordId, TenantId, UpstreamId};
use crate::state::State;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ToolPin {
    /// The upstream's owner.
    pub tenant: TenantId,
    pub id: RecordId,
    pub upstream: UpstreamId,
    pub tool: String,
    /// Empty for a new tool.
    pub approved: String,
    /// The definition awaiting approval; may be empty.
    pub seen: String,
    /// Suspicious traits of the newer of the two definitions.
    pub marks: Vec<String>,
}

impl State {
    /// Returns the pins of an upstream, in no useful order.
    pub fn tool_pins(&self, tenant: &TenantId, upstream: &UpstreamId) -> Vec<&ToolPin> {
        crate::lookup::under(&self.plain.tool_pins, tenant, upstream)
    }

    pub fn tool_pin(&self, tenant: &TenantId, upstream: &UpstreamId, tool: &str) -> Option<&ToolPin> {
        self.plain.tool_pins.get(&(tenant.clone(), RecordId::under(upstream, tool))).map(|pin| &pin.value)
    }
}
