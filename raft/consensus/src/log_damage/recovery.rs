//! Opens the vote gate. A rolled-back node first regains its vote, and is then like a truncated one, which learns how far
//! its log must reach and waits until it does.

use std::time::Duration;

use only1mcp_cluster::idle;
use only1mcp_storage::{LogDamage, LogPosition, StorageError};
use openraft::raft::VoteRequest;
use tokio::time::{Instant, sleep, sleep_until};

use super::overwritten;
use super::survey::Survey;
use crate::convert;
use crate::handle::{Handle, WeakHandle};
use crate::types::{RaftMembership, RaftVote, TypeConfig};
use crate::vote_gate::VoteGate;

/// Runs until the node stops.
pub async fn run(weak: WeakHandle) {
    let Some(gate) = weak.upgrade().map(|handle| handle.gate()) else { return };
    tokio::select! {
        biased;
        _ = switch_elections(&weak, &gate) => {}
        _ = Box::pin(recover(&weak, &gate)) => {}
    }
}

async fn switch_elections(weak: &WeakHandle, gate: &VoteGate) -> Option<()> {
    let mut changes = gate.recovery.subscribe();
    sleep_until(gate.opens_at).await;
    loop {
        weak.upgrade()?.raft().runtime_config().elect(gate.is_open(Instant::now()));
        changes.changed().await.ok()?;
    }
}

async fn recover(weak: &WeakHandle, gate: &VoteGate) -> Option<()> {
    let pause = Duration::from_millis(weak.upgrade()?.timing().heartbeat_ms);
    let (mut changes, mut membership) = (gate.recovery.subscribe(), RaftMembership::default());
    if gate.damage().is_none() && weak.upgrade()?.journal_end().is_some() {
        // The answers may reveal a rollback, while the lease wait still keeps this node out of elections.
        Survey::take(&weak.upgrade()?, &membership).await?;
    }
    loop {
        idle(changes.wait_for(|recovery| recovery.damage.is_some())).await.ok()?;
        let handle = weak.upgrade()?;
        if let Some(why) = overwritten::report(&handle).await {
            handle.fail(why);
            return None;
        }
        // Under load the log never reaches the newest floor, and any earlier one is sufficient.
        if !finish(&handle, gate).await.ok()? {
            membership = learn(&handle, gate, &membership).await?;
            finish(&handle, gate).await.ok()?;
        }
        drop(handle);
        sleep(pause).await;
    }
}

/// Takes one survey and records what follows from it. Returns the membership that it found.
// INVARIANT: P6
async fn learn(handle: &Handle, gate: &VoteGate, membership: &RaftMembership) -> Option<RaftMembership> {
    let elections_ended = Instant::now() >= gate.opens_at;
    let survey = Survey::take(handle, membership).await?;
    let regained =
        survey.highest_vote(elections_ended).filter(|_| gate.damage() == Some(LogDamage::RolledBack));
    if let Some(vote) = regained {
        raise_vote(handle, vote).await?;
    }
    gate.recovery.send_modify(|recovery| {
        if regained.is_some() && recovery.damage == Some(LogDamage::RolledBack) {
            (recovery.damage, recovery.is_rollback_known) = (Some(LogDamage::Truncated), true);
        }
        if recovery.damage == Some(LogDamage::Truncated) {
            // A floor can fall: its entry may have been uncommitted, and be gone.
            recovery.floor = survey.floor().or(recovery.floor);
        }
        recovery.unanswered = survey.unanswered();
    });
    if regained.is_some() {
        handle.store_damage().await.ok()?;
    }
    Some(survey.membership)
}

/// Has Raft store `vote`, unless its own is higher. The response goes to nobody, so this elects nobody.
async fn raise_vote(handle: &Handle, vote: RaftVote) -> Option<()> {
    let request = VoteRequest::<TypeConfig> {
        vote: RaftVote { committed: false, ..vote },
        // Neither the log nor a lease may prevent it.
        last_log_id: Some(convert::log_id(LogPosition { term: u64::MAX, node: 0, index: 0 })),
        leadership_transfer: true,
    };
    handle.raft().vote(request).await.ok().map(drop)
}

/// Clears the damage if the log has reached its floor. Returns whether it did.
async fn finish(handle: &Handle, gate: &VoteGate) -> Result<bool, StorageError> {
    let log = gate.log_state()?;
    let last = log.last.max(log.purged).map(convert::log_id);
    let is_whole = gate
        .recovery
        .send_if_modified(|recovery| recovery.is_covered_by(last) && recovery.damage.take().is_some());
    if is_whole {
        handle.store_damage().await?;
        tracing::info!("the Raft log has caught up: this node votes again");
    }
    Ok(is_whole)
}

impl Handle {
    /// Lets this node vote although it may have lost entries, at the risk of losing committed ones. Returns false if it
    /// was not withholding its vote for that reason.
    pub async fn accept_log_loss(&self) -> Result<bool, StorageError> {
        let is_lifted = self.gate().recovery.send_if_modified(|recovery| {
            let waits = matches!(recovery.damage, Some(LogDamage::Truncated | LogDamage::RolledBack));
            if waits {
                (recovery.damage, recovery.is_rollback_known) = (None, true);
            }
            waits
        });
        if is_lifted {
            self.raise_log_alarm(
                "LOG_LOSS_ACCEPTED",
                "an operator let this node vote although it may have lost acknowledged entries",
            );
            self.store_damage().await?;
        }
        Ok(is_lifted)
    }

    /// Makes the gate's damage durable. An error also stops the node.
    pub(super) async fn store_damage(&self) -> Result<(), StorageError> {
        let gate = self.gate();
        let stored = self.background().run(move || gate.store()).await;
        stored.inspect_err(|error| self.fail(format!("recording damage to the Raft log: {error}")))
    }
}
