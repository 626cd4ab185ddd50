//! Observes a node's status at short intervals, for the invariants of Raft and for the trace.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use only1mcp_consensus::{Handle, Status};
use tokio::time::Instant;

use super::SimHost;
use crate::invariants::{election, horizon};
use crate::oracle::Life;
use crate::shared::locked;

const EVERY: Duration = Duration::from_millis(10);
const LEASE_READ_EVERY: Duration = Duration::from_millis(2);
/// Digests are computed less often, because each one reads the whole state.
const DIGEST_EVERY: u32 = 25;
const TRACE_EVERY_ENTRIES: u64 = 100;

pub async fn observe(host: Arc<SimHost>, life: Life, handle: Handle) {
    let shared = host.shared.clone();
    let mut last_traced: Option<Status> = None;
    let mut rounds: u32 = 0;
    // The last state with a digest, so that each state is digested once.
    let mut digested: u64 = 0;
    while locked(&shared.oracle).overwritten_node != Some(host.node.0) {
        if host.accepts_log_loss.swap(false, Ordering::Relaxed)
            && matches!(handle.accept_log_loss().await, Ok(true))
        {
            shared.trace.line(&host.name, "an operator accepts the loss of entries");
            locked(&shared.oracle).count_coincidence("log loss accepted");
        }
        shared.check("horizon", horizon::check(handle.state().horizon(), host.clock.correct_ms()));
        let status = handle.status();
        let (grown, elected, members) = {
            let mut watch = locked(&shared.watch);
            watch.committed.seen(status.committed, shared.time.ms());
            let members = watch.members.seen(&status);
            // Raft reports a term before it is stored, which takes long on a stalled disk (seed 134).
            let stored_term = watch.votes.latest(host.node).map_or(0, |vote| vote.term);
            let stored = Status { term: status.term.min(stored_term), ..status.clone() };
            (watch.monotonic.seen(life, &stored), election::check(&watch.votes, &status), members)
        };
        shared.check("members", members);
        shared.check("monotonic", grown);
        shared.check("election safety", elected);
        if rounds.is_multiple_of(DIGEST_EVERY) && digested != status.applied {
            digested = status.applied;
            let digest = handle.state_digest();
            let same = locked(&shared.watch).digests.seen(host.node, digest);
            shared.check("state machine safety", same);
        }
        let has_news = last_traced.as_ref().is_none_or(|last_traced| {
            (last_traced.role, last_traced.term, last_traced.leader, &last_traced.fatal)
                != (status.role, status.term, status.leader, &status.fatal)
                || status.applied >= last_traced.applied.saturating_add(TRACE_EVERY_ENTRIES)
        });
        if has_news {
            shared.trace.line(&host.name, describe(&status));
            last_traced = Some(status);
        }
        rounds = rounds.wrapping_add(1);
        tokio::time::sleep(EVERY).await;
    }
}

pub fn describe(status: &Status) -> String {
    let leader = status.leader.map_or("-".to_owned(), |leader| leader.to_string());
    let fatal = status.fatal.as_ref().map(|why| format!(", stopped: {why}")).unwrap_or_default();
    format!(
        "{} term {} leader {leader} log {} committed {} applied {} audit {}{fatal}",
        status.role.name(),
        status.term,
        status.last_log,
        status.committed,
        status.applied,
        status.audit_index.0
    )
}

/// Reads from the lease while this node is asked to. If a read needs a quorum after all, it does not return in time,
/// because the node is cut off.
pub async fn read_lease(host: Arc<SimHost>, handle: Handle) {
    loop {
        let asked = locked(&host.shared.oracle).lease_reader == Some(host.node.0);
        if asked {
            let sent = host.shared.time.ms();
            if handle.read_lease(Instant::now() + EVERY).await.is_ok() {
                locked(&host.shared.oracle).lease_read_sent_ms = Some(sent);
            }
        }
        tokio::time::sleep(if asked { LEASE_READ_EVERY } else { EVERY }).await;
    }
}
