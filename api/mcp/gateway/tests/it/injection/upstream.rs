//! Serves the server over each transport, records what it receives, and injects one fault.

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::response::Response;
use futures_util::stream::{self, Stream, StreamExt as _};
use http::request::Parts;
use http::{Method, Request};
use http_body_util::BodyExt as _;
use hyper::body::Incoming;
use hyper_util::rt::TokioIo;
use only1mcp_domain::model::{self, Flow, OAuth};
use parking_lot::{Mutex, MutexGuard};
use rustix::process::{Pid, test_kill_process};
use serde_json::Value;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};
use tokio::time::{Instant, sleep, sleep_until};
use tokio_util::sync::CancellationToken;

use super::faults::{Dialect, Fault, IDLE, LONG, Point, Transport, label};
use super::login;
use super::server::{SESSIONLESS, Server, Sink, error, unsupported_version};
use crate::scripted::{json_body, sse_body, status};
use crate::sessioned::with_status;
use crate::world::{hold_port, http, shared, until, upstream};

pub const TRACE: &str = "ONLY1MCP_TEST_TRACE";
/// Connects a process's standard streams to the port in `$0`, sends its id, and exits when either side closes.
const BRIDGE: &str =
    "exec 3<>/dev/tcp/127.0.0.1/$0 || exit; echo $$ >&3; cat <&0 >&3 & cat <&3 & wait -n; kill $(jobs -p)";

#[derive(Clone)]
pub struct Upstream(Arc<Mutex<State>>);

pub struct State {
    pub server: Server,
    pub received: Vec<Point>,
    pub has_failed: bool,
    /// When the upstream works again.
    pub recovers_at: Instant,
    plan: Option<(Point, Fault)>,
    transport: Transport,
    unknown_session_status: u16,
    oldest_valid_token: u32,
    processes: Vec<Pid>,
    ended_processes: Vec<Pid>,
    /// Ends the listener and its connections.
    running: CancellationToken,
    started: Instant,
    port: (TcpSocket, SocketAddr),
}

impl Upstream {
    pub fn start(Dialect { transport, version }: Dialect, plan: Option<(Point, Fault)>) -> Self {
        let mut server = Server::default();
        (server.version, server.is_stateless) = (version, transport == Transport::Stateless);
        let upstream = Self(Arc::new(Mutex::new(State {
            server,
            received: Vec::new(),
            has_failed: false,
            recovers_at: Instant::now(),
            plan,
            transport,
            unknown_session_status: 404,
            oldest_valid_token: 0,
            processes: Vec::new(),
            ended_processes: Vec::new(),
            running: CancellationToken::new(),
            started: Instant::now(),
            port: hold_port(),
        })));
        tokio::spawn(upstream.clone().run(upstream.listen()));
        upstream
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock()
    }

    pub fn record(&self) -> model::Upstream {
        let state = self.state();
        let address = state.port.1;
        match state.transport {
            Transport::Http | Transport::Sse => http("up", address),
            Transport::Stateless => shared(http("up", address)),
            Transport::Login => {
                let mut record = http("up", address);
                record.handling.oauth = Some(Box::new(OAuth::new(Flow::Login)));
                record
            }
            Transport::Stdio => {
                let args = vec!["-c".to_owned(), BRIDGE.to_owned(), address.port().to_string()];
                upstream(
                    "up",
                    model::Transport::Stdio { command: "/bin/bash".to_owned(), args, env: [].into() },
                )
            }
        }
    }

    /// A point between two messages.
    pub fn idle(&self, before: &str) {
        let mut state = self.state();
        if let Some(fault @ (Fault::Cut | Fault::Ended)) = state.receive(format!("{IDLE} before {before}")) {
            for stream in state.server.take_streams().into_iter().filter(|_| fault == Fault::Cut) {
                let _ = stream.send(Value::Null);
            }
        }
    }

