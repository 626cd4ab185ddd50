//! A slot for one connection, which is opened when first needed and reopened after it broke. There is one slot per
//! session and upstream, or one per node for a shared upstream. `pool` also has slots that serve only lists.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, Weak};

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared};
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::json::{Line, Message};
use only1mcp_mcp_runtime::SUBSCRIPTIONS_MAX;
use only1mcp_mcp_upstreams::{
    Connection, Connector, InitializeParams, Replica, ReplicaId, UpstreamError, UpstreamState,
};
use only1mcp_pipeline::{CallHandle, EarlierRules};
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::event_log::EventLog;
use crate::masks::hides_data;
use crate::session::Session;
use crate::session::backoff::HandshakeBackoff;
use crate::session::idle_timeout::IdleTimeout;
use crate::session::listings::{Listings, Recovery};
use crate::session::rotation::is_rotation;

/// A call that runs on the slot's connection. Messages that it causes are held back until its admission is sealed.
#[derive(Clone)]
pub struct ActiveCall {
    pub admitted: CallHandle,
    pub sink: Arc<EventLog>,
    /// The call's request id at the upstream, which is also its progress token there.
    pub request: u64,
    /// The client's own progress token.
    pub progress: Option<Box<RawValue>>,
    pub silence: IdleTimeout,
}

type Opening = Shared<BoxFuture<'static, Result<Arc<Connection>, UpstreamError>>>;

#[derive(Default)]
enum ConnectionState {
    #[default]
    Empty,
    /// The connection is being opened for all waiting callers. Opening continues when they give up, because some
    /// processes take longer to start than callers wait.
    Opening(Opening),
    /// The connection was opened. It may have broken since.
    Open(Arc<Connection>),
}

pub struct Slot {
    pub state: Arc<UpstreamState>,
    /// The session that owns the slot. Unset for a shared upstream, for a listing connection, and for a trial's
    /// connection until a session takes it over.
    owner: OnceLock<Weak<Session>>,
    /// Whether it holds a shared listing connection.
    pub(crate) is_listing: bool,
    /// The replica to which it is pinned.
    pub(crate) replica: Option<Arc<Replica>>,
    /// The slots for requests that must reach a certain replica. They close with this one.
    pinned: Mutex<BTreeMap<ReplicaId, Arc<Slot>>>,
    has_connected: AtomicBool,
    connection_state: Mutex<ConnectionState>,
    backoff: Mutex<HandshakeBackoff>,
    pub(crate) listings: Listings,
    pub(crate) recovery: Arc<Recovery>,
    active: Mutex<BTreeMap<u64, ActiveCall>>,
    /// Delays closing until `active` is empty. Changed only while that is locked.
    draining: Mutex<Option<Arc<CloseOnDrop>>>,
    /// The number of calls so far, over all connections of the slot.
    entered: AtomicU64,
    /// One of them had masks that hide data.
    had_masked_call: AtomicBool,
    /// The masked calls that the upstream has not answered. It may still work on an abandoned one.
    masked_unanswered: AtomicU64,
    /// The inspection rules and declarations of a session's calls so far.
    pub(crate) earlier_rules: EarlierRules,
    /// The session's policy version at the last admission through this slot. 0 before the first.
    admitted_version: AtomicU64,
    subscriptions: Mutex<BTreeSet<String>>,
    /// A question that waits for the next call, because its client has no stream for it.
    held_question: Mutex<Option<Line>>,
    closed: CancellationToken,
}

impl Slot {
    pub(crate) fn new(state: Arc<UpstreamState>, stop: &CancellationToken) -> Arc<Self> {
        Self::build(state, stop, false, None)
    }

    pub(crate) fn for_listing(state: Arc<UpstreamState>, stop: &CancellationToken) -> Arc<Self> {
        Self::build(state, stop, true, None)
    }

    fn build(
        state: Arc<UpstreamState>,
        stop: &CancellationToken,
        is_listing: bool,
        replica: Option<Arc<Replica>>,
    ) -> Arc<Self> {
        Arc::new(Self {
            state,
            is_listing,
            replica,
            pinned: Mutex::default(),
            owner: OnceLock::new(),
            has_connected: AtomicBool::new(false),
            connection_state: Mutex::default(),
            backoff: Mutex::default(),
            listings: Listings::default(),
            recovery: Arc::default(),
            active: Mutex::default(),
            draining: Mutex::default(),
            entered: AtomicU64::new(0),
            had_masked_call: AtomicBool::new(false),
            masked_unanswered: AtomicU64::new(0),
            earlier_rules: EarlierRules::default(),
            admitted_version: AtomicU64::new(0),
            subscriptions: Mutex::default(),
            held_question: Mutex::default(),
            closed: stop.child_token(),
        })
    }

