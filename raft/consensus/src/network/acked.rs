//! Records which log entries each peer has acknowledged to this leader. openraft terminates the leader's process if a
//! peer lacks entries it acknowledged. But the peer is the damaged one, so the leader must keep running.

use std::collections::BTreeMap;

use parking_lot::Mutex;

use crate::types::RaftVote;

/// The acknowledgements of one peer in the leadership that `vote` names.
struct Acked {
    vote: RaftVote,
    index: Option<u64>,
    /// Whether it was logged that the peer lacks entries it acknowledged.
    reported: bool,
}

#[derive(Default)]
pub struct AckedLogs {
    peers: Mutex<BTreeMap<u64, Acked>>,
}

impl AckedLogs {
    fn with<T>(&self, peer: u64, vote: &RaftVote, run: impl FnOnce(&mut Acked) -> T) -> T {
        let mut peers = self.peers.lock();
        let fresh = || Acked { vote: *vote, index: None, reported: false };
        let acked = peers.entry(peer).or_insert_with(fresh);
        if acked.vote != *vote {
            // A new leader begins by asking what the peer has.
            *acked = fresh();
        }
        run(acked)
    }

    pub fn record(&self, peer: u64, vote: &RaftVote, index: Option<u64>) {
        self.with(peer, vote, |acked| acked.index = acked.index.max(index));
    }

    pub fn has_acked(&self, peer: u64, vote: &RaftVote, index: u64) -> bool {
        self.with(peer, vote, |acked| acked.index >= Some(index))
    }

    /// Discards what the peer acknowledged, so that it is asked again.
    pub fn forget(&self, peer: u64) {
        self.peers.lock().remove(&peer);
    }

    /// Returns true the first time it is called in a leadership, so that the loss is logged once.
    pub fn report_once(&self, peer: u64, vote: &RaftVote) -> bool {
        self.with(peer, vote, |acked| !std::mem::replace(&mut acked.reported, true))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keeps_the_highest_index_of_each_leadership() {
        let acked = AckedLogs::default();
        let (first, second) = (RaftVote::new_committed(1, 1), RaftVote::new_committed(2, 1));
        assert!(!acked.has_acked(7, &first, 0), "nothing was acknowledged yet");
        acked.record(7, &first, Some(5));
        acked.record(7, &first, Some(3));
        acked.record(7, &first, None);
        assert!(acked.has_acked(7, &first, 5) && !acked.has_acked(7, &first, 6));
        assert!(!acked.has_acked(8, &first, 5), "another peer");
        assert!(acked.report_once(7, &first) && !acked.report_once(7, &first));
        assert!(!acked.has_acked(7, &second, 5), "another leadership");
        assert!(acked.report_once(7, &second));
        acked.record(7, &second, Some(6));
        acked.forget(7);
        assert!(!acked.has_acked(7, &second, 1));
    }
}
