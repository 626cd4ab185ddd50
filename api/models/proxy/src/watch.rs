//! What ends an admitted call early: revocation, staleness, timeouts, shutdown, or the loss of its client.

use std::sync::atomic::Ordering;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::{KeptArguments, Reason};
use only1mcp_domain::model::PROVIDER_TOOL_PREFIX;
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::time::TimestampMs;
use only1mcp_model_wire::ErrorKind;
use tokio::sync::broadcast::Receiver;
use tokio::sync::broadcast::error::RecvError;
use tokio::time::{Duration, Instant, sleep, sleep_until, timeout, timeout_at};

use crate::attempt::Attempt;
use crate::refusal::Refusal;

/// Keys, grants and time windows expire without a log entry.
const RECHECK_INTERVAL: Duration = Duration::from_secs(2);
/// Paused answers poll, so that they take no place in the bounded queue of requests that wait for freshness.
const FRESHNESS_INTERVAL: Duration = Duration::from_millis(50);

/// Why a call has no complete answer.
pub(crate) struct Interruption {
    pub(crate) outcome: CallOutcome,
    pub(crate) refusal: Refusal,
    /// What the provider did, if it is to blame.
    pub(crate) provider_fault: Option<String>,
}

impl Interruption {
    pub(crate) fn withheld(refusal: impl Into<Refusal>) -> Self {
        Self { outcome: CallOutcome::Withheld, refusal: refusal.into(), provider_fault: None }
    }

    pub(crate) fn failed(refusal: Refusal) -> Self {
        Self { outcome: CallOutcome::UpstreamFailed, refusal, provider_fault: None }
    }

    fn of(outcome: CallOutcome, reason: Reason) -> Self {
        Self { outcome, refusal: Refusal::because(reason, reason.ask()), provider_fault: None }
    }
}

impl Attempt<'_> {
    /// Resolves when the call must end. `effects`: subscribed before its decision.
    pub(crate) async fn interrupted(&self, effects: Receiver<Effect>, until: Instant) -> Interruption {
        tokio::select! {
            biased;
            () = self.revoked(effects) => self.revocation(),
            () = self.exchange.service.gateway.stop().cancelled() => Interruption::of(CallOutcome::Cancelled, Reason::Draining),
            () = self.given_up() => Interruption::of(CallOutcome::Cancelled, Reason::Withdrawn),
            () = sleep_until(until) => self.timed_out("call_timeout", self.provider.call_timeout_ms),
        }
    }

    /// Waits until the node is fresh, then checks that the caller may still get the answer. INVARIANT: P4
    pub(crate) async fn confirm_access(&self) -> Result<(), Interruption> {
        let (service, paused) = (&self.exchange.service, Instant::now());
        while !service.freshness.is_fresh() {
            let wait_ms = service
                .gateway
                .cluster()
                .state()
                .cluster
                .as_ref()
                .map_or(0, |cluster| cluster.settings.value.stale_wait_ms_max);
            if paused.elapsed() >= Duration::from_millis(wait_ms) {
                return Err(Interruption::of(CallOutcome::Withheld, Reason::Stale));
            }
            sleep(FRESHNESS_INTERVAL).await;
        }
        if self.is_allowed() { Ok(()) } else { Err(self.revocation()) }
    }

    /// Agents stop at this refusal without asking for a token, so it says how to replace an ended login.
    fn revocation(&self) -> Interruption {
        let (cluster, reason) = (self.exchange.service.gateway.cluster(), Reason::RevokedInFlight);
        let state = cluster.state();
        let key = self.exchange.caller.identity.key_record(&state);
        let remedy = key.filter(|key| key.check(TimestampMs(cluster.now_ms())).is_err()).and_then(|key| {
            let login = key.login.as_ref()?;
            let provider = state.browser_providers(&key.tenant).find(|one| one.id == login.provider)?;
            Some(format!("the login has ended: run `only1 login {}`", provider.own_issuer()))
        });
        Interruption::withheld(Refusal::because(reason, remedy.as_deref().unwrap_or(reason.ask())))
    }

    /// The cheap form, for use while [`Self::interrupted`] is polled.
    pub(crate) async fn pause_while_stale(&self) -> Result<(), Interruption> {
        if self.exchange.service.freshness.is_fresh() { Ok(()) } else { self.confirm_access().await }
    }

    /// Waits for the provider, within its silence timeout.
    pub(crate) async fn unless_silent<T>(&self, next: impl Future<Output = T>) -> Result<T, Interruption> {
        match self.provider.handling.silence_timeout_ms {
            0 => Ok(next.await),
            ms => timeout(Duration::from_millis(ms), next)
                .await
                .map_err(|_| self.timed_out("silence_timeout", ms)),
        }
    }

    /// `what` continues a sentence that begins with the provider's name.
    pub(crate) fn failed(&self, what: impl std::fmt::Display) -> Interruption {
        let refusal = Refusal::provider_failed(&self.provider, format!("it {what}"));
        Interruption { provider_fault: Some(what.to_string()), ..Interruption::failed(refusal) }
    }

    pub(crate) fn timed_out(&self, limit: &str, ms: u64) -> Interruption {
        let what = format!("exceeded its {limit} of {ms} ms");
        Interruption {
            outcome: CallOutcome::TimedOut,
            refusal: Refusal::new(
                ErrorKind::Timeout,
                "upstream_timeout",
                format!("provider {} {what}", self.provider.id),
            ),
            provider_fault: Some(what),
        }
    }

    /// INVARIANT: P4
    async fn revoked(&self, mut effects: Receiver<Effect>) {
        let mut next = Instant::now() + RECHECK_INTERVAL;
        loop {
            match timeout_at(next, effects.recv()).await {
                Ok(Ok(effect)) if !self.is_affected_by(&effect) => continue,
                Ok(Err(RecvError::Closed)) => sleep_until(next).await,
                Ok(Ok(_) | Err(RecvError::Lagged(_))) | Err(_) => {}
            }
            if !self.is_allowed() {
                return;
            }
            next = Instant::now() + RECHECK_INTERVAL;
        }
    }

    fn is_affected_by(&self, effect: &Effect) -> bool {
        match effect {
            Effect::PolicyChanged { tenant: None } => true,
            Effect::PolicyChanged { tenant: Some(tenant) }
            | Effect::RunsChanged { tenant }
            | Effect::UpstreamsChanged { tenant } => {
                tenant.is_system() || *tenant == self.exchange.caller.tenant
            }
            _ => false,
        }
    }

    fn is_allowed(&self) -> bool {
        let (gateway, caller) = (&self.exchange.service.gateway, &*self.exchange.caller);
        let may_use = |item: &str, arguments| {
            gateway.policy().may_read(caller, item, arguments, self.input.hints).is_some()
        };
        let tool_item = |tool| format!("{}__{PROVIDER_TOOL_PREFIX}{tool}", self.provider.id);
        gateway.check_caller(caller).err().is_none_or(Reason::is_temporary)
            && may_use(&self.target.item, self.input.arguments.as_ref().map(KeptArguments::to_arguments))
            && self.provider_tools.iter().all(|tool| may_use(&tool_item(tool), None))
    }

    /// Resolves when the client is gone, and closing the connection stops the provider. A hosted one may finish and bill an
    /// answer that is not streamed, so the node waits for its usage.
    async fn given_up(&self) {
        self.exchange.client_gone.cancelled().await;
        self.record_lost_client();
        if !self.is_stream && !self.is_self_hosted() && self.is_sent.load(Ordering::Relaxed) {
            std::future::pending().await
        }
    }
}
