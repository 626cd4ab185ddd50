//! Load from MCP clients. Each has one keep-alive connection and makes one call at a time.

use std::net::SocketAddr;
use std::time::{Duration, Instant};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::client::conn::http1::SendRequest;
use hyper::header::HeaderMap;
use hyper_util::rt::TokioIo;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio_rustls::TlsConnector;

use super::kernel::Kernel;
use super::threads::{KINDS, Threads};
use super::{Args, Latencies, cpu};

const ANSWER_WITHIN: Duration = Duration::from_secs(20);
/// The text that every call sends and gets back.
const TEXT: &str = "The quick brown fox jumps over the lazy dog, again and again.";
/// What every call of MCP 2026-07-28 carries in place of a handshake.
const SESSIONLESS_META: &str = concat!(
    r#","_meta":{"io.modelcontextprotocol/protocolVersion":"2026-07-28","#,
    r#""io.modelcontextprotocol/clientCapabilities":{},"#,
    r#""io.modelcontextprotocol/clientInfo":{"name":"bench","version":"1"}}"#,
);

/// In place of a tool: the client lists them.
pub const LIST: &str = "tools/list";
/// In place of a tool: the client pings the gateway.
pub const PING: &str = "ping";

/// The server, tool and identity for a client's calls.
#[derive(Clone)]
pub struct Target {
    pub address: SocketAddr,
    pub path: &'static str,
    pub tool: &'static str,
    pub key: Option<String>,
    pub session: Option<String>,
    /// Connects with TLS, to a server named `localhost`.
    pub tls: Option<TlsConnector>,
    /// Makes calls as MCP 2026-07-28 does, without a session.
    pub is_sessionless: bool,
}

impl Target {
    /// A client without credentials, over plain HTTP.
    pub fn new(address: SocketAddr, tool: &'static str) -> Self {
        Self { address, path: "/mcp", tool, key: None, session: None, tls: None, is_sessionless: false }
    }

    /// Exchanges the API key of a client of `acme` for an access token, with the client credentials grant.
    pub async fn login_token(&self) -> String {
        let key = self.key.as_deref().unwrap();
        let form = format!("grant_type=client_credentials&client_id=bench&client_secret={key}");
        let endpoint = Self { path: "/t/acme/token", key: None, session: None, ..self.clone() };
        let (_, _, body) = Client::connect(endpoint).await.post(form).await.unwrap();
        let response: Value = serde_json::from_slice(&body).unwrap();
        response["access_token"].as_str().unwrap_or_else(|| panic!("no token: {response}")).to_owned()
    }
}

/// The measurements of one run.
pub struct Sample {
    pub latencies: Latencies,
    pub lasted: Duration,
    /// The CPU time that the servers used during the run.
    pub cpu: Duration,
    /// What the kernel counted of the servers during the run.
    pub kernel: Kernel,
    /// The CPU time of each server, by kind of thread.
    pub threads: Vec<[Duration; KINDS.len()]>,
    pub failed: usize,
    pub first_failure: Option<String>,
}

impl Sample {
    #[expect(clippy::cast_precision_loss, reason = "counts of calls are far below 2^53")]
    pub fn calls(&self) -> f64 {
        self.latencies.count() as f64
    }

    pub fn cpu_us_per_call(&self) -> f64 {
        self.cpu.as_secs_f64() * 1e6 / self.calls()
    }
}

pub struct Client {
    target: Target,
    sender: SendRequest<Full<Bytes>>,
    next_id: u64,
}

async fn handshake(stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) -> SendRequest<Full<Bytes>> {
    let (sender, connection) = hyper::client::conn::http1::handshake(TokioIo::new(stream)).await.unwrap();
    tokio::spawn(connection);
    sender
}

impl Client {
    pub async fn connect(target: Target) -> Self {
        let stream = TcpStream::connect(target.address).await.unwrap();
        stream.set_nodelay(true).unwrap();
        let sender = match &target.tls {
            Some(tls) => handshake(tls.connect("localhost".try_into().unwrap(), stream).await.unwrap()).await,
            None => handshake(stream).await,
        };
        Self { target, sender, next_id: 1 }
    }

    /// Uses another identity and MCP session for later calls, on the same connection.
    pub fn act_as(&mut self, target: &Target) {
        self.target = target.clone();
    }

    pub async fn post(&mut self, body: String) -> Result<(u16, HeaderMap, Bytes), String> {
        let mut request = Request::post(self.target.path)
            .header("host", self.target.address.to_string())
            .header("content-type", "application/json")
            .header("accept", "application/json, text/event-stream");
        if let Some(key) = &self.target.key {
            request = request.header("authorization", format!("Bearer {key}"));
        }
        if let Some(session) = &self.target.session {
            request = request.header("mcp-session-id", session).header("mcp-protocol-version", "2025-11-25");
        }
        if self.target.is_sessionless {
            request = request
                .header("mcp-protocol-version", "2026-07-28")
                .header("mcp-method", "tools/call")
                .header("mcp-name", self.target.tool);
        }
        let request = request.body(Full::new(Bytes::from(body))).map_err(|error| error.to_string())?;
        let exchange = async {
            self.sender.ready().await.map_err(|error| error.to_string())?;
            let response = self.sender.send_request(request).await.map_err(|error| error.to_string())?;
            let (parts, body) = response.into_parts();
            let body = body.collect().await.map_err(|error| error.to_string())?.to_bytes();
            Ok((parts.status.as_u16(), parts.headers, body))
        };
        tokio::time::timeout(ANSWER_WITHIN, exchange).await.map_err(|_| "no answer".to_owned())?
    }

