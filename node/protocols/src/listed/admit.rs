//! Admits an empty node that responds at a listed address. It replaces any member with the same name.

use std::sync::Arc;

use only1mcp_config::ClusterConfig;
use only1mcp_consensus::{Handle, PeerIdentity};
use only1mcp_domain::command::{Command, RegisterNode};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::model::NodeRole;
use only1mcp_domain::{Outcome, State};
use only1mcp_proto::peer::listed_server::Listed;
use only1mcp_proto::peer::{AdmitRequest, JoinResponse, StatusRequest, SurveyRequest, SurveyResponse};
use only1mcp_tls::tls::{CertificateStore, ExpectedPeer};
use tokio::time::{Duration, Instant, timeout};
use tonic::{Request, Response, Status};

use super::survey;
use crate::members::join;
use crate::members::own::propose_own;

const QUORUM_TIMEOUT: Duration = Duration::from_secs(3);
const CHANGE_TIMEOUT: Duration = Duration::from_secs(10);
const NO_QUORUM: &str =
    "the cluster has no quorum; if most of its disks are permanently lost, run `only1mcp cluster recover`";

pub struct Admissions {
    pub handle: Handle,
    pub config: ClusterConfig,
    pub cert_store: Arc<CertificateStore>,
}

fn not_now(why: impl ToString) -> Status {
    Status::unavailable(why.to_string())
}

#[tonic::async_trait]
impl Listed for Admissions {
    async fn survey(&self, _: Request<SurveyRequest>) -> Result<Response<SurveyResponse>, Status> {
        let is_member = self.handle.state().cluster.is_some();
        Ok(Response::new(SurveyResponse {
            is_member,
            peers: self.config.peers.clone(),
            ..SurveyResponse::default()
        }))
    }

    async fn admit(&self, request: Request<AdmitRequest>) -> Result<Response<JoinResponse>, Status> {
        let identity = request.extensions().get::<PeerIdentity>().cloned();
        let identity = identity.ok_or_else(|| Status::unauthenticated("a node's certificate is needed"))?;
        let AdmitRequest { node, attempt } = request.into_inner();
        let (asked, handle) = (node.unwrap_or_default(), &self.handle);
        let state =
            join::current(handle, Instant::now() + QUORUM_TIMEOUT).await.map_err(|_| not_now(NO_QUORUM))?;
        join::check_level(&state, &asked)?;
        let node = join::registration(identity, None, asked)?;
        let replaces = self.predecessor(&state, &node).await.map_err(Status::failed_precondition)?;
        // Probed after the state was read, so that an abandoned request cannot replace the member that a later
        // request created, and a certificate used from another address replaces nobody.
        // INVARIANT: P6
        let there =
            survey::ask(&self.cert_store, &node.peer_address, ExpectedPeer::Node(node.name.clone())).await;
        if attempt.is_empty() || there.map_err(not_now)?.attempt != attempt {
            return Err(not_now(format!("another process answers at {}", node.peer_address)));
        }
        if let Some(lost) = replaces {
            handle.check_removal(lost).await.map_err(not_now)?;
        }
        let committed = propose_own(handle, Command::AdmitListed { node, replaces }, CHANGE_TIMEOUT)
            .await
            .map_err(not_now)?;
        let Outcome::NodeRegistered { node } = committed.outcome.map_err(not_now)? else {
            return Err(Status::internal("the node was not registered"));
        };
        let deadline = Instant::now() + CHANGE_TIMEOUT;
        if let Some(lost) = replaces {
            tracing::warn!(code = "NODE_REPLACED", %lost, successor = %node, "a member came back with an empty disk");
            handle.remove(lost, deadline).await.map_err(not_now)?;
        }
        join::welcome(handle, node, deadline).await.map(Response::new)
    }
}

impl Admissions {
    /// Returns the member that `node` replaces.
    /// Errors: why it is not admitted, with a remedy.
    async fn predecessor(&self, state: &State, node: &RegisterNode) -> Result<Option<NodeId>, String> {
        let RegisterNode { name, peer_address: address, .. } = node;
        // Kubernetes restarts no member while a new pod waits, so a longer list has to count without a restart.
        let config = self.config.reread();
        if !config.peers.contains(address) {
            return Err(format!("{address} is not in the members' cluster.peers: add it there"));
        }
        let mut members =
            state.nodes.values().map(|record| &record.value).filter(|known| known.role != NodeRole::Removed);
        if let Some(other) = members.find(|known| known.peer_address == *address && known.name != *name) {
            return Err(format!(
                "{address} is the address of {}: use that name, or `only1mcp ctl cluster remove {} --lose-journal`",
                other.name, other.id
            ));
        }
        let readmit = |id: &NodeId| match config.readmit.contains(&id.0) {
            true => Ok(None),
            false => Err(format!(
                "{name} was removed: to let it come back, add {id} to a member's cluster.readmit"
            )),
        };
        match state.last_node_named(name) {
            None => state
                .cluster
                .as_ref()
                .and_then(|cluster| cluster.former_nodes.get(name))
                .map_or(Ok(None), readmit),
            Some(last) if last.role == NodeRole::Removed => readmit(&last.id),
            Some(last) if self.answers(last.id).await => {
                Err(format!("{name} runs at {}: each node needs a unique name", last.peer_address))
            }
            Some(last) => Ok(Some(last.id)),
        }
    }

    async fn answers(&self, node: NodeId) -> bool {
        let own = self.handle.node();
        let Some(mut peer) = self.handle.peer(node).filter(|_| node != own) else { return node == own };
        matches!(
            timeout(QUORUM_TIMEOUT, peer.status(StatusRequest { from: own.0, with_digest: false })).await,
            Ok(Ok(_))
        )
    }
}