    /// Waits until the upstream works again, and the processes from before its restart are gone.
    pub async fn recovered(&self) {
        let recovers_at = self.state().recovers_at;
        sleep_until(recovers_at).await;
        until("processes to end", || {
            self.state().ended_processes.iter().all(|id| test_kill_process(*id).is_err())
        })
        .await;
    }

    fn listen(&self) -> TcpListener {
        let socket = TcpSocket::new_v4().unwrap();
        socket.set_reuseaddr(true).unwrap();
        socket.bind(self.state().port.1).unwrap();
        socket.listen(64).unwrap()
    }

    async fn run(self, mut listener: TcpListener) {
        loop {
            let running = self.state().running.clone();
            while let Some(accepted) = running.run_until_cancelled(listener.accept()).await {
                tokio::spawn(
                    running.clone().run_until_cancelled_owned(self.clone().serve(accepted.unwrap().0)),
                );
            }
            let recovers_at = self.state().recovers_at;
            // A new process can start at once.
            if self.state().transport != Transport::Stdio {
                drop(listener);
                sleep_until(recovers_at).await;
                listener = self.listen();
            }
            self.state().running = CancellationToken::new();
        }
    }

    async fn serve(self, connection: TcpStream) {
        connection.set_nodelay(true).unwrap();
        if self.state().transport == Transport::Stdio {
            return drop(self.serve_lines(connection).await);
        }
        let service = hyper::service::service_fn(|request: Request<Incoming>| async {
            let (parts, body) = request.into_parts();
            let body = body.collect().await.map_err(io::Error::other)?.to_bytes();
            let response = self.state().respond(&parts, &serde_json::from_slice(&body).unwrap_or_default());
            response.ok_or_else(|| io::Error::other("injected"))
        });
        let _ = hyper::server::conn::http1::Builder::new()
            .serve_connection(TokioIo::new(connection), service)
            .await;
    }

    async fn serve_lines(self, connection: TcpStream) -> io::Result<()> {
        let (reader, mut writer) = connection.into_split();
        let (mut lines, (sink, mut outgoing)) = (BufReader::new(reader).lines(), unbounded_channel());
        let id = lines.next_line().await?.and_then(|line| Pid::from_raw(line.parse().ok()?));
        self.state().processes.extend(id);
        let session = self.state().open_session(Some(sink.clone()));
        loop {
            tokio::select! {
                            Some(message) = outgoing.recv() => writer.write_all(format!("{message}\n").as_bytes()).await?,
                            line = lines.next_line() => {
                                let Some(line) = line? else { return Ok(()) };
                                let (message, mut state) = (serde_json::from_str(&line)?, self.state());
                                if state.running.is_cancelled() { return Ok(()); }
            let fault = state.receive(label(&message));
                                state.handle(&session, &message, &sink, fault);
                            }
                        }
        }
    }
}

impl State {
    /// Returns the fault for a message, and begins the restart if it is one.
    fn receive(&mut self, label: String) -> Option<Fault> {
        let occurrence = 1 + self.received.iter().filter(|point| point.label == label).count();
        let point = Point { label, occurrence };
        let fault = self.plan.as_ref().filter(|(planned, _)| *planned == point).map(|(_, fault)| *fault);
        if std::env::var_os(TRACE).is_some() {
            println!("{:>9.3?} {} #{occurrence} {fault:?}", self.started.elapsed(), point.label);
        }
        self.received.push(point);
        let fault = fault?;
        self.has_failed = true;
        if let Some(downtime) = fault.downtime() {
            let after =
                fault.dialect_after(Dialect { transport: self.transport, version: self.server.version });
            // Other tasks end with their session or process.
            let keeps_tasks = (self.server.version, after.version) == (SESSIONLESS, SESSIONLESS)
                && self.transport != Transport::Stdio;
            self.server.restart(after.version, keeps_tasks);
            self.ended_processes = std::mem::take(&mut self.processes);
            (self.transport, self.recovers_at) = (after.transport, Instant::now() + downtime);
            self.running.cancel();
        }
        match fault {
            Fault::Restart(status) => self.unknown_session_status = status,
            Fault::Overload => self.recovers_at = Instant::now() + LONG,
            Fault::ResourceGone => self.server.is_resource_gone = true,
            _ if fault.concerns_token() => self.expire_token(fault),
            _ => {}
        }
        Some(fault)
    }

