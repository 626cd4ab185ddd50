//! Handles Raft's messages from other nodes.

use std::sync::Arc;

use arc_swap::ArcSwapOption;
use bytes::Bytes;
use futures_util::StreamExt as _;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::peer::{self, append_entries_response};
use only1mcp_storage::{LogDamage, Segments};
use openraft::async_runtime::WatchReceiver as _;
use openraft::raft::{
    AppendEntriesRequest, AppendEntriesResponse, TransferLeaderRequest, VoteRequest, VoteResponse,
};
use tokio::time::{Duration, Instant};
use tonic::{Status, Streaming};

use crate::convert::{self, Malformed};
use crate::early_election::LeaderContact;
use crate::handle::Handle;
use crate::log_damage::evidence;
use crate::log_damage::overwritten::{self, Comparison};
use crate::log_damage::survey::LogSummary;
use crate::received_snapshot::{SnapshotReceiver, VerifiedSnapshot};
use crate::snapshot::{SnapshotData, SnapshotError};
use crate::trail::Trail;
use crate::types::{LogId, Raft, RaftSnapshot, RaftVote, TypeConfig};
use crate::vote_gate::VoteGate;

/// An index that no log reaches.
const BEYOND_ANY_LOG: u64 = u64::MAX / 2;

#[derive(Clone)]
pub struct RaftCalls {
    pub raft: Raft,
    pub gate: Arc<VoteGate>,
    pub handle: Handle,
    /// The vote of the leader that is known to have all entries that are committed here.
    pub agreed: Arc<ArcSwapOption<RaftVote>>,
    pub leader_contact: Arc<LeaderContact>,
    /// How long this node does not vote for another after it heard of a leader. Units: milliseconds.
    pub promise_ms: u64,
    pub trail: Arc<Trail>,
}

fn unreadable(error: Malformed) -> Status {
    Status::invalid_argument(error.to_string())
}

fn stopped(error: impl std::fmt::Display) -> Status {
    Status::unavailable(format!("this node has stopped: {error}"))
}

impl RaftCalls {
    pub async fn append(
        &self,
        request: peer::AppendEntriesRequest,
    ) -> Result<peer::AppendEntriesResponse, Status> {
        use append_entries_response::Result as Answer;
        let entries =
            request.entries.into_iter().map(convert::entry_from_wire).collect::<Result<Vec<_>, _>>();
        let mut rpc = AppendEntriesRequest::<TypeConfig> {
            vote: convert::vote_from_wire(request.vote).map_err(unreadable)?,
            prev_log_id: request.previous.map(convert::log_id_from_wire),
            entries: entries.map_err(unreadable)?,
            leader_commit: request.leader_commit.map(convert::log_id_from_wire),
        };
        self.check_may_follow()?;
        if self.agreed.load().as_deref() != Some(&rpc.vote) {
            Box::pin(self.check_leader(&mut rpc)).await?;
        }
        let answer = match self.raft.append_entries(rpc).await.map_err(stopped)? {
            AppendEntriesResponse::Success => Answer::Accepted(peer::Accepted {}),
            AppendEntriesResponse::PartialSuccess(upto) => Answer::PartlyAccepted(peer::PartlyAccepted {
                upto: upto.as_ref().map(convert::log_id_to_wire),
            }),
            AppendEntriesResponse::Conflict => {
                if request.previous_acknowledged && !self.gate.knows_of_loss() {
                    evidence::record_rollback(&self.handle, "it lacks entries that it acknowledged").await;
                }
                Answer::Conflict(peer::Conflict { log_was_cut: self.gate.knows_of_loss() })
            }
            AppendEntriesResponse::HigherVote(vote) => Answer::HigherVote(convert::vote_to_wire(&vote)),
        };
        if !matches!(answer, Answer::HigherVote(_)) {
            self.leader_contact.record(Instant::now());
        }
        let election = Duration::from_millis(self.promise_ms);
        let leader_unreachable = self.leader_contact.calls.is_unreachable(NodeId(request.from), election);
        Ok(peer::AppendEntriesResponse {
            result: Some(answer),
            promise_ms: self.promise_ms,
            leader_unreachable,
        })
    }

    /// A node that lost its vote could help a deposed leader to commit. One that was overwritten keeps its data.
    // INVARIANT: P6
    fn check_may_follow(&self) -> Result<(), Status> {
        match self.gate.damage() {
            None | Some(LogDamage::Truncated) => Ok(()),
            Some(LogDamage::RolledBack | LogDamage::Overwritten { .. }) => {
                Err(Status::unavailable(self.handle.log_problem().unwrap_or_default()))
            }
        }
    }

    /// Checks an append of a leader that is not yet known to have this node's committed entries.
    async fn check_leader(&self, rpc: &mut AppendEntriesRequest<TypeConfig>) -> Result<(), Status> {
        let entries = rpc.entries.iter().map(|entry| entry.log_id);
        let ids = rpc.prev_log_id.into_iter().chain(entries).chain(rpc.leader_commit).collect();
        match overwritten::compare(&self.handle, rpc.vote, ids).await? {
            Comparison::Agrees => self.agreed.store(Some(Arc::new(rpc.vote))),
            // Raft would truncate the log there, but those entries may have been committed without this node's
            // knowledge. With a position past the end it reports the same conflict, and keeps them.
            Comparison::Undecided { differs: true } if rpc.prev_log_id.is_some() => {
                rpc.prev_log_id = Some(LogId::new(rpc.vote.leader_id, BEYOND_ANY_LOG));
                rpc.entries.clear();
            }
            Comparison::Undecided { .. } | Comparison::Deposed | Comparison::Contradicts => {}
        }
        self.check_may_follow()
    }

