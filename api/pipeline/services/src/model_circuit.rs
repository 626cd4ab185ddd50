//! The health of one model of a provider on this node. Providers have no free health check, so it follows their calls.
//! An open circuit refuses nothing: it makes the model the last choice of its pools.

use std::sync::Arc;

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::time::{Duration, Instant};

use crate::Circuit;

/// The pause after a rate limit without `Retry-After`.
const RATE_LIMIT_PAUSE: Duration = Duration::from_secs(5);
/// The time between trials of a model that returns errors.
const ERROR_PAUSE: Duration = Duration::from_secs(10);
/// The same for one that does not answer, whose trial costs its caller a long wait.
const SILENCE_PAUSE: Duration = Duration::from_secs(60);
/// An older failure says nothing about the present.
const FAILURE_LIFETIME: Duration = Duration::from_secs(600);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ModelFailure {
    RateLimited,
    Error,
    /// It sent no first byte in time.
    Silence,
    /// Its client stopped waiting for the first byte.
    Abandoned,
}

/// From the least to the most alarming.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum ModelStatus {
    Unused,
    Healthy,
    RateLimited,
    Failing,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ModelHealth {
    /// Its declared name.
    pub model: String,
    pub status: ModelStatus,
    /// The cause of the last failure, unless the model has answered since.
    pub error: String,
    /// In a row.
    pub failures: u32,
    pub is_circuit_open: bool,
    pub avoided_for_ms: u64,
    pub calls_in_flight: usize,
}

/// Each call in flight holds a reference.
#[derive(Default)]
pub struct ModelCircuit {
    circuit: Circuit,
    last: Mutex<Last>,
    /// A premium tier at which the provider has served a request that named none.
    pub default_tier: std::sync::OnceLock<String>,
}

#[derive(Default)]
struct Last {
    answered_at: Option<Instant>,
    failure: Option<Failure>,
}

struct Failure {
    kind: ModelFailure,
    cause: String,
    at: Instant,
    is_open: bool,
    /// The provider has asked for the pause.
    is_requested: bool,
}

impl ModelFailure {
    fn pause(self) -> Duration {
        match self {
            Self::RateLimited => RATE_LIMIT_PAUSE,
            Self::Error => ERROR_PAUSE,
            Self::Silence | Self::Abandoned => SILENCE_PAUSE,
        }
    }
}

impl ModelCircuit {
    /// Records the first content of a call.
    pub fn answered(&self, sent_at: Instant) {
        let mut last = self.last.lock();
        last.answered_at = Some(Instant::now());
        // A call that was accepted before a rate limit does not show that the limit has ended.
        if last.failure.take_if(|failure| !failure.is_requested || failure.at < sent_at).is_some() {
            self.circuit.reset();
        }
    }

    /// A caller can make its own requests fail or take long. So it takes several errors in a row to open the circuit, or a
    /// silence during which no other call was answered.
    pub fn failed(
        &self,
        mut kind: ModelFailure,
        cause: String,
        sent_at: Instant,
        retry_after: Option<Duration>,
    ) {
        let mut last = self.last.lock();
        match kind {
            ModelFailure::Abandoned if last.answered_at > Some(sent_at) => return,
            ModelFailure::Silence if last.answered_at > Some(sent_at) => kind = ModelFailure::Error,
            _ => {}
        }
        let is_rate_limit = kind == ModelFailure::RateLimited;
        if is_rate_limit != last.failure.as_ref().is_some_and(|last| last.kind == ModelFailure::RateLimited) {
            let left = self.circuit.pause_left();
            self.circuit.reset();
            if !is_rate_limit {
                self.circuit.pause(left);
            }
        }
        let was_open = last.failure.as_ref().is_some_and(|last| last.is_open);
        let is_open =
            (self.circuit.count_failure() || was_open || kind == ModelFailure::Silence) && !is_rate_limit;
        let is_requested = is_rate_limit || retry_after.is_some();
        if is_open || is_requested {
            self.circuit.pause(retry_after.unwrap_or(kind.pause()));
        }
        let was_requested = last.failure.as_ref().is_some_and(|last| last.is_requested);
        let is_requested = is_requested || (was_requested && !self.pause_left().is_zero());
        last.failure = Some(Failure { kind, cause, at: Instant::now(), is_open, is_requested });
    }

    /// Returns whether a call should go here now. If the circuit is open, that call is its trial.
    pub fn admits_call(&self) -> bool {
        match &self.last.lock().failure {
            Some(failure) if failure.is_open => self.circuit.take_trial(failure.kind.pause()),
            Some(_) => self.circuit.pause_left().is_zero(),
            None => true,
        }
    }