    /// Opens an MCP session as a real client does, and returns its id, which other clients may use. `None`: the server
    /// keeps no sessions.
    pub async fn initialize(&mut self) -> Result<Option<String>, String> {
        let params = json!({"protocolVersion": "2025-11-25", "capabilities": {},
                            "clientInfo": {"name": "bench", "version": "1"}});
        let request = json!({"jsonrpc": "2.0", "id": 0, "method": "initialize", "params": params});
        let (status, headers, body) = self.post(request.to_string()).await?;
        let session = headers.get("mcp-session-id").and_then(|id| id.to_str().ok()).map(str::to_owned);
        if status != 200 {
            return Err(format!("{status}: {}", String::from_utf8_lossy(&body)));
        }
        self.target.session.clone_from(&session);
        self.post(json!({"jsonrpc": "2.0", "method": "notifications/initialized"}).to_string()).await?;
        Ok(session)
    }

    /// Makes one `tools/call` and checks the answer.
    pub async fn call(&mut self) -> Result<(), String> {
        let (id, tool) = (self.next_id, self.target.tool);
        self.next_id += 1;
        if tool == LIST || tool == PING {
            let (_, _, body) =
                self.post(json!({"jsonrpc": "2.0", "id": id, "method": tool}).to_string()).await?;
            // An upstream that fails is named after the list.
            let ending = if tool == LIST { "}]}}" } else { r#""result":{}}"# };
            return if body.ends_with(ending.as_bytes()) {
                Ok(())
            } else {
                Err(String::from_utf8_lossy(&body).into_owned())
            };
        }
        let meta = if self.target.is_sessionless { SESSIONLESS_META } else { "" };
        let body = format!(
            r#"{{"jsonrpc":"2.0","id":{id},"method":"tools/call","params":{{"name":"{tool}","arguments":{{"text":"{TEXT}"}}{meta}}}}}"#
        );
        let (status, _, body) = self.post(body).await?;
        let text = || String::from_utf8_lossy(&body).chars().take(300).collect::<String>();
        // Searching is cheaper than parsing, and the client's own cost is in every row.
        let right = status == 200 && body.windows(TEXT.len()).any(|bytes| bytes == TEXT.as_bytes());
        if right { Ok(()) } else { Err(format!("{status}: {}", text())) }
    }

    /// Makes one `tools/call` and returns the parsed answer.
    pub async fn call_and_parse(&mut self) -> Result<Value, String> {
        let id = self.next_id;
        self.next_id += 1;
        let request = json!({"jsonrpc": "2.0", "id": id, "method": "tools/call",
                             "params": {"name": self.target.tool, "arguments": {"text": TEXT}}});
        let (_, _, body) = self.post(request.to_string()).await?;
        serde_json::from_slice(&body).map_err(|error| error.to_string())
    }
}

/// Runs one client for each target until the time is over. `pids` are the servers whose CPU time is measured.
pub async fn run(targets: &[Target], args: &Args, pids: &[u32]) -> Sample {
    let from = Instant::now() + args.warm_up;
    let until = from + args.measured;
    let mut tasks = tokio::task::JoinSet::new();
    for target in targets.iter().cloned() {
        tasks.spawn(async move {
            let mut client = Client::connect(target).await;
            let (mut latencies, mut failures) = (Latencies::default(), Vec::new());
            loop {
                let began = Instant::now();
                if began >= until {
                    return (latencies, failures);
                }
                let result = client.call().await;
                let measured = began >= from;
                match result {
                    Ok(()) if measured => latencies.add(began.elapsed()),
                    Ok(()) => {}
                    Err(why) => {
                        failures.push(why);
                        // The connection may be closed. The pause keeps an immediate failure from repeating a million
                        // times.
                        tokio::time::sleep(Duration::from_millis(20)).await;
                        client = Client::connect(client.target.clone()).await;
                    }
                }
            }
        });
    }
    tokio::time::sleep_until(from.into()).await;
    let (cpu_before, kernel_before) = (cpu(pids), Kernel::of(pids));
    let threads_before: Vec<Threads> = pids.iter().copied().map(Threads::of).collect();
    tokio::time::sleep_until(until.into()).await;
    let (lasted, cpu_after, kernel) = (from.elapsed(), cpu(pids), Kernel::of(pids).since(kernel_before));
    let mut sample = Sample {
        latencies: Latencies::default(),
        lasted,
        cpu: cpu_after.saturating_sub(cpu_before),
        kernel,
        threads: pids
            .iter()
            .zip(&threads_before)
            .map(|(pid, before)| Threads::of(*pid).since(before))
            .collect(),
        failed: 0,
        first_failure: None,
    };
    while let Some(done) = tasks.join_next().await {
        let (latencies, failures) = done.unwrap();
        sample.latencies.join(latencies);
        sample.failed += failures.len();
        sample.first_failure = sample.first_failure.or_else(|| failures.into_iter().next());
    }
    sample
}
