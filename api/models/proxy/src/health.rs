//! Records how an attempt went in its model's circuit breaker, and limits the wait for the first byte.

use std::future::pending;
use std::sync::atomic::Ordering;

use http::{HeaderMap, StatusCode};
use only1mcp_model_wire::{Endpoint, ModelRequest, blames_account};
use only1mcp_outbound::retry_after;
use only1mcp_services::ModelFailure;
use tokio::time::{Duration, sleep};

use crate::attempt::Attempt;
use crate::watch::Interruption;

/// A longer `Retry-After` is checked by a call after this time.
const PAUSE_MS_MAX: u64 = 600_000;
/// Long enough for a provider to read a large prompt without its cache.
const FIRST_BYTE_MS_DEFAULT: u64 = 60_000;
/// A client that leaves sooner has changed its mind.
const ABANDONED_AFTER: Duration = Duration::from_secs(5);
/// What is added for each token that a provider may generate before its first byte.
const TOKEN_MS: u64 = 50;
/// With the default, the limit stays within the ten minutes for which the vendors' SDKs wait.
const GENERATION_MS_MAX: u64 = 480_000;

pub(crate) fn requested_pause(headers: &HeaderMap, now_ms: u64) -> Option<Duration> {
    let exact = headers.get("retry-after-ms").and_then(|ms| ms.to_str().ok()?.parse::<u64>().ok());
    exact
        .map(|ms| Duration::from_millis(ms.min(PAUSE_MS_MAX)))
        .or_else(|| retry_after(headers, now_ms, PAUSE_MS_MAX))
}

/// Whether the provider may generate output before its first byte. A chat stream begins only after hidden reasoning.
pub(crate) fn generates_silently(request: &ModelRequest) -> bool {
    let reasons = request.endpoint == Endpoint::Chat && request.uses_field("reasoning_effort");
    request.endpoint.generates() && (!request.stream || reasons)
}

impl Attempt<'_> {
    pub(crate) fn record_answer(&self) {
        if !self.exchange.endpoint.counts() {
            self.circuit.answered(self.started);
        }
    }

    /// Token counting has quotas of its own and is missing for some models, so it says nothing about their health.
    fn record(&self, kind: ModelFailure, cause: String, retry_after: Option<Duration>) {
        if !self.exchange.endpoint.counts() {
            self.circuit.failed(kind, cause, self.started, retry_after);
        }
    }

    /// `meant` is the status that an error under a successful `status` stands for.
    pub(crate) fn record_error_status(
        &self,
        status: StatusCode,
        meant: StatusCode,
        headers: &HeaderMap,
        body: &[u8],
    ) {
        let kind = match meant.as_u16() {
            429 => ModelFailure::RateLimited,
            404 if self.conversation.previous.is_some() => return,
            402..=404 | 408 | 424 | 500.. => ModelFailure::Error,
            400 if blames_account(body) => ModelFailure::Error,
            _ => return,
        };
        let pause = requested_pause(headers, self.exchange.service.gateway.cluster().now_ms());
        let late = if status.is_success() { " with an error" } else { "" };
        self.record(kind, format!("answered HTTP {}{late}", status.as_u16()), pause);
    }

    pub(crate) fn record_interruption(&self, why: &Interruption) {
        // A silence is recorded when it is noticed, and lasts until the first byte.
        if let Some(cause) = why.provider_fault.clone().filter(|_| !self.is_silent.load(Ordering::Relaxed)) {
            self.record(ModelFailure::Error, cause, None);
        }
    }

    /// Clients with a short timeout would otherwise keep going to a target that hangs.
    pub(crate) fn record_lost_client(&self) {
        let is_waiting = self.is_sent.load(Ordering::Relaxed) && !self.has_begun.load(Ordering::Relaxed);
        if is_waiting && !self.is_silent.load(Ordering::Relaxed) && self.started.elapsed() >= ABANDONED_AFTER
        {
            self.record(ModelFailure::Abandoned, "did not answer before its client gave up".to_owned(), None);
        }
    }

    fn configured_first_byte_ms(&self) -> u64 {
        self.provider.model_provider().map_or(0, |provider| provider.first_byte_timeout_ms)
    }

    /// By default a silent attempt ends only if it has a fallback, so that a slow request runs as without the gateway.
    pub(crate) fn ends_if_silent(&self) -> bool {
        self.has_fallback || self.configured_first_byte_ms() > 0
    }

    /// Records the lack of a first byte, and resolves if the attempt is to end for it.
    pub(crate) async fn without_first_byte(&self) -> Interruption {
        let configured_ms = self.configured_first_byte_ms();
        let generation_ms = if self.generates_silently {
            self.output_max.saturating_mul(TOKEN_MS).min(GENERATION_MS_MAX)
        } else {
            0
        };
        let ms = if configured_ms > 0 { configured_ms } else { FIRST_BYTE_MS_DEFAULT } + generation_ms;
        sleep(Duration::from_millis(ms)).await;
        let why = self.timed_out("first_byte_timeout", ms);
        self.is_silent.store(true, Ordering::Relaxed);
        self.record(ModelFailure::Silence, why.provider_fault.clone().unwrap_or_default(), None);
        if self.ends_if_silent() { why } else { pending().await }
    }
}
