//! Opens and closes an incarnation of the node's journal.
//!
//! A request can reach the leader after its process has died and the next one has started. It must then have no effect.
//! So all requests that end the same incarnation have the same command id, and the cluster applies only the first.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_cluster::ProposeError;
use only1mcp_domain::State;
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::hash::sha256;
use only1mcp_domain::ids::{CommandId, Incarnation, NodeId};
use only1mcp_domain::outcome::{Outcome, Rejection};
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Instant, sleep};

use crate::batcher::node_entry;
use crate::ports::Parts;

const PROPOSE_TIMEOUT: Duration = Duration::from_secs(3);
const RETRY_PAUSE: Duration = Duration::from_millis(100);

/// Opens an incarnation, and returns once this node's state includes it. Waits for the cluster as long as necessary.
/// Errors: the cluster refuses the node, or the node has stopped.
pub(crate) async fn open(parts: &Parts) -> Result<Incarnation, String> {
    let node = parts.cluster.node();
    loop {
        let id = next_command_id(&*current_state(parts).await?, node);
        let mut entry = node_entry(parts, Command::OpenIncarnation { node });
        entry.command_id = Some(id);
        // With the same digest, two processes would get the same answer and share an incarnation. INVARIANT: P3
        parts.entropy.fill(&mut entry.request_digest.0);
        match propose_until_answered(parts, entry).await? {
            Ok(Outcome::IncarnationOpened { incarnation, .. }) => {
                wait_for_state(parts, |state| incarnation_of(state, node) >= incarnation).await?;
                return Ok(incarnation);
            }
            // Another process's request came first.
            Err(Rejection::CommandIdConflict {}) => {}
            other => return Err(describe_failure(other)),
        }
    }
}

/// Returns the entry that closes the journal of `node`, unless it opens another incarnation first.
pub fn close_journal_entry(state: &State, node: NodeId, now: TimestampMs) -> Entry {
    let entry = Entry::of_node(node, now, Command::CloseJournal { node });
    Entry { command_id: Some(next_command_id(state, node)), ..entry }
}

fn incarnation_of(state: &State, node: NodeId) -> Incarnation {
    state.activity.get(&node).map(|activity| activity.incarnation).unwrap_or_default()
}

/// Returns the first unused id of a sequence that belongs to the node's open incarnation. A closing or a rejected request
/// uses one up. The sequence depends on a cluster secret, because clients choose their own ids and could use it up too.
fn next_command_id(state: &State, node: NodeId) -> CommandId {
    let secret = state.cluster.as_ref().map_or(&[0; 32], |cluster| &cluster.session_key.0);
    let (node, incarnation) = (node.0.to_be_bytes(), incarnation_of(state, node).0.to_be_bytes());
    let id_at = |position: u64| {
        let digest = sha256(&[b"only1mcp incarnation", secret, &node, &incarnation, &position.to_be_bytes()]);
        CommandId(digest.0.first_chunk().copied().unwrap_or_default())
    };
    (0..=u64::MAX).map(id_at).find(|id| !state.commands_seen.contains_key(id)).unwrap_or_default()
}

/// Returns a state that includes everything that was committed before the call. A tick is the barrier, because a read
/// index does not report that the node has stopped.
async fn current_state(parts: &Parts) -> Result<Arc<State>, String> {
    let tick = node_entry(parts, Command::Tick { node: parts.cluster.node() });
    match propose_until_answered(parts, tick).await? {
        Ok(Outcome::Done { log_index }) => {
            wait_for_state(parts, |state| state.last_applied >= log_index).await
        }
        other => Err(describe_failure(other)),
    }
}

fn describe_failure(answer: Result<Outcome, Rejection>) -> String {
    match answer {
        Ok(outcome) => format!("opening an incarnation returned {outcome:?}"),
        Err(rejection) => format!("the cluster refuses this node: {rejection}"),
    }
}

async fn wait_for_state(parts: &Parts, is_ready: impl Fn(&State) -> bool) -> Result<Arc<State>, String> {
    let mut applied = parts.cluster.applied();
    loop {
        if let Some(state) = Some(parts.cluster.state()).filter(|state| is_ready(state)) {
            return Ok(state);
        }
        applied.changed().await.map_err(|_| "the state machine ended")?;
    }
}

/// All attempts have the same id and digest, so one with an unknown result does not open a second incarnation.
async fn propose_until_answered(parts: &Parts, entry: Entry) -> Result<Result<Outcome, Rejection>, String> {
    loop {
        let attempt = Entry { observed_at: TimestampMs(parts.clock.now_ms()), ..entry.clone() };
        match parts.cluster.propose(attempt, Instant::now() + PROPOSE_TIMEOUT).await {
            Ok(answer) => return Ok(answer),
            Err(error @ (ProposeError::Stopped { .. } | ProposeError::TooLarge { .. })) => {
                return Err(error.to_string());
            }
            Err(ProposeError::NotReady | ProposeError::Unknown { .. }) => sleep(RETRY_PAUSE).await,
        }
    }
}
