//! The retry policy for everything that is safe to repeat at an upstream: which errors may pass, the backoff, and when
//! to give up. Whether a call is safe to repeat is decided by its [`crate::json::SendState`].

use only1mcp_domain::backoff::Backoff;
use only1mcp_outbound::Cause;
use tokio::time::{Duration, Instant, sleep};
use tokio_util::sync::CancellationToken;

use crate::config::{Config, ms};
use crate::crypto::random;
use crate::json::code;
use crate::upstream::{Connection, UpstreamError, UpstreamState};

/// Its maximum is the longest time after an outage until the upstream is used again.
pub(crate) const BACKOFF: Backoff = Backoff::new(Duration::from_millis(125), Duration::from_secs(10));
/// The longest delay that an upstream may ask for.
const RETRY_AFTER_MAX: Duration = Duration::from_secs(30);

impl UpstreamError {
    /// Whether the same request may succeed later.
    pub(crate) fn is_transient(&self) -> bool {
        match self {
            Self::Transport(error) => {
                use Cause::{Broken, NoConnection, ProxyFailed, ProxyUnreachable, Refused, Unresolved};
                error.is_timeout()
                    || matches!(
                        error.cause(),
                        Unresolved
                            | Refused
                            | NoConnection(_)
                            | Broken
                            | ProxyUnreachable(_)
                            | ProxyFailed(_)
                    )
            }
            Self::Status { status: 408 | 429 | 520..=530, .. } | Self::TimedOut | Self::BackingOff { .. } => {
                true
            }
            _ => self.is_outage() || self.is_internal(),
        }
    }

    /// Whether a running server has failed. That is often permanent, so a waiting client gets only one retry.
    pub(super) fn is_internal(&self) -> bool {
        matches!(
            self,
            Self::Status { status: 500, .. }
                | Self::Refused { code: code::UPSTREAM, .. }
                | Self::Program { .. }
                | Self::NoToken { .. }
        )
    }

    /// Whether the upstream has said that it does not know what the request is about.
    fn is_final(&self) -> bool {
        match self {
            Self::Refused { code, .. } => {
                [code::INVALID_PARAMS, code::METHOD_NOT_FOUND, code::RESOURCE_NOT_FOUND].contains(code)
            }
            Self::Status { status, .. } => matches!(status, 400 | 404 | 405 | 410),
            Self::SessionLost { .. } | Self::TooLarge { .. } => true,
            other => other.concerns_one_caller(),
        }
    }

    /// Returns it as the error of a poll. Only a JSON-RPC answer says that a task is gone: during a deployment, a proxy
    /// or another version may answer with any status.
    pub(super) fn of_poll(self) -> Self {
        match self {
            Self::Status { .. } | Self::SessionLost { .. } if self.is_final() => Self::Closed,
            other => other,
        }
    }

    /// Returns the delay that the upstream has asked for, or zero.
    pub(crate) fn retry_after(&self) -> Duration {
        match self {
            Self::Status { retry_after: Some(asked), .. } => RETRY_AFTER_MAX.min(*asked),
            Self::BackingOff { retry_ms, .. } => ms(*retry_ms),
            _ => Duration::ZERO,
        }
    }
}

/// The retries of one piece of work.
pub(crate) struct Retry {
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

    /// For a request whose client is waiting. Once an upstream has been down for `retry_ms_max`, requests fail at once.
    pub(crate) fn for_request(state: &UpstreamState, config: &Config) -> Self {
        let patience = if state.is_unsaved { Duration::ZERO } else { ms(config.retry_ms_max) };
        let failed_at = state.failing_since().or_else(|| Some(Instant::now()));
        Self { failed_at, is_persistent: false, ..Self::new(patience) }
    }

    /// For a request about a running call or a subscription, which ends if the gateway gives up.
    pub(crate) fn for_work(config: &Config) -> Self {
        Self::new(ms(config.work_retry_ms_max))
    }

    /// For connections and their streams, which are needed as long as their session.
    pub(crate) fn endless() -> Self {
        Self::new(Duration::MAX)
    }

    /// For a request whose earlier failure is being retried in the background.
    pub(crate) fn never() -> Self {
        Self::new(Duration::ZERO)
    }

    /// Starts again after a success.
    pub(crate) fn reset(&mut self) {
        (self.failed_at, self.retries) = (None, 0);
    }

    /// Starts again if what `began` has outlasted the backoff, so that a regularly cut stream is never given up.
    pub(crate) fn reset_if_lasted(&mut self, began: Instant) {
        if began.elapsed() >= BACKOFF.delay(u32::MAX) {
            self.reset();
        }
    }

    /// Whether the last streams have all ended at once, as those of a server that has nothing to send.
    pub(super) fn is_flapping(&self) -> bool {
        self.retries > 1
    }

    /// Waits for the next step of the backoff, and for at least `least`. False if that would exceed the patience.
    pub(crate) async fn pause(&mut self, least: Duration) -> bool {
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
    pub(crate) async fn wait(&mut self, error: &UpstreamError) -> bool {
        let may_pass = if self.is_persistent {
            !error.is_final()
        } else {
            error.is_transient()
                && !(error.is_internal() && std::mem::replace(&mut self.has_had_internal_error, true))
        };
        may_pass && self.pause(error.retry_after()).await
    }

    /// The same for an answer that is meant for the client, and of which only the error code is known.
    pub(crate) async fn wait_after_answer(&mut self, error_code: Option<i64>) -> bool {
        let Some(code) = error_code else { return false };
        self.wait(&UpstreamError::Refused { code, message: String::new() }).await
    }

    /// The same for a caller that reconnects. A lost session is replaced once, without delay.
    pub(crate) async fn wait_to_reconnect(&mut self, error: &UpstreamError) -> bool {
        match error {
            UpstreamError::SessionLost { .. } => !std::mem::replace(&mut self.has_renegotiated, true),
            _ => self.wait(error).await,
        }
    }

    /// The same for a request that failed on `connection`.
    /// Errors: what to report, if there is no next attempt.
    pub(crate) async fn after(
        &mut self,
        connection: &Connection,
        error: UpstreamError,
    ) -> Result<(), UpstreamError> {
        if self.wait_to_reconnect(&error).await {
            return Ok(());
        }
        Err(Box::pin(connection.explain_second_loss(error)).await)
    }

    /// Repeats `attempt` on one connection, until that is `closed`.
    pub(super) async fn run<T, F: Future<Output = Result<T, UpstreamError>>>(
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
    use only1mcp_domain::model::Transport;

    use super::*;
    use crate::upstream::state::tests::upstream;

    fn state() -> std::sync::Arc<UpstreamState> {
        UpstreamState::new(upstream(Transport::Http { url: "http://a.test/".into() }).into())
    }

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
        let request = || Retry::for_request(&state(), &Config::default());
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
        let unknown = UpstreamError::Refused { code: code::INVALID_PARAMS, message: String::new() };
        assert_eq!(exhaust(work(), &unknown.of_poll()).await.0, 0);
    }

    #[tokio::test(start_paused = true)]
    async fn old_outage_fails_requests_at_once_but_not_running_calls() {
        let (state, config) = (state(), Config::default());
        state.failed(&UpstreamError::Closed);
        sleep(ms(config.retry_ms_max)).await;
        assert_eq!(exhaust(Retry::for_request(&state, &config), &UpstreamError::Closed).await.0, 0);
        assert_eq!(exhaust(Retry::for_work(&config), &status(500, None)).await.1.as_secs(), 60);
    }
}
