//! The state of an upstream on this node, common to all sessions: health, calls in flight, and what is known of it.
//!
//! Its health depends on handshakes, health checks and transport failures, never on the answer to one request.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock, Weak};

use only1mcp_domain::model::{PinKind, Upstream};
use only1mcp_mcp_protocol::{ListKind, Listed};
use only1mcp_mcp_runtime::{Config, ms};
use only1mcp_openapi::Api;
use only1mcp_services::Circuit;
use parking_lot::Mutex;
use tokio::time::{Duration, Instant};

use crate::balance::{Health, Replicas, UpstreamHealth};
use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::http::Profile;
use crate::metadata_cache::Audiences;
use crate::retry::Retry;
use crate::state::list_store::ListStore;
use crate::state::spare::Spare;

struct HealthRecord {
    health: Health,
    since: Instant,
    /// The exposed names in its last list.
    tools: Option<Arc<[String]>>,
    tool_list: Option<Arc<Listed>>,
    left_out: BTreeMap<ListKind, Vec<String>>,
}

pub struct UpstreamState {
    pub upstream: Arc<Upstream>,
    /// The last equal copy of `upstream`. The policy makes a new one whenever any upstream or tenant changes.
    equal_copy: Mutex<Weak<Upstream>>,
    /// It is only being tested, and has no record.
    pub is_unsaved: bool,
    pub known: Audiences,
    pub(crate) lists: ListStore,
    pub(super) spare: Spare,
    pub(crate) profile: Arc<Profile>,
    /// Held while changed tools, prompts and instructions are reported.
    reviewing: [Arc<tokio::sync::Mutex<()>>; 3],
    pub replicas: Replicas,
    pub(super) circuit: Circuit,
    /// For health checks. Set by the first connection.
    pub(crate) connector: OnceLock<Connector>,
    state: Mutex<HealthRecord>,
}

impl UpstreamState {
    pub fn new(upstream: Arc<Upstream>) -> Arc<Self> {
        Self::build(upstream, false)
    }

    pub fn unsaved(upstream: Arc<Upstream>) -> Arc<Self> {
        Self::build(upstream, true)
    }

    fn build(upstream: Arc<Upstream>, is_unsaved: bool) -> Arc<Self> {
        let state = Mutex::new(HealthRecord {
            health: Health::Unknown,
            since: Instant::now(),
            tools: None,
            tool_list: None,
            left_out: BTreeMap::new(),
        });
        Arc::new(Self {
            replicas: Replicas::new(&upstream),
            known: Audiences::new(upstream.is_personal()),
            profile: Profile::new(upstream.clone()),
            upstream,
            equal_copy: Mutex::default(),
            is_unsaved,
            reviewing: Default::default(),
            lists: ListStore::default(),
            spare: Spare::default(),
            circuit: Circuit::default(),
            connector: OnceLock::new(),
            state,
        })
    }

    /// Whether this is the state of `upstream`, with the same definition.
    pub fn is_of(&self, upstream: &Arc<Upstream>) -> bool {
        if Arc::ptr_eq(&self.upstream, upstream) {
            return true;
        }
        // The weak reference keeps the copy's address from being used again.
        let mut copy = self.equal_copy.lock();
        if std::ptr::eq(copy.as_ptr(), Arc::as_ptr(upstream)) {
            return true;
        }
        let is_equal = self.upstream == *upstream;
        if is_equal {
            *copy = Arc::downgrade(upstream);
        }
        is_equal
    }

    /// Takes the turn to report changed definitions of this kind; `None` if a report is under way.
    pub fn begin_review(&self, kind: PinKind) -> Option<tokio::sync::OwnedMutexGuard<()>> {
        let [tools, prompts, instructions] = &self.reviewing;
        let lock = match kind {
            PinKind::Tool => tools,
            PinKind::Prompt => prompts,
            PinKind::Instructions => instructions,
        };
        lock.clone().try_lock_owned().ok()
    }

    /// Records that a handshake or a request was answered.
    pub fn succeeded(&self) {
        // The handshake of an HTTP API does not reach its server.
        if self.replicas.are_all_out() {
            return;
        }
        self.circuit.reset();
        let mut state = self.state.lock();
        if state.health != Health::Ok {
            (state.health, state.since) = (Health::Ok, Instant::now());
        }
    }

    pub fn handshake_failed(self: &Arc<Self>, error: &UpstreamError) {
        self.failed(error);
        if error.is_outage() || *error == UpstreamError::TimedOut {
            self.suspect();
        }
    }

    /// Records a failed request. Only transport failures affect the upstream's health.
    pub(crate) fn request_failed(self: &Arc<Self>, error: &UpstreamError) {
        if error.is_outage() {
            self.failed(error);
            self.suspect();
        }
    }

    /// Counts a request that got no answer, and has the upstream checked after several.
    pub fn suspect(self: &Arc<Self>) {
        if self.circuit.count_failure() {
            self.check_health();
        }
    }

