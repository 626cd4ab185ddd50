//! Follows the references in the replicated state, reads their secrets in the background, and publishes the values.

use std::collections::BTreeSet;
use std::sync::Arc;

use arc_swap::ArcSwap;
use futures_util::StreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::FuturesUnordered;
use only1mcp_cluster::{SecretReport, SecretState, SecretStatus, SecretsPort};
use only1mcp_domain::State;
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::{AnyRecord, Upstream};
use only1mcp_domain::secret_reference::{HasSecrets as _, Manager, Reference};
use parking_lot::Mutex;
use tokio::sync::{Notify, watch};
use tokio::time::{Duration, Instant, sleep_until, timeout};

use crate::config::SecretsConfig;
use crate::entry::timed_out;
use crate::snapshot::Snapshot;
use crate::source::{Failure, Secret, SecretSource};
use crate::tracker::{Evaluation, SecretKey, Tracker, key_of};
use crate::uses::{Use, Uses};

/// Reads in flight for each secret manager, so that one that hangs does not delay the other.
const READS_MAX: usize = 16;
const READ_TIMEOUT: Duration = Duration::from_secs(30);
const SETTLE_TIMEOUT: Duration = Duration::from_secs(3);
/// A tenant's key can arrive without a change of the state.
const KEY_POLL: Duration = Duration::from_secs(1);
const IDLE_POLL: Duration = Duration::from_secs(3_600);
/// Results that arrive within this time are published together.
const GATHER_PAUSE: Duration = Duration::from_millis(10);

/// What the resolver needs from its node.
pub trait ResolverHost: Send + Sync + 'static {
    fn state(&self) -> Arc<State>;

    /// Changes whenever a record may have.
    fn administered(&self) -> watch::Receiver<u64>;

    /// `None` if this node lacks the tenant's key.
    fn decrypt(&self, state: &State, upstream: &Upstream) -> Option<Upstream>;

    /// Closes the connections and processes that hold former values.
    fn upstreams_changed(&self, tenant: &TenantId);

    /// Records a new state or version.
    fn record(&self, status: &SecretStatus);
}

pub struct Resolver {
    config: SecretsConfig,
    source: Arc<dyn SecretSource>,
    host: Arc<dyn ResolverHost>,
    tracker: Mutex<Tracker>,
    snapshot: ArcSwap<Snapshot>,
    wake: Notify,
    is_settled: watch::Sender<bool>,
    applied: watch::Sender<u64>,
}

impl Resolver {
    /// Nothing is read until [`Resolver::run`] runs.
    pub fn new(
        config: SecretsConfig,
        source: Arc<dyn SecretSource>,
        host: Arc<dyn ResolverHost>,
    ) -> Arc<Self> {
        let (tracker, snapshot, wake, is_settled, applied) = Default::default();
        Arc::new(Self { config, source, host, tracker, snapshot, wake, is_settled, applied })
    }

    /// Like [`ResolverHost::administered`], but it also notifies when a value changes.
    pub fn applied(&self) -> watch::Receiver<u64> {
        self.applied.subscribe()
    }

    pub fn count(&self, state: SecretState) -> usize {
        self.tracker.lock().count(state)
    }

    /// Runs until the state machine stops.
    pub async fn run(self: Arc<Self>) {
        let mut administered = self.host.administered();
        let (mut reads, mut running) = (FuturesUnordered::new(), BTreeSet::new());
        loop {
            let index = *administered.borrow_and_update();
            self.update();
            self.applied.send_if_modified(|known| std::mem::replace(known, index) != index);
            let (due, mut next) = self.take_due(&mut running);
            reads.extend(due.into_iter().map(|key| self.read(key)));
            loop {
                tokio::select! {
                    Some(key) = reads.next() => {
                        running.remove(&key);
                        next = next.min(Instant::now() + GATHER_PAUSE);
                    }
                    changed = administered.changed() => match changed {
                        Ok(()) => break,
                        Err(_) => return,
                    },
                    () = self.wake.notified() => break,
                    () = only1mcp_cluster::idle(sleep_until(next)) => break,
                }
            }
        }
    }

    /// Brings the published values up to date with the state, the finished reads and the time.
    fn update(&self) {
        let tracker = &mut *self.tracker.lock();
        let (state, now) = (self.host.state(), Instant::now());
        if !tracker.uses.is_current(&state, &*self.host) {
            tracker.follow(Uses::find(&state, &*self.host));
        }
        for entry in tracker.entries.values_mut() {
            tracker.is_dirty |= entry.expire(now, &self.config);
        }
        if tracker.is_dirty {
            self.publish(tracker.evaluate());
        }
        self.snapshot.load().release_state();
        self.is_settled.send_replace(tracker.entries.values().all(|entry| entry.due.is_some()));
    }