    fn expire_token(&mut self, fault: Fault) {
        self.oldest_valid_token = if fault == Fault::LoginRevoked { login::SECOND_LOGIN } else { 1 };
        if matches!(fault, Fault::TokenAndStreamsExpired | Fault::LoginRevoked) {
            self.server.take_streams();
        }
        // No token opens their session any more.
        if self.server.version != SESSIONLESS {
            self.server.tasks.clear();
        }
    }

    /// A fault loses the message, except that a call runs unless the upstream says otherwise. Both are the worst case.
    fn handle(&mut self, session: &str, message: &Value, to: &Sink, fault: Option<Fault>) {
        match fault {
            None | Some(Fault::Cut | Fault::Ended) => return self.server.handle(session, message, to),
            Some(Fault::InternalError) => drop(to.send(error(message, -32603, "internal error"))),
            Some(_) => {}
        }
        if message["method"] == "tools/call" && !fault.is_some_and(Fault::is_refusal) {
            self.server.execute(&message["params"]);
        }
    }

    fn open_session(&mut self, stream: Option<Sink>) -> String {
        let id = format!("session-{}-{}", self.received.len(), self.server.sessions.len());
        self.server.sessions.entry(id.clone()).or_default().stream = stream;
        id
    }

    /// `None` closes the connection.
    fn respond(&mut self, request: &Parts, message: &Value) -> Option<Response> {
        if self.running.is_cancelled() {
            return None;
        }
        let is_post = request.method == Method::POST;
        let fault = self
            .receive(if is_post { label(message) } else { request.method.to_string() })
            .filter(|fault| !fault.concerns_token());
        if !self.running.is_cancelled() && Instant::now() < self.recovers_at {
            return Some(status(503));
        }
        let Some(lost) =
            fault.filter(|fault| !matches!(fault, Fault::Cut | Fault::Ended | Fault::InternalError))
        else {
            return Some(match self.transport {
                Transport::Sse => self.respond_over_sse(request, message, fault),
                _ => self.respond_over_http(request, message, fault),
            });
        };
        self.handle("", message, &unbounded_channel().0, fault);
        match lost {
            Fault::Status(code) => Some(status(code)),
            Fault::RetryAfter => {
                Response::builder().status(503).header("retry-after", 1).body(Body::empty()).ok()
            }
            _ => None,
        }
    }

