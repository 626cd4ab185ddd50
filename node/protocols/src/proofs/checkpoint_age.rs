//! Measures how long audit events wait for a checkpoint.

use std::collections::VecDeque;

use tokio::time::{Duration, Instant};

/// The maximum number of tracked lengths. Beyond it, the last one represents all later ones.
const PLACES_MAX: usize = 64;

/// The lengths of this node's chain, and when each was first seen. Ascending; only those that no checkpoint covers yet.
#[derive(Default, Debug)]
pub struct Uncovered(VecDeque<(u64, Instant)>);

impl Uncovered {
    /// Records that the chain has `events` events, of which a signed checkpoint covers `covered`. Returns for how long
    /// there have been events that it does not cover.
    pub fn update(&mut self, now: Instant, events: u64, covered: u64) -> Duration {
        while self.0.front().is_some_and(|(events, _)| *events <= covered) {
            self.0.pop_front();
        }
        let last = self.0.back().map_or(covered, |(events, _)| *events);
        if events > last {
            let is_full = self.0.len() >= PLACES_MAX;
            match self.0.back_mut().filter(|_| is_full) {
                Some(last) => last.0 = events,
                None => self.0.push_back((events, now)),
            }
        }
        self.0.front().map_or(Duration::ZERO, |(_, since)| now.saturating_duration_since(*since))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn age_is_that_of_the_oldest_uncovered_event() {
        let (begun, mut uncovered) = (Instant::now(), Uncovered::default());
        let mut at = |second, events, covered| {
            uncovered.update(begun + Duration::from_secs(second), events, covered).as_secs()
        };
        assert_eq!(at(0, 5, 5), 0, "all is covered");
        assert_eq!(at(3_600, 6, 5), 0, "an event after a quiet hour is new");
        assert_eq!(at(3_601, 6, 5), 1);
        assert_eq!(at(3_602, 8, 5), 2);
        assert_eq!(at(3_604, 9, 6), 2, "the checkpoint lacks what came at 3602");
        assert_eq!(at(3_605, 9, 9), 0);
        for second in 0..200 {
            assert_eq!(at(4_000 + second, 10 + second, 9), second);
        }
        assert_eq!(uncovered.0.len(), PLACES_MAX);
    }
}
