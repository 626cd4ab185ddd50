//! One initialized connection to an upstream, over HTTP or to a process.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use foldhash::HashMap;
use http::HeaderMap;
use only1mcp_domain::model::{Transport, Upstream};
use only1mcp_mcp_protocol::json::{Line, Message, RawObject, RpcError, SendState, code, number, request};
use only1mcp_mcp_protocol::{ListKind, Listed, headers};
use only1mcp_mcp_runtime::{Config, ms, random};
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use crate::balance::Replica;
use crate::connection::health::ConnectionHealth;
use crate::connection::launch::launch;
use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::exchange::{Exchange, result_of};
use crate::handshake::{InitializeParams, Offers, UpstreamSession};
use crate::http::Wire;
use crate::link::{Link, ReadyLink};
use crate::metadata_cache::MetadataCache;
use crate::process::StdioLink;
use crate::retry::Retry;
use crate::state::UpstreamState;

/// Counts a connection as load of its replica, from the start of its handshake.
struct Counted(Arc<Replica>);

impl Counted {
    fn new(replica: &Arc<Replica>) -> Self {
        replica.connections.fetch_add(1, Ordering::Relaxed);
        Self(replica.clone())
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        self.0.connections.fetch_sub(1, Ordering::Relaxed);
    }
}

struct Cached {
    at: Instant,
    list: Arc<Listed>,
}

pub struct Connection {
    pub upstream: Arc<Upstream>,
    pub state: Arc<UpstreamState>,
    pub(crate) config: Arc<Config>,
    pub offers: Offers,
    pub opened_at: Instant,
    /// Names a process, or a session that ends with its stream. Another one may give the same ids to the tasks of others.
    pub instance: Option<[u8; 8]>,
    pub replica: Arc<Replica>,
    _counted: Counted,
    pub(crate) health: ConnectionHealth,
    /// `None` for a process.
    pub(crate) wire: Option<Arc<Wire>>,
    process: Option<StdioLink>,
    link: Link,
    next: AtomicU64,
    lists: Mutex<HashMap<ListKind, Cached>>,
    /// Whether it has carried something of a client, on which its lists may depend.
    is_used: AtomicBool,
    pub known: Arc<MetadataCache>,
    /// How often the upstream has announced a changed list.
    pub changes: AtomicU64,
    pub(crate) closed: CancellationToken,
}

impl Connection {
    /// Connects and does the handshake. Cancelling `closed` ends the connection, its tasks, and its process.
    /// Errors: those of the upstream. Nothing is left running then.
    pub async fn open(
        state: Arc<UpstreamState>,
        connector: &Connector,
        initialize: &InitializeParams,
        closed: CancellationToken,
    ) -> Result<(Arc<Self>, mpsc::Receiver<Message>), UpstreamError> {
        state.connector.get_or_init(|| connector.clone());
        let mut retry = state.request_retry(&connector.config);
        loop {
            let error = match Self::open_at_any(&state, connector, initialize, &closed).await {
                Err(error) => error,
                opened => return opened,
            };
            if closed.run_until_cancelled(retry.wait_to_reconnect(&error)).await != Some(true) {
                return Err(error.without_session_loss());
            }
        }
    }

    /// Tries the replicas in turn, unless `initialize` names one.
    async fn open_at_any(
        state: &Arc<UpstreamState>,
        connector: &Connector,
        initialize: &InitializeParams,
        closed: &CancellationToken,
    ) -> Result<(Arc<Self>, mpsc::Receiver<Message>), UpstreamError> {
        let (replicas, mut tried, mut last) = (&state.replicas, Vec::new(), UpstreamError::Closed);
        if replicas.are_several() && state.upstream.enabled {
            state.check_health();
        }
        while let Some(replica) = initialize.replica.clone().or_else(|| replicas.choose(&tried, true)) {
            let opening =
                Self::open_at(state.clone(), replica.clone(), connector, initialize, closed.child_token());
            last = match replicas.unless_taken_out(&replica, Box::pin(opening)).await {
                Err(error) if error.depends_on_replica() && !closed.is_cancelled() => error,
                result => return result,
            };
            if last != UpstreamError::TakenOut {
                replica.request_failed(&last);
            }
            if initialize.replica.is_some() {
                break;
            }
            tried.push(replica.id);
        }
        Err(last)
    }

