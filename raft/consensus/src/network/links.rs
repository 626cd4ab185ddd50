//! Connections to peers: one HTTP/2 connection per peer and lane. It is opened at its first use, and opened again,
//! with backoff, when it breaks.

use std::collections::HashMap;
use std::error::Error;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::future::BoxFuture;
use hyper_util::rt::TokioIo;
use only1mcp_cluster::Background;
use only1mcp_domain::backoff::Backoff;
use only1mcp_domain::limits;
use only1mcp_proto::peer::peer_client::PeerClient;
use parking_lot::Mutex;
use tokio::runtime::Handle;
use tokio::time::Instant;
use tonic::Status;
use tonic::transport::{Channel, Endpoint, Uri};

use super::connector::{Connector, PeerIo, PeerTarget};
use crate::options::Timing;

const BACKOFF: Backoff = Backoff::new(Duration::from_millis(20), Duration::from_millis(500));
/// The number of consecutive calls that passed their deadline after which a connection counts as dead.
const OVERDUE_MAX: u32 = 3;

/// The purpose of a connection. Lanes are separate so that a snapshot does not hold up a heartbeat.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Lane {
    Heartbeat,
    Replication,
    Snapshot,
    Calls,
}

/// The error for a connection that could not be opened. Nothing was sent.
#[derive(Debug, thiserror::Error)]
#[error("{target} at {address}: {source}")]
struct ConnectFailed {
    target: String,
    address: String,
    source: io::Error,
}

/// Returns true when a failed call certainly never left this node.
pub fn never_sent(status: &Status) -> bool {
    let mut source: Option<&(dyn Error + 'static)> = status.source();
    while let Some(error) = source {
        if error.is::<ConnectFailed>() {
            return true;
        }
        source = error.source();
    }
    false
}

struct Link {
    channel: Channel,
    overdue: u32,
}

pub struct Links {
    connector: Arc<dyn Connector>,
    /// The runtimes on which connections live, whoever uses them first: Raft's, and the one for snapshots and segments.
    runtimes: (Handle, Handle),
    keep_alive: Duration,
    connect_ms_max: Duration,
    open: Mutex<HashMap<(PeerTarget, Lane), Link>>,
}

impl Links {
    pub fn new(connector: Arc<dyn Connector>, timing: Timing, background: &Background) -> Self {
        Self {
            runtimes: (Handle::current(), background.runtime()),
            connector,
            keep_alive: Duration::from_millis(timing.election_ms_max.max(100)),
            connect_ms_max: Duration::from_millis(timing.election_ms_max.max(100)),
            open: Mutex::new(HashMap::new()),
        }
    }

    pub fn client(&self, target: &PeerTarget, lane: Lane) -> PeerClient<Channel> {
        let mut open = self.open.lock();
        // A changed name or address of a node makes a new key, so the old connection is dropped here.
        open.retain(|(held, held_lane), _| held == target || *held_lane != lane || held.node != target.node);
        let link = open
            .entry((target.clone(), lane))
            .or_insert_with(|| Link { channel: self.channel(target.clone(), lane), overdue: 0 });
        PeerClient::new(link.channel.clone())
            .max_decoding_message_size(limits::PEER_MESSAGE_BYTES_MAX)
            .max_encoding_message_size(limits::PEER_MESSAGE_BYTES_MAX)
    }

    /// Returns a client with a connection of its own, which leaves those to the node's known address open.
    pub fn temporary_client(&self, target: PeerTarget) -> PeerClient<Channel> {
        PeerClient::new(self.channel(target, Lane::Calls))
    }

    /// Records whether a call passed its deadline. After `OVERDUE_MAX` such calls in a row the connection is closed:
    /// after a partition its stream may be stuck permanently, while a new one would work.
    pub fn report(&self, target: &PeerTarget, lane: Lane, overdue: bool) {
        let key = (target.clone(), lane);
        let mut open = self.open.lock();
        let Some(link) = open.get_mut(&key) else { return };
        link.overdue = if overdue { link.overdue.saturating_add(1) } else { 0 };
        if link.overdue >= OVERDUE_MAX {
            open.remove(&key);
        }
    }

    /// Opens a new connection to `target`, regardless of backoff. The caller must set a deadline.
    pub fn probe(&self, target: PeerTarget) -> BoxFuture<'static, io::Result<Box<dyn PeerIo>>> {
        self.connector.connect(target)
    }

    pub fn runtime(&self, lane: Lane) -> &Handle {
        if lane == Lane::Snapshot { &self.runtimes.1 } else { &self.runtimes.0 }
    }

    fn channel(&self, target: PeerTarget, lane: Lane) -> Channel {
        let _there = self.runtime(lane).enter();
        let connector = Arc::clone(&self.connector);
        let within = self.connect_ms_max;
        let backoff = Arc::new(Mutex::new(ConnectBackoff::default()));
        let connect = tower::service_fn(move |_: Uri| {
            let connector = Arc::clone(&connector);
            let backoff = Arc::clone(&backoff);
            let target = target.clone();
            async move {
                let failed = |source| ConnectFailed {
                    target: target.node.map_or_else(|| target.name.clone(), |node| format!("node {node}")),
                    address: target.address.clone(),
                    source,
                };
                connect_once(&*connector, &target, &backoff, within).await.map(TokioIo::new).map_err(failed)
            }
        });
        // The connector resolves the address. HTTP only needs some authority here.
        Endpoint::from_static("http://peer.only1mcp")
            .http2_keep_alive_interval(self.keep_alive)
            .keep_alive_timeout(self.keep_alive)
            .keep_alive_while_idle(true)
            .initial_stream_window_size(1 << 20)
            .initial_connection_window_size(4 << 20)
            .connect_with_connector_lazy(connect)
    }
}

async fn connect_once(
    connector: &dyn Connector,
    target: &PeerTarget,
    backoff: &Mutex<ConnectBackoff>,
    within: Duration,
) -> io::Result<Box<dyn PeerIo>> {
    let now = Instant::now();
    if backoff.lock().is_active(now) {
        return Err(io::Error::other("waiting before the next attempt"));
    }
    let attempt = tokio::time::timeout(within, connector.connect(target.clone())).await;
    let result = attempt.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()));
    backoff.lock().record(result.is_ok(), Instant::now());
    result
}

/// The delay between attempts to connect. It doubles after each failure, up to a maximum.
#[derive(Default)]
struct ConnectBackoff {
    length: Duration,
    until: Option<Instant>,
}

impl ConnectBackoff {
    fn is_active(&self, now: Instant) -> bool {
        self.until.is_some_and(|until| until > now)
    }

    fn record(&mut self, connected: bool, now: Instant) {
        if connected {
            *self = Self::default();
        } else {
            self.length = BACKOFF.after(self.length);
            self.until = Some(now + self.length);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_grows_to_a_maximum_and_resets_on_success() {
        let now = Instant::now();
        let mut backoff = ConnectBackoff::default();
        assert!(!backoff.is_active(now));
        backoff.record(false, now);
        assert!(backoff.is_active(now) && !backoff.is_active(now + BACKOFF.first()));
        for _ in 0..20 {
            backoff.record(false, now);
        }
        assert!(!backoff.is_active(now + Duration::from_millis(500)));
        backoff.record(true, now);
        assert!(!backoff.is_active(now));
    }
}
