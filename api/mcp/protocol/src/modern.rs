//! Names of 2026-07-28 that both sides of the gateway use.

use crate::json::{Message, RawObject, number, string};
use crate::list_kind::ListKind;
use crate::version::implementation;

pub const PROTOCOL_VERSION: &str = "io.modelcontextprotocol/protocolVersion";
pub const CAPABILITIES: &str = "io.modelcontextprotocol/clientCapabilities";
pub const CLIENT_INFO: &str = "io.modelcontextprotocol/clientInfo";
pub(crate) const SERVER_INFO: &str = "io.modelcontextprotocol/serverInfo";
pub const LOG_LEVEL: &str = "io.modelcontextprotocol/logLevel";
pub const SUBSCRIPTION_ID: &str = "io.modelcontextprotocol/subscriptionId";
pub const TASKS: &str = "io.modelcontextprotocol/tasks";
pub const SKILLS: &str = "io.modelcontextprotocol/skills";
pub const ACKNOWLEDGED: &str = "notifications/subscriptions/acknowledged";

/// What a client may be asked, with the capability that it needs.
pub const QUESTIONS: [(&str, &str); 3] =
    [("elicitation/create", "elicitation"), ("sampling/createMessage", "sampling"), ("roots/list", "roots")];

/// The request that carries an upstream's `inputRequests` whole to the side of clients. It never leaves the node.
pub const ALL_QUESTIONS: &str = "only1mcp/input";

/// Adds what every result has. Each depends on its caller's rights, so none is public, whatever the upstream says.
pub fn complete(method: &str, result: &mut RawObject) {
    if result.source("resultType").is_none() {
        result.set("resultType", string("complete"));
    }
    let is_list = ListKind::of_method(method).is_some();
    if (is_list
        || matches!(method, "resources/read" | "resources/directory/read" | "skills/get" | "server/discover"))
        && result.sorted("resultType") == "complete"
    {
        // A merged list has none. Any call may change it, and so may policy.
        result.set("ttlMs", number(result.sorted("ttlMs").as_u64().unwrap_or(0)));
        result.set("cacheScope", string("private"));
    }
    result.set_meta(SERVER_INFO, implementation());
}

impl Message {
    /// Returns a request to the client as `inputRequests`. `key` names it unless it holds several.
    pub fn as_input_requests(&self, key: &str) -> RawObject {
        let params = self.params().unwrap_or_default();
        params.object("inputRequests").filter(|_| self.method() == ALL_QUESTIONS).unwrap_or_else(|| {
            let one =
                RawObject::default().with("method", string(self.method())).with("params", params.to_raw());
            RawObject::default().with(key, one.to_raw())
        })
    }
}
