//! The protocol variants of upstreams, and how the gateway detects them: `initialize` first; where that is
//! refused, `server/discover`; and then the event stream of HTTP+SSE. For a client of 2026-07-28 an upstream over HTTP is
//! asked in that version first. A process never is: some end at a first message that they do not know.

use std::sync::Arc;

use http::HeaderMap;
use only1mcp_cluster::TokenRequest;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{SessionMode, Transport};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_mcp_protocol::json::{Line, Message, RawObject, code, notification, number, request};
use only1mcp_mcp_runtime::ms;
use tokio::sync::mpsc;
use tokio::time::{Duration, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};

use crate::balance::Replica;
use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::exchange::{Exchange, LinkContext};
use crate::handshake::{InitializeParams, Offers};
use crate::http::{ApiLink, Bearer, HttpLink, Profile, SseLink, Wire};
use crate::modern::{Channel, ModernLink};
use crate::process::{Process, StdioLink};

/// The most unsolicited messages that wait to be handled.
const UNSOLICITED_MAX: usize = 256;
/// The timeout of each fallback protocol. A server may ignore requests that it does not know.
const TRIAL: Duration = Duration::from_secs(3);

pub(crate) enum Link {
    Http(HttpLink),
    Stdio(StdioLink),
    Sse(SseLink),
    Modern(Arc<ModernLink>),
    Api(ApiLink),
}

/// A link before its handshake. Dropping it ends its process.
pub(crate) struct StartedLink {
    carrier: Channel,
    link_context: LinkContext,
    received: mpsc::Receiver<Message>,
    guard: DropGuard,
}

pub(crate) struct ReadyLink {
    pub(crate) link: Link,
    pub(crate) process: Option<StdioLink>,
    pub(crate) wire: Option<Arc<Wire>>,
    pub(crate) offers: Offers,
    pub(crate) received: mpsc::Receiver<Message>,
    pub(crate) closed: CancellationToken,
}

impl StartedLink {
    pub(crate) fn new(
        profile: &Arc<Profile>,
        replica: &Replica,
        connector: &Connector,
        caller: Option<(TenantId, PrincipalId)>,
        closed: CancellationToken,
    ) -> Result<Self, UpstreamError> {
        let upstream = &profile.upstream;
        upstream.ensure_resolved().map_err(|why| UpstreamError::NoSecret { why })?;
        if matches!(upstream.transport, Transport::Stdio { .. }) {
            let process = Process::start(upstream, connector, None, &closed)?;
            return Ok(Self::of_process(process, connector, closed));
        }
        let mut wire = Wire::new(
            profile.client(&connector.client),
            &replica.url,
            profile.clone(),
            connector.config.clone(),
            connector.config.upstream_message_bytes_max,
        )?;
        let request = TokenRequest { upstream: upstream.clone(), caller, challenge: None };
        wire.bearer =
            upstream.handling.oauth.is_some().then(|| Bearer::new(connector.access.clone(), request));
        Ok(Self::over(connector, closed, |context| {
            Channel::Http(HttpLink::new(wire, context.tasks.clone(), context.closed.clone()))
        }))
    }

    pub(crate) fn of_process(process: Process, connector: &Connector, closed: CancellationToken) -> Self {
        let bytes_max = connector.config.upstream_message_bytes_max;
        Self::over(connector, closed, |context| Channel::Stdio(StdioLink::new(process, context, bytes_max)))
    }

    fn over(
        connector: &Connector,
        closed: CancellationToken,
        carrier: impl FnOnce(&LinkContext) -> Channel,
    ) -> Self {
        let (unsolicited, received) = mpsc::channel(UNSOLICITED_MAX);
        let guard = closed.clone().drop_guard();
        let link_context = LinkContext {
            config: connector.config.clone(),
            tasks: connector.tasks.clone(),
            closed,
            unsolicited,
        };
        Self { carrier: carrier(&link_context), link_context, received, guard }
    }

    pub(crate) fn is_alive(&self) -> bool {
        !self.link_context.closed.is_cancelled()
            && !self.process().is_some_and(|process| process.is_outdated())
    }

    pub(crate) fn process(&self) -> Option<StdioLink> {
        match &self.carrier {
            Channel::Http(_) => None,
            Channel::Stdio(stdio) => Some(stdio.clone()),
        }
    }

    pub(crate) fn ending_with(self, closed: CancellationToken) -> Self {
        let own = self.link_context.closed.clone();
        self.link_context.spawn(async move {
            closed.cancelled().await;
            own.cancel();
        });
        self
    }

