//! Asks the provider about one person, and commits its answer to the lease.
//!
//! A provider that rotates refresh tokens ends them all if one is used twice. So a person has one token, in the lease, and
//! whoever needs it first claims the lease in the log.

use std::sync::Arc;

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{Confidential, Lease, LeaseStep, LeaseUpdate, Provider};
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_identity::{Person, ProviderError, Providers};
use serde::{Deserialize, Serialize};
use tokio::time::{Duration, sleep, timeout};

use crate::complete_login::recorded_groups;
use crate::people;
use crate::port::{LoginPort, ProposalError};

/// How long a client's renewal waits for the provider. It is well within the grace period of its refresh token.
const RENEWAL_WAIT: Duration = Duration::from_secs(30);
/// A rotated token exists only in this node's memory until it is committed.
const COMMIT_ATTEMPTS: usize = 60;
const COMMIT_PAUSE: Duration = Duration::from_secs(1);
/// The provider's clock, and the time that its answer took. Units: milliseconds.
const EXPIRY_MARGIN_MS: u64 = 60_000;

/// The content of [`Lease::secrets`].
#[derive(Serialize, Deserialize)]
struct StoredToken {
    token: String,
    /// Only some providers say when their refresh tokens expire.
    expires_at_ms: Option<u64>,
    /// See [`Person::entry_id`].
    entry_id: Option<String>,
}

impl StoredToken {
    fn new(token: String, person: &Person, now: TimestampMs) -> Self {
        let lifetime_ms = person.refresh_expires_in_s.map(|seconds| seconds.saturating_mul(1_000));
        Self {
            token,
            expires_at_ms: lifetime_ms.map(|ms| now.plus_ms(ms).0),
            entry_id: person.entry_id.clone(),
        }
    }

    fn secrets(&self) -> Option<Confidential> {
        serde_json::to_string(self).ok().map(Confidential::new)
    }
}

/// Returns the means of asking about a person who has just logged in, if the provider gave any.
pub(crate) fn secrets_of(person: &Person, now: TimestampMs) -> Option<Confidential> {
    StoredToken::new(person.refresh_token.clone()?, person, now).secrets()
}

/// Checks the leases of all tenants.
#[derive(Clone)]
pub struct Leases {
    pub(crate) port: Arc<dyn LoginPort>,
    pub(crate) providers: Arc<Providers>,
}

impl Leases {
    /// Checks the lease of a person whose client renews a login, unless somebody else is doing that. `of_login` is the
    /// token of a login from before feature level 37, which a lease without one takes over.
    pub(crate) async fn check_at_renewal(
        &self,
        provider: &Provider,
        person: &PrincipalId,
        of_login: Option<String>,
    ) {
        let state = self.port.state().0;
        let Some(stored) = state.lease(provider, person).cloned() else { return };
        let token = match stored.value.can_ask() {
            true => self
                .port
                .open(&state, &stored.value.secrets)
                .and_then(|text| serde_json::from_str(&text).ok()),
            false => of_login.map(|token| StoredToken { token, expires_at_ms: None, entry_id: None }),
        };
        let Some(token) = token else { return };
        let (leases, provider) = (self.clone(), provider.clone());
        // As a task, so that a client that disconnects does not lose the provider's next refresh token.
        let task = tokio::spawn(async move { Box::pin(leases.ask(&provider, &stored, token)).await });
        let _ = timeout(RENEWAL_WAIT, task).await;
    }

    /// Takes the next step of a lease. Returns it, unless somebody else was faster or it was not committed.
    pub(super) async fn check(
        &self,
        provider: &Provider,
        stored: &Versioned<Lease>,
        may_ask: bool,
    ) -> Option<LeaseStep> {
        let ((state, now), lease) = (self.port.state(), &stored.value);
        let text = if may_ask && lease.can_ask() { self.port.open(&state, &lease.secrets) } else { None };
        let step = match text.map(|text| serde_json::from_str(&text)) {
            Some(Ok(token)) => return Box::pin(self.ask(provider, stored, token)).await,
            // The cluster was restored without its key table.
            Some(Err(_)) => LeaseStep::TokenLost,
            None => lease.step_without_answer(now),
        };
        self.propose(update(lease, stored.revision, step)).await.ok().map(|_| step)
    }

    async fn ask(
        &self,
        provider: &Provider,
        stored: &Versioned<Lease>,
        mut token: StoredToken,
    ) -> Option<LeaseStep> {
        let (lease, now) = (&stored.value, self.port.state().1);
        if lease.is_claimed(now) {
            return None;
        }
        let claim = self.propose(update(lease, stored.revision, LeaseStep::Claimed)).await.ok()?;
        // A node that stopped during an earlier claim may have used the token up.
        let may_be_spent =
            lease.claim != 0 || token.expires_at_ms.is_some_and(|at| at <= now.plus_ms(EXPIRY_MARGIN_MS).0);
        let answer =
            self.providers.refresh_person(provider, &mut token.token, token.entry_id.as_deref(), now).await;
        let (state, now) = self.port.state();
        let (missed, mut groups) = (lease.step_without_answer(now), Vec::new());
        let step = match answer {
            Ok(person) if people::linked(&state, provider, &person.subject) == Some(&lease.principal) => {
                groups = recorded_groups(&state, provider, &person.groups);
                token = StoredToken::new(person.refresh_token.clone().unwrap_or(token.token), &person, now);
                LeaseStep::Confirmed
            }
            Ok(_) => {
                tracing::warn!(code = "PROVIDER_UNUSABLE", provider = %provider.id, "the provider returned a different user");
                LeaseStep::Refused
            }
            Err(ProviderError::Refused(_)) if may_be_spent => LeaseStep::TokenLost,
            Err(error @ (ProviderError::Refused(_) | ProviderError::Denied { .. })) => {
                tracing::info!(provider = %provider.id, cause = error.cause(), "the provider refused a person");
                LeaseStep::Refused
            }
            Err(error @ ProviderError::Unusable(_)) => {
                tracing::warn!(code = "PROVIDER_UNUSABLE", provider = %provider.id, %error, "a lease was not confirmed");
                missed
            }
        };
        let result = LeaseUpdate { groups, secrets: token.secrets(), ..update(lease, claim, step) };
        if self.commit(&result).await {
            return Some(step);
        }
        // The token must be kept even if the groups give more roles than a person may have.
        let fallback = LeaseUpdate { step: missed, groups: Vec::new(), ..result };
        (step == LeaseStep::Confirmed && self.commit(&fallback).await).then_some(missed)
    }

    async fn commit(&self, result: &LeaseUpdate) -> bool {
        for _ in 0..COMMIT_ATTEMPTS {
            match self.propose(result.clone()).await {
                Err(ProposalError::Unavailable(_)) => sleep(COMMIT_PAUSE).await,
                outcome => return outcome.is_ok(),
            }
        }
        false
    }

    async fn propose(&self, update: LeaseUpdate) -> Result<u64, ProposalError> {
        let command = Command::UpdateLease(Box::new(update));
        self.port.propose(Entry::of_node(self.port.node(), self.port.state().1, command)).await
    }
}

fn update(lease: &Lease, fence: u64, step: LeaseStep) -> LeaseUpdate {
    LeaseUpdate {
        tenant: lease.tenant.clone(),
        provider: lease.provider.clone(),
        principal: lease.principal.clone(),
        fence,
        step,
        groups: Vec::new(),
        secrets: None,
    }
}
