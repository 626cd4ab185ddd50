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

use only1mcp_cluster::{CallerInfo, PersonalPort, SecretsPort};
use only1mcp_domain::activity::Caller;
use only1mcp_domain::command::{Actor, Via};
use only1mcp_enforcer::{ClusterPort, Enforcer};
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

/// Returns the caller as the author of a command.
fn actor(caller: &CallerInfo, via: Via) -> Actor {
    let Caller { tenant, principal, key, ip, user_agent, request_id, .. } = caller.to_record();
    Actor { tenant, principal, key, via, ip, user_agent, personal: None, request_id, conditions_met: None }
}