    async fn open_at(
        state: Arc<UpstreamState>,
        replica: Arc<Replica>,
        connector: &Connector,
        initialize: &InitializeParams,
        closed: CancellationToken,
    ) -> Result<(Arc<Self>, mpsc::Receiver<Message>), UpstreamError> {
        let counted = Counted::new(&replica);
        let ReadyLink { link, wire, process, mut offers, received, closed } =
            Box::pin(launch(&state, &replica, connector, initialize, closed)).await?;
        if initialize.resumed.is_none() && !matches!(link, Link::Api(_)) {
            replica.answered();
        }
        if let Some(process) = process.as_ref().filter(|_| initialize.is_spare) {
            process.running.keep_as_spare();
        }
        // INVARIANT: P7 (what a process says about its user's data is kept for nobody else)
        let has_data = process.as_ref().is_some_and(StdioLink::has_data);
        let known = if has_data { Arc::default() } else { initialize.known.clone() };
        let changes = AtomicU64::new(0);
        known.set_instructions(std::mem::take(&mut offers.instructions).trim());
        // Other connections may be in a session that is resumed.
        let first = initialize
            .resumed
            .as_ref()
            .and_then(|_| random())
            .map_or(2, |bytes| u64::from(u32::from_le_bytes(bytes)) << 8);
        let (next, lists, is_used) = (AtomicU64::new(first), Mutex::default(), AtomicBool::new(false));
        let (upstream, opened_at) = (state.upstream.clone(), Instant::now());
        let is_bound = matches!(link, Link::Sse(_)) || matches!(upstream.transport, Transport::Stdio { .. });
        let instance = is_bound.then(random).flatten();
        let connection = Self {
            upstream,
            state,
            config: connector.config.clone(),
            offers,
            opened_at,
            instance,
            replica,
            _counted: counted,
            health: ConnectionHealth::default(),
            wire,
            process,
            link,
            next,
            lists,
            is_used,
            known,
            changes,
            closed,
        };
        Ok((Arc::new(connection), received))
    }

    /// Returns a new request id for this connection. It is also the request's progress token.
    pub fn next_id(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    /// Sends a request whose id is `id`.
    pub(crate) async fn exchange(&self, id: u64, line: Line, headers: HeaderMap) -> Exchange {
        self.is_used.store(true, Ordering::Relaxed);
        self.link.exchange(id, line, headers).await
    }

    /// Sends a notification or an answer.
    pub async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        self.is_used.store(true, Ordering::Relaxed);
        self.link.send(object).await
    }

    /// Sends an answer or a cancellation. A second one with the same id has no effect, so it is retried.
    pub async fn send_for_call(&self, object: &RawObject) -> Result<(), UpstreamError> {
        self.state.request_retry(&self.config).run(&self.closed, || self.send(object)).await
    }

    /// Sends a request of the gateway itself that is safe to repeat.
    pub async fn ask_with(
        &self,
        retry: Retry,
        method: &str,
        params: &RawObject,
    ) -> Result<RawObject, UpstreamError> {
        let attempt = || async {
            let answer = timeout(ms(self.config.list_ms_max), self.ask(method, params.to_raw())).await;
            answer.unwrap_or(Err(UpstreamError::TimedOut))
        };
        retry.run(&self.closed, attempt).await
    }

    /// Answers `message` with an error if it is a request, so that the upstream does not wait for the client.
    pub async fn decline(&self, message: &Message, why: &'static str) {
        if let Some(id) = message.request_id() {
            let error = RpcError::new(code::BAD_REQUEST, why);
            let _ = Box::pin(self.send(&error.to_object(id.raw.clone()))).await;
        }
    }

    pub async fn set_log_level(&self, level: Box<RawValue>) {
        let (retry, params) =
            (self.state.request_retry(&self.config), RawObject::default().with("level", level));
        if self.offers.logging
            && let Err(error) = self.ask_with(retry, "logging/setLevel", &params).await
        {
            tracing::debug!(upstream = %self.upstream.id, %error, "an upstream did not accept the log level");
        }
    }

    /// Sends a request of the gateway itself and returns its result.
    pub async fn ask(&self, method: &str, params: Box<RawValue>) -> Result<RawObject, UpstreamError> {
        let id = self.next_id();
        self.is_used.fetch_or(ListKind::of_method(method).is_none(), Ordering::Relaxed);
        let answer = self
            .link
            .exchange(id, request(number(id), method, params).to_line(), HeaderMap::new())
            .await
            .answer()
            .await;
        match &answer {
            Ok(_) => self.record_answer(&SendState::default()),
            Err(error) => self.record_failure(error),
        }
        result_of(&answer?)
    }

