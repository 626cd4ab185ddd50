//! The gRPC service over [`crate::Handle`]: checks the sender of each request, then carries it out.

use futures_util::StreamExt as _;
use futures_util::stream::{self, BoxStream};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits;
use only1mcp_proto::codec;
use only1mcp_proto::log;
use only1mcp_proto::peer::peer_server::{Peer, PeerServer};
use only1mcp_proto::peer::{self, change_membership_response, propose_response, read_index_response};
use tokio::time::{Duration, Instant};
use tonic::{Request, Response, Status, Streaming};

use super::authorize::{Authorizer, PeerIdentity};
use super::handlers::{ForwardStream, Handlers, RecordingHandler};
use super::raft_calls::RaftCalls;
use crate::handle::Handle;
use crate::membership::{Change, ChangeOutcome};
use crate::network::Standing;
use crate::proposals::LocalProposal;
use crate::reads::LocalRead;

/// The longest time for which a request of another node may wait here.
const WAIT_MS_MAX: u64 = 60_000;

pub struct PeerService {
    handle: Handle,
    raft: RaftCalls,
    authorizer: Authorizer,
    handlers: Handlers,
}

/// Returns the service, ready to be added to a tonic server.
pub fn server(handle: Handle, handlers: Handlers) -> PeerServer<PeerService> {
    let service = PeerService {
        raft: RaftCalls {
            raft: handle.raft().clone(),
            gate: handle.gate(),
            handle: handle.clone(),
            agreed: Default::default(),
            leader_contact: handle.leader_contact(),
            promise_ms: handle.timing().election_ms_max,
            trail: handle.trail(),
        },
        authorizer: Authorizer::new(handle.node(), handle.directory(), handle.links()),
        handle,
        handlers,
    };
    PeerServer::new(service)
        .max_decoding_message_size(limits::PEER_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(limits::PEER_MESSAGE_BYTES_MAX)
}

fn deadline_in(wait_ms: u64) -> Instant {
    Instant::now() + Duration::from_millis(wait_ms.min(WAIT_MS_MAX))
}

fn not_leader(leader: Option<NodeId>) -> peer::NotLeader {
    peer::NotLeader { leader: leader.map_or(0, |leader| leader.0) }
}

impl PeerService {
    /// Checks that the sender is a member, and returns the message.
    async fn check_member<T>(&self, request: Request<T>, from: impl FnOnce(&T) -> u64) -> Result<T, Status> {
        let identity = Authorizer::identity(&request)?;
        let message = request.into_inner();
        self.authorizer.check_member(&identity, from(&message)).await?;
        Ok(message)
    }

    fn recordings(&self) -> Result<&dyn RecordingHandler, Status> {
        self.handlers.recordings.as_deref().ok_or_else(|| Status::unimplemented("no recordings here"))
    }

    /// Works as `check_member`, for Raft's messages, which also name their receiver.
    async fn check_addressed<T>(
        &self,
        request: Request<T>,
        names: impl FnOnce(&T) -> (u64, u64),
    ) -> Result<T, Status> {
        let (from, to) = names(request.get_ref());
        self.authorizer.check_receiver(to)?;
        self.authorizer.check_raft_peer(&Authorizer::identity(&request)?, from).await?;
        Ok(request.into_inner())
    }
}

#[tonic::async_trait]
impl Peer for PeerService {
    async fn append_entries(
        &self,
        request: Request<peer::AppendEntriesRequest>,
    ) -> Result<Response<peer::AppendEntriesResponse>, Status> {
        let request = self.check_addressed(request, |r| (r.from, r.to)).await?;
        Ok(Response::new(self.raft.append(request).await?))
    }

    type AppendStreamStream = BoxStream<'static, Result<peer::AppendEntriesResponse, Status>>;

    async fn append_stream(
        &self,
        request: Request<Streaming<peer::AppendEntriesRequest>>,
    ) -> Result<Response<Self::AppendStreamStream>, Status> {
        let identity = Authorizer::identity(&request)?;
        let receiver = (identity, self.authorizer.clone(), self.raft.clone());
        let responses = stream::try_unfold(Box::new((request.into_inner(), receiver)), async |mut state| {
            let (requests, (identity, authorizer, raft)) = &mut *state;
            let Some(request) = requests.message().await? else { return Ok(None) };
            // Checked for each request, because the sender may be removed while its stream is open.
            authorizer.check_receiver(request.to)?;
            authorizer.check_raft_peer(identity, request.from).await?;
            let response = raft.append(request).await?;
            Ok(Some((response, state)))
        });
        // An open stream would delay the port's shutdown.
        let handle = self.handle.clone();
        Ok(Response::new(responses.take_until(async move { handle.stopped().await }).boxed()))
    }

    async fn vote(
        &self,
        request: Request<peer::VoteRequest>,
    ) -> Result<Response<peer::VoteResponse>, Status> {
        let request = self.check_addressed(request, |r| (r.from, r.to)).await?;
        Ok(Response::new(self.raft.vote(request, false).await?))
    }

    async fn pre_vote(
        &self,
        request: Request<peer::VoteRequest>,
    ) -> Result<Response<peer::VoteResponse>, Status> {
        let request = self.check_addressed(request, |r| (r.from, r.to)).await?;
        Ok(Response::new(self.raft.vote(request, true).await?))
    }

    async fn install_snapshot(
        &self,
        request: Request<Streaming<peer::InstallSnapshotRequest>>,
    ) -> Result<Response<peer::InstallSnapshotResponse>, Status> {
        let identity = Authorizer::identity(&request)?;
        let mut messages = request.into_inner();
        let first = messages.message().await?.ok_or_else(|| Status::invalid_argument("an empty snapshot"))?;
        self.authorizer.check_receiver(first.to)?;
        self.authorizer.check_raft_peer(&identity, first.from).await?;
        let vote = crate::convert::vote_from_wire(first.vote)
            .map_err(|error| Status::invalid_argument(error.to_string()))?;
        Ok(Response::new(self.raft.install_snapshot(vote, first.frame, messages).await?))
    }

    async fn transfer_leader(
        &self,
        request: Request<peer::TransferLeaderRequest>,
    ) -> Result<Response<peer::TransferLeaderResponse>, Status> {
        let request = self.check_addressed(request, |r| (r.from, r.to)).await?;
        Ok(Response::new(self.raft.transfer_leader(request).await?))
    }

    async fn propose(
        &self,
        request: Request<peer::ProposeRequest>,
    ) -> Result<Response<peer::ProposeResponse>, Status> {
        use propose_response::Result as Answer;
        let request = self.check_member(request, |r| r.from).await?;
        if request.entry.len() > limits::ENTRY_BYTES_MAX {
            return Err(Status::invalid_argument("the entry is too large"));
        }
        // An unreadable entry must never enter the log: applying it would stop every node.
        if let Err(error) = codec::decode_entry(&request.entry) {
            return Err(Status::invalid_argument(error.to_string()));
        }
        let answer = match self.handle.propose_here(request.entry, deadline_in(request.wait_ms)).await {
            LocalProposal::Committed(committed) => Answer::Committed(peer::Committed {
                log_index: committed.log_index,
                outcome: codec::encode_outcome(&committed.outcome).into(),
            }),
            LocalProposal::NotLeader { leader } => Answer::NotLeader(not_leader(leader)),
            LocalProposal::Unknown { detail } => Answer::Unknown(peer::Unknown { detail }),
            LocalProposal::Stopped { detail } => Answer::Unknown(peer::Unknown { detail }),
        };
        if let Answer::Committed(committed) = &answer {
            self.handle.urgent_commits().for_node(request.from, committed.log_index);
        }
        Ok(Response::new(peer::ProposeResponse { result: Some(answer) }))
    }

    async fn read_index(
        &self,
        request: Request<peer::ReadIndexRequest>,
    ) -> Result<Response<peer::ReadIndexResponse>, Status> {
        use read_index_response::Result as Answer;
        let request = self.check_member(request, |r| r.from).await?;
        let answer = match self.handle.read_index_here(request.lease, deadline_in(request.wait_ms)).await {
            LocalRead::Index(index) => {
                self.handle.urgent_commits().for_node(request.from, index);
                Answer::Index(index)
            }
            LocalRead::NotLeader { leader } => Answer::NotLeader(not_leader(leader)),
            LocalRead::Stopped { detail } => return Err(Status::unavailable(detail)),
        };
        Ok(Response::new(peer::ReadIndexResponse { result: Some(answer) }))
    }

    async fn change_membership(
        &self,
        request: Request<peer::ChangeMembershipRequest>,
    ) -> Result<Response<peer::ChangeMembershipResponse>, Status> {
        use change_membership_response::Result as Answer;
        let request = self.check_member(request, |r| r.from).await?;
        let change =
            Change::from_wire(request.change).map_err(|error| Status::invalid_argument(error.to_string()))?;
        let answer = match self.handle.change_here(&change, deadline_in(request.wait_ms)).await {
            ChangeOutcome::Done => Answer::Accepted(peer::Accepted {}),
            ChangeOutcome::NotLeader { leader } => Answer::NotLeader(not_leader(leader)),
            ChangeOutcome::Unknown { detail } => Answer::Unknown(peer::Unknown { detail }),
            ChangeOutcome::Refused { detail } => Answer::Refused(detail),
        };
        Ok(Response::new(peer::ChangeMembershipResponse { result: Some(answer) }))
    }

    async fn vouch(
        &self,
        request: Request<peer::VouchRequest>,
    ) -> Result<Response<peer::VouchResponse>, Status> {
        // Not `check_member`: two nodes that do not know each other would ask each other forever. A certified name
        // that claims a registered node's id must still be that node's.
        let identity: PeerIdentity = Authorizer::identity(&request)?;
        let request = request.into_inner();
        match self.handle.directory().standing(NodeId(request.from)) {
            Standing::Known { name, .. } if name == identity.name => {}
            _ => return Err(Status::permission_denied("not a member known here")),
        }
        let state = self.handle.state();
        let member = state
            .nodes
            .get(&NodeId(request.node))
            .map(|record| &record.value)
            .filter(|record| record.role != only1mcp_domain::model::NodeRole::Removed)
            .map(|record| log::MemberNode {
                id: record.id.0,
                name: record.name.clone(),
                peer_address: record.peer_address.clone(),
            });
        Ok(Response::new(peer::VouchResponse { member }))
    }

    async fn announce(
        &self,
        request: Request<peer::AnnounceRequest>,
    ) -> Result<Response<peer::AnnounceResponse>, Status> {
        if request.get_ref().to != 0 {
            self.authorizer.check_receiver(request.get_ref().to)?;
        }
        let request = self.check_member(request, |r| r.from).await?;
        crate::discovery::answer(&self.handle, request).map(Response::new)
    }

    type FetchSnapshotStream = BoxStream<'static, Result<peer::SnapshotPart, Status>>;

    async fn fetch_snapshot(
        &self,
        request: Request<peer::FetchSnapshotRequest>,
    ) -> Result<Response<Self::FetchSnapshotStream>, Status> {
        self.check_member(request, |r| r.from).await?;
        let point = self
            .handle
            .raft()
            .get_snapshot()
            .await
            .map_err(|error| Status::unavailable(error.to_string()))?
            .ok_or_else(|| Status::failed_precondition("nothing has been applied here yet"))?;
        let parts = point.snapshot.into_frames().map(|frame| {
            frame
                .map(|frame| peer::SnapshotPart { frame })
                .map_err(|error| Status::data_loss(error.to_string()))
        });
        Ok(Response::new(parts.boxed()))
    }

    async fn fetch_segment(
        &self,
        request: Request<peer::FetchSegmentRequest>,
    ) -> Result<Response<peer::FetchSegmentResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let chunk = super::segments::read_chunk(&self.handle.trail(), &request).await?;
        Ok(Response::new(peer::FetchSegmentResponse { chunk }))
    }

    async fn compare_state(
        &self,
        request: Request<peer::CompareStateRequest>,
    ) -> Result<Response<peer::CompareStateResponse>, Status> {
        self.check_member(request, |r| r.from).await?;
        Ok(Response::new(crate::compare_states::answer(&self.handle)))
    }

    async fn read_chain_hash(
        &self,
        request: Request<peer::ReadChainHashRequest>,
    ) -> Result<Response<peer::ReadChainHashResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let hash = crate::log_damage::overwritten::answer_hash(&self.handle, request).await?;
        Ok(Response::new(peer::ReadChainHashResponse { hash }))
    }

    async fn report_overwritten(
        &self,
        request: Request<peer::ReportOverwrittenRequest>,
    ) -> Result<Response<peer::Accepted>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        self.handle.record_overwritten_member(NodeId(request.from));
        Ok(Response::new(peer::Accepted {}))
    }

    async fn status(
        &self,
        request: Request<peer::StatusRequest>,
    ) -> Result<Response<peer::StatusResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let digest = request.with_digest.then(|| self.handle.state_digest());
        let vitals = self.handlers.vitals.as_ref().map(|source| source.vitals()).unwrap_or_default();
        let disk_is_slow = self.handle.stall_detector().is_slow();
        let derived = self.handle.derived_status();
        Ok(Response::new(self.handle.status().to_wire(&vitals, digest, disk_is_slow, derived)))
    }

    async fn read_metrics(
        &self,
        request: Request<peer::ReadMetricsRequest>,
    ) -> Result<Response<peer::ReadMetricsResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler =
            self.handlers.metrics.as_ref().ok_or_else(|| Status::unimplemented("no metrics here"))?;
        Ok(Response::new(handler.read(request.names).await?))
    }

    async fn fetch_generation(
        &self,
        request: Request<peer::FetchGenerationRequest>,
    ) -> Result<Response<peer::FetchGenerationResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler =
            self.handlers.generations.as_ref().ok_or_else(|| Status::unimplemented("no keys here"))?;
        Ok(Response::new(handler.fetch(request).await?))
    }

    async fn recall(
        &self,
        request: Request<peer::RecallRequest>,
    ) -> Result<Response<peer::RecallResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler = self
            .handlers
            .recall
            .as_ref()
            .ok_or_else(|| Status::unimplemented("this node does not handle recalls of allowances"))?;
        Ok(Response::new(handler.recall(request).await?))
    }

    async fn sign_checkpoint(
        &self,
        request: Request<peer::SignCheckpointRequest>,
    ) -> Result<Response<peer::SignCheckpointResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler = self
            .handlers
            .checkpoints
            .as_ref()
            .ok_or_else(|| Status::unimplemented("checkpoints are not signed here"))?;
        Ok(Response::new(handler.sign(request).await?))
    }

    async fn list_recording_files(
        &self,
        request: Request<peer::ListRecordingFilesRequest>,
    ) -> Result<Response<peer::ListRecordingFilesResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler = self.recordings()?;
        Ok(Response::new(handler.list(request).await?))
    }

    async fn fetch_recording_file(
        &self,
        request: Request<peer::FetchRecordingFileRequest>,
    ) -> Result<Response<peer::FetchRecordingFileResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler = self.recordings()?;
        Ok(Response::new(handler.fetch(request).await?))
    }

    async fn find_recording(
        &self,
        request: Request<peer::FindRecordingRequest>,
    ) -> Result<Response<peer::FindRecordingResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler = self.recordings()?;
        Ok(Response::new(handler.find(request).await?))
    }

    type ForwardMcpStream = ForwardStream;

    async fn forward_mcp(
        &self,
        request: Request<peer::ForwardMcpRequest>,
    ) -> Result<Response<Self::ForwardMcpStream>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler =
            self.handlers.forward.as_ref().ok_or_else(|| Status::unimplemented("no gateway here"))?;
        Ok(Response::new(handler.forward(NodeId(request.from), request).await?))
    }

    async fn join(
        &self,
        request: Request<peer::JoinRequest>,
    ) -> Result<Response<peer::JoinResponse>, Status> {
        let identity = Authorizer::identity(&request)?;
        let request = request.into_inner();
        if request.name != identity.name {
            return Err(Status::permission_denied("the certificate carries another name"));
        }
        let handler = self
            .handlers
            .membership
            .as_ref()
            .ok_or_else(|| Status::unimplemented("this node does not accept joins"))?;
        Ok(Response::new(handler.join(identity, request).await?))
    }

    async fn leave(
        &self,
        request: Request<peer::LeaveRequest>,
    ) -> Result<Response<peer::LeaveResponse>, Status> {
        let request = self.check_member(request, |r| r.from).await?;
        let handler = self
            .handlers
            .membership
            .as_ref()
            .ok_or_else(|| Status::unimplemented("leaving is not handled here"))?;
        Ok(Response::new(handler.leave(NodeId(request.from), request).await?))
    }
}
