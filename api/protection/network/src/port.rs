//! The path of a connection and of a request through a port: first the client's true address, then the rules. The
//! port's handler gets that address as `ConnectionInfo::remote`, so nothing after it needs to know of proxies.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;

use axum::extract::Request;
use axum::response::Response;
use only1mcp_tls::tls::{ConnectionInfo, Handler, Screen, Screened, Screening};
use tokio::net::TcpStream;
use tokio::time::{Duration, sleep, timeout};

use crate::activity::Action;
use crate::credentials::Credentials;
use crate::guard::Guard;
use crate::proxies::TrustedProxies;
use crate::proxy_header;
use crate::refusal::{Refusal, invalid_forwarded_for};
use crate::rule_set::{Decision, RuleSet};

/// How much of a refused request's body is read, and for how long.
const DISCARD_BYTES_MAX: usize = 64 << 10;
const DISCARD_TIMEOUT: Duration = Duration::from_millis(250);

type Responding = Pin<Box<dyn Future<Output = Response> + Send>>;

/// What stands between a listener and its handler.
pub struct Port {
    proxies: TrustedProxies,
    guard: Arc<Guard>,
    /// Recognizes the paths of MCP. `None` on a port without rules.
    is_mcp: Option<fn(&str) -> bool>,
}

/// A request with what the rules need to finish it.
struct Guarded {
    guard: Arc<Guard>,
    rules: Arc<RuleSet>,
    credentials: Option<Credentials>,
    is_behind_proxy: bool,
    from: ConnectionInfo,
}

impl Port {
    /// The HTTP port, where the rules apply. `is_mcp` recognizes the paths of MCP.
    pub fn http(proxies: TrustedProxies, guard: Arc<Guard>, is_mcp: fn(&str) -> bool) -> Arc<Self> {
        Arc::new(Self { proxies, guard, is_mcp: Some(is_mcp) })
    }

    /// The admin port. No rule applies there, so that operators can always correct one.
    pub fn admin(proxies: TrustedProxies, guard: Arc<Guard>) -> Arc<Self> {
        Arc::new(Self { proxies, guard, is_mcp: None })
    }

    /// Puts the port in front of `inner`.
    pub fn handler(self: Arc<Self>, inner: Handler) -> Handler {
        Handler::new(move |request, from| self.answer(&inner, request, from))
    }

    /// `None` if no rule is in force on this port.
    fn rules(&self) -> Option<Arc<RuleSet>> {
        self.is_mcp.map(|_| self.guard.rules()).filter(|set| !set.rules.is_empty())
    }

    async fn client_of_connection(&self, stream: &mut TcpStream, peer: SocketAddr) -> io::Result<SocketAddr> {
        let canonical = |address: SocketAddr| SocketAddr::new(address.ip().to_canonical(), address.port());
        let peer = canonical(peer);
        if !self.proxies.sends_proxy_header(peer.ip()) {
            return Ok(peer);
        }
        let named = proxy_header::read(stream).await;
        if named.as_ref().is_err_and(|error| error.kind() == io::ErrorKind::InvalidData) {
            self.guard.note_invalid_proxy_header();
        }
        Ok(named?.map_or(peer, canonical))
    }

    /// Applies the rules to a new connection. That of an HTTP proxy belongs to no single client, so it is never refused.
    fn admit_connection(&self, remote: SocketAddr) -> Option<Screened> {
        let mut screened = Screened::unlimited(remote);
        let Some(rules) = self.rules() else { return Some(screened) };
        let client = self.guard.client(&rules, remote.ip());
        screened.requests_max = rules.requests_per_connection_max(&client);
        if self.proxies.sends_forwarded_for(remote.ip()) {
            return Some(screened);
        }
        if !rules.accepts_connection(&client, self.guard.now_ms()) {
            return None;
        }
        if let Some(permit) = rules.open(&client, Action::Closed).ok()? {
            screened.permit = Some(Box::new(permit));
        }
        Some(screened)
    }

    fn answer(&self, inner: &Handler, request: Request, connection: &ConnectionInfo) -> Responding {
        let is_behind_proxy = self.proxies.sends_forwarded_for(connection.remote.ip());
        let rules = self.rules();
        if !is_behind_proxy && rules.is_none() {
            return inner.answer(request, connection);
        }
        let Ok(ip) = self.proxies.client(connection.remote.ip(), request.headers()) else {
            self.guard.note_invalid_proxy_header();
            return Box::pin(std::future::ready(invalid_forwarded_for()));
        };
        let from = with_address(connection, ip);
        let Some(rules) = rules else { return inner.answer(request, &from) };
        let credentials = self.is_mcp.and_then(|is_mcp| Credentials::of(&request, is_mcp));
        let guarded = Guarded { guard: Arc::clone(&self.guard), rules, credentials, is_behind_proxy, from };
        Box::pin(guarded.answer(inner.clone(), request))
    }
}

fn with_address(connection: &ConnectionInfo, ip: IpAddr) -> ConnectionInfo {
    let port = if ip == connection.remote.ip() { connection.remote.port() } else { 0 };
    ConnectionInfo { remote: SocketAddr::new(ip, port), ..connection.clone() }
}

impl Screen for Port {
    fn screen<'a>(&'a self, stream: &'a mut TcpStream, peer: SocketAddr) -> Screening<'a> {
        Box::pin(async move {
            let remote = self.client_of_connection(stream, peer).await?;
            self.admit_connection(remote).ok_or_else(|| io::Error::other("refused by a network rule"))
        })
    }
}

impl Guarded {
    async fn answer(self, inner: Handler, request: Request) -> Response {
        let Self { guard, rules, credentials, is_behind_proxy, from } = self;
        let (client, now_ms) = (guard.client(&rules, from.remote.ip()), guard.now_ms());
        let Decision { delay_ms, mut refusal } = rules.check_thresholds(&client, now_ms);
        // A load balancer that checks often must not lose the node for it.
        let is_health_check = matches!(request.uri().path(), "/health" | "/health/live" | "/health/ready");
        let mut permit = None;
        if refusal.is_none() && !is_health_check {
            if is_behind_proxy {
                match rules.open(&client, Action::Limited) {
                    Ok(acquired) => permit = acquired,
                    Err(refused) => refusal = Some(refused),
                }
            }
            refusal = refusal.or_else(|| {
                rules
                    .check_limits(&client, now_ms, |rule| credentials.is_none() || !rule.unauthenticated_only)
            });
        }
        if delay_ms > 0 {
            sleep(Duration::from_millis(delay_ms)).await;
        }
        if let Some(refusal) = refusal {
            return refuse(refusal, request, is_behind_proxy).await;
        }
        let response = inner.answer(request, &from).await;
        if credentials.is_some_and(|credentials| !credentials.were_accepted(&response))
            && let Some(refusal) =
                rules.check_limits(&client, guard.now_ms(), |rule| rule.unauthenticated_only)
        {
            return refusal.into_response(is_behind_proxy);
        }
        match permit {
            Some(permit) => response.map(|body| permit.hold_during(body)),
            None => response,
        }
    }
}

async fn refuse(refusal: Refusal, request: Request, is_behind_proxy: bool) -> Response {
    // A response before the end of the body closes an HTTP/1.1 connection, and the client may never read it.
    if refusal.action != Action::Closed || is_behind_proxy {
        let _ = timeout(DISCARD_TIMEOUT, axum::body::to_bytes(request.into_body(), DISCARD_BYTES_MAX)).await;
    }
    refusal.into_response(is_behind_proxy)
}
