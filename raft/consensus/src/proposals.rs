//! Sends proposals to the leader, whichever node that is. An entry is sent again only if the previous attempt certainly
//! did not propose it.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_apply::{change_statement, statement};
use only1mcp_cluster::OnSync;
use only1mcp_domain::audit::OriginStatement;
use only1mcp_domain::command::{Command, Entry, Origin, RecordChange, Signed};
use only1mcp_domain::ids::{Digest, NodeId};
use only1mcp_domain::limits;
use only1mcp_proofs::SigningKey;
use only1mcp_proto::{codec, peer};
use openraft::errors::{ClientWriteError, RaftError};
use sha2::{Digest as _, Sha256};
use tokio::time::{Duration, Instant, timeout_at};

use crate::handle::Handle;
use crate::network::{Lane, never_sent};
use crate::types::EntryBytes;
use crate::{Committed, ProposeError};

/// The maximum wait before checking for a leader again.
const LEADER_POLL: Duration = Duration::from_millis(25);

/// The result of one attempt on this node.
pub enum LocalProposal {
    Committed(Committed),
    /// Certainly not proposed.
    NotLeader {
        leader: Option<NodeId>,
    },
    Unknown {
        detail: String,
    },
    Stopped {
        detail: String,
    },
}

enum Attempt {
    Done(Result<Committed, ProposeError>),
    /// Certainly not proposed, so another attempt is safe.
    NotProposed,
}

fn unknown(detail: impl ToString) -> Attempt {
    Attempt::Done(Err(ProposeError::Unknown { detail: detail.to_string() }))
}

