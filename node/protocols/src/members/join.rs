//! Admits and removes nodes. A token and a certificate admit a node as a learner. A node may leave once its journal
//! is flushed.

use std::path::Path;
use std::sync::Arc;

use anyhow::Context as _;
use futures_util::future::BoxFuture;
use only1mcp_config::{JoinConfig, NodeConfig};
use only1mcp_consensus::MembershipError;
use only1mcp_consensus::{Connector, Handle, MembershipHandler, PeerIdentity, Timing, ask_to_join};
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, RegisterNode};
use only1mcp_domain::ids::{ApiKeyId, NodeId};
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::outcome::Outcome;
use only1mcp_domain::secret;
use only1mcp_proto::{log, peer};
use tokio::time::{Duration, Instant, sleep};
use tonic::Status;

use crate::members::identity::{Identity, KnownMember};
use crate::members::own::node_entry;
use crate::phase::{Phase, SharedPhase};

const JOIN_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_millis(500);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(15);

/// Asks the configured members in turn, repeatedly, until one admits this node.
/// Errors: the cluster refuses the node, for a used token or a barred name. Asking again would not help.
pub async fn join(
    config: &NodeConfig,
    join: &JoinConfig,
    connector: Arc<dyn Connector>,
    phase: &SharedPhase,
) -> anyhow::Result<Identity> {
    let token = read_token(&join.token_file)?;
    loop {
        for address in &join.peers {
            let request = request(config, token.clone());
            let deadline = Instant::now() + JOIN_TIMEOUT;
            match ask_to_join(connector.clone(), address.clone(), request, deadline).await {
                Ok(response) => return Ok(identity(response)),
                Err(status) if is_refusal(status.code()) => {
                    anyhow::bail!("the cluster refuses this node: {}", status.message());
                }
                Err(status) => {
                    tracing::info!(%address, code = ?status.code(), why = status.message(), "not admitted yet");
                    let until = format!("a member of the cluster admits it: {address}: {}", status.message());
                    phase.set(Phase::Waiting { until });
                }
            }
        }
        sleep(RETRY_PAUSE).await;
    }
}