    /// Returns a refusal with this node's own vote, without asking Raft.
    fn refusal(&self) -> VoteResponse<TypeConfig> {
        let metrics = self.raft.metrics();
        let vote = metrics.borrow_watched().vote;
        VoteResponse { vote, vote_granted: false, last_log_id: None }
    }

    pub async fn vote(&self, request: peer::VoteRequest, pre: bool) -> Result<peer::VoteResponse, Status> {
        if request.survey {
            let summary = LogSummary::own(&self.handle).await.ok_or_else(|| stopped("raft has ended"))?;
            return Ok(summary.to_wire(evidence::posted(&self.handle.state(), NodeId(request.from))));
        }
        evidence::check_posted(&self.handle, request.posted).await;
        let rpc = VoteRequest::<TypeConfig> {
            vote: convert::vote_from_wire(request.vote).map_err(unreadable)?,
            last_log_id: request.last.map(convert::log_id_from_wire),
            leadership_transfer: request.leadership_transfer,
        };
        let answer = if !self.gate.admits(rpc.last_log_id, Instant::now()) {
            // INVARIANT: P8, lease reads (an explicit no, so that the asker does not wait)
            self.refusal()
        } else if pre {
            self.raft.pre_vote(rpc).await.map_err(stopped)?
        } else {
            self.raft.vote(rpc).await.map_err(stopped)?
        };
        Ok(peer::VoteResponse {
            vote: Some(convert::vote_to_wire(&answer.vote)),
            granted: answer.vote_granted,
            last: answer.last_log_id.as_ref().map(convert::log_id_to_wire),
            survey: None,
        })
    }

    pub async fn install_snapshot(
        &self,
        vote: RaftVote,
        first: Bytes,
        rest: Streaming<peer::InstallSnapshotRequest>,
    ) -> Result<peer::InstallSnapshotResponse, Status> {
        self.check_may_follow()?;
        let rest = rest.map(|message| message.map(|message| message.frame));
        // Checked before Raft gets it, because a damaged snapshot must not stop this node: the fault is the sender's.
        let verified =
            receive_snapshot(self.trail.shared_files(), first, rest).await.inspect_err(|error| {
                tracing::error!(error = error.message(), "a snapshot was refused");
            })?;
        if let Some(last) = verified.meta.last_log_id {
            Box::pin(overwritten::check_snapshot(&self.handle, vote, last, verified.state.chain)).await?;
        }
        self.check_may_follow()?;
        let snapshot = RaftSnapshot {
            meta: verified.meta.clone(),
            snapshot: SnapshotData::Received(Box::new(verified)),
        };
        let answer = self.raft.install_full_snapshot(vote, snapshot).await.map_err(stopped)?;
        let vote = Some(convert::vote_to_wire(&answer.vote));
        Ok(peer::InstallSnapshotResponse { vote, promise_ms: self.promise_ms })
    }

    pub async fn transfer_leader(
        &self,
        request: peer::TransferLeaderRequest,
    ) -> Result<peer::TransferLeaderResponse, Status> {
        if !self.gate.is_open(Instant::now()) {
            return Ok(peer::TransferLeaderResponse { refusal: "this node does not vote yet".into() });
        }
        let vote = convert::vote_from_wire(request.vote).map_err(unreadable)?;
        let last: Option<LogId> = request.last.map(convert::log_id_from_wire);
        let rpc = TransferLeaderRequest::<TypeConfig>::new(vote, request.successor, last);
        let answer = self.raft.handle_transfer_leader(rpc).await.map_err(stopped)?;
        let refusal = answer.err().map(|error| error.to_string()).unwrap_or_default();
        Ok(peer::TransferLeaderResponse { refusal })
    }
}

/// Receives the frames of a snapshot and keeps them on disk, up to `limits::SNAPSHOT_BYTES_MAX`.
pub async fn receive_snapshot(
    files: Arc<dyn Segments>,
    first: Bytes,
    mut rest: impl futures_util::Stream<Item = Result<Bytes, Status>> + Unpin,
) -> Result<VerifiedSnapshot, Status> {
    let refused = |error: SnapshotError| match error {
        SnapshotError::TooLarge { .. } => Status::resource_exhausted(error.to_string()),
        SnapshotError::Spool(_) => Status::unavailable(error.to_string()),
        _ => Status::data_loss(error.to_string()),
    };
    let mut receiving = SnapshotReceiver::begin(files).map_err(refused)?;
    receiving.take(&first).map_err(refused)?;
    while let Some(frame) = rest.next().await {
        receiving.take(&frame?).map_err(refused)?;
    }
    receiving.finish().map_err(refused)
}