    fn respond_over_http(&mut self, request: &Parts, message: &Value, fault: Option<Fault>) -> Response {
        let header = |name: &str| request.headers.get(name).map(|value| value.to_str().unwrap());
        let refuse = |code, why| json_with(code, &error(&Value::Null, -32000, why));
        let (sink, outgoing) = unbounded_channel();
        // The path of HTTP+SSE.
        if request.uri.path() != "/mcp" {
            return status(404);
        }
        let token = header("authorization").and_then(login::number_of).unwrap_or_default();
        let bound = header("mcp-session-id").and_then(|id| self.server.sessions.get(id));
        if token < self.oldest_valid_token || bound.is_some_and(|session| session.token != token) {
            return status(401);
        }
        let (version, used) = (self.server.version, header("mcp-protocol-version"));
        let has_sessions = version != SESSIONLESS && !self.server.is_stateless;
        if !has_sessions && request.method != Method::POST {
            return status(405);
        }
        let is_handshake = message["method"] == "initialize";
        let session = match header("mcp-session-id") {
            _ if fault == Some(Fault::InternalError) => None,
            _ if version == SESSIONLESS && used != Some(SESSIONLESS) => {
                return json_with(400, &unsupported_version(message));
            }
            _ if has_sessions && is_handshake => Some(self.open_session(None)),
            None if has_sessions => return refuse(400, "Bad Request: Missing session ID"),
            Some(id) if has_sessions && !self.server.sessions.contains_key(id) => {
                return refuse(self.unknown_session_status, "No valid session ID provided");
            }
            _ if !is_handshake && used.is_some_and(|used| used > version) => {
                return refuse(400, "Bad Request: Unsupported protocol version");
            }
            id => id.map(str::to_owned),
        };
        let id = session.as_deref().unwrap_or_default();
        match request.method {
            Method::GET => self.server.sessions.get_mut(id).unwrap().stream = Some(sink.clone()),
            Method::DELETE => drop(self.server.sessions.remove(id)),
            _ => self.handle(id, message, &sink, fault),
        }
        drop(sink);
        let mut response = response(outgoing, fault);
        if let Some(id) = session.filter(|_| is_handshake) {
            self.server.sessions.get_mut(&id).unwrap().token = token;
            response.headers_mut().insert("mcp-session-id", id.parse().unwrap());
        }
        response
    }

    fn respond_over_sse(&mut self, request: &Parts, message: &Value, fault: Option<Fault>) -> Response {
        if request.method == Method::GET {
            let (sink, outgoing) = unbounded_channel();
            let endpoint = format!("event: endpoint\ndata: /messages?{}\n\n", self.open_session(Some(sink)));
            let events = stream::iter([Ok(endpoint)]).chain(events(outgoing, fault));
            return sse_body(Body::from_stream(events));
        }
        let Some(session) = request.uri.query() else { return status(405) };
        let stream = self.server.sessions.get(session).and_then(|session| session.stream.clone());
        let Some(sink) = stream.filter(|sink| !sink.is_closed()) else {
            return status(self.unknown_session_status);
        };
        self.handle(session, message, &sink, fault);
        status(202)
    }
}

fn json_with(code: u16, message: &Value) -> Response {
    with_status(code, "application/json", &message.to_string())
}

/// A lone answer is JSON, and anything else a stream.
fn response(mut outgoing: UnboundedReceiver<Value>, fault: Option<Fault>) -> Response {
    if !outgoing.is_closed() || outgoing.len() > 1 || fault == Some(Fault::Ended) {
        return sse_body(Body::from_stream(events(outgoing, fault)));
    }
    let Ok(answer) = outgoing.try_recv() else { return status(202) };
    let text = answer.to_string();
    if fault == Some(Fault::Cut) {
        let half = stream::iter([Ok(text[..text.len() / 2].to_owned())]);
        return json_body("").map(|_| Body::from_stream(half.chain(stream::once(cut()))));
    }
    json_with(if answer["error"]["code"] == -32021 { 400 } else { 200 }, &answer)
}

/// With a fault, the stream has only the messages that precede the answer so far.
fn events(
    mut outgoing: UnboundedReceiver<Value>,
    fault: Option<Fault>,
) -> impl Stream<Item = io::Result<String>> + use<> {
    let is_broken = matches!(fault, Some(Fault::Cut | Fault::Ended));
    if is_broken {
        outgoing.close();
    }
    let messages = stream::poll_fn(move |context| outgoing.poll_recv(context))
        .filter(move |message| std::future::ready(!is_broken || message.get("method").is_some()))
        .chain(stream::iter((fault == Some(Fault::Cut)).then_some(Value::Null)));
    messages.then(
        async |message| if message.is_null() { cut().await } else { Ok(format!("data: {message}\n\n")) },
    )
}

/// The pause lets hyper send what came before.
async fn cut() -> io::Result<String> {
    sleep(Duration::from_millis(10)).await;
    Err(io::Error::other("injected"))
}