    fn publish(&self, Evaluation { of_upstreams, of_others, changes }: Evaluation) {
        let old = self.snapshot.load_full();
        let tenants = old.of_upstreams.keys().chain(of_upstreams.keys());
        let tenants: BTreeSet<TenantId> = tenants
            .filter(|tenant| old.of_upstreams.get(*tenant) != of_upstreams.get(*tenant))
            .cloned()
            .collect();
        if !tenants.is_empty() || old.of_others != of_others {
            self.snapshot.store(Arc::new(Snapshot::new(old.generation + 1, of_upstreams, of_others)));
            tenants.iter().for_each(|tenant| self.host.upstreams_changed(tenant));
            self.applied.send_modify(|_| {});
        }
        changes.iter().for_each(|status| self.host.record(status));
    }

    /// Returns the secrets to read now, and when to look again unless a read ends first.
    fn take_due(&self, running: &mut BTreeSet<SecretKey>) -> (Vec<SecretKey>, Instant) {
        let (tracker, now) = (self.tracker.lock(), Instant::now());
        let due = tracker.entries.iter().filter(|(_, entry)| entry.due.is_none_or(|due| due <= now));
        // Values in use come first, so that a flood of new references cannot make them expire.
        let mut due: Vec<_> = due.map(|(key, entry)| (entry.held.is_none(), entry.due, key)).collect();
        due.sort_unstable();
        let mut started = Vec::new();
        for (_, _, key) in due {
            if running.iter().filter(|other| other.1 == key.1).count() < READS_MAX
                && running.insert(key.clone())
            {
                started.push(key.clone());
            }
        }
        let times = tracker
            .entries
            .values()
            .flat_map(|entry| [entry.due.filter(|due| *due > now), entry.expires(&self.config)]);
        let awaits_key =
            !tracker.uses.unreadable.is_empty() && (self.config.vault.is_some() || self.config.aws.is_some());
        (started, times.flatten().fold(now + if awaits_key { KEY_POLL } else { IDLE_POLL }, Instant::min))
    }

    async fn fetch(&self, (tenant, manager, path): &SecretKey) -> Result<Secret, Failure> {
        // The record may have been written under another configuration.
        let confined = self.config.confine(tenant, *manager, path);
        confined.map_err(|problem| Failure::new(SecretState::Denied, problem))?;
        timeout(READ_TIMEOUT, self.source.read(*manager, path)).await.unwrap_or_else(|_| Err(timed_out()))
    }

    async fn read(&self, key: SecretKey) -> SecretKey {
        let (tenant, _, path) = &key;
        let read = self.fetch(&key).await;
        let tracker = &mut *self.tracker.lock();
        if let Some(entry) = tracker.entries.get_mut(&key)
            && entry.record(read, Instant::now(), &self.config)
        {
            tracker.is_dirty = true;
            if let Some(Failure { problem, cause, .. }) = &entry.failure {
                tracing::warn!(code = "SECRET_NOT_READ", %tenant, path, problem, cause, "cannot read a referenced secret");
            }
        }
        key
    }
}

impl SecretsPort for Resolver {
    fn check(&self, tenant: &TenantId, reference: &Reference) -> Result<(), String> {
        self.config.confine(tenant, reference.manager, &reference.path)
    }

    fn with_values(&self, state: &Arc<State>) -> Arc<State> {
        self.snapshot.load().state(state)
    }

    fn upstream(&self, upstream: Arc<Upstream>) -> Arc<Upstream> {
        self.snapshot.load().upstream(upstream)
    }

    fn generation(&self) -> u64 {
        self.snapshot.load().generation
    }

    fn settle(&self) -> BoxFuture<'_, ()> {
        Box::pin(async {
            self.update();
            self.wake.notify_one();
            // References that are still pending afterwards fail closed.
            let _ =
                timeout(SETTLE_TIMEOUT, self.is_settled.subscribe().wait_for(|is_settled| *is_settled)).await;
        })
    }

    fn read_once(&self, mut record: AnyRecord) -> BoxFuture<'_, AnyRecord> {
        Box::pin(async move {
            let (tenant, mut tracker) = (record.name().tenant, Tracker::default());
            for field in record.secret_fields() {
                let Some(used) = Use::of(&field) else { continue };
                for reference in &used.references {
                    let key = key_of(&tenant, reference);
                    let entry = tracker.entries.entry(key.clone()).or_default();
                    if entry.due.is_none() {
                        entry.record(self.fetch(&key).await, Instant::now(), &self.config);
                    }
                }
                if let Ok(value) = tracker.field_value(&tenant, &used) {
                    value.as_str().clone_into(field.text);
                }
            }
            record
        })
    }

    fn report(&self, tenant: &TenantId) -> SecretReport {
        let prefix = |manager: Manager| {
            Some(format!("{}:{}/", manager.name(), self.config.prefix(tenant, manager).ok()?))
        };
        let tracker = self.tracker.lock();
        let unreadable = tracker.uses.unreadable.iter().filter(|upstream| upstream.tenant == *tenant);
        SecretReport {
            prefixes: [Manager::Vault, Manager::Aws].into_iter().filter_map(prefix).collect(),
            references: tracker.statuses(tenant, Instant::now()),
            unreadable_upstreams: unreadable.map(|upstream| upstream.id.to_string()).collect(),
        }
    }
}
