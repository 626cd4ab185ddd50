//! The state of one MCP session at its home node: upstream connections, streams, and requests of upstreams to its
//! client.

use std::collections::{BTreeMap, HashMap, VecDeque};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{Digest, McpSessionId, TenantId, UpstreamId};
use only1mcp_mcp_protocol::json::{Line, notification};
use only1mcp_mcp_protocol::{ListKind, Version};
use only1mcp_mcp_runtime::Config;
use only1mcp_mcp_upstreams::{Audience, Connection, is_same_id};
use only1mcp_pipeline::Origins;
use only1mcp_pipeline::ports::CallerInfo;
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use crate::event_log::{Bounds, EventLog, EventReader};
use crate::ports::SessionPermit;
use crate::session::leases::Leases;
use crate::session::listeners::Listeners;
use crate::session::slot::Slot;
use crate::session::stateful::Stateful;
use crate::task::SessionTasks;
use crate::token::TokenText;

/// The most unanswered requests of upstreams to one session's client.
pub const SERVER_REQUESTS_MAX: usize = 64;
/// At that limit, requests of this age that name no call are dropped.
const SERVER_REQUEST_AGE_MAX: Duration = Duration::from_secs(3_600);

/// A request of an upstream to the client: the connection that gets the answer, and the upstream's id for it.
#[derive(Clone)]
pub struct ServerRequest {
    pub connection: Weak<Connection>,
    pub(crate) id: Box<RawValue>,
    pub(crate) progress_token: Option<Box<RawValue>>,
    /// The stream of the call in which the request was made. The request ends with that call.
    stream: Option<u64>,
    at: Instant,
}

impl ServerRequest {
    pub(crate) fn new(
        connection: &Arc<Connection>,
        id: Box<RawValue>,
        progress_token: Option<Box<RawValue>>,
        stream: Option<u64>,
    ) -> Self {
        Self { connection: Arc::downgrade(connection), id, progress_token, stream, at: Instant::now() }
    }

    /// Whether the call with this stream may be waiting for the answer. A process does not say which of its calls asks.
    pub fn concerns(&self, connection: &Arc<Connection>, stream: u64) -> bool {
        std::ptr::eq(self.connection.as_ptr(), Arc::as_ptr(connection))
            && self.stream.is_none_or(|own| own == stream)
    }
}

#[derive(Default)]
struct SessionState {
    slots: HashMap<(TenantId, UpstreamId), Arc<Slot>>,
    /// Replaced slots, on which calls may still run after the rotation of a secret.
    draining: Vec<Weak<Slot>>,
    server_requests: BTreeMap<u64, ServerRequest>,
    streams: VecDeque<Arc<EventLog>>,
    log_level: Option<Box<RawValue>>,
}

pub struct Session {
    pub id: McpSessionId,
    /// The caller that opened the session.
    pub caller: CallerInfo,
    pub version: Version,
    /// The client's capabilities as it stated them. Upstreams of this session receive the same.
    pub capabilities: Box<RawValue>,
    /// Also covers the protocol era, on which output schemas depend. `None` for an older client without capabilities.
    capabilities_digest: Option<Digest>,
    pub expires_at_ms: u64,
    /// 0 at its first home. It is the upper half of the numbers of streams and requests, so no two homes give the same.
    pub(crate) generation: u32,
    pub stateful: Stateful,
    pub leases: Leases,
    pub listeners: Listeners,
    pub tasks: SessionTasks,
    /// The stream for messages that belong to no request. The client reads it by GET.
    pub stream: Arc<EventLog>,
    pub(crate) closed: CancellationToken,
    next: AtomicU64,
    /// Incremented when the policy changes. An admission under an earlier version no longer shows what the caller may
    /// use.
    policy_version: AtomicU64,
    /// The session's lists may have changed, and the client was not notified yet.
    lists_changed: AtomicBool,
    used: Mutex<Instant>,
    notified: Mutex<Notified>,
    parts: Mutex<SessionState>,
    /// Dropped when the session closes, even if other references to the session remain.
    permit: Mutex<Option<SessionPermit>>,
}