    /// Sends a request under a new id.
    pub(crate) async fn request(&self, method: &str, params: &RawObject, sent: SendState) -> Exchange {
        let id = self.next_id();
        self.exchange(
            id,
            request(number(id), method, params.to_raw()).to_line().tracked_by(sent),
            HeaderMap::new(),
        )
        .await
    }

    /// Returns what another connection needs to resume this one's session.
    pub fn session(&self) -> Option<UpstreamSession> {
        let Link::Http(http) = &self.link else { return None };
        Some((http.wire.session.get()?.to_str().ok()?.to_owned(), self.offers.version.clone()))
    }

    pub fn is_modern(&self) -> bool {
        matches!(self.link, Link::Modern(_))
    }

    pub fn keep_session(&self, keeps: bool) {
        if let Link::Http(http) = &self.link {
            http.wire.keeps_session.store(keeps, Ordering::Relaxed);
        }
    }

    /// Takes out and names the tools that cannot be called over this link.
    pub(crate) fn leave_out_tools(&self, list: &mut Listed) {
        match &self.link {
            Link::Modern(_) => {
                let invalid = list.items.extract_if(.., |tool| headers::of_tool(&tool.raw).is_none());
                list.left_out.extend(invalid.map(|tool| {
                    format!("tool {:.64}: its x-mcp-header is not valid", format!("{:?}", tool.own_name))
                }));
            }
            Link::Api(api) => {
                list.left_out.extend(api.known().iter().flat_map(|(_, api)| api.left_out()).cloned())
            }
            Link::Http(_) | Link::Stdio(_) | Link::Sse(_) => {}
        }
    }

    pub fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }

    /// Whether new requests may be sent on the connection. After its session is lost it stays open for the running
    /// requests only.
    pub fn is_usable(&self) -> bool {
        !self.is_closed()
            && !self.is_retired()
            && !self.wire.iter().flat_map(|wire| &wire.bearer).any(|bearer| bearer.has_key_changed())
            && !self.is_lost()
            && !self.process.as_ref().is_some_and(StdioLink::is_outdated)
    }

    /// Whether the upstream has lost the session, or no longer speaks the agreed version.
    pub fn is_lost(&self) -> bool {
        self.wire.as_ref().is_some_and(|wire| wire.session_lost.is_cancelled())
    }

    /// Resolves with true when the connection [is lost](Self::is_lost), or with false when it is closed.
    pub fn ended(&self) -> impl Future<Output = bool> + use<> {
        let lost = self.wire.as_ref().map(|wire| wire.session_lost.clone()).unwrap_or_default();
        let closed = self.closed.clone();
        async move {
            closed.run_until_cancelled(lost.cancelled()).await;
            lost.is_cancelled()
        }
    }

    pub fn closed(&self) -> impl Future<Output = ()> + use<> {
        self.closed.clone().cancelled_owned()
    }

    pub fn offers(&self, kind: ListKind) -> bool {
        match kind {
            ListKind::Tools => self.offers.tools,
            ListKind::Prompts => self.offers.prompts,
            ListKind::Resources | ListKind::Templates => self.offers.resources,
            ListKind::Skills => self.offers.skills,
        }
    }

    pub fn cached_list(&self, kind: ListKind, config: &Config) -> Option<Arc<Listed>> {
        let announced = self.offers.announces(kind);
        let ttl = ms(if announced { config.list_ttl_ms } else { config.list_ttl_unannounced_ms });
        self.lists
            .lock()
            .get(&kind)
            .filter(|cached| cached.at.elapsed() < ttl)
            .map(|cached| cached.list.clone())
    }

    pub(crate) fn keep_list(&self, kind: ListKind, list: Listed) -> Arc<Listed> {
        let list = self.state.lists.intern(Listed { pin_kind: kind.pin_kind(), ..list });
        self.lists.lock().insert(kind, Cached { at: Instant::now(), list: list.clone() });
        self.state.record_list(kind, &list);
        if !self.is_used.load(Ordering::Relaxed) && !self.process.as_ref().is_some_and(StdioLink::has_data) {
            self.known.set_list(kind, list.clone());
        }
        list
    }

    pub fn drop_cached_list(&self, kind: ListKind) {
        self.changes.fetch_add(1, Ordering::Relaxed);
        self.lists.lock().remove(&kind);
    }

    /// A tool may add or remove resources. Its server need not announce that, or may do so after the answer.
    pub fn drop_cached_resources(&self) {
        self.lists.lock().retain(|kind, _| matches!(kind, ListKind::Tools | ListKind::Prompts));
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.closed.cancel();
    }
}
