//! Raises a cluster of an old release to the level from which nodes serve. Outside `apply`, only this module knows that
//! such clusters exist.
//!
//! Meanwhile a node runs consensus and answers its peers and health checks. Its journal, jobs and client routes wait. It
//! writes nothing that the old release cannot read, so that release can be started again until the level has risen.

use std::sync::Arc;

use futures_util::future::join_all;
use only1mcp_apply::Apply as _;
use only1mcp_consensus::{Handle, MemberStatus};
use only1mcp_domain::State;
use only1mcp_domain::command::{Actor, Command, Entry, Via};
use only1mcp_domain::ids::{CommandId, TenantId};
use only1mcp_domain::limits::{CLOCK_AGREEMENT_MS, RELEASE_36, release_35};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::ClusterSettings;
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::peer::StatusRequest;
use tokio::time::{Duration, Instant, sleep, timeout};
use tonic::Status;

use super::feature_level::feature_level_max;
use super::form::socket_entry;
use super::join;
use crate::phase::{Phase, SharedPhase};

const STEP_TIMEOUT: Duration = Duration::from_secs(2);
const CLOCKS_TIMEOUT: Duration = Duration::from_secs(10);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
/// Marks the audit event, which names an operator although none has sent it.
const REQUEST_ID: &str = "raised-at-startup";

/// Why the level cannot be raised yet. Each text continues "the node waits to raise the feature level:".
#[derive(Debug, thiserror::Error)]
enum Obstacle {
    #[error("voter {0} does not answer; start it with this version, or remove it with the previous one")]
    SilentVoter(String),
    #[error("voter {name} knows levels up to {level}; restart it with this version")]
    OldVoter { name: String, level: u32 },
    #[error("no quorum has confirmed its state")]
    NoQuorum,
    #[error("the cluster has no enabled operator; run `only1mcp recover-admin`")]
    NoOperator,
    #[error("the cluster refuses it ({0}); correct that with the previous version")]
    Refused(Rejection),
}

/// The level from which nodes serve. It is lower only in a test that simulates an old release.
fn serving_level() -> u32 {
    RELEASE_36.min(feature_level_max())
}

/// Whether the cluster is formed, and its level is still to be raised.
pub fn is_old(state: &State) -> bool {
    state.cluster.is_some() && state.feature_level() < serving_level()
}

/// Returns once this node's state has the level from which nodes serve. Until then, `phase` and the log say what the node
/// waits for.
pub async fn reach_serving_level(handle: &Handle, phase: &SharedPhase) {
    let mut changes = handle.administered();
    let reached = async {
        while handle.state().feature_level() < serving_level() {
            if changes.changed().await.is_err() {
                // Consensus has stopped, which ends the node.
                std::future::pending::<()>().await;
            }
        }
    };
    tokio::select! {
        biased;
        () = reached => {}
        () = keep_trying(handle, phase) => {}
    }
}

async fn keep_trying(handle: &Handle, phase: &SharedPhase) {
    loop {
        if is_old(&handle.state())
            && let Err(obstacle) = try_to_raise(handle).await
        {
            let step = format!("waits to raise the feature level: {obstacle}");
            let waiting = Phase::Starting(step.clone());
            if phase.get() != waiting {
                tracing::warn!(code = "FEATURE_LEVEL_LOW", "the node {step}");
                phase.set(waiting);
            }
        }
        sleep(RETRY_PAUSE).await;
    }
}

async fn try_to_raise(handle: &Handle) -> Result<(), Obstacle> {
    // Read first, so that the voters are current. A missing voter is reported first, because it explains a lost quorum.
    let current = join::current(handle, Instant::now() + STEP_TIMEOUT).await;
    let members = handle.status().members;
    let others = members.iter().filter(|member| member.voter && member.node != handle.node());
    join_all(others.map(|voter| check_voter(handle, voter))).await.into_iter().collect::<Result<(), _>>()?;
    let entry_for = async |state: Arc<State>| {
        let now = TimestampMs(handle.now_ms());
        handle.background().run(move || accepted_entry(&state, now)).await
    };
    // Nothing is written while the entry would be refused.
    entry_for(current.map_err(|_| Obstacle::NoQuorum)?).await?;
    advance_log_time(handle).await;
    let state = handle.state();
    if !is_old(&state) {
        return Ok(());
    }
    let from = state.feature_level();
    let entry = entry_for(state).await?;
    tracing::info!(from, to = RELEASE_36, "raising the feature level");
    let committed = handle.propose(entry, Instant::now() + STEP_TIMEOUT).await;
    committed.map_err(|_| Obstacle::NoQuorum)?.outcome.map(drop).map_err(Obstacle::Refused)
}

