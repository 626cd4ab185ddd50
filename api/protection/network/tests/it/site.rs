//! A port in front of a handler that answers with the client's address, and a client for it.

use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

use axum::body::{Body, to_bytes};
use axum::http::{Request, StatusCode};
use axum::response::IntoResponse as _;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use only1mcp_domain::State;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::NetworkRule;
use only1mcp_domain::state::Versioned;
use only1mcp_network::{Action, Countries, Guard, Port, SessionAccepted, TrustedProxies, parse_network};
use only1mcp_tls::tls::{AcceptLimits, Handler, HttpLimits, accept_screened, serve_http};
use parking_lot::Mutex;
use tokio::io::{AsyncWriteExt as _, duplex};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::io::ReaderStream;
use tokio_util::sync::{CancellationToken, DropGuard};

/// An address that is trusted for `X-Forwarded-For`.
pub const HTTP_PROXY: &str = "10.0.0.1";
pub const VALID: &str = "valid";

pub struct Site {
    pub address: SocketAddr,
    pub guard: Arc<Guard>,
    state: Arc<Mutex<Arc<State>>>,
    _stop: DropGuard,
}

pub fn rule(id: &str) -> NetworkRule {
    NetworkRule::new(RecordId::new(id).unwrap())
}

/// `/mcp` and the console need credentials, and the response to `/stream` never ends.
fn handler() -> Handler {
    Handler::new(|request, from| {
        let is_valid = |header: &str| request.headers().get(header).is_some_and(|value| value == VALID);
        let mut response = from.remote.ip().to_string().into_response();
        match request.uri().path() {
            "/mcp" if !is_valid("authorization") => *response.status_mut() = StatusCode::UNAUTHORIZED,
            "/console/acme" if is_valid("cookie") => {
                response.extensions_mut().insert(SessionAccepted);
            }
            "/stream" => {
                let (mut writer, reader) = duplex(16);
                tokio::spawn(async move {
                    while writer.write_all(b".").await.is_ok() {
                        tokio::time::sleep(tokio::time::Duration::from_millis(10)).await;
                    }
                });
                *response.body_mut() = Body::from_stream(ReaderStream::new(reader));
            }
            _ => {}
        }
        Box::pin(std::future::ready(response))
    })
}

fn proxies() -> TrustedProxies {
    let only = |network: &str| vec![parse_network(network).unwrap()];
    TrustedProxies { proxy_protocol: only("127.0.0.1"), x_forwarded_for: only(HTTP_PROXY) }
}

impl Site {
    pub async fn with_rules(rules: impl IntoIterator<Item = NetworkRule>) -> Self {
        Self::with_countries(rules, None).await
    }

    pub async fn with_countries(
        rules: impl IntoIterator<Item = NetworkRule>,
        countries: Option<Arc<Countries>>,
    ) -> Self {
        let site = Self::start(countries, |guard| Port::http(proxies(), guard, |path| path == "/mcp")).await;
        rules.into_iter().for_each(|rule| site.put(rule));
        site
    }

    pub async fn admin() -> Self {
        Self::start(None, |guard| Port::admin(proxies(), guard)).await
    }

    pub async fn without_proxies() -> Self {
        Self::start(None, |guard| Port::http(TrustedProxies::default(), guard, |_| false)).await
    }

    async fn start(countries: Option<Arc<Countries>>, port: impl FnOnce(Arc<Guard>) -> Arc<Port>) -> Self {
        let (guard, state) =
            (Arc::new(Guard::new(countries)), Arc::new(Mutex::new(Arc::new(State::default()))));
        let source = state.clone();
        guard.follow(move || source.lock().clone());
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let (address, port, stop) =
            (listener.local_addr().unwrap(), port(guard.clone()), CancellationToken::new());
        let incoming = accept_screened(listener, None, port.clone(), AcceptLimits::default(), stop.clone());
        tokio::spawn(serve_http(incoming, port.handler(handler()), HttpLimits::default(), stop.clone()));
        Self { address, guard, state, _stop: stop.drop_guard() }
    }

    fn change(&self, change: impl FnOnce(&mut State)) {
        let mut current = self.state.lock();
        let mut next = State::clone(&current);
        change(&mut next);
        *current = Arc::new(next);
    }

    pub fn put(&self, value: NetworkRule) {
        let key = (value.tenant.clone(), value.id.clone());
        self.change(|state| drop(state.plain.network_rules.insert(key, Versioned { revision: 1, value })));
    }

    pub fn delete_rules(&self) {
        self.change(|state| state.plain.network_rules.clear());
    }

    pub fn count(&self, action: Action) -> u64 {
        self.guard.status().counts.iter().filter(|one| one.action == action).map(|one| one.count).sum()
    }

    /// Opens a connection that begins with these pieces.
    pub async fn connect_with(&self, pieces: &[&[u8]]) -> Connection {
        let mut stream = TcpStream::connect(self.address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        for piece in pieces {
            stream.write_all(piece).await.unwrap();
            tokio::task::yield_now().await;
        }
        let (sender, connection) = handshake(TokioIo::new(stream)).await.unwrap();
        tokio::spawn(connection);
        Connection(sender)
    }

    pub async fn connect(&self, client: &str) -> Connection {
        let (family, own) =
            if client.parse::<IpAddr>().unwrap().is_ipv4() { ("TCP4", "127.0.0.1") } else { ("TCP6", "::1") };
        self.connect_with(&[format!("PROXY {family} {client} {own} 4711 443\r\n").as_bytes()]).await
    }

    /// Returns the status of one request on a new connection; `None` if that was closed.
    pub async fn status(&self, client: &str, path: &str, headers: &[(&str, &str)]) -> Option<u16> {
        self.connect(client).await.get(path, headers).await.map(|reply| reply.status)
    }
}

pub struct Connection(SendRequest<Body>);

pub struct Reply {
    pub status: u16,
    pub retry_after: Option<u64>,
    pub text: String,
}

impl Connection {
    /// Returns the response with its body unread; `None` if the connection is closed.
    pub async fn open(&mut self, path: &str, headers: &[(&str, &str)]) -> Option<hyper::Response<Body>> {
        let request = Request::get(path).header("host", "localhost");
        let request = headers.iter().fold(request, |request, (name, value)| request.header(*name, *value));
        self.0.ready().await.ok()?;
        Some(self.0.send_request(request.body(Body::empty()).unwrap()).await.ok()?.map(Body::new))
    }

    pub async fn get(&mut self, path: &str, headers: &[(&str, &str)]) -> Option<Reply> {
        let (head, body) = self.open(path, headers).await?.into_parts();
        let retry_after =
            head.headers.get("retry-after").map(|value| value.to_str().unwrap().parse().unwrap());
        let text = String::from_utf8(to_bytes(body, 1 << 16).await.unwrap().to_vec()).unwrap();
        Some(Reply { status: head.status.as_u16(), retry_after, text })
    }
}