    /// Marks the upstream as failing, unless another replica can take its calls.
    pub(crate) fn failed(&self, error: &UpstreamError) {
        let has_other =
            self.replicas.are_several() && self.replicas.iter().any(|replica| replica.is_healthy());
        if !(has_other && error.depends_on_replica()) {
            self.state.lock().fail(error);
        }
    }

    pub(super) fn failing_since(&self) -> Option<Instant> {
        let state = self.state.lock();
        matches!(state.health, Health::Failing { .. }).then_some(state.since)
    }

    /// Returns the retries of a client's request. Once the upstream has been down for `retry_ms_max`, there are none.
    pub fn request_retry(&self, config: &Config) -> Retry {
        let patience = if self.is_unsaved { Duration::ZERO } else { ms(config.retry_ms_max) };
        Retry::for_request(patience, self.failing_since())
    }

    /// Records the result of a list, and logs its left-out items if they have changed.
    pub(crate) fn record_list(&self, kind: ListKind, list: &Arc<Listed>) {
        let mut state = self.state.lock();
        if kind == ListKind::Tools {
            state.tool_list = Some(list.clone());
            state.tools = Some(list.items.iter().map(|item| item.item.clone()).collect());
        }
        let before = state.left_out.insert(kind, list.left_out.clone());
        drop(state);
        if !list.left_out.is_empty() && before.as_ref() != Some(&list.left_out) {
            let (upstream, left_out) = (&self.upstream.id, list.left_out.join("; "));
            tracing::warn!(%upstream, left_out, "items that the protocol forbids are left out of an upstream's lists");
        }
    }

    pub fn tool_list(&self) -> Option<Arc<Listed>> {
        self.state.lock().tool_list.clone()
    }

    pub fn tools(&self) -> Option<Arc<[String]>> {
        self.state.lock().tools.clone()
    }

    pub fn report(&self, now_ms: u64) -> UpstreamHealth {
        let state = self.state.lock();
        let age_ms = u64::try_from(state.since.elapsed().as_millis()).unwrap_or(u64::MAX);
        UpstreamHealth {
            tenant: self.upstream.tenant.clone(),
            upstream: self.upstream.id.clone(),
            health: state.health.clone(),
            since_ms: Some(now_ms.saturating_sub(age_ms)),
            calls_in_flight: self.replicas.iter().map(|replica| replica.calls_in_flight()).sum(),
            replicas: self.replicas.report(),
            is_circuit_open: self.is_circuit_open(),
            models: Vec::new(),
            tools: state.tools.as_ref().map(|tools| tools.len()),
            left_out: state.left_out.values().flatten().cloned().collect(),
        }
    }

    /// The upstream's document, if this node has read it.
    pub fn api(&self) -> Option<Arc<Api>> {
        self.profile.document.lock().as_ref().map(|(_, api)| api.clone())
    }
}

impl HealthRecord {
    fn fail(&mut self, error: &UpstreamError) {
        let before = match &self.health {
            Health::Failing { failures, .. } => *failures,
            Health::Unknown | Health::Ok => {
                self.since = Instant::now();
                0
            }
        };
        self.health = Health::Failing { error: error.detailed(), failures: before.saturating_add(1) };
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::model::Transport;

    use super::*;
    use crate::fixtures::upstream;

    fn state() -> Arc<UpstreamState> {
        UpstreamState::new(Arc::new(upstream(Transport::Http { url: "http://127.0.0.1/".to_owned() })))
    }

    fn status(status: u16) -> UpstreamError {
        UpstreamError::Status { status, retry_after: None }
    }

    #[test]
    fn a_changed_copy_is_never_taken_for_an_equal_one() {
        let state = state();
        for _ in 0..3 {
            let mut copy = Arc::new(Upstream::clone(&state.upstream));
            assert!(state.is_of(&copy) && state.is_of(&copy) && state.is_of(&state.upstream));
            Arc::make_mut(&mut copy).enabled = false;
            assert!(!state.is_of(&copy) && !state.is_of(&copy));
            // The allocator would hand out the first copy's address here, if it were free.
            assert!(!state.is_of(&Arc::new(Upstream::clone(&copy))));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn old_outage_fails_requests_at_once() {
        let (state, config, error) = (state(), Config::default(), UpstreamError::Closed);
        state.failed(&error);
        assert!(state.request_retry(&config).wait(&error).await);
        tokio::time::sleep(ms(config.retry_ms_max)).await;
        assert!(!state.request_retry(&config).wait(&error).await);
    }

    #[test]
    fn only_outages_count_as_failures() {
        let state = state();
        for _ in 0..20 {
            state.request_failed(&status(503));
            state.request_failed(&status(400));
        }
        let health = state.report(0).health;
        assert_eq!(health, Health::Failing { error: "answered HTTP 503".to_owned(), failures: 20 });
    }
}
