//! Keeps a voter out of elections while it has forgotten something that it promised.
//!
//! After any restart that is its lease promise to the leader. It neither grants votes nor campaigns until any such
//! promise has expired. Both are needed: by voting for another node, or for itself, it could form a majority with a node
//! that promised nothing, while the old leader still serves lease reads.
//!
//! After damage to its log it is the entries that it acknowledged. That does not expire: `log_damage/` ends it.

use std::sync::{Arc, Weak};
use std::time::Duration;

use only1mcp_storage::{LogDamage, LogState, RaftLog, StorageError};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio::time::Instant;

use crate::types::LogId;

/// Whether this node may take part in elections.
pub struct VoteGate {
    /// When the promises of earlier processes have expired.
    pub opens_at: Instant,
    pub recovery: watch::Sender<Recovery>,
    /// Weak, so that a stopped node does not keep its files locked.
    log: Weak<dyn RaftLog>,
    storing: Mutex<()>,
}

/// How far the node has recovered from damage to its log.
#[derive(Clone, Debug, Default)]
pub struct Recovery {
    pub damage: Option<LogDamage>,
    /// A log that reaches this entry has every committed entry that this node may have lost.
    pub floor: Option<LogId>,
    /// The names of the voters that did not answer the latest survey.
    pub unanswered: Vec<String>,
    /// Whether this process has dealt with a rollback, so that more evidence of it changes nothing.
    pub is_rollback_known: bool,
}

impl VoteGate {
    // INVARIANT: P8, lease reads
    pub fn at_start(
        log: &Arc<dyn RaftLog>,
        election_ms_max: u64,
        now: Instant,
    ) -> Result<Self, StorageError> {
        let damage = log.damage();
        let has_promised = log.state()?.vote.is_some() || damage.is_some();
        #[cfg(feature = "mutants")]
        let (has_promised, damage) = crate::mutants::vote_gate(has_promised, damage, &**log);
        // 1.1 x the lease, so that clocks may differ in rate by a tenth.
        let lease = Duration::from_millis(election_ms_max.saturating_mul(11).div_ceil(10));
        Ok(Self {
            opens_at: if has_promised { now + lease } else { now },
            recovery: watch::Sender::new(Recovery { damage, ..Recovery::default() }),
            log: Arc::downgrade(log),
            storing: Mutex::default(),
        })
    }

    /// Whether this node may campaign, and vote as Raft sees fit.
    pub fn is_open(&self, now: Instant) -> bool {
        self.admits(None, now)
    }

    /// Whether this node may vote for a candidate whose log ends with `last`.
    // INVARIANT: P6
    pub fn admits(&self, last: Option<LogId>, now: Instant) -> bool {
        let recovery = self.recovery.borrow();
        let is_safe = recovery.damage.is_none() || recovery.is_covered_by(last);
        #[cfg(feature = "mutants")]
        let is_safe = is_safe || crate::mutants::cut_log_votes();
        is_safe && now >= self.opens_at
    }

    pub fn damage(&self) -> Option<LogDamage> {
        self.recovery.borrow().damage
    }

    /// Whether this node knows that it may lack entries that it acknowledged.
    pub fn knows_of_loss(&self) -> bool {
        let recovery = self.recovery.borrow();
        recovery.damage.is_some() || recovery.is_rollback_known
    }

    pub fn log_state(&self) -> Result<LogState, StorageError> {
        self.log.upgrade().ok_or(StorageError::Closed)?.state()
    }

    /// Makes the current damage durable. Blocks on the disk.
    pub fn store(&self) -> Result<(), StorageError> {
        let _storing = self.storing.lock();
        self.log.upgrade().ok_or(StorageError::Closed)?.set_damage(self.damage())
    }
}

impl Recovery {
    /// Whether a log that ends with `last` is known to have everything that this node lost.
    pub fn is_covered_by(&self, last: Option<LogId>) -> bool {
        self.damage == Some(LogDamage::Truncated) && self.floor.is_some() && last >= self.floor
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_storage::{LogPosition, MemDisk, MemOptions, SavedVote};

    use super::*;

    fn gate(has_voted: bool, damage: Option<LogDamage>, now: Instant) -> VoteGate {
        let log: Arc<dyn RaftLog> = Arc::new(MemDisk::new(MemOptions::default()).log());
        if has_voted {
            log.save_vote(SavedVote { term: 1, node: 1, committed: true }).unwrap();
        }
        log.set_damage(damage).unwrap();
        VoteGate::at_start(&log, 1_000, now).unwrap()
    }

    #[test]
    fn a_node_that_never_voted_may_vote_at_once() {
        let now = Instant::now();
        assert!(gate(false, None, now).is_open(now));
    }

    #[test]
    fn a_restarted_voter_waits_longer_than_any_lease() {
        let now = Instant::now();
        let gate = gate(true, None, now);
        assert!(!gate.is_open(now + Duration::from_millis(1_099)));
        assert!(gate.is_open(now + Duration::from_millis(1_100)));
    }

    #[test]
    fn a_truncated_voter_admits_only_candidates_that_reach_its_floor_however_long_it_waits() {
        let at = |index| Some(crate::convert::log_id(LogPosition { term: 1, node: 1, index }));
        let now = Instant::now();
        let next_year = now + Duration::from_secs(365 * 86_400);
        let gate = gate(true, Some(LogDamage::Truncated), now);
        assert!(!gate.admits(at(99), next_year));
        gate.recovery.send_modify(|recovery| recovery.floor = at(5));
        assert!(gate.admits(at(5), next_year));
        assert!(!gate.admits(at(4), next_year) && !gate.is_open(next_year));
        assert!(!gate.admits(at(5), now), "the lease wait still applies");
    }
}
