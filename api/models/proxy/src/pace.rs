//! Estimates the output of an answer that the gateway ends before its usage. A model that reasons or writes a tool call
//! can be silent, so silence counts as generating. Otherwise aborting just before the end would make that free.

use only1mcp_domain::limits::OUTPUT_TOKENS_PER_SECOND_MAX;
use tokio::time::{Duration, Instant};

/// The speed of a model, unless its answer shows that it is faster.
const TOKENS_PER_SECOND_MIN: u64 = 100;
/// A shorter pause is part of a flowing answer.
const PAUSE_MIN: Duration = Duration::from_secs(1);
/// A shorter flow can be one burst, which says nothing about the speed.
const FLOW_MIN: Duration = Duration::from_millis(200);

/// When the text of an answer has arrived.
pub(crate) struct Pace {
    last_text_at: Instant,
    tokens: u64,
    block: u64,
    silent: Duration,
    flowing: Duration,
    flowing_tokens: u64,
}

impl Pace {
    pub(crate) fn since(started: Instant) -> Self {
        Self {
            last_text_at: started,
            tokens: 0,
            block: 0,
            silent: Duration::ZERO,
            flowing: Duration::ZERO,
            flowing_tokens: 0,
        }
    }

    /// `tokens`: the text so far. A pause within one `block` hides nothing.
    pub(crate) fn observe(&mut self, tokens: u64, block: u64) {
        if tokens <= self.tokens {
            return;
        }
        let now = Instant::now();
        let pause = now.saturating_duration_since(self.last_text_at);
        if pause > PAUSE_MIN && (self.tokens == 0 || block != self.block) {
            self.silent += pause;
        } else if self.tokens > 0 {
            self.flowing += pause;
            self.flowing_tokens += tokens - self.tokens;
        }
        (self.last_text_at, self.tokens, self.block) = (now, tokens, block);
    }

    /// Returns the text so far, and what the model may have generated in its pauses.
    pub(crate) fn generated(&self) -> u64 {
        let pause = Some(self.last_text_at.elapsed()).filter(|pause| *pause > PAUSE_MIN).unwrap_or_default();
        let seen = if self.flowing < FLOW_MIN {
            0
        } else {
            self.flowing_tokens.saturating_mul(1_000) / millis(self.flowing)
        };
        let speed = seen.clamp(TOKENS_PER_SECOND_MIN, OUTPUT_TOKENS_PER_SECOND_MAX);
        self.tokens.saturating_add(millis(self.silent + pause).saturating_mul(speed) / 1_000)
    }

    /// Returns what a model may have generated of an answer that is not streamed.
    pub(crate) fn unseen(elapsed: Duration) -> u64 {
        millis(elapsed).saturating_mul(TOKENS_PER_SECOND_MIN).div_ceil(1_000)
    }
}

fn millis(duration: Duration) -> u64 {
    u64::try_from(duration.as_millis()).unwrap_or(u64::MAX)
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    /// `steps`: for each block, how often a pause of some milliseconds is followed by some tokens.
    async fn generated(steps: &[(u32, u64, u64)]) -> u64 {
        let (mut pace, mut tokens) = (Pace::since(Instant::now()), 0);
        for ((times, ms, more), block) in steps.iter().zip(0..) {
            for _ in 0..*times {
                advance(Duration::from_millis(*ms)).await;
                tokens += more;
                pace.observe(tokens, block);
            }
        }
        pace.generated()
    }

    #[tokio::test(start_paused = true)]
    async fn only_pauses_add_to_the_text_at_the_speed_of_the_answer() {
        assert_eq!(generated(&[(1, 1_000, 1), (600, 50, 1)]).await, 601, "a flowing answer");
        assert_eq!(generated(&[(1, 10, 1), (6, 1_500, 60)]).await, 511, "text in bursts");
        assert_eq!(generated(&[(1, 1_010, 0)]).await, 101, "silent from the start");
        assert_eq!(generated(&[(1, 10_000, 1), (20, 50, 1)]).await, 1_021, "slow text after reasoning");
        assert_eq!(generated(&[(1, 10_000, 1), (20, 10, 4)]).await, 4_081, "fast text after reasoning");
        assert_eq!(generated(&[(1, 10_000, 1), (19, 10, 4)]).await, 1_077, "a burst");
        assert_eq!(generated(&[(1, 2_000, 1), (20, 10, 50)]).await, 3_001, "faster than any model");
    }
}