    /// Errors: those of the upstream. Nothing is left running then.
    pub(crate) async fn handshake(
        self,
        connector: &Connector,
        initialize: &InitializeParams,
        within: Duration,
    ) -> Result<ReadyLink, UpstreamError> {
        let process = self.process();
        let found = self
            .link_context
            .closed
            .run_until_cancelled(timeout(within, self.detect_protocol(initialize)))
            .await;
        let found =
            found.map_or(Err(UpstreamError::Closed), |found| found.unwrap_or(Err(UpstreamError::TimedOut)));
        let (link, offers) = match (found, &self.carrier) {
            (Ok(found), _) => found,
            (Err(error), Channel::Http(_)) => return Err(error),
            (Err(error), Channel::Stdio(stdio)) => return Err(stdio.explain(error).await),
        };
        if let Link::Http(http) = &link
            && initialize.resumed.is_none()
        {
            // Servers drop what they would send on this stream before it is open, such as the first call's questions.
            let listening = http.listen_in_background(self.link_context.unsolicited);
            let _ = timeout(ms(connector.config.listen_ms_max), listening).await;
        }
        let wire = match self.carrier {
            Channel::Http(http) => Some(http.wire),
            Channel::Stdio(_) => None,
        };
        if let Some(wire) = &wire {
            let has_session = wire.session.get().is_some() || matches!(link, Link::Sse(_));
            if wire.profile.upstream.session_mode == SessionMode::SharedStateless {
                wire.cookies.share(has_session);
            }
            if let Some(bearer) = wire.bearer.as_ref().filter(|_| has_session) {
                bearer.enter_session(wire.session_lost.clone());
            }
        }
        Ok(ReadyLink { link, wire, process, offers, received: self.received, closed: self.guard.disarm() })
    }

    async fn detect_protocol(&self, initialize: &InitializeParams) -> Result<(Link, Offers), UpstreamError> {
        if let Channel::Http(http) = &self.carrier {
            let handling = &http.wire.profile.upstream.handling;
            if !handling.openapi.is_empty() {
                let api = ApiLink(http.wire.clone(), self.link_context.clone());
                return api.offers().await.map(|offers| (Link::Api(api), offers));
            }
            if let Some((session, version)) = &initialize.resumed {
                let _ = http.wire.session.set(session.parse().map_err(|_| UpstreamError::Closed)?);
                http.set_version(version);
                return Ok((Link::Http(http.clone()), Offers::default()));
            }
            if initialize.prefers_sessionless && !handling.stateful {
                match self.discover(initialize).await {
                    // Older servers fail in any way at a request that they do not know.
                    Err(error) if error.depends_on_replica() => {}
                    found => return found,
                }
            }
        }
        let link = match self.carrier.clone() {
            Channel::Http(http) => Link::Http(http),
            Channel::Stdio(stdio) => Link::Stdio(stdio),
        };
        let refusal = match link.initialize(initialize).await {
            Err(
                refusal @ (UpstreamError::Refused { .. }
                | UpstreamError::Redirected { .. }
                | UpstreamError::Status { status: 400 | 404 | 405, .. }),
            ) => refusal,
            other => return other,
        };
        let undiscovered = match self.discover(initialize).await {
            Err(error) if error.depends_on_replica() => error,
            found => return found,
        };
        if let Channel::Http(http) = &self.carrier
            && let Ok(Some(opened)) = timeout(TRIAL, SseLink::open(&http.wire, &self.link_context)).await
        {
            return Link::Sse(opened?).initialize(initialize).await;
        }
        let points_to_discovery = matches!(
            refusal,
            UpstreamError::Status { .. }
                | UpstreamError::Refused {
                    code: code::UNSUPPORTED_VERSION | code::HEADER_MISMATCH | code::METHOD_NOT_FOUND,
                    ..
                }
        );
        Err(if points_to_discovery && undiscovered.is_transient() { undiscovered } else { refusal })
    }

    async fn discover(&self, initialize: &InitializeParams) -> Result<(Link, Offers), UpstreamError> {
        let discovering = ModernLink::discover(self.carrier.clone(), self.link_context.clone(), initialize);
        let (modern, offers) = timeout(TRIAL, discovering).await.map_err(|_| UpstreamError::TimedOut)??;
        Ok((Link::Modern(modern), offers))
    }
}

impl Link {
    async fn initialize(self, initialize: &InitializeParams) -> Result<(Self, Offers), UpstreamError> {
        let first = request(number(1), "initialize", initialize.params());
        let offers =
            Offers::read(&self.exchange(1, first.to_line(), HeaderMap::new()).await.answer().await?)?;
        if let Self::Http(http) = &self {
            http.set_version(&offers.version);
        }
        match self.send(&notification("notifications/initialized", None)).await {
            // Some servers take nothing but requests, and need no more than `initialize`.
            Ok(()) | Err(UpstreamError::Status { status: 400 | 404 | 405 | 422, .. }) => Ok((self, offers)),
            Err(error) => Err(error),
        }
    }

    pub(crate) async fn exchange(&self, id: u64, line: Line, headers: HeaderMap) -> Exchange {
        match self {
            Self::Http(http) => http.exchange(id, line, headers),
            Self::Api(api) => api.exchange(line, headers),
            Self::Stdio(stdio) => stdio.exchange(id, line).await,
            Self::Sse(sse) => sse.exchange(id, line, headers),
            Self::Modern(modern) => modern.exchange(line, headers),
        }
    }

    pub(crate) async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        match self {
            Self::Http(http) => http.send(object).await,
            Self::Stdio(stdio) => stdio.send(object).await,
            Self::Sse(sse) => sse.send(object).await,
            Self::Api(_) => Ok(()),
            Self::Modern(modern) => {
                modern.take_answer(object);
                Ok(())
            }
        }
    }
}
