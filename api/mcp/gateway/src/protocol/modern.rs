//! Names of 2026-07-28 that both sides of the gateway use.

pub(crate) const PROTOCOL_VERSION: &str = "io.modelcontextprotocol/protocolVersion";
pub(crate) const CAPABILITIES: &str = "io.modelcontextprotocol/clientCapabilities";
pub(crate) const CLIENT_INFO: &str = "io.modelcontextprotocol/clientInfo";
pub(crate) const SERVER_INFO: &str = "io.modelcontextprotocol/serverInfo";
pub(crate) const LOG_LEVEL: &str = "io.modelcontextprotocol/logLevel";
pub(crate) const SUBSCRIPTION_ID: &str = "io.modelcontextprotocol/subscriptionId";
pub(crate) const TASKS: &str = "io.modelcontextprotocol/tasks";
pub(crate) const SKILLS: &str = "io.modelcontextprotocol/skills";
pub(crate) const ACKNOWLEDGED: &str = "notifications/subscriptions/acknowledged";

/// What a client may be asked, with the capability that it needs.
pub(crate) const QUESTIONS: [(&str, &str); 3] =
    [("elicitation/create", "elicitation"), ("sampling/createMessage", "sampling"), ("roots/list", "roots")];

/// The request that carries an upstream's `inputRequests` whole to the side of clients. It never leaves the node.
pub(crate) const ALL_QUESTIONS: &str = "only1mcp/input";
