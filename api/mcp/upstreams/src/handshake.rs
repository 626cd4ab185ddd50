//! The handshake with an upstream: the parameters of `initialize`, and the capabilities in its answer.

use std::sync::Arc;

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_mcp_protocol::json::{Message, RawObject, string};
use only1mcp_mcp_protocol::modern::SKILLS;
use only1mcp_mcp_protocol::{ListKind, Method, Version, implementation};
use serde_json::value::RawValue;

use crate::balance::Replica;
use crate::error::UpstreamError;
use crate::exchange::result_of;
use crate::metadata_cache::MetadataCache;
use crate::process::HomeRequest;

/// Supported protocol versions of upstreams. Their messages are alike in everything that the gateway reads.
const VERSIONS: [&str; 5] = ["2024-10-07", "2024-11-05", "2025-03-26", "2025-06-18", "2025-11-25"];

/// The client's version and capabilities as stated to an upstream.
#[derive(Clone)]
pub struct InitializeParams {
    pub version: Version,
    pub capabilities: Box<RawValue>,
    /// Whether an HTTP upstream is offered 2026-07-28 first.
    pub prefers_sessionless: bool,
    /// Whether no client is about to call through the connection.
    pub is_spare: bool,
    /// Where the answers to such a client are kept.
    pub known: Arc<MetadataCache>,
    /// Whose token the upstream gets.
    pub caller: Option<(TenantId, PrincipalId)>,
    /// The session to resume instead of a handshake.
    pub resumed: Option<UpstreamSession>,
    /// `None` for the least loaded one that works.
    pub replica: Option<Arc<Replica>>,
    /// The home directory of a process; `None` for the upstream's own on this node.
    pub home: Option<HomeRequest>,
}

/// The id and the protocol version of a session over HTTP.
pub type UpstreamSession = (String, String);

impl InitializeParams {
    /// The parameters of a client without capabilities.
    pub fn plain(caller: Option<(TenantId, PrincipalId)>) -> Self {
        Self {
            version: Version::LATEST,
            capabilities: RawObject::default().to_raw(),
            prefers_sessionless: false,
            is_spare: false,
            known: Arc::default(),
            caller,
            resumed: None,
            replica: None,
            home: None,
        }
    }

    pub(crate) fn params(&self) -> Box<RawValue> {
        RawObject::default()
            .with("protocolVersion", string(self.version.min(Version::LATEST).text()))
            .with("capabilities", self.capabilities.clone())
            .with("clientInfo", implementation())
            .to_raw()
    }
}

/// The capabilities of an upstream.
#[derive(Clone, Default, Debug)]
pub struct Offers {
    pub version: String,
    pub(crate) instructions: String,
    pub tools: bool,
    pub(crate) prompts: bool,
    pub(crate) resources: bool,
    pub(crate) logging: bool,
    pub(crate) skills: bool,
    directories: bool,
    completions: bool,
    subscriptions: bool,
    pub(crate) announces_tools: bool,
    pub(crate) announces_prompts: bool,
    pub(crate) announces_resources: bool,
}

impl Offers {
    pub(crate) fn read(answer: &Message) -> Result<Self, UpstreamError> {
        let result = result_of(answer)?;
        let broken = UpstreamError::Protocol { why: "its answer to initialize is not complete" };
        let version = result.text("protocolVersion").ok_or_else(|| broken.clone())?;
        if !VERSIONS.contains(&version.as_str()) {
            return Err(UpstreamError::Version { version: version.chars().take(32).collect() });
        }
        Self::of(version, &result).ok_or(broken)
    }

    /// Reads the result of `initialize` or `server/discover`.
    pub(crate) fn of(version: String, result: &RawObject) -> Option<Self> {
        let can = result.object("capabilities")?;
        let announces = |name: &str| can.object(name).is_some_and(|one| one.is_true("listChanged"));
        // The oldest versions support completions, but have no capability of that name.
        let completions = version.as_str() <= Version::FIRST || can.get("completions").is_some();
        let skills = can.object("extensions").and_then(|all| all.object(SKILLS));
        Some(Self {
            version,
            instructions: result.text("instructions").unwrap_or_default(),
            // A server that declares nothing to use has forgotten its tools.
            tools: can.get("tools").is_some() || can.get("prompts").or(can.get("resources")).is_none(),
            prompts: can.get("prompts").is_some(),
            resources: can.get("resources").is_some(),
            logging: can.get("logging").is_some(),
            skills: skills.is_some(),
            directories: skills.is_some_and(|settings| settings.is_true("directoryRead")),
            completions,
            subscriptions: can.object("resources").is_some_and(|one| one.is_true("subscribe")),
            announces_tools: announces("tools"),
            announces_prompts: announces("prompts"),
            announces_resources: announces("resources"),
        })
    }

    pub fn announces(&self, kind: ListKind) -> bool {
        match kind {
            ListKind::Tools => self.announces_tools,
            ListKind::Prompts => self.announces_prompts,
            ListKind::Resources | ListKind::Templates => self.announces_resources,
            // Nothing announces that a file, and so its digest, has changed.
            ListKind::Skills => false,
        }
    }

    /// Whether the upstream supports `method`. Other requests are not sent, because they might never be answered.
    pub fn serves(&self, method: Method) -> bool {
        match method {
            Method::CallTool => self.tools,
            Method::GetPrompt => self.prompts,
            Method::ReadResource => self.resources,
            Method::Subscribe | Method::Unsubscribe => self.subscriptions,
            Method::Complete => self.completions,
            Method::GetSkill => self.skills,
            Method::ReadDirectory => self.directories,
        }
    }
}
