//! One initialized connection to an upstream, over HTTP or to a process.

use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use only1mcp_domain::model::{Transport, Upstream};
use serde_json::value::RawValue;
use tokio::sync::mpsc;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::config::{Config, ms};
use crate::json::{Line, Message, RawObject, notification, number, request};
use crate::ports::Enforcement;
use crate::protocol::{ListKind, Listed};
use crate::upstream::handshake::{Offers, result_of};
use crate::upstream::http::HttpLink;
use crate::upstream::stdio::{StdioLink, StdioOptions};
use crate::upstream::wire::Wire;
use crate::upstream::{Exchange, HttpClient, InitializeParams, UpstreamError, UpstreamState};

/// The most unsolicited messages that wait to be handled.
const UNSOLICITED_MAX: usize = 256;

/// The shared objects from which connections are made.
#[derive(Clone)]
pub(crate) struct Parts {
    pub(crate) client: HttpClient,
    pub(crate) config: Arc<Config>,
    pub(crate) enforcement: Arc<dyn Enforcement>,
    pub(crate) tasks: TaskTracker,
}

enum Link {
    Http(HttpLink),
    Stdio(StdioLink),
}

struct Cached {
    at: Instant,
    list: Arc<Listed>,
}

pub(crate) struct Connection {
    pub(crate) upstream: Arc<Upstream>,
    pub(crate) state: Arc<UpstreamState>,
    pub(crate) offers: Offers,
    pub(crate) opened_at: Instant,
    link: Link,
    next: AtomicU64,
    lists: Mutex<HashMap<ListKind, Cached>>,
    closed: CancellationToken,
}

impl Connection {
    /// Connects and does the handshake. Cancelling `closed` ends the connection, its tasks, and its process.
    /// Errors: those of the upstream. Nothing is left running then.
    pub(crate) async fn open(
        state: Arc<UpstreamState>,
        parts: &Parts,
        initialize: &InitializeParams,
        closed: CancellationToken,
    ) -> Result<(Arc<Self>, mpsc::Receiver<Message>), UpstreamError> {
        let guard = closed.clone().drop_guard();
        let (unsolicited, received) = mpsc::channel(UNSOLICITED_MAX);
        let link = Self::link(&state, parts, closed.clone(), unsolicited.clone())?;
        let within = match &link {
            Link::Http(_) => ms(parts.config.connect_ms_max),
            Link::Stdio(_) => ms(parts.config.process_start_ms_max),
        };
        let result = tokio::select! {
            result = timeout(within, handshake(&link, initialize)) => result.unwrap_or(Err(UpstreamError::TimedOut)),
            () = closed.cancelled() => Err(UpstreamError::Closed),
        };
        let offers = match (result, &link) {
            (Ok(offers), _) => offers,
            (Err(error), Link::Http(_)) => return Err(error.without_session_loss()),
            (Err(error), Link::Stdio(stdio)) => return Err(stdio.explain(error).await),
        };
        if let Link::Http(http) = &link {
            http.listen_in_background(unsolicited);
        }
        guard.disarm();
        let (next, lists) = (AtomicU64::new(2), Mutex::default());
        let (upstream, opened_at) = (state.upstream.clone(), Instant::now());
        let connection = Self { upstream, state, offers, opened_at, link, next, lists, closed };
        Ok((Arc::new(connection), received))
    }

    fn link(
        state: &Arc<UpstreamState>,
        parts: &Parts,
        closed: CancellationToken,
        unsolicited: mpsc::Sender<Message>,
    ) -> Result<Link, UpstreamError> {
        let message_bytes_max = parts.config.upstream_message_bytes_max;
        let (upstream, tasks) = (&state.upstream, parts.tasks.clone());
        match &upstream.transport {
            Transport::Http { url } => {
                let (client, state) = (parts.client.clone(), state.clone());
                let wire = Wire::new(client, url, &upstream.headers, state, message_bytes_max)?;
                Ok(Link::Http(HttpLink::new(wire, tasks, closed)))
            }
            Transport::Stdio { .. } => {
                let exit = ms(parts.config.child_exit_ms);
                let confined = parts.enforcement.confinement(&upstream.tenant);
                let options = StdioOptions { message_bytes_max, exit, tasks, closed, unsolicited, confined };
                Ok(Link::Stdio(StdioLink::start(upstream, options)?))
            }
        }
    }

