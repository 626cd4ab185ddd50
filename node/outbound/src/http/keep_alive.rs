//! The keep-alive connections to one HTTP origin.
//!
//! A request that is sent while the server closes an idle connection fails, and cannot be retried, because the server
//! may have run it. Servers close them after 2 s (gunicorn), 5 s (Node.js, uvicorn) or minutes, and few announce it. So a
//! connection is reused only well before the idle time for which this origin was seen to keep one open.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::task::Poll;
use std::time::Duration;

use http::{Request, Response};
use hyper::body::Incoming;
use hyper::client::conn::TrySendError;
use hyper::client::conn::http1::{self, SendRequest};
use hyper::rt::{Read, Write};
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::RequestBody;

/// The calls of a batch are sent together and end together, and the next batch needs as many connections.
pub(super) const IDLE_CONNECTIONS_MAX: usize = 256;
/// The idle time after which the client closes a connection.
const IDLE_TIME_MAX: Duration = Duration::from_secs(60);
/// The idle time for which every server is assumed to keep a connection open.
const IDLE_TIME_ASSUMED: Duration = Duration::from_secs(1);
/// Covers a round trip, and a busy server that runs its timers before it reads a request.
const TIMEOUT_MARGIN: Duration = Duration::from_secs(2);

/// The idle connections to one origin. Dropping it closes them.
pub(super) struct IdlePool<B>(Mutex<IdleConnections<B>>);

struct IdleConnections<B> {
    /// Oldest first. Those that are too old to reuse stay open, to show when the server closes them.
    connections: VecDeque<(Instant, HttpConnection<B>)>,
    /// The idle time of the last connection that ended, or of one that is still open if that is longer.
    observed_timeout: Duration,
}

impl<B> Default for IdlePool<B> {
    fn default() -> Self {
        Self(Mutex::new(IdleConnections { connections: VecDeque::new(), observed_timeout: Duration::ZERO }))
    }
}

impl<B> IdlePool<B> {
    /// Takes the newest connection, unless the server may be about to close it.
    pub(super) fn take(&self) -> Option<HttpConnection<B>> {
        let (mut idle, now) = (self.0.lock(), Instant::now());
        let (oldest, newest) = (idle.connections.front()?.0, idle.connections.back()?.0);
        idle.observed_timeout = idle.observed_timeout.max(now - oldest);
        if now - newest > idle.observed_timeout.saturating_sub(TIMEOUT_MARGIN).max(IDLE_TIME_ASSUMED) {
            return None;
        }
        idle.connections.pop_back().map(|(_, connection)| connection)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.lock().connections.is_empty()
    }

    fn put(&self, connection: HttpConnection<B>) {
        let connections = &mut self.0.lock().connections;
        if connections.len() == IDLE_CONNECTIONS_MAX {
            connections.pop_front();
        }
        connections.push_back((Instant::now(), connection));
    }

    /// Closes a connection that has been idle for `at_least`. Returns its idle time, which is zero while it is in use.
    fn close(&self, busy: &Arc<BusySender<B>>, at_least: Duration) -> Duration {
        let mut idle = self.0.lock();
        let mut connections = idle.connections.iter().enumerate();
        let Some((at, (since, _))) = connections.find(|(_, (_, other))| Arc::ptr_eq(&other.busy, busy))
        else {
            return Duration::ZERO;
        };
        let idle_time = since.elapsed();
        if idle_time >= at_least {
            idle.connections.remove(at);
            idle.observed_timeout = idle_time;
        }
        idle_time
    }
}

/// Holds a connection's sender from a request until its response is read.
type BusySender<B> = Mutex<Option<SendRequest<B>>>;

/// An HTTP/1.1 connection that is ready for a request. Dropping it closes it.
pub(super) struct HttpConnection<B> {
    sender: SendRequest<B>,
    busy: Arc<BusySender<B>>,
}

impl<B: RequestBody> HttpConnection<B> {
    /// Starts the task of a new connection, which goes to `pool` after each response.
    pub(super) async fn start<S>(stream: S, pool: Weak<IdlePool<B>>) -> hyper::Result<Self>
    where
        S: Read + Write + Unpin + Send + 'static,
    {
        let (sender, connection) = http1::handshake(stream).await?;
        let busy = Arc::<BusySender<B>>::default();
        tokio::spawn(drive(connection, busy.clone(), pool));
        Ok(Self { sender, busy })
    }

    /// Sends a request. Errors: the connection ended. The error holds the request if none of it was written.
    pub(super) fn send(
        mut self,
        request: Request<B>,
    ) -> impl Future<Output = Result<Response<Incoming>, TrySendError<Request<B>>>> {
        let mut busy = self.busy.lock();
        let response = self.sender.try_send_request(request);
        *busy = Some(self.sender);
        response
    }
}

/// Reads and writes a connection until either side closes it.
async fn drive<S, B: RequestBody>(
    connection: http1::Connection<S, B>,
    busy: Arc<BusySender<B>>,
    pool: Weak<IdlePool<B>>,
) where
    S: Read + Write + Unpin,
{
    let (mut connection, mut expiry) = (pin!(connection), pin!(sleep(IDLE_TIME_MAX)));
    let close = |at_least| pool.upgrade().map_or(Duration::ZERO, |pool| pool.close(&busy, at_least));
    poll_fn(|context| {
        // Held during the poll, because a request sent meanwhile could leave the sender marked as ready.
        let mut sender = busy.lock();
        // An error reaches the request or the response body.
        if connection.as_mut().poll(context).is_ready() {
            return Poll::Ready(());
        }
        let ready = sender.take_if(|sender| sender.is_ready());
        drop(sender);
        if let Some((sender, pool)) = ready.zip(pool.upgrade()) {
            pool.put(HttpConnection { sender, busy: busy.clone() });
        }
        while expiry.as_mut().poll(context).is_ready() {
            match IDLE_TIME_MAX.checked_sub(close(IDLE_TIME_MAX)).filter(|left| !left.is_zero()) {
                Some(left) => expiry.as_mut().reset(Instant::now() + left),
                None => return Poll::Ready(()),
            }
        }
        Poll::Pending
    })
    .await;
    close(Duration::ZERO);
}
