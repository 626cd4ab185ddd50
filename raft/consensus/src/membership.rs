//! Changes of Raft's membership: forming a cluster, adding learners, promoting them to voters, removing nodes, and
//! transferring leadership.
//!
//! Raft's membership follows the replicated node records: an entry registers a node first, and then it is added here.
//! Every change can be repeated safely, because a change that is already made counts as done.

use std::collections::{BTreeMap, BTreeSet};

use futures_util::future::BoxFuture;
use only1mcp_cluster::{MembershipError, ReadError};
use only1mcp_domain::command::Entry;
use only1mcp_domain::ids::NodeId;
use only1mcp_proto::{log, peer};
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver as _;
use openraft::errors::{ChangeMembershipError, ClientWriteError, Fatal, InitializeError, RaftError};
use openraft::raft::ClientWriteResponse;
use tokio::time::{Duration, Instant, timeout_at};

use crate::convert::{Malformed, malformed};
use crate::handle::Handle;
use crate::network::Lane;
use crate::proposals::wait_ms;
use crate::types::{Member, RaftMembership, TypeConfig};
use crate::{Committed, ProposeError};

const RETRY_PAUSE: Duration = Duration::from_millis(50);

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Change {
    AddLearner { node: NodeId, member: Member },
    Promote(NodeId),
    Remove(NodeId),
    TransferTo(NodeId),
}

pub enum ChangeOutcome {
    Done,
    NotLeader { leader: Option<NodeId> },
    Unknown { detail: String },
    Refused { detail: String },
}

impl Change {
    pub fn from_wire(change: Option<peer::change_membership_request::Change>) -> Result<Self, Malformed> {
        use peer::change_membership_request::Change as Wire;
        Ok(match change.ok_or_else(|| malformed("membership change", "empty"))? {
            Wire::AddLearner(node) => Self::AddLearner {
                node: NodeId(node.id),
                member: Member { name: node.name, peer_address: node.peer_address },
            },
            Wire::Promote(node) => Self::Promote(NodeId(node)),
            Wire::Remove(node) => Self::Remove(NodeId(node)),
            Wire::TransferTo(node) => Self::TransferTo(NodeId(node)),
        })
    }

    fn to_wire(&self) -> peer::change_membership_request::Change {
        use peer::change_membership_request::Change as Wire;
        match self {
            Self::AddLearner { node, member } => Wire::AddLearner(log::MemberNode {
                id: node.0,
                name: member.name.clone(),
                peer_address: member.peer_address.clone(),
            }),
            Self::Promote(node) => Wire::Promote(node.0),
            Self::Remove(node) => Wire::Remove(node.0),
            Self::TransferTo(node) => Wire::TransferTo(node.0),
        }
    }

    fn is_done(&self, membership: &RaftMembership, leader: Option<u64>) -> bool {
        let settled = membership.get_joint_config().len() == 1;
        match self {
            Self::AddLearner { node, .. } => membership.get_node(&node.0).is_some(),
            Self::Promote(node) => settled && membership.voter_ids().any(|id| id == node.0),
            Self::Remove(node) => settled && membership.get_node(&node.0).is_none(),
            Self::TransferTo(node) => leader == Some(node.0),
        }
    }
}

type WriteResult =
    Result<ClientWriteResponse<TypeConfig>, RaftError<TypeConfig, ClientWriteError<TypeConfig>>>;

impl Handle {
    /// Makes this node a cluster of one and proposes its first entry (`Command::FormCluster`). After an interruption,
    /// calling it again continues where it stopped. On a formed cluster the entry is answered with a rejection.
    pub async fn form(&self, first: Entry, deadline: Instant) -> Result<Committed, ProposeError> {
        let members = BTreeMap::from([(self.node().0, self.member())]);
        match self.raft().initialize(members).await {
            // The log is not empty: Raft was initialized by an earlier attempt.
            Ok(()) | Err(RaftError::APIError(InitializeError::NotAllowed(_))) => {}
            Err(RaftError::APIError(error)) => {
                return Err(ProposeError::Unknown { detail: error.to_string() });
            }
            Err(RaftError::Fatal(fatal)) => return Err(ProposeError::Stopped { detail: fatal.to_string() }),
        }
        self.propose(first, deadline).await
    }

