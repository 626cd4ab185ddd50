//! Implements the gateway's ports with the enforcer and the cluster.

mod admission;
mod approvals;
mod authentication;
mod cluster;
mod models;
mod policy;
mod processes;
mod sessions;
mod upstreams;

use std::sync::Arc;

use only1mcp_cluster::{PersonalPort, SecretsPort};
use only1mcp_enforcer::{CallFacts, ClusterPort, Enforcer};
use only1mcp_gateway::ports::CallerInfo;
use only1mcp_identity::{OwnTokens, Tokens};
use only1mcp_login::Logins;
use only1mcp_recordings::Recorder;
use tokio::time::Duration;

pub use processes::Processes;

const PROPOSAL_DEADLINE: Duration = Duration::from_secs(5);
/// This node's implementation of the gateway's ports.
pub struct GatewayPort {
    enforcer: Arc<Enforcer>,
    cluster: Arc<dyn ClusterPort>,
    personal: Arc<dyn PersonalPort>,
    secrets: Arc<dyn SecretsPort>,
    tokens: Arc<Tokens>,
    own: Arc<OwnTokens>,
    logins: Logins,
    recorder: Arc<Recorder>,
    processes: Arc<Processes>,
}

impl GatewayPort {
    pub fn new(
        enforcer: Arc<Enforcer>,
        cluster: Arc<dyn ClusterPort>,
        (personal, secrets): (Arc<dyn PersonalPort>, Arc<dyn SecretsPort>),
        (tokens, own): (Arc<Tokens>, Arc<OwnTokens>),
        logins: Logins,
        recorder: Arc<Recorder>,
        processes: Arc<Processes>,
    ) -> Self {
        Self { enforcer, cluster, personal, secrets, tokens, own, logins, recorder, processes }
    }
}

fn facts(caller: &CallerInfo) -> CallFacts {
    CallFacts {
        tenant: caller.tenant.clone(),
        caller_tenant: caller.identity.tenant.clone(),
        principal: caller.identity.principal.clone(),
        key: Some(caller.identity.key.clone()),
        session: caller.session,
        project: caller.project.clone(),
        server: caller.server.as_ref().map(|server| server.id.clone()),
        ip: caller.ip,
        // An API key is one factor. A caller that needs two comes through an identity provider, or has a grant that
        // waives the second one.
        mfa: false,
        user_agent: caller.user_agent.clone(),
        request_id: caller.request_id.clone(),
        tags: std::collections::BTreeMap::new(),
        input_bytes: 0,
        argument_tokens: None,
        arguments: None,
        hints: None,
        inspected: None,
        purpose: String::new(),
        agent: caller.identity.agent.clone(),
        agent_session: caller.agent_session.clone(),
    }
}