pub fn request(config: &NodeConfig, token: String) -> peer::JoinRequest {
    peer::JoinRequest {
        token,
        name: config.name.clone(),
        addresses: Some(peer::NodeAddresses {
            peer: config.peer_address(),
            admin: config.admin_address(),
            http: config.http_address(),
        }),
        region: config.region.clone(),
        zone: config.zone.clone(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        feature_level_max: crate::members::feature_level::feature_level_max(),
    }
}

fn is_refusal(code: tonic::Code) -> bool {
    use tonic::Code::{FailedPrecondition, InvalidArgument, PermissionDenied, Unauthenticated};
    matches!(code, FailedPrecondition | InvalidArgument | PermissionDenied | Unauthenticated)
}

pub fn read_token(path: &Path) -> anyhow::Result<String> {
    let text = only1mcp_text::read(path).context("join.token_file")?;
    // The token may appear anywhere in the copied text.
    let token = text.split_whitespace().find(|word| secret::parse_token(word).is_some());
    let none = || {
        format!("{} holds no join token; create one with `only1mcp ctl cluster join-token`", path.display())
    };
    token.map(str::to_owned).with_context(none)
}

pub fn identity(response: peer::JoinResponse) -> Identity {
    let timing = Timing {
        heartbeat_ms: response.heartbeat_ms,
        election_ms_min: response.election_ms_min,
        election_ms_max: response.election_ms_max,
    };
    let known = |member: log::MemberNode| KnownMember {
        node: member.id,
        name: member.name,
        peer_address: member.peer_address,
    };
    let seeds = response.members.into_iter().map(known).collect();
    Identity::new(NodeId(response.node), response.cluster_name, timing, seeds)
}

/// Admits and removes nodes. Any member can do it for the node that asks.
pub struct MembershipService {
    pub handle: std::sync::OnceLock<Handle>,
}

impl MembershipService {
    fn handle(&self) -> Result<Handle, Status> {
        self.handle.get().cloned().ok_or_else(|| Status::unavailable("the node starts"))
    }

    async fn admit(
        &self,
        identity: PeerIdentity,
        request: peer::JoinRequest,
    ) -> Result<peer::JoinResponse, Status> {
        let handle = self.handle()?;
        let deadline = Instant::now() + CHANGE_TIMEOUT;
        let (token, text) = secret::parse_token(&request.token)
            .ok_or_else(|| Status::unauthenticated("invalid join token"))?;
        let state = current(&handle, deadline).await?;
        let cluster =
            state.cluster.as_ref().ok_or_else(|| Status::unavailable("the cluster is not formed"))?;
        check_level(&state, &request)?;
        let node = match unfinished_join(&state, &identity.name) {
            Some(node) => node,
            None => {
                let stored = state.join_tokens.get(&token).map(|token| token.mac).unwrap_or_default();
                if !secret::verify(&cluster.key_hash_key, text, &stored) {
                    return Err(Status::unauthenticated(
                        "the join token is unknown or used: create a new one",
                    ));
                }
                register(&handle, identity, token, request, deadline).await?
            }
        };
        welcome(&handle, node, deadline).await
    }

    async fn remove_node(&self, node: NodeId, lose_journal: bool) -> Result<peer::LeaveResponse, Status> {
        let handle = self.handle()?;
        super::raise::check_raised(&handle.state())?;
        let entry = node_entry(node, Command::RemoveNode { node, lose_journal, voters: 0 });
        let removed = handle.remove_member(entry, Instant::now() + CHANGE_TIMEOUT).await.map_err(
            |error| match error {
                MembershipError::Refused { detail } => Status::failed_precondition(detail),
                other => Status::unavailable(other.to_string()),
            },
        )?;
        removed.outcome.map_err(|rejection| Status::failed_precondition(rejection.to_string()))?;
        Ok(peer::LeaveResponse {})
    }
}

pub fn check_level(state: &State, request: &peer::JoinRequest) -> Result<(), Status> {
    super::raise::check_raised(state)?;
    let (level, known) = (state.feature_level(), request.feature_level_max);
    if level > known {
        return Err(Status::failed_precondition(format!(
            "the cluster is at feature level {level}, and this version knows levels up to {known}: join with a newer one"
        )));
    }
    Ok(())
}

pub fn registration(
    identity: PeerIdentity,
    token: Option<ApiKeyId>,
    request: peer::JoinRequest,
) -> Result<RegisterNode, Status> {
    let addresses = request.addresses.ok_or_else(|| Status::invalid_argument("the addresses are missing"))?;
    Ok(RegisterNode {
        token,
        name: identity.name,
        peer_address: addresses.peer,
        admin_address: addresses.admin,
        http_address: addresses.http,
        region: request.region,
        zone: request.zone,
        version: request.version,
    })
}

/// Makes a registered node a learner, and returns what it needs to follow.
pub async fn welcome(handle: &Handle, node: NodeId, deadline: Instant) -> Result<peer::JoinResponse, Status> {
    handle.add_learner(node, deadline).await.map_err(|error| Status::unavailable(error.to_string()))?;
    let state = handle.state();
    let members = state.nodes.values().filter(|record| record.value.role != NodeRole::Removed);
    let cluster = state.cluster.as_ref().ok_or_else(|| Status::unavailable("the cluster is not formed"))?;
    let settings = &cluster.settings.value;
    Ok(peer::JoinResponse {
        node: node.0,
        cluster_id: bytes::Bytes::copy_from_slice(&cluster.id.0),
        cluster_name: settings.cluster_name.clone(),
        heartbeat_ms: settings.heartbeat_ms,
        election_ms_min: settings.election_ms_min,
        election_ms_max: settings.election_ms_max,
        members: members
            .map(|record| log::MemberNode {
                id: record.value.id.0,
                name: record.value.name.clone(),
                peer_address: record.value.peer_address.clone(),
            })
            .collect(),
    })
}

/// Returns a registered node of that name that has not participated yet. Its token is spent, but the admitting member
/// died or the response was lost. The certificate proves the name, so the node can retry its join.
fn unfinished_join(state: &State, name: &str) -> Option<NodeId> {
    let record = state.last_node_named(name)?;
    // A node opens an incarnation before it serves requests. A node that did so starts from its own directory.
    let waits = record.role == NodeRole::Learner && !state.activity.contains_key(&record.id);
    waits.then_some(record.id)
}

/// Registers the node, and waits until the registration is applied here.
async fn register(
    handle: &Handle,
    identity: PeerIdentity,
    token: ApiKeyId,
    request: peer::JoinRequest,
    deadline: Instant,
) -> Result<NodeId, Status> {
    let name = identity.name.clone();
    let register = registration(identity, Some(token), request)?;
    let entry = node_entry(handle.node(), Command::RegisterNode(register));
    let unavailable = |error: &dyn std::fmt::Display| Status::unavailable(error.to_string());
    let committed = handle.propose(entry, deadline).await.map_err(|error| unavailable(&error))?;
    let state =
        handle.wait_applied(committed.log_index, deadline).await.map_err(|error| unavailable(&error))?;
    match committed.outcome {
        Ok(Outcome::NodeRegistered { node }) => Ok(node),
        Ok(other) => Err(Status::internal(format!("registration returned {other:?}"))),
        // An earlier attempt may have succeeded in the meantime.
        Err(rejection) => {
            unfinished_join(&state, &name).ok_or_else(|| Status::failed_precondition(rejection.to_string()))
        }
    }
}

/// Returns the current state, confirmed by the leader.
pub async fn current(handle: &Handle, deadline: Instant) -> Result<Arc<State>, Status> {
    let unavailable = |error: only1mcp_consensus::ReadError| Status::unavailable(error.to_string());
    let index = handle.read_index(deadline).await.map_err(unavailable)?;
    handle.wait_applied(index, deadline).await.map_err(unavailable)
}

impl MembershipHandler for MembershipService {
    fn join(
        &self,
        identity: PeerIdentity,
        request: peer::JoinRequest,
    ) -> BoxFuture<'_, Result<peer::JoinResponse, Status>> {
        Box::pin(self.admit(identity, request))
    }

    fn leave(
        &self,
        node: NodeId,
        request: peer::LeaveRequest,
    ) -> BoxFuture<'_, Result<peer::LeaveResponse, Status>> {
        Box::pin(self.remove_node(node, request.lose_journal))
    }
}