    /// Adds a registered node as a learner.
    pub async fn add_learner(&self, node: NodeId, deadline: Instant) -> Result<(), MembershipError> {
        let mut state = self.state();
        if !state.nodes.contains_key(&node) {
            // The leader may have registered the node a moment ago, and this node may not have applied that entry yet.
            let index = self.read_index(deadline).await.map_err(from_read_error)?;
            state = self.wait_applied(index, deadline).await.map_err(from_read_error)?;
        }
        let Some(record) = state.nodes.get(&node) else {
            return Err(MembershipError::Refused { detail: format!("node {node} is not registered") });
        };
        let member =
            Member { name: record.value.name.clone(), peer_address: record.value.peer_address.clone() };
        self.change(Change::AddLearner { node, member }, deadline).await
    }

    /// Makes a learner a voter once it has kept up with the leader for `stable_ms`, a cluster setting.
    pub async fn promote(&self, node: NodeId, deadline: Instant) -> Result<(), MembershipError> {
        self.change(Change::Promote(node), deadline).await
    }

    /// Removes a node, voter or learner. A leader that removes itself steps down once that is committed.
    pub async fn remove(&self, node: NodeId, deadline: Instant) -> Result<(), MembershipError> {
        self.change(Change::Remove(node), deadline).await
    }

    /// Transfers leadership to a voter, and returns once it leads.
    pub async fn transfer_leader(&self, to: NodeId, deadline: Instant) -> Result<(), MembershipError> {
        self.change(Change::TransferTo(to), deadline).await
    }