    /// Returns a slot with the same owner that connects only to `replica`.
    pub fn pinned_to(&self, replica: &Arc<Replica>) -> Arc<Self> {
        let create = || {
            let slot = Self::build(self.state.clone(), &self.closed, false, Some(replica.clone()));
            if let Some(owner) = self.owner() {
                let _ = slot.owner.set(owner.clone());
            }
            slot
        };
        self.pinned.lock().entry(replica.id).or_insert_with(create).clone()
    }

    /// Whether its connection waits to be replaced by one to another replica.
    pub(crate) fn has_retired_connection(&self) -> bool {
        matches!(&*self.connection_state.lock(), ConnectionState::Open(connection) if connection.is_retired())
    }

    /// Returns the calls in flight here and on the pinned slots.
    pub(crate) fn active_on_all_replicas(&self) -> Vec<ActiveCall> {
        self.pinned.lock().values().flat_map(|slot| slot.active()).chain(self.active()).collect()
    }

    /// Sets the owning session. It never changes, because a connection must not pass from one session to another.
    pub(crate) fn set_owner(&self, session: &Arc<Session>) {
        let _ = self.owner.set(Arc::downgrade(session));
    }

    pub fn owner(&self) -> Option<&Weak<Session>> {
        self.owner.get()
    }

    /// Whether a connection was ever opened or tried.
    pub(crate) fn has_connected(&self) -> bool {
        self.has_connected.load(Ordering::Relaxed)
    }

    /// Returns a working connection. If there is none, it is opened once for all waiting callers. `opened` gets each
    /// new connection and its unsolicited messages, and completes before those callers continue.
    pub(crate) async fn connection<F>(
        self: &Arc<Self>,
        connector: &Connector,
        initialize: &InitializeParams,
        opened: F,
    ) -> Result<Arc<Connection>, UpstreamError>
    where
        F: FnOnce(Arc<Connection>, mpsc::Receiver<Message>) -> BoxFuture<'static, ()> + Send + 'static,
    {
        let opening = {
            let mut connection_state = self.connection_state.lock();
            match &*connection_state {
                ConnectionState::Open(connection) if connection.is_usable() => return Ok(connection.clone()),
                ConnectionState::Opening(opening) => opening.clone(),
                ConnectionState::Empty | ConnectionState::Open(_) => {
                    if self.closed.is_cancelled() {
                        return Err(UpstreamError::Closed);
                    }
                    self.backoff.lock().check()?;
                    self.has_connected.store(true, Ordering::Relaxed);
                    let opening = self.open(connector.clone(), initialize.clone(), opened).boxed().shared();
                    // First, so that the new process finds the old one ending, and waits for it.
                    *connection_state = ConnectionState::Opening(opening.clone());
                    connector.tasks.spawn(opening.clone());
                    opening
                }
            }
        };
        opening.await
    }

    /// Opens a connection. The future keeps no strong reference to the slot, so dropping the slot cancels it.
    fn open<F>(
        self: &Arc<Self>,
        connector: Connector,
        initialize: InitializeParams,
        opened: F,
    ) -> impl Future<Output = Result<Arc<Connection>, UpstreamError>> + Send + use<F>
    where
        F: FnOnce(Arc<Connection>, mpsc::Receiver<Message>) -> BoxFuture<'static, ()> + Send + 'static,
    {
        let (slot, state, closed) = (Arc::downgrade(self), self.state.clone(), self.closed.clone());
        async move {
            let made = Connection::open(state.clone(), &connector, &initialize, closed.child_token()).await;
            match &made {
                Ok(_) => state.succeeded(),
                // The slot was closed during the handshake, which is not the upstream's failure.
                Err(UpstreamError::Closed) if closed.is_cancelled() => {}
                // That concerns one person, who may be back in a moment.
                Err(error) if error.concerns_one_caller() => {}
                Err(error) => state.handshake_failed(error),
            }
            let slot = slot.upgrade().ok_or(UpstreamError::Closed)?;
            // A login may end a refusal at any moment.
            let delays = |error: &&UpstreamError| {
                !error.concerns_one_caller() && (error.is_transient() || !state.upstream.is_personal())
            };
            slot.backoff.lock().record(made.as_ref().err().filter(delays));
            match made {
                Ok((connection, unsolicited)) => {
                    *slot.connection_state.lock() = ConnectionState::Open(connection.clone());
                    drop(slot);
                    opened(connection.clone(), unsolicited).await;
                    Ok(connection)
                }
                Err(error) => {
                    *slot.connection_state.lock() = ConnectionState::Empty;
                    Err(error)
                }
            }
        }
    }

    /// Returns the connection if it works, without waiting or opening one.
    pub fn open_connection(&self) -> Option<Arc<Connection>> {
        match &*self.connection_state.lock() {
            ConnectionState::Open(connection) if connection.is_usable() => Some(connection.clone()),
            ConnectionState::Empty | ConnectionState::Opening(_) | ConnectionState::Open(_) => None,
        }
    }