impl Handle {
    /// Has the leader append `entry`, commit it and apply it. To read its effect on this node, wait for its index first
    /// ([`Handle::wait_applied`]).
    /// Errors: `ProposeError`, which says whether the entry may be committed nevertheless.
    // INVARIANT: P8
    pub fn propose(&self, entry: Entry, deadline: Instant) -> BoxFuture<'_, Result<Committed, ProposeError>> {
        Box::pin(
            async move { self.propose_bytes(self.signed(entry, codec::encode_entry).into(), deadline).await },
        )
    }

    /// Proposes an entry of activity. Its records are `records`, which are encoded already.
    pub fn propose_batch(
        &self,
        entry: Entry,
        records: Bytes,
        on_sync: Option<OnSync>,
        deadline: Instant,
    ) -> impl Future<Output = Result<Committed, ProposeError>> {
        // Encoded here, so that the future does not carry the entry.
        let bytes = Bytes::from(self.signed(entry, |entry| codec::encode_batch_entry(entry, records)));
        if let Some(on_sync) = on_sync {
            self.sole_member().watch(bytes.clone(), on_sync);
        }
        self.propose_bytes(bytes, deadline)
    }

    async fn propose_bytes(&self, bytes: Bytes, deadline: Instant) -> Result<Committed, ProposeError> {
        if bytes.len() > limits::ENTRY_BYTES_MAX {
            return Err(ProposeError::TooLarge { bytes: bytes.len(), max: limits::ENTRY_BYTES_MAX });
        }
        loop {
            if let Some(detail) = self.stopped_because() {
                return Err(ProposeError::Stopped { detail });
            }
            let attempt = match self.leader() {
                Some(leader) if leader == self.node() => self.attempt_here(bytes.clone(), deadline).await,
                Some(leader) => Box::pin(self.attempt_at(leader, bytes.clone(), deadline)).await,
                None => Attempt::NotProposed,
            };
            match attempt {
                Attempt::Done(result) => return result,
                Attempt::NotProposed if Instant::now() >= deadline => return Err(ProposeError::NotReady),
                Attempt::NotProposed => {
                    self.leader_may_have_changed(deadline.min(Instant::now() + LEADER_POLL)).await
                }
            }
        }
    }

    /// Encodes the entry, and signs it once the cluster has this node's key. INVARIANT: P3
    fn signed(&self, mut entry: Entry, encode: impl FnOnce(&Entry) -> Vec<u8>) -> Vec<u8> {
        let (state, node) = (self.state(), self.node());
        self.guard_time(&mut entry, &state);
        let registered = state.nodes.get(&node).and_then(|record| record.value.signing_key);
        // An entry that sets this node's key is signed with that key: a reader of its event knows the key from there
        // on.
        let announced = match &entry.command {
            Command::SetSigningKey { node: of, key } if *of == node => Some(*key),
            _ => None,
        };
        let own = |key: &Arc<SigningKey>| [registered, announced].contains(&Some(key.public()));
        let Some(key) = self.signer().filter(own) else { return encode(&entry) };
        let content = || Digest(Sha256::digest(codec::encode_command(&entry.command)).into());
        let statement = statement(&state, &entry, node, content);
        entry.signature = entry.signature.take().or_else(|| {
            let (statement, content) = statement.map(|of| (of.bytes(), of.proposed.digest()))?;
            Some(Signed { node, content, signature: key.sign(&statement) })
        });
        sign_changes(&mut entry, node, &key);
        let mut bytes = encode(&entry);
        let entry = Digest(Sha256::digest(&bytes).into());
        let signature = key.sign(&OriginStatement { node, entry }.bytes());
        codec::append_origin(&mut bytes, &Origin { node, entry, signature });
        bytes
    }

    async fn attempt_here(&self, bytes: Bytes, deadline: Instant) -> Attempt {
        match self.propose_here(bytes, deadline).await {
            LocalProposal::Committed(committed) => Attempt::Done(Ok(committed)),
            LocalProposal::NotLeader { .. } => Attempt::NotProposed,
            LocalProposal::Unknown { detail } => unknown(detail),
            LocalProposal::Stopped { detail } => Attempt::Done(Err(ProposeError::Stopped { detail })),
        }
    }

    async fn attempt_at(&self, leader: NodeId, entry: Bytes, deadline: Instant) -> Attempt {
        use peer::propose_response::Result as Answer;
        let Some(target) = self.target(leader) else { return Attempt::NotProposed };
        let request = peer::ProposeRequest { from: self.node().0, entry, wait_ms: wait_ms(deadline) };
        let mut client = self.links().client(&target, Lane::Calls);
        let answer = timeout_at(deadline, client.propose(request)).await;
        self.links().report(&target, Lane::Calls, answer.is_err());
        match answer {
            Err(_) => unknown("the leader did not answer in time"),
            Ok(Err(status)) if never_sent(&status) => Attempt::NotProposed,
            // These codes are returned before anything is proposed: the leader does not know this node yet, or the
            // address belongs to another node.
            Ok(Err(status))
                if matches!(
                    status.code(),
                    tonic::Code::PermissionDenied
                        | tonic::Code::FailedPrecondition
                        | tonic::Code::Unimplemented
                ) =>
            {
                Attempt::NotProposed
            }
            Ok(Err(status)) => unknown(status.message()),
            Ok(Ok(answer)) => match answer.into_inner().result {
                Some(Answer::Committed(committed)) => match codec::decode_outcome(&committed.outcome) {
                    Ok(outcome) => Attempt::Done(Ok(Committed { log_index: committed.log_index, outcome })),
                    Err(error) => unknown(format!("the outcome cannot be read: {error}")),
                },
                Some(Answer::NotLeader(_)) => Attempt::NotProposed,
                Some(Answer::Unknown(answer)) => unknown(answer.detail),
                None => unknown("an empty answer"),
            },
        }
    }

    /// Makes one attempt on this node, which may or may not be the leader.
    pub(crate) async fn propose_here(&self, entry: Bytes, deadline: Instant) -> LocalProposal {
        let written = match timeout_at(deadline, self.raft().client_write(EntryBytes(entry))).await {
            Ok(written) => written,
            Err(_) => return LocalProposal::Unknown { detail: "it was not committed in time".into() },
        };
        match written {
            Ok(response) => match response.data.outcome {
                Some(outcome) => {
                    LocalProposal::Committed(Committed { log_index: response.log_id.index, outcome })
                }
                None => LocalProposal::Unknown { detail: "the entry was applied without an outcome".into() },
            },
            Err(RaftError::APIError(ClientWriteError::ForwardToLeader(to))) => {
                LocalProposal::NotLeader { leader: to.leader_id.map(NodeId) }
            }
            // The entry was appended here, and then a new leader's log replaced it. A third node may still have it and
            // commit it.
            Err(RaftError::APIError(error)) => LocalProposal::Unknown { detail: error.to_string() },
            Err(RaftError::Fatal(fatal)) => LocalProposal::Stopped { detail: fatal.to_string() },
        }
    }
}

/// Signs each of several changes, because each leaves an event of its own.
fn sign_changes(entry: &mut Entry, node: NodeId, key: &SigningKey) {
    let Command::Change(changes) = &entry.command else { return };
    let sign = |change: &RecordChange| {
        let content = Digest(Sha256::digest(codec::encode_change(&change.write)).into());
        let signature = key.sign(&change_statement(entry, &change.write, node, content).bytes());
        Signed { node, content, signature }
    };
    let signatures: Vec<Signed> = changes.list.iter().map(sign).collect();
    let Command::Change(changes) = &mut entry.command else { return };
    for (change, signature) in changes.list.iter_mut().zip(signatures) {
        change.signature = Some(signature);
    }
}

/// Returns the time from now to `deadline`. Units: milliseconds.
pub fn wait_ms(deadline: Instant) -> u64 {
    u64::try_from(deadline.saturating_duration_since(Instant::now()).as_millis()).unwrap_or(u64::MAX)
}