/// Log time stands where the old release stopped, so the audit event would be dated then. It moves once a majority of
/// the voters has reported its clock, as each does here. The wait is bounded, because this node's clock may be wrong.
async fn advance_log_time(handle: &Handle) {
    let (node, deadline) = (handle.node(), Instant::now() + CLOCKS_TIMEOUT);
    let now = || TimestampMs(handle.now_ms());
    let is_behind = || now().since_ms(handle.state().log_time) > CLOCK_AGREEMENT_MS;
    while is_behind() && Instant::now() < deadline {
        let _ = handle.propose(Entry::of_node(node, now(), Command::Tick { node }), deadline).await;
        sleep(RETRY_PAUSE).await;
    }
}

/// A voter that does not know the new level would stop at its entry.
async fn check_voter(handle: &Handle, voter: &MemberStatus) -> Result<(), Obstacle> {
    let silent = || Obstacle::SilentVoter(voter.name.clone());
    let mut peer = handle.peer(voter.node).ok_or_else(silent)?;
    let request = StatusRequest { from: handle.node().0, with_digest: false };
    let Ok(Ok(status)) = timeout(STEP_TIMEOUT, peer.status(request)).await else { return Err(silent()) };
    match status.into_inner().feature_level_max {
        RELEASE_36.. => Ok(()),
        level => Err(Obstacle::OldVoter { name: voter.name.clone(), level }),
    }
}

/// Returns the entry of `ctl cluster upgrade finish`, in the name of the oldest operator. Release 36 accepts it from nobody
/// but an operator, and must apply it alike after a rollback.
///
/// The entry is tried on a copy of the state, because every refusal would be an audit event.
fn accepted_entry(state: &State, now: TimestampMs) -> Result<Entry, Obstacle> {
    let stored = &state.cluster.as_ref().ok_or(Obstacle::NoQuorum)?.settings;
    let settings = ClusterSettings { feature_level: RELEASE_36, ..stored.value.clone() };
    let command = Command::SetSettings { settings, if_revision: Some(stored.revision) };
    // Nodes that propose after the same audit event use the same id, so only the first entry is run.
    let id = u128::from(u64::from_be_bytes(*b"raise-36")) << 64 | u128::from(state.chain.index.0);
    let system = TenantId::system();
    let mut principals: Vec<_> = of_tenant(&state.principals, &system).collect();
    principals.sort_by_key(|principal| principal.created_at);
    for principal in principals {
        let local = socket_entry(&principal.id, command.clone());
        let actor = Actor { via: Via::ClientCertificate, request_id: REQUEST_ID.to_owned(), ..local.actor };
        let entry = Entry { actor, command_id: Some(CommandId(id.to_be_bytes())), observed_at: now, ..local };
        match state.clone().apply(state.last_applied.saturating_add(1), &entry).outcome {
            Ok(_) => return Ok(entry),
            Err(Rejection::Forbidden { .. }) => {}
            Err(rejection) => return Err(Obstacle::Refused(rejection)),
        }
    }
    Err(Obstacle::NoOperator)
}

/// Refuses a change of membership before the level has risen, because members of the old release might misread its entry.
pub fn check_raised(state: &State) -> Result<(), Status> {
    if is_old(state) {
        return Err(Status::unavailable("the cluster waits to raise its feature level"));
    }
    Ok(())
}

/// Whether a restore can purge a tenant of this backup. It runs before the level is raised.
pub fn can_purge_at_restore(backup: &State) -> bool {
    backup.feature_level() >= release_35::SUCCESSION
}