    /// Releases the open connection if `is_due`, so that the next request opens another. Requests in flight continue.
    /// Returns whether it did.
    pub fn disconnect_if(&self, is_due: impl FnOnce(&Connection) -> bool) -> bool {
        let mut connection_state = self.connection_state.lock();
        let is_due = matches!(&*connection_state, ConnectionState::Open(connection) if is_due(connection));
        if is_due {
            *connection_state = ConnectionState::Empty;
        }
        is_due
    }

    pub(crate) fn reset_backoff(&self) {
        self.backoff.lock().record(None);
    }

    /// Whether there is an open connection, even if the upstream has lost its session.
    pub fn is_connected(&self) -> bool {
        matches!(&*self.connection_state.lock(), ConnectionState::Open(connection) if !connection.is_closed())
    }

    pub fn enter(self: &Arc<Self>, active: ActiveCall) -> ActiveCallGuard {
        let id = self.entered.fetch_add(1, Ordering::Relaxed);
        if hides_data(active.admitted.masks()) {
            self.had_masked_call.store(true, Ordering::SeqCst);
            self.masked_unanswered.fetch_add(1, Ordering::SeqCst);
        }
        if self.owner().is_some() {
            self.earlier_rules.keep(&active.admitted);
        }
        self.active.lock().insert(id, active);
        ActiveCallGuard { slot: self.clone(), id }
    }

    pub fn record_answer(&self, admitted: &CallHandle) {
        if hides_data(admitted.masks()) {
            self.masked_unanswered.fetch_sub(1, Ordering::SeqCst);
        }
    }

    /// Whether a message that names no call may be of a masked one. A call waits for the answers to its questions, but
    /// its log may be read after its end.
    pub(crate) fn may_be_masked(&self, message: &Message) -> bool {
        match message.request_id() {
            Some(_) => self.masked_unanswered.load(Ordering::SeqCst) > 0,
            None => self.had_masked_call.load(Ordering::SeqCst),
        }
    }

    /// Returns the calls in flight, oldest first.
    pub fn active(&self) -> Vec<ActiveCall> {
        self.active.lock().values().cloned().collect()
    }

    /// Returns the question that was held before.
    pub fn hold_question(&self, question: Option<Line>) -> Option<Line> {
        std::mem::replace(&mut self.held_question.lock(), question)
    }

    pub fn record_admission(&self, policy_version: u64) {
        self.admitted_version.fetch_max(policy_version, Ordering::AcqRel);
    }

    /// Whether a call of the session's client to this upstream was admitted under `policy_version`.
    pub fn has_admission_under(&self, policy_version: u64) -> bool {
        self.admitted_version.load(Ordering::Acquire) == policy_version
    }

    /// Records a subscription. Returns false if there are too many.
    pub fn add_subscription(&self, uri: &str) -> bool {
        let mut subscriptions = self.subscriptions.lock();
        subscriptions.contains(uri)
            || (subscriptions.len() < SUBSCRIPTIONS_MAX && subscriptions.insert(uri.to_owned()))
    }

    pub fn remove_subscription(&self, uri: &str) {
        self.subscriptions.lock().remove(uri);
    }

    pub fn subscriptions(&self) -> Vec<String> {
        self.subscriptions.lock().iter().cloned().collect()
    }

    pub fn close(&self) {
        self.closed.cancel();
    }

    /// Closes a slot whose upstream is no longer among `current`. After a rotation, running calls finish first.
    pub(crate) fn close_outdated(self: &Arc<Self>, current: &[Arc<Upstream>]) {
        let closer = Arc::new(CloseOnDrop(self.clone()));
        if current.iter().any(|new| is_rotation(&self.state.upstream, new)) {
            for slot in self.pinned.lock().values().chain([self]) {
                let active = slot.active.lock();
                if !active.is_empty() {
                    *slot.draining.lock() = Some(closer.clone());
                }
            }
        }
    }

    /// Closes a draining slot if its upstream has since been edited or removed, or has lost a secret.
    pub(crate) fn close_unless_rotated(&self, current: &[Arc<Upstream>]) {
        if !current.iter().any(|new| is_rotation(&self.state.upstream, new)) {
            self.close();
        }
    }

    pub(crate) fn closed(&self) -> CancellationToken {
        self.closed.clone()
    }

    pub fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        self.closed.cancel();
    }
}

struct CloseOnDrop(Arc<Slot>);

impl Drop for CloseOnDrop {
    fn drop(&mut self) {
        self.0.close();
    }
}

/// Removes the call from the slot's calls in flight when dropped.
pub struct ActiveCallGuard {
    slot: Arc<Slot>,
    id: u64,
}

impl Drop for ActiveCallGuard {
    fn drop(&mut self) {
        let mut active = self.slot.active.lock();
        active.remove(&self.id);
        if active.is_empty() {
            *self.slot.draining.lock() = None;
        }
    }
}
