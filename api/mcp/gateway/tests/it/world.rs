//! A gateway on loopback with a set of upstreams.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{HeaderSecret, SessionMode, Transport, Upstream};
use only1mcp_domain::time::TimestampMs;
use only1mcp_gateway::{Config, Gateway};
use tokio::time::Instant;

use crate::client::Client;
use crate::fake::{Fake, Homes};

pub struct World {
    pub fake: Arc<Fake>,
    pub homes: Arc<Homes>,
    pub gateway: Gateway,
    pub addr: SocketAddr,
}

impl World {
    pub async fn new(upstreams: Vec<Upstream>) -> Self {
        Self::with(1, upstreams, |_| {}).await
    }

    pub async fn with(node: u64, upstreams: Vec<Upstream>, change: impl FnOnce(&mut Config)) -> Self {
        // Most tests count connections, and want the newest list even on a busy machine.
        let mut config = Config {
            reap_ms: 50,
            instructions_ms_max: 0,
            sole_start_ms_max: 0,
            known_list_ms_max: 5_000,
            ..Config::default()
        };
        change(&mut config);
        let (fake, homes) = (Fake::new(node, upstreams), Arc::new(Homes::default()));
        let gateway = Gateway::new(fake.clone(), homes.clone(), config);
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let addr = listener.local_addr().unwrap();
        let service = gateway.router().into_make_service_with_connect_info::<SocketAddr>();
        tokio::spawn(async move { axum::serve(listener, service).await });
        Self { fake, homes, gateway, addr }
    }

    pub fn client(&self, key: &str) -> Client {
        Client::new(self.addr, key)
    }

    /// Returns a client of the principal `ann` with an open session of the newest protocol version.
    pub async fn ann(&self) -> Client {
        let mut client = self.client("key-ann");
        client.initialize("2025-11-25").await;
        client
    }

    pub async fn shutdown(&self) {
        self.gateway.shutdown(Instant::now() + Duration::from_secs(5)).await;
    }
}

/// Has slow responses begin at once.
pub fn impatient(config: &mut Config) {
    (config.stream_after_ms, config.keep_alive_ms) = (20, 20);
}

/// Holds a port on which nobody listens: only a listener that names it can use it.
pub fn hold_port() -> (tokio::net::TcpSocket, SocketAddr) {
    let socket = tokio::net::TcpSocket::new_v4().unwrap();
    socket.set_reuseaddr(true).unwrap();
    socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
    let address = socket.local_addr().unwrap();
    (socket, address)
}

pub fn upstream(id: &str, transport: Transport) -> Upstream {
    Upstream {
        tenant: TenantId::new("acme").unwrap(),
        id: UpstreamId::new(id).unwrap(),
        description: String::new(),
        transport,
        session_mode: SessionMode::PerSession,
        headers: vec![HeaderSecret { name: "x-secret".into(), value: "hush".into() }],
        secrets: None,
        enabled: true,
        disabled_tools: Vec::new(),
        concurrency_max: 16,
        call_timeout_ms: 20_000,
        handling: Default::default(),
        created_at: TimestampMs(0),
        updated_at: TimestampMs(0),
        environment: Default::default(),
    }
}

pub fn http(id: &str, addr: SocketAddr) -> Upstream {
    upstream(id, Transport::Http { url: format!("http://{addr}/mcp") })
}

pub fn shared(mut upstream: Upstream) -> Upstream {
    upstream.session_mode = SessionMode::SharedStateless;
    upstream
}

/// An upstream that runs this test binary as an MCP server on its standard streams, see `real::stdio_upstream`.
pub fn stdio(id: &str) -> Upstream {
    let command = std::env::current_exe().unwrap().to_str().unwrap().to_owned();
    // With a single thread, the harness writes a test's name on the same line as the test's first output.
    let args =
        ["--exact", "real::stdio_upstream", "--nocapture", "--test-threads=2"].map(str::to_owned).into();
    let env = BTreeMap::from([("ONLY1MCP_TEST_STDIO".to_owned(), "1".to_owned())]);
    upstream(id, Transport::Stdio { command, args, env })
}

pub async fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = Instant::now() + Duration::from_secs(10);
    while !holds() {
        assert!(Instant::now() < deadline, "timed out waiting for {what}");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}