/// The number of notifications forwarded in the second that began at `since`.
struct Notified {
    since: Instant,
    count: u32,
}

impl Session {
    pub fn audience(&self) -> Audience<'_> {
        Audience { tenant: &self.caller.tenant, capabilities: self.capabilities_digest }
    }

    pub fn new(
        token: &TokenText,
        caller: CallerInfo,
        capabilities: Box<RawValue>,
        generation: u32,
        permit: SessionPermit,
        config: &Config,
    ) -> Arc<Self> {
        let first = u64::from(generation) << u32::BITS;
        let is_new = token.version == Version::SESSIONLESS;
        Arc::new(Self {
            id: token.session,
            caller,
            version: token.version,
            capabilities_digest: (is_new || capabilities.get() != "{}")
                .then(|| Sha3::digest(format!("{is_new} {capabilities}").as_bytes())),
            capabilities,
            expires_at_ms: token.expires_at_ms,
            generation,
            stateful: Stateful::default(),
            leases: Leases::default(),
            listeners: Listeners::default(),
            tasks: SessionTasks::default(),
            stream: EventLog::new(first, Bounds::of_session(config)),
            closed: CancellationToken::new(),
            next: AtomicU64::new(first + 1),
            policy_version: AtomicU64::new(1),
            lists_changed: AtomicBool::new(false),
            used: Mutex::new(Instant::now()),
            notified: Mutex::new(Notified { since: Instant::now(), count: 0 }),
            parts: Mutex::default(),
            permit: Mutex::new(Some(permit)),
        })
    }

    /// Whether it serves clients that have no session of their own.
    pub fn is_implied(&self) -> bool {
        self.version == Version::SESSIONLESS
    }

    pub fn announce_all_lists(&self) {
        for kind in ListKind::ANNOUNCED {
            self.notify_client(notification(&kind.changed_method(), None).to_line());
        }
    }

    /// Sends a message that belongs to no request.
    pub fn notify_client(&self, message: Line) {
        self.notify_client_from(message, &Origins::default());
    }

    /// Does the same for a message with content of calls.
    pub fn notify_client_from(&self, message: Line, origins: &Origins) {
        if self.is_implied() {
            self.listeners.notify_client(message);
        } else {
            self.stream.push_from(message, origins);
        }
    }

    pub fn touch(&self) {
        *self.used.lock() = Instant::now();
    }

    /// Whether the client reads the session's stream, or that of a call.
    pub fn has_reader(&self) -> bool {
        self.stream.has_reader()
            || !self.listeners.is_empty()
            || self.parts.lock().streams.iter().any(|stream| stream.has_reader())
    }

    pub fn idle_for(&self) -> Duration {
        self.used.lock().elapsed()
    }

    /// Whether its stream was closed at least `period` ago, and no request has come since.
    pub fn was_left(&self, period: Duration) -> bool {
        let used = *self.used.lock();
        self.stream.left_at().is_some_and(|at| at >= used && at.elapsed() >= period)
    }

    pub fn policy_version(&self) -> u64 {
        self.policy_version.load(Ordering::Acquire)
    }

    /// Records a change of policy. Earlier admissions become outdated, and the lists may have changed.
    pub fn policy_changed(&self) {
        self.policy_version.fetch_add(1, Ordering::AcqRel);
        self.lists_changed.store(true, Ordering::Release);
    }

    /// Whether the lists may have changed since the last call.
    pub fn take_lists_changed(&self) -> bool {
        self.lists_changed.swap(false, Ordering::AcqRel)
    }

    /// Counts a notification. Returns false if the session has already forwarded `per_second_max` in this second.
    pub fn allow_notification(&self, per_second_max: u32) -> bool {
        let mut notified = self.notified.lock();
        if notified.since.elapsed() >= Duration::from_secs(1) {
            *notified = Notified { since: Instant::now(), count: 0 };
        }
        let may = notified.count < per_second_max;
        notified.count += u32::from(may);
        may
    }

    /// Opens a stream for the answer to one request. It is kept for resumption while there is room.
    pub fn open_stream(&self, config: &Config) -> Arc<EventLog> {
        let log = EventLog::new(self.next.fetch_add(1, Ordering::Relaxed), Bounds::of_request(config));
        let mut parts = self.parts.lock();
        parts.streams.push_back(log.clone());
        let mut over = parts
            .streams
            .iter()
            .filter(|log| log.is_finished())
            .count()
            .saturating_sub(config.finished_streams_max);
        parts.streams.retain(|log| {
            let goes = over > 0 && log.is_finished();
            over -= usize::from(goes);
            !goes
        });
        log
    }

    /// Returns a reader after the event `seen` of a stream. That of the session at an earlier home goes on with this one's.
    pub fn resume(&self, number: u64, seen: u64) -> Option<EventReader> {
        if number.trailing_zeros() >= u32::BITS {
            return Some(self.stream.reader(self.has_given(number).then_some(seen)));
        }
        self.parts.lock().streams.iter().find(|log| log.stream == number).map(|log| log.reader(Some(seen)))
    }

    /// Whether the number of a stream or request is from this home.
    pub fn has_given(&self, number: u64) -> bool {
        number >> u32::BITS == u64::from(self.generation)
    }

    /// Removes a stream whose answer was sent as plain JSON, so there is nothing to resume.
    pub fn forget_stream(&self, number: u64) {
        self.parts.lock().streams.retain(|log| log.stream != number);
    }

    /// Returns the slot for an upstream. `make` creates one if there is none or if the upstream's definition has
    /// changed.
    pub(crate) fn slot(
        &self,
        key: (TenantId, UpstreamId),
        fits: impl Fn(&Slot) -> bool,
        make: impl FnOnce() -> Arc<Slot>,
    ) -> Arc<Slot> {
        let mut parts = self.parts.lock();
        if let Some(slot) = parts.slots.get(&key).filter(|slot| fits(slot)) {
            return slot.clone();
        }
        let slot = make();
        if let Some(old) = parts.slots.insert(key, slot.clone()) {
            old.close_outdated(std::slice::from_ref(&slot.state.upstream));
            parts.draining.push(Arc::downgrade(&old));
        }
        if self.closed.is_cancelled() {
            slot.close();
        }
        slot
    }

    /// Whether the session has opened, or tried to open, a connection of its own to the upstream.
    pub(crate) fn has_connected(&self, key: &(TenantId, UpstreamId), fits: impl Fn(&Slot) -> bool) -> bool {
        self.parts.lock().slots.get(key).is_some_and(|slot| slot.has_connected() && fits(slot))
    }

    pub fn slots(&self) -> Vec<Arc<Slot>> {
        self.parts.lock().slots.values().cloned().collect()
    }

    /// Returns every slot on which a call of the session may run.
    pub fn slots_with_draining(&self) -> Vec<Arc<Slot>> {
        let parts = self.parts.lock();
        parts.draining.iter().filter_map(Weak::upgrade).chain(parts.slots.values().cloned()).collect()
    }

    /// Closes and removes the slots whose upstream is not among `current`.
    pub fn close_outdated_slots(&self, current: &[Arc<only1mcp_domain::model::Upstream>]) {
        let SessionState { slots, draining, .. } = &mut *self.parts.lock();
        draining.retain(|slot| slot.strong_count() > 0);
        draining.iter().filter_map(Weak::upgrade).for_each(|slot| slot.close_unless_rotated(current));
        slots.retain(|_, slot| {
            let stays = current.contains(&slot.state.upstream);
            if !stays {
                slot.close_outdated(current);
                draining.push(Arc::downgrade(slot));
            }
            stays
        });
    }

    /// Stores an upstream's request to the client and returns its number. `None` if there are too many.
    pub(crate) fn add_server_request(&self, make: impl FnOnce() -> ServerRequest) -> Option<u64> {
        let mut parts = self.parts.lock();
        if parts.server_requests.len() >= SERVER_REQUESTS_MAX {
            parts.server_requests.retain(|_, server_request| {
                server_request.stream.is_some() || server_request.at.elapsed() < SERVER_REQUEST_AGE_MAX
            });
        }
        if parts.server_requests.len() >= SERVER_REQUESTS_MAX {
            return None;
        }
        let number = self.next.fetch_add(1, Ordering::Relaxed);
        parts.server_requests.insert(number, make());
        Some(number)
    }

    /// Numbers rise, so a question that was there before the call does not count.
    pub fn has_open_question(&self, connection: &Arc<Connection>, stream: u64) -> bool {
        self.parts
            .lock()
            .server_requests
            .range(stream..)
            .any(|(_, server_request)| server_request.concerns(connection, stream))
    }

    /// Returns the numbers of the unanswered requests to the client.
    pub fn open_questions(&self) -> Vec<u64> {
        self.parts.lock().server_requests.keys().copied().collect()
    }

    /// Whether a request to the client is still unanswered.
    pub fn awaits(&self, number: u64) -> bool {
        self.parts.lock().server_requests.contains_key(&number)
    }

    pub fn server_request(&self, number: u64) -> Option<ServerRequest> {
        self.parts.lock().server_requests.get(&number).cloned()
    }

    pub(crate) fn take_server_request(&self, number: u64) -> Option<ServerRequest> {
        self.parts.lock().server_requests.remove(&number)
    }

    /// Removes the requests that belong to a finished call, since the upstream no longer waits for their answers.
    pub fn remove_server_requests(&self, stream: u64) {
        self.parts.lock().server_requests.retain(|_, server_request| server_request.stream != Some(stream));
    }

    /// Returns the connection and the upstream's progress token of an unanswered request.
    pub fn server_request_progress(&self, number: u64) -> Option<(Weak<Connection>, Box<RawValue>)> {
        let parts = self.parts.lock();
        let server_request = parts.server_requests.get(&number)?;
        Some((server_request.connection.clone(), server_request.progress_token.clone()?))
    }

    /// Returns the number of the unanswered request that `connection` sent with `id`.
    pub(crate) fn find_server_request(&self, connection: &Arc<Connection>, id: &RawValue) -> Option<u64> {
        let parts = self.parts.lock();
        let mut found = parts.server_requests.iter().filter(|(_, server_request)| {
            is_same_id(&server_request.id, id)
                && std::ptr::eq(server_request.connection.as_ptr(), Arc::as_ptr(connection))
        });
        found.next().map(|(number, _)| *number)
    }

    pub fn set_log_level(&self, level: Box<RawValue>) {
        self.parts.lock().log_level = Some(level);
    }

    pub fn log_level(&self) -> Option<Box<RawValue>> {
        self.parts.lock().log_level.clone()
    }

    /// Ends streams and connections. The tasks that own processes kill and reap them.
    pub(crate) fn close(&self) {
        self.closed.cancel();
        self.retire();
        self.leases.retain(|_| false);
        let mut parts = self.parts.lock();
        for (_, slot) in parts.slots.drain() {
            slot.close();
        }
        parts.draining.iter().filter_map(Weak::upgrade).for_each(|slot| slot.close());
        for log in parts.streams.drain(..) {
            log.finish();
        }
        parts.server_requests.clear();
    }

    /// Gives up what the session's next home needs: the client's stream and the permit.
    pub(crate) fn retire(&self) {
        self.stream.finish();
        self.listeners.end();
        drop(self.permit.lock().take());
    }
}
