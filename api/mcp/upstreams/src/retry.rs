//! The retry policy for everything that is safe to repeat at an upstream: the backoff, and when to give up. `error.rs` says
//! which errors may pass. Whether a call is safe to repeat is decided by its `SendState`.

use only1mcp_domain::backoff::Backoff;
use only1mcp_mcp_runtime::{Config, ms, random};
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::error::UpstreamError;

/// Its maximum is the longest time after an outage until the upstream is used again.
pub const BACKOFF: Backoff = Backoff::new(Duration::from_millis(125), Duration::from_secs(10));

/// The retries of one piece of work.
pub struct Retry {
    patience: Duration,
    /// From when the patience counts; `None` for the next failure.
    failed_at: Option<Instant>,
    retries: u32,
    /// Whether every error is retried unless it is final.
    is_persistent: bool,
    has_had_internal_error: bool,
    has_renegotiated: bool,
}

impl Retry {
    fn new(patience: Duration) -> Self {
        Self {
            patience,
            failed_at: None,
            retries: 0,
            is_persistent: true,
            has_had_internal_error: false,
            has_renegotiated: false,
        }
    }

    /// For a request whose client is waiting. The patience counts from the start of an outage.
    pub(crate) fn for_request(patience: Duration, failing_since: Option<Instant>) -> Self {
        let failed_at = failing_since.or_else(|| Some(Instant::now()));
        Self { failed_at, is_persistent: false, ..Self::new(patience) }
    }

    /// For a request about a running call or a subscription, which ends if the gateway gives up.
    pub fn for_work(config: &Config) -> Self {
        Self::new(ms(config.work_retry_ms_max))
    }

    /// For connections and their streams, which are needed as long as their session.
    pub fn endless() -> Self {
        Self::new(Duration::MAX)
    }

    /// For a request whose earlier failure is being retried in the background.
    pub fn never() -> Self {
        Self::new(Duration::ZERO)
    }

    /// Starts again after a success.
    pub(crate) fn reset(&mut self) {
        (self.failed_at, self.retries) = (None, 0);
    }

    /// Starts again if what `began` has outlasted the backoff, so that a regularly cut stream is never given up.
    pub fn reset_if_lasted(&mut self, began: Instant) {
        if began.elapsed() >= BACKOFF.delay(u32::MAX) {
            self.reset();
        }
    }

    /// Whether the last streams have all ended at once, as those of a server that has nothing to send.
    pub(crate) fn is_flapping(&self) -> bool {
        self.retries > 1
    }

    /// Waits for the next step of the backoff, and for at least `least`. False if that would exceed the patience.
    pub async fn pause(&mut self, least: Duration) -> bool {
        let left = self.patience.saturating_sub(self.failed_at.get_or_insert_with(Instant::now).elapsed());
        if left <= least {
            return false;
        }
        let delay = BACKOFF.jittered(self.retries, random().map_or(0, u64::from_le_bytes));
        self.retries = self.retries.saturating_add(1);
        sleep(delay.clamp(least, left)).await;
        true
    }

    /// Waits until the next attempt on the same connection is due. False if there is none.
    pub async fn wait(&mut self, error: &UpstreamError) -> bool {
        let may_pass = if self.is_persistent {
            !error.is_final()
        } else {
            error.is_transient()
                && !(error.is_internal() && std::mem::replace(&mut self.has_had_internal_error, true))
        };
        may_pass && self.pause(error.retry_after()).await
    }

    /// The same for an answer that is meant for the client, and of which only the error code is known.
    pub async fn wait_after_answer(&mut self, error_code: Option<i64>) -> bool {
        let Some(code) = error_code else { return false };
        self.wait(&UpstreamError::Refused { code, message: String::new() }).await
    }

    /// The same for a caller that reconnects. A lost session is replaced once, without delay.
    pub async fn wait_to_reconnect(&mut self, error: &UpstreamError) -> bool {
        match error {
            UpstreamError::SessionLost { .. } => !std::mem::replace(&mut self.has_renegotiated, true),
            _ => self.wait(error).await,
        }
    }

    /// Repeats `attempt` on one connection, until that is `closed`.
    pub(crate) async fn run<T, F: Future<Output = Result<T, UpstreamError>>>(
        mut self,
        closed: &CancellationToken,
        attempt: impl Fn() -> F,
    ) -> Result<T, UpstreamError> {
        loop {
            let began = Instant::now();
            let error = match attempt().await {
                Err(error) => error,
                done => return done,
            };
            if error != UpstreamError::TimedOut {
                self.reset_if_lasted(began);
            }
            if closed.run_until_cancelled(self.wait(&error)).await != Some(true) {
                return Err(error);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_mcp_protocol::json::code;

    use super::*;

    fn status(status: u16, retry_after: Option<u64>) -> UpstreamError {
        UpstreamError::Status { status, retry_after: retry_after.map(Duration::from_secs) }
    }

    /// Returns the number of retries, and the simulated time until the policy gives up.
    async fn exhaust(mut retry: Retry, error: &UpstreamError) -> (u32, Duration) {
        let (began, mut retries) = (Instant::now(), 0);
        while retry.wait_to_reconnect(error).await {
            retries += 1;
        }
        (retries, began.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn request_is_retried_according_to_its_error() {
        let request = || Retry::for_request(ms(Config::default().retry_ms_max), None);
        for error in [UpstreamError::Closed, status(503, None), status(429, None)] {
            let (retries, took) = exhaust(request(), &error).await;
            assert!((6..=7).contains(&retries), "{error}: {retries}");
            assert_eq!(took.as_secs(), 4, "{error}");
        }
        let counts = [
            (status(500, None), 1),
            (UpstreamError::SessionLost { status: 404 }, 1),
            (status(503, Some(3)), 1),
            (status(503, Some(4)), 0),
            (status(403, None), 0),
            (UpstreamError::Refused { code: code::INVALID_PARAMS, message: String::new() }, 0),
        ];
        for (error, expected) in counts {
            assert_eq!(exhaust(request(), &error).await.0, expected, "{error}");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_answer_ends_a_poll() {
        let work = || Retry::for_work(&Config::default());
        for code in [400, 403, 404, 405, 410] {
            assert_eq!(exhaust(work(), &status(code, None).of_poll()).await.1.as_secs(), 60, "{code}");
        }
        assert_eq!(exhaust(work(), &status(500, None)).await.1.as_secs(), 60);
        let unknown = UpstreamError::Refused { code: code::INVALID_PARAMS, message: String::new() };
        assert_eq!(exhaust(work(), &unknown.of_poll()).await.0, 0);
    }
}