    /// Boxed, so that it is compiled here and not again in the caller's crate.
    fn change(&self, change: Change, deadline: Instant) -> BoxFuture<'_, Result<(), MembershipError>> {
        Box::pin(self.change_at_leader(change, deadline))
    }

    async fn change_at_leader(&self, change: Change, deadline: Instant) -> Result<(), MembershipError> {
        let mut last_unknown = None;
        loop {
            if let Some(detail) = self.stopped_because() {
                return Err(ProposeError::Stopped { detail }.into());
            }
            let outcome = match self.leader() {
                Some(leader) if leader == self.node() => self.change_here(&change, deadline).await,
                Some(leader) => self.change_at(leader, &change, deadline).await,
                None => ChangeOutcome::NotLeader { leader: None },
            };
            match outcome {
                ChangeOutcome::Done => return Ok(()),
                ChangeOutcome::Refused { detail } => return Err(MembershipError::Refused { detail }),
                ChangeOutcome::NotLeader { .. } => {}
                ChangeOutcome::Unknown { detail } => last_unknown = Some(detail),
            }
            if Instant::now() >= deadline {
                let unknown = last_unknown.map(|detail| ProposeError::Unknown { detail });
                return Err(unknown.unwrap_or(ProposeError::NotReady).into());
            }
            self.leader_may_have_changed(deadline.min(Instant::now() + RETRY_PAUSE)).await;
        }
    }

    async fn change_at(&self, leader: NodeId, change: &Change, deadline: Instant) -> ChangeOutcome {
        use peer::change_membership_response::Result as Answer;
        let Some(target) = self.target(leader) else { return ChangeOutcome::NotLeader { leader: None } };
        let request = peer::ChangeMembershipRequest {
            from: self.node().0,
            wait_ms: wait_ms(deadline),
            change: Some(change.to_wire()),
        };
        let mut client = self.links().client(&target, Lane::Calls);
        let answer = timeout_at(deadline, client.change_membership(request)).await;
        self.links().report(&target, Lane::Calls, answer.is_err());
        match answer {
            Err(_) => ChangeOutcome::Unknown { detail: "the leader did not answer in time".into() },
            Ok(Err(status)) => ChangeOutcome::Unknown { detail: status.message().into() },
            Ok(Ok(answer)) => match answer.into_inner().result {
                Some(Answer::Accepted(_)) => ChangeOutcome::Done,
                Some(Answer::NotLeader(to)) => {
                    ChangeOutcome::NotLeader { leader: (to.leader != 0).then_some(NodeId(to.leader)) }
                }
                Some(Answer::Unknown(answer)) => ChangeOutcome::Unknown { detail: answer.detail },
                Some(Answer::Refused(detail)) => ChangeOutcome::Refused { detail },
                None => ChangeOutcome::Unknown { detail: "an empty answer".into() },
            },
        }
    }

    /// Makes the change on this node, which must lead. Waits for other changes to complete.
    pub(crate) async fn change_here(&self, change: &Change, deadline: Instant) -> ChangeOutcome {
        loop {
            let metrics = self.raft().metrics().borrow_watched().clone();
            if metrics.current_leader != Some(self.node().0) {
                return match change {
                    Change::TransferTo(to) if metrics.current_leader == Some(to.0) => ChangeOutcome::Done,
                    _ => ChangeOutcome::NotLeader { leader: metrics.current_leader.map(NodeId) },
                };
            }
            let membership = metrics.committed_membership_config.membership();
            if change.is_done(membership, metrics.current_leader) {
                return ChangeOutcome::Done;
            }
            if let Some(outcome) = self.change_once(change, &metrics, deadline).await {
                return outcome;
            }
            if Instant::now() >= deadline {
                return ChangeOutcome::Unknown { detail: "the change was not completed in time".into() };
            }
            tokio::time::sleep_until(deadline.min(Instant::now() + RETRY_PAUSE)).await;
        }
    }

    /// Makes one attempt. `None`: check the membership again, and try again if the change is not made yet.
    async fn change_once(
        &self,
        change: &Change,
        metrics: &openraft::RaftMetrics<TypeConfig>,
        deadline: Instant,
    ) -> Option<ChangeOutcome> {
        let raft = self.raft();
        let membership = metrics.membership_config.membership();
        let written: WriteResult = match change {
            Change::AddLearner { node, member } => {
                before_deadline(deadline, raft.add_learner(node.0, member.clone(), false)).await?
            }
            Change::Promote(node) => {
                if membership.get_node(&node.0).is_none() {
                    return Some(ChangeOutcome::Refused { detail: format!("node {node} is not a learner") });
                }
                if self.kept_up_for(metrics, *node) < self.required_stability() {
                    return None;
                }
                let voters = ChangeMembers::AddVoterIds(BTreeSet::from([node.0]));
                before_deadline(deadline, raft.change_membership(voters, true)).await?
            }
            Change::Remove(node) => {
                let ids = BTreeSet::from([node.0]);
                let is_voter = membership.voter_ids().any(|id| id == node.0);
                if is_voter && membership.voter_ids().count() == 1 {
                    return Some(ChangeOutcome::Refused {
                        detail: "the last voter cannot be removed".into(),
                    });
                }
                // With `retain` false a removed voter does not stay as a learner.
                let change =
                    if is_voter { ChangeMembers::RemoveVoters(ids) } else { ChangeMembers::RemoveNodes(ids) };
                before_deadline(deadline, raft.change_membership(change, false)).await?
            }
            Change::TransferTo(to) => {
                if !membership.voter_ids().any(|id| id == to.0) {
                    return Some(ChangeOutcome::Refused { detail: format!("node {to} is not a voter") });
                }
                // A transfer cannot be cancelled: a leader whose successor does not take over neither writes nor sends
                // heartbeats until another leader is elected.
                if !self.would_accept_leadership(*to, deadline).await {
                    let last_attempt = Instant::now() + RETRY_PAUSE >= deadline;
                    let detail = format!(
                        "node {to} does not answer, has a slow disk, or has restarted and may not vote yet"
                    );
                    return last_attempt.then_some(ChangeOutcome::Refused { detail });
                }
                let began = Instant::now();
                return match raft.trigger().transfer_leader(to.0).await {
                    Ok(()) => {
                        let outcome = self.wait_for_leader(*to, deadline).await;
                        let took_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
                        tracing::info!(%to, took_ms, taken = outcome.is_some(), "leadership was transferred");
                        outcome
                    }
                    Err(fatal) => Some(node_stopped(&fatal)),
                };
            }
        };
        match written {
            Ok(_) => None,
            Err(RaftError::Fatal(fatal)) => Some(node_stopped(&fatal)),
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(to))) => {
                Some(ChangeOutcome::NotLeader { leader: to.leader_id.map(NodeId) })
            }
            Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(
                ChangeMembershipError::InProgress(_) | ChangeMembershipError::UncommittedLeaderLog(_),
            ))) => None,
            Err(RaftError::APIError(ClientWriteError::ChangeMembershipError(error))) => {
                Some(ChangeOutcome::Refused { detail: error.to_string() })
            }
            Err(RaftError::APIError(error)) => Some(ChangeOutcome::Unknown { detail: error.to_string() }),
        }
    }

    /// Asks a member whether it would accept the leadership. False if it does not answer.
    pub async fn would_accept_leadership(&self, node: NodeId, deadline: Instant) -> bool {
        let patience = deadline.min(Instant::now() + Duration::from_millis(self.timing().election_ms_min));
        let Some(mut client) = self.peer(node) else { return false };
        let request = peer::StatusRequest { from: self.node().0, ..Default::default() };
        let answer = timeout_at(patience, client.status(request)).await;
        matches!(answer, Ok(Ok(status)) if !status.get_ref().votes_withheld && !status.get_ref().disk_is_slow)
    }

    /// Returns the voter that lags least among those that would accept the leadership.
    pub async fn successor(&self, deadline: Instant) -> Option<NodeId> {
        let mut others = self.status().members;
        others.retain(|member| member.voter && member.node != self.node());
        others.sort_by_key(|member| member.lag_entries.unwrap_or(u64::MAX));
        for other in others {
            if self.would_accept_leadership(other.node, deadline).await {
                return Some(other.node);
            }
        }
        None
    }

    /// Starts a transfer of leadership, if another voter is healthy. Heartbeats end with it, so the others elect a leader
    /// even if that voter does not take over.
    pub(crate) async fn resign(&self, why: &str) -> bool {
        let deadline =
            Instant::now() + Duration::from_millis(self.timing().election_ms_max.saturating_mul(2));
        let Some(to) = self.successor(deadline).await else { return false };
        tracing::warn!(%to, why, "transferring leadership");
        matches!(timeout_at(deadline, self.raft().trigger().transfer_leader(to.0)).await, Ok(Ok(())))
    }

    /// Waits until `to` leads. A transfer takes at most one election timeout; after that it has failed, and the
    /// result is `None`.
    async fn wait_for_leader(&self, to: NodeId, deadline: Instant) -> Option<ChangeOutcome> {
        let patience = deadline.min(Instant::now() + Duration::from_millis(self.timing().election_ms_max));
        while Instant::now() < patience {
            if self.leader() == Some(to) {
                return Some(ChangeOutcome::Done);
            }
            self.leader_may_have_changed(patience.min(Instant::now() + RETRY_PAUSE)).await;
        }
        None
    }
}

fn from_read_error(error: ReadError) -> MembershipError {
    match error {
        ReadError::NotReady | ReadError::Behind { .. } | ReadError::Stale => ProposeError::NotReady.into(),
        ReadError::Stopped { detail } => ProposeError::Stopped { detail }.into(),
    }
}

fn node_stopped(fatal: &Fatal<TypeConfig>) -> ChangeOutcome {
    ChangeOutcome::Unknown { detail: format!("this node has stopped: {fatal}") }
}

/// Runs `work` until `deadline`. `None` when the deadline passes first.
async fn before_deadline<T>(deadline: Instant, work: impl Future<Output = T>) -> Option<T> {
    timeout_at(deadline, work).await.ok()
}
