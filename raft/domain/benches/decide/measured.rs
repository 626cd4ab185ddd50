//! Times single decisions, and keeps their verdicts.

use std::hint::black_box;
use std::time::{Duration, Instant};

/// Other work on the machine disturbs some of them.
pub const ROUNDS: usize = 9;

pub struct Measured {
    sorted: Vec<Duration>,
    /// In the order of the questions.
    pub verdicts: Vec<bool>,
}

impl Measured {
    /// Asks the questions in turn, until they end or `time` is over. Making a question is not measured.
    pub fn within<Q>(time: Duration, questions: impl Iterator<Item = Q>, ask: impl Fn(&Q) -> bool) -> Self {
        let (mut sorted, mut verdicts) = (Vec::new(), Vec::new());
        let mut spent = Duration::ZERO;
        for question in questions {
            let start = Instant::now();
            let verdict = black_box(ask(black_box(&question)));
            let took = start.elapsed();
            sorted.push(took);
            verdicts.push(verdict);
            spent += took;
            if spent > time {
                break;
            }
        }
        sorted.sort();
        Self { sorted, verdicts }
    }

    /// Asks all questions [`ROUNDS`] times, and returns the round with the lowest median.
    pub fn quietest<I: Iterator>(questions: impl Fn() -> I, ask: impl Fn(&I::Item) -> bool) -> Self {
        let round = |_| Self::within(Duration::MAX, questions(), &ask);
        (0..ROUNDS).map(round).min_by_key(|round| round.nanos(50)).unwrap()
    }

    pub fn nanos(&self, percentile: usize) -> u128 {
        self.sorted[(self.sorted.len() - 1) * percentile / 100].as_nanos()
    }

    pub fn head() -> String {
        format!("{:>10} {:>10} {:>9} {:>8}", "p50 ns", "p99 ns", "decisions", "allowed")
    }

    pub fn row(&self) -> String {
        let count = self.verdicts.len();
        let share = 100 * self.verdicts.iter().filter(|allows| **allows).count() / count;
        format!("{:>10} {:>10} {count:>9} {share:>7}%", self.nanos(50), self.nanos(99))
    }
}