    /// Returns a new request id for this connection. It is also the request's progress token.
    pub(crate) fn next_id(&self) -> u64 {
        self.next.fetch_add(1, Ordering::Relaxed)
    }

    /// Sends a request whose id is `id`.
    pub(crate) async fn exchange(&self, id: u64, line: Line) -> Exchange {
        self.link.exchange(id, line).await
    }

    /// Sends a notification or an answer.
    pub(crate) async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        self.link.send(object).await
    }

    /// Sends a request of the gateway itself and returns its result.
    pub(crate) async fn ask(&self, method: &str, params: Box<RawValue>) -> Result<RawObject, UpstreamError> {
        let id = self.next_id();
        let answer = self.exchange(id, request(number(id), method, params).to_line()).await.answer().await;
        match &answer {
            Ok(_) => self.state.succeeded(),
            Err(error) => self.state.request_failed(error),
        }
        result_of(&answer?)
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.closed.is_cancelled()
    }

    /// Whether new requests may be sent on the connection. After its session is lost it stays open for the running
    /// requests only.
    pub(crate) fn is_usable(&self) -> bool {
        !self.is_closed() && !matches!(&self.link, Link::Http(http) if http.is_lost())
    }

    pub(crate) async fn closed(&self) {
        self.closed.cancelled().await;
    }

    pub(crate) fn offers(&self, kind: ListKind) -> bool {
        match kind {
            ListKind::Tools => self.offers.tools,
            ListKind::Prompts => self.offers.prompts,
            ListKind::Resources | ListKind::Templates => self.offers.resources,
        }
    }

    pub(crate) fn cached_list(&self, kind: ListKind, config: &Config) -> Option<Arc<Listed>> {
        let announced = match kind {
            ListKind::Tools => self.offers.announces_tools,
            ListKind::Prompts => self.offers.announces_prompts,
            ListKind::Resources | ListKind::Templates => self.offers.announces_resources,
        };
        let ttl = ms(if announced { config.list_ttl_ms } else { config.list_ttl_unannounced_ms });
        self.lists().get(&kind).filter(|cached| cached.at.elapsed() < ttl).map(|cached| cached.list.clone())
    }

    pub(crate) fn cache_list(&self, kind: ListKind, asked_at: Instant, list: Arc<Listed>) {
        self.lists().insert(kind, Cached { at: asked_at, list });
    }

    pub(crate) fn drop_cached_list(&self, kind: ListKind) {
        self.lists().remove(&kind);
    }

    fn lists(&self) -> MutexGuard<'_, HashMap<ListKind, Cached>> {
        self.lists.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        self.closed.cancel();
    }
}

async fn handshake(link: &Link, initialize: &InitializeParams) -> Result<Offers, UpstreamError> {
    let first = request(number(1), "initialize", initialize.params());
    let answer = link.exchange(1, first.to_line()).await.answer().await?;
    let offers = Offers::read(&answer)?;
    if let Link::Http(http) = link {
        http.set_version(&offers.version);
    }
    link.send(&notification("notifications/initialized", None)).await?;
    Ok(offers)
}

impl Link {
    async fn exchange(&self, id: u64, line: Line) -> Exchange {
        match self {
            Self::Http(http) => http.exchange(id, line),
            Self::Stdio(stdio) => stdio.exchange(id, line).await,
        }
    }

    async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        match self {
            Self::Http(http) => http.send(object).await,
            Self::Stdio(stdio) => stdio.send(object).await,
        }
    }
}
