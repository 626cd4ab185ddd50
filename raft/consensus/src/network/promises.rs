//! Records how long each peer promised not to vote for another leader, according to its latest acknowledgement. While
//! the cluster's timing is being changed, voters run with different times. A lease may only last as long as the
//! shortest promise behind it.

use std::collections::BTreeMap;

use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

#[derive(Default)]
pub struct Promises {
    peers: Mutex<BTreeMap<u64, u64>>,
    /// When a peer last answered that its calls to this node fail, unless it has answered otherwise since.
    unable_to_call: Mutex<BTreeMap<u64, Instant>>,
}

impl Promises {
    /// Records a peer's promise. Must be called before Raft counts the acknowledgement.
    pub fn record(&self, peer: u64, promise_ms: u64) {
        self.peers.lock().insert(peer, promise_ms);
    }

    pub fn record_calls(&self, peer: u64, do_fail: bool) {
        let mut unable = self.unable_to_call.lock();
        if do_fail {
            unable.insert(peer, Instant::now())
        } else {
            unable.remove(&peer)
        };
    }

    /// Returns the peers that have said so within this time.
    pub fn unable_to_call(&self, within: Duration) -> Vec<u64> {
        self.unable_to_call
            .lock()
            .iter()
            .filter(|(_, at)| at.elapsed() < within)
            .map(|(peer, _)| *peer)
            .collect()
    }

    /// Returns the shortest promise among `voters` and `own_ms`. A voter that never acknowledged anything promised
    /// nothing, and no lease rests on it.
    pub fn shortest_ms(&self, own_ms: u64, voters: impl Iterator<Item = u64>) -> u64 {
        let peers = self.peers.lock();
        voters.filter_map(|voter| peers.get(&voter).copied()).fold(own_ms, u64::min)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shortest_promise_of_a_voter_counts() {
        let promises = Promises::default();
        assert_eq!(promises.shortest_ms(1_000, [1, 2, 3].into_iter()), 1_000);
        promises.record(2, 400);
        promises.record(3, 3_000);
        promises.record(9, 10);
        assert_eq!(promises.shortest_ms(1_000, [1, 2, 3].into_iter()), 400);
        promises.record(2, 3_000);
        assert_eq!(promises.shortest_ms(3_000, [1, 2, 3].into_iter()), 3_000);
        promises.record(2, 0);
        assert_eq!(promises.shortest_ms(3_000, [1, 2, 3].into_iter()), 0, "a voter that promises nothing");
    }
}
