//! A flood of requests with a wrong key, bounded in rate, connections and time.

use std::net::{Ipv4Addr, SocketAddr};

use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use hyper::Request;
use hyper::client::conn::http1::{SendRequest, handshake};
use hyper_util::rt::TokioIo;
use tokio::net::TcpSocket;
use tokio::task::JoinSet;
use tokio::time::{Duration, Instant, MissedTickBehavior, interval_at, timeout_at};

const SOURCE: Ipv4Addr = Ipv4Addr::new(127, 0, 0, 2);
/// Twice the limit of the rules.
const CONNECTIONS: u32 = 200;
const BODY: &[u8] = br#"{"jsonrpc":"2.0","id":1,"method":"tools/list"}"#;

type Sender = SendRequest<Full<Bytes>>;

#[derive(Clone, Copy, Default)]
pub struct Outcomes {
    pub unauthorized: u64,
    pub throttled: u64,
    pub closed: u64,
}

impl Outcomes {
    pub fn add(&mut self, other: Self) {
        self.unauthorized += other.unauthorized;
        self.throttled += other.throttled;
        self.closed += other.closed;
    }
}

async fn connect(node: SocketAddr) -> anyhow::Result<Sender> {
    let socket = TcpSocket::new_v4()?;
    socket.bind((SOURCE, 0).into())?;
    let (sender, connection) = handshake(TokioIo::new(socket.connect(node).await?)).await?;
    tokio::spawn(connection);
    Ok(sender)
}

/// Sends one request, on a new connection if there is none. Returns the connection and the status.
async fn attempt(node: SocketAddr, open: Option<Sender>) -> anyhow::Result<(Sender, u16)> {
    let mut sender = match open {
        Some(sender) => sender,
        None => connect(node).await?,
    };
    let request = Request::post("/mcp")
        .header("host", node.to_string())
        .header("content-type", "application/json")
        .header("authorization", "Bearer wrong")
        .body(Full::new(Bytes::from_static(BODY)))?;
    sender.ready().await?;
    let (head, body) = sender.send_request(request).await?.into_parts();
    body.collect().await?;
    Ok((sender, head.status.as_u16()))
}

/// Makes at most `rate` attempts a second. A connection whose request is delayed makes fewer.
pub async fn run(node: SocketAddr, rate: u32, lasts: Duration) -> Outcomes {
    assert!(node.ip().is_loopback());
    let (began, spacing) = (Instant::now(), Duration::from_secs(1) / rate);
    let mut connections = JoinSet::new();
    for number in 0..CONNECTIONS {
        connections.spawn(async move {
            let mut outcomes = Outcomes::default();
            let _ = timeout_at(began + lasts, async {
                let (mut ticks, mut open) =
                    (interval_at(began + spacing * number, spacing * CONNECTIONS), None);
                ticks.set_missed_tick_behavior(MissedTickBehavior::Skip);
                loop {
                    ticks.tick().await;
                    match attempt(node, open.take()).await {
                        Ok((sender, status)) => {
                            open = Some(sender);
                            outcomes.throttled += u64::from(status == 429);
                            outcomes.unauthorized += u64::from(status == 401);
                        }
                        Err(_) => outcomes.closed += 1,
                    }
                }
            })
            .await;
            outcomes
        });
    }
    let mut all = Outcomes::default();
    connections.join_all().await.into_iter().for_each(|one| all.add(one));
    all
}
