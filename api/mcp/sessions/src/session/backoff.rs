//! The delay after failed handshakes. Each slot has its own, so that what one session met keeps no other away.

use only1mcp_mcp_upstreams::{BACKOFF, UpstreamError};
use tokio::time::{Duration, Instant};

#[derive(Default)]
pub(super) struct HandshakeBackoff {
    /// Since the last success.
    failures: u32,
    /// The time before which no handshake is tried, and the error of the last one.
    retry: Option<(Instant, String)>,
}

impl HandshakeBackoff {
    /// Errors: `BackingOff` until the delay is over.
    pub(super) fn check(&self) -> Result<(), UpstreamError> {
        let now = Instant::now();
        let Some((at, last)) = self.retry.as_ref().filter(|(at, _)| *at > now) else { return Ok(()) };
        let retry_ms = u64::try_from((*at - now).as_millis()).unwrap_or(u64::MAX);
        Err(UpstreamError::BackingOff { retry_ms, last: last.clone() })
    }

    /// Records a handshake. After the first failure the next may follow immediately, or when the upstream asked for it.
    /// After each further one the delay grows.
    pub(super) fn record(&mut self, error: Option<&UpstreamError>) {
        let before = std::mem::take(self).failures;
        let Some(error) = error else { return };
        let own = if before == 0 { Duration::ZERO } else { BACKOFF.delay(before) };
        let at = Instant::now() + own.max(error.retry_after());
        *self = Self { failures: before.saturating_add(1), retry: Some((at, error.to_string())) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn failed_handshakes_delay_the_next_within_bounds() {
        let fail = |backoff: &mut HandshakeBackoff, retry_after: Option<u64>| {
            backoff.record(Some(&UpstreamError::Status {
                status: 503,
                retry_after: retry_after.map(Duration::from_secs),
            }));
            if let Err(UpstreamError::BackingOff { retry_ms, .. }) = backoff.check() { retry_ms } else { 0 }
        };
        let mut backoff = HandshakeBackoff::default();
        let waits = [None; 40].map(|asked| fail(&mut backoff, asked));
        assert_eq!((&waits[..3], waits[39]), (&[0, 250, 500][..], 10_000));
        backoff.record(None);
        assert_eq!(
            [None, Some(20), Some(100_000)].map(|asked| fail(&mut backoff, asked)),
            [0, 20_000, 30_000]
        );
    }
}