    pub fn pause_left(&self) -> Duration {
        self.circuit.pause_left()
    }

    /// Whether it is avoided because it does not answer.
    pub fn is_silent(&self) -> bool {
        let kind = self.last.lock().failure.as_ref().map(|failure| failure.kind);
        matches!(kind, Some(ModelFailure::Silence | ModelFailure::Abandoned)) && !self.pause_left().is_zero()
    }

    pub fn report(self: &Arc<Self>, model: &str) -> ModelHealth {
        let (last, left) = (self.last.lock(), self.pause_left());
        let failure = last.failure.as_ref().filter(|failure| match failure.kind {
            ModelFailure::RateLimited => !left.is_zero(),
            _ => failure.at.elapsed() < FAILURE_LIFETIME,
        });
        let status = match failure.map(|failure| failure.kind) {
            Some(ModelFailure::RateLimited) => ModelStatus::RateLimited,
            Some(_) => ModelStatus::Failing,
            None if last.failure.is_none() && last.answered_at.is_some() => ModelStatus::Healthy,
            None => ModelStatus::Unused,
        };
        ModelHealth {
            model: model.to_owned(),
            status,
            error: failure.map(|failure| failure.cause.clone()).unwrap_or_default(),
            failures: failure.map_or(0, |_| self.circuit.failures()),
            is_circuit_open: failure.is_some_and(|failure| failure.is_open),
            avoided_for_ms: u64::try_from(left.as_millis()).unwrap_or(u64::MAX),
            calls_in_flight: Arc::strong_count(self) - 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::advance;

    use super::*;

    const TICK: Duration = Duration::from_millis(1);

    fn fail(model: &ModelCircuit, kind: ModelFailure, retry_after_s: Option<u64>) {
        model.failed(kind, "failed".to_owned(), Instant::now(), retry_after_s.map(Duration::from_secs));
    }

    #[tokio::test(start_paused = true)]
    async fn errors_in_a_row_open_the_circuit_until_a_trial_is_answered() {
        let model = Arc::<ModelCircuit>::default();
        assert_eq!(model.report("m").status, ModelStatus::Unused);
        for is_admitted in [true, true, false] {
            fail(&model, ModelFailure::Error, None);
            assert_eq!(model.admits_call(), is_admitted);
        }
        advance(ERROR_PAUSE).await;
        assert_eq!([(); 2].map(|()| model.admits_call()), [true, false]);
        assert!(model.report("m").is_circuit_open);
        model.answered(Instant::now());
        assert_eq!((model.admits_call(), model.report("m").status), (true, ModelStatus::Healthy));
        fail(&model, ModelFailure::Error, None);
        advance(FAILURE_LIFETIME).await;
        assert_eq!(model.report("m").status, ModelStatus::Unused);
    }

    #[tokio::test(start_paused = true)]
    async fn a_rate_limit_lasts_as_long_as_the_provider_says() {
        let (model, earlier) = (Arc::<ModelCircuit>::default(), Instant::now());
        advance(TICK).await;
        (0..5).for_each(|_| fail(&model, ModelFailure::RateLimited, Some(60)));
        model.answered(earlier);
        advance(Duration::from_secs(60) - TICK).await;
        assert_eq!((model.admits_call(), model.report("m").status), (false, ModelStatus::RateLimited));
        advance(TICK).await;
        assert_eq!([(); 2].map(|()| model.admits_call()), [true, true]);
        fail(&model, ModelFailure::Error, None);
        assert!(model.admits_call());
    }

    #[tokio::test(start_paused = true)]
    async fn other_calls_in_flight_do_not_end_a_requested_pause() {
        let (model, earlier) = (ModelCircuit::default(), Instant::now());
        advance(TICK).await;
        fail(&model, ModelFailure::RateLimited, Some(60));
        fail(&model, ModelFailure::Error, None);
        model.answered(earlier);
        assert_eq!(model.pause_left(), Duration::from_secs(60));
    }

    #[tokio::test(start_paused = true)]
    async fn one_slow_call_does_not_silence_a_model_that_answers_others() {
        let (model, sent_at) = (ModelCircuit::default(), Instant::now());
        advance(TICK).await;
        model.answered(Instant::now());
        model.failed(ModelFailure::Silence, String::new(), sent_at, None);
        assert!(model.admits_call() && !model.is_silent());
        advance(TICK).await;
        fail(&model, ModelFailure::Silence, None);
        assert!(!model.admits_call() && model.is_silent());
    }
}
