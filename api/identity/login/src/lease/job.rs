//! The singleton job of an identity provider, which checks its leases as they become due. It keeps nothing but the time of
//! its next retry, and claims fence a former owner.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::{BoxFuture, join_all};
use only1mcp_domain::State;
use only1mcp_domain::lookup::records_of_tenant;
use only1mcp_domain::model::{JobId, Lease, LeaseStep, Provider, Sender};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::Versioned;
use only1mcp_domain::time::TimestampMs;
use only1mcp_text::time::time_text;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::{Duration, sleep};

use super::Leases;

/// The pause between two rounds, which limits the requests to a provider.
const ROUND_PAUSE: Duration = Duration::from_secs(1);
/// The leases of one round: these, and one more for every [`LEASES_PER_SLOT`] of the tenant.
const ROUND_MIN: usize = 8;
const LEASES_PER_SLOT: usize = 400;
/// While a provider fails, one round in this time repeats failed checks. Units: milliseconds.
const RETRY_MS: u64 = 60_000;

/// An email to a person who must log in soon.
pub struct LeaseWarning {
    pub sender: Sender,
    pub to: String,
    pub subject: String,
    pub text: String,
}

pub type SendWarning = Arc<dyn Fn(LeaseWarning) -> BoxFuture<'static, Result<(), String>> + Send + Sync>;

impl Leases {
    /// Runs as long as the node. Each provider has its own task, so a slow one delays no other.
    pub async fn run(self, send: SendWarning) {
        let (mut tasks, mut workers) = (JoinSet::new(), BTreeMap::<JobId, AbortHandle>::new());
        loop {
            while tasks.try_join_next().is_some() {}
            workers.retain(|_, worker| !worker.is_finished());
            let state = self.port.state().0;
            for job in state.singleton_jobs.keys().filter(|job| self.provider_of(&state, job).is_some()) {
                let worker = || tasks.spawn(self.clone().work(job.clone(), send.clone()));
                workers.entry(job.clone()).or_insert_with(worker);
            }
            drop(state);
            sleep(ROUND_PAUSE).await;
        }
    }

    /// Returns the provider if this node has its job, and people can log in there.
    fn provider_of(&self, state: &State, job: &JobId) -> Option<Provider> {
        let JobId::Provider { tenant, provider } = job else { return None };
        let is_own = state.singleton_jobs.get(job)?.node == Some(self.port.node());
        let found = state.login_providers(tenant).find(|one| one.id == *provider);
        found.filter(|_| is_own && state.is_active(tenant) == Some(true)).cloned()
    }

    async fn work(self, job: JobId, send: SendWarning) {
        let mut failed_at = None;
        while let Some(provider) = self.provider_of(&self.port.state().0, &job) {
            Box::pin(self.run_round(&provider, &mut failed_at, &send)).await;
            sleep(ROUND_PAUSE).await;
        }
    }

    /// Checks the next due leases, and returns their number. `failed_at` is when the provider last failed.
    pub async fn run_round(
        &self,
        provider: &Provider,
        failed_at: &mut Option<TimestampMs>,
        send: &SendWarning,
    ) -> usize {
        let (state, now) = self.port.state();
        let may_retry = failed_at.is_none_or(|at| now < at || now.since_ms(at) >= RETRY_MS);
        let may_ask = |lease: &Lease| lease.can_ask() && (may_retry || !lease.is_failing);
        let due = next_due(&state, provider, now, may_ask);
        drop(state);
        let steps = join_all(due.iter().map(async |stored| {
            let step = self.check(provider, stored, may_ask(&stored.value)).await;
            if step == Some(LeaseStep::Warned) && !stored.value.can_ask() {
                self.warn(provider, &stored.value, send).await;
            }
            step
        }));
        let steps = steps.await;
        let mut asked = due.iter().map(|stored| &stored.value).zip(steps).filter(|(lease, _)| may_ask(lease));
        if asked.clone().any(|(lease, step)| lease.is_failing && step == Some(LeaseStep::Confirmed)) {
            *failed_at = None;
        } else if asked
            .any(|(_, step)| matches!(step, Some(LeaseStep::Missed | LeaseStep::Warned | LeaseStep::Lapsed)))
        {
            *failed_at = Some(now);
        }
        due.len()
    }

    /// Mails a person whose keys depend on the lease, if the tenant can send mail.
    async fn warn(&self, provider: &Provider, lease: &Lease, send: &SendWarning) {
        let (state, tenant) = (self.port.state().0, &lease.tenant);
        let sender = state.sender(tenant, Sender::MAIL).filter(|_| state.is_relied_on(lease));
        let record = state.principals.get(&(tenant.clone(), lease.principal.clone()));
        let person = record.and_then(|record| self.port.open_person(&state, &record.value));
        let Some((sender, person)) = sender.zip(person.filter(|one| !one.email.is_empty())) else { return };
        let (ends_at, issuer) = (time_text(lease.ends_at_ms), provider.own_issuer());
        let warning = LeaseWarning {
            sender: sender.clone(),
            to: person.email,
            subject: format!("Log in to keep your API keys working (MCP gateway, {tenant})"),
            text: format!(
                "Your API keys lose the access of your groups at {ends_at}, unless you log in before that:\n\n\
                 {issuer}/account\n\nA later login makes the same keys work again.\n"
            ),
        };
        let sent = async {
            sender.ensure_resolved()?;
            send(warning).await
        };
        if let Err(error) = sent.await {
            tracing::warn!(code = "LEASE_WARNING_NOT_SENT", %tenant, error, "a person was not warned by email");
        }
    }
}

/// Returns the leases of one round. Those of people who hold a key come first, then those that waited longest.
fn next_due(
    state: &State,
    provider: &Provider,
    now: TimestampMs,
    may_ask: impl Fn(&Lease) -> bool,
) -> Vec<Versioned<Lease>> {
    let tenant = &provider.tenant;
    let mut due: Vec<&Versioned<Lease>> =
        records_of_tenant(&state.plain.leases, tenant).map(|(_, stored)| stored).collect();
    due.retain(|Versioned { value: lease, .. }| {
        let is_enabled = || {
            state
                .principals
                .get(&(tenant.clone(), lease.principal.clone()))
                .is_some_and(|one| one.value.enabled)
        };
        lease.provider == provider.id
            && !lease.is_claimed(now)
            && if may_ask(lease) { lease.is_check_due(now) } else { lease.is_ending_due(now) }
            && is_enabled()
    });
    due.sort_by_cached_key(|Versioned { value: lease, .. }| {
        let has_key = state.keys_of(tenant, &lease.principal).any(|key| key.check(now).is_ok());
        (lease.is_failing, !has_key && !lease.is_failing, lease.checked_at_ms)
    });
    let size = ROUND_MIN + state.count_of::<Lease>(tenant) / LEASES_PER_SLOT;
    due.into_iter().take(size).cloned().collect()
}
