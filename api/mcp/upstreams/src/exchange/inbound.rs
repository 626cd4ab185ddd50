//! One request to an upstream and all messages that come back for it.

use std::collections::{HashMap, VecDeque};
use std::future::poll_fn;
use std::sync::Arc;
use std::task::Poll;

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Fuse, FusedFuture as _};
use only1mcp_mcp_protocol::json::{Kind, Message};
use only1mcp_mcp_protocol::modern::SUBSCRIPTION_ID;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::mpsc;

use crate::error::UpstreamError;
use crate::exchange::ids::number_of;

/// The most messages of one exchange that wait to be read.
const INBOUND_MAX: usize = 256;

pub(crate) enum Inbound {
    /// A notification or a request that belongs to the exchange.
    Interim(Message),
    /// The answer, after which nothing follows.
    Answer(Message),
    Failed(UpstreamError),
}

/// A running exchange. Dropping it stops reading its messages.
pub(crate) enum Exchange {
    /// Over HTTP. The request runs only while its messages are awaited, so it needs no task.
    Posted { post: Fuse<BoxFuture<'static, ()>>, inbox: Arc<Inbox> },
    /// On a stream that all exchanges share.
    Pending { received: mpsc::Receiver<Inbound>, _guard: PendingGuard },
}

/// The messages of one HTTP body or event that are not read yet.
#[derive(Default)]
pub(crate) struct Inbox(Mutex<VecDeque<Inbound>>);

impl Inbox {
    fn messages(&self) -> MutexGuard<'_, VecDeque<Inbound>> {
        self.0.lock()
    }

    pub(crate) fn put(&self, inbound: Inbound) {
        self.messages().push_back(inbound);
    }

    /// Resolves when all are read. Nothing has to wake it, because the reader itself goes on with the request then.
    pub(crate) async fn emptied(&self) {
        poll_fn(|_| if self.messages().is_empty() { Poll::Ready(()) } else { Poll::Pending }).await;
    }
}

impl Exchange {
    /// An exchange that `run` makes of others. It leaves what comes before its answer in the inbox.
    pub(crate) fn of<F>(run: impl FnOnce(Arc<Inbox>) -> F) -> Self
    where
        F: Future<Output = Result<Message, UpstreamError>> + Send + 'static,
    {
        let inbox = Arc::<Inbox>::default();
        let to = inbox.clone();
        let post =
            run(inbox.clone()).map(move |end| to.put(end.map_or_else(Inbound::Failed, Inbound::Answer)));
        Self::Posted { post: post.boxed().fuse(), inbox }
    }

    /// Waits for the answer and passes the messages before it on.
    pub(crate) async fn relay_until_answer(&mut self, to: &Inbox) -> Result<Message, UpstreamError> {
        loop {
            match self.next().await {
                Inbound::Interim(message) => to.put(Inbound::Interim(message)),
                Inbound::Answer(message) => return Ok(message),
                Inbound::Failed(error) => return Err(error),
            }
            to.emptied().await;
        }
    }

    pub(crate) async fn next(&mut self) -> Inbound {
        let next = poll_fn(|context| match self {
            Self::Pending { received, .. } => received.poll_recv(context),
            Self::Posted { post, inbox } => {
                let _ = post.poll_unpin(context);
                let next = inbox.messages().pop_front();
                if next.is_some() || post.is_terminated() { Poll::Ready(next) } else { Poll::Pending }
            }
        });
        next.await.unwrap_or(Inbound::Failed(UpstreamError::Closed))
    }

    /// Waits for the answer and ignores the messages before it.
    pub(crate) async fn answer(&mut self) -> Result<Message, UpstreamError> {
        loop {
            match self.next().await {
                Inbound::Interim(_) => {}
                Inbound::Answer(message) => return Ok(message),
                Inbound::Failed(error) => return Err(error),
            }
        }
    }
}

/// The exchanges of a stdio connection by request id. Such a connection carries all of them on one stream.
#[derive(Clone, Default)]
pub(crate) struct PendingExchanges(Arc<Mutex<ExchangeTable>>);

#[derive(Default)]
struct ExchangeTable {
    waiting: HashMap<u64, mpsc::Sender<Inbound>>,
    /// Why the stream ended. Later exchanges fail with this error immediately.
    ended: Option<UpstreamError>,
}

pub(crate) struct PendingGuard {
    pending: PendingExchanges,
    id: u64,
}

impl PendingExchanges {
    pub(crate) fn enter(&self, id: u64) -> Exchange {
        let (sender, receiver) = mpsc::channel(INBOUND_MAX);
        self.with(|table| match &table.ended {
            Some(error) => {
                let _ = sender.try_send(Inbound::Failed(error.clone()));
            }
            None => {
                table.waiting.insert(id, sender);
            }
        });
        Exchange::Pending { received: receiver, _guard: PendingGuard { pending: self.clone(), id } }
    }

    /// Passes a message to its exchange. Never waits, so that one slow exchange does not delay the others on the
    /// stream. One place in the queue is reserved for the answer. Returns false if the exchange has ended or its queue
    /// is full.
    pub(crate) fn deliver(&self, id: u64, inbound: Inbound) -> bool {
        let sender = self.with(|table| table.waiting.get(&id).cloned());
        let kept = usize::from(matches!(inbound, Inbound::Interim(_)));
        sender.is_some_and(|sender| sender.capacity() > kept && sender.try_send(inbound).is_ok())
    }

    /// Fails all waiting and later exchanges. The first error is kept.
    pub(crate) fn end(&self, error: &UpstreamError) {
        let waiting = self.with(|table| {
            table.ended.get_or_insert_with(|| error.clone());
            std::mem::take(&mut table.waiting)
        });
        for sender in waiting.into_values() {
            let _ = sender.try_send(Inbound::Failed(error.clone()));
        }
    }

    pub(crate) fn ended(&self) -> Option<UpstreamError> {
        self.with(|table| table.ended.clone())
    }

    fn with<T>(&self, f: impl FnOnce(&mut ExchangeTable) -> T) -> T {
        f(&mut self.0.lock())
    }
}

impl Drop for PendingGuard {
    fn drop(&mut self) {
        self.pending.with(|table| table.waiting.remove(&self.id));
    }
}

/// Passes a message to its exchange: answers by id, progress by its token, which is the request's id. A subscription's
/// messages name its request too. All others are unsolicited.
pub(crate) fn route(message: Message, pending: &PendingExchanges, unsolicited: &mpsc::Sender<Message>) {
    let exchange = match &message.kind {
        Kind::Response { id } => {
            if let Some(id) = id.as_ref().and_then(|id| number_of(&id.raw)) {
                pending.deliver(id, Inbound::Answer(message));
            }
            return;
        }
        Kind::Notification { method } if method == "notifications/progress" => {
            message.params().and_then(|params| params.get("progressToken").and_then(number_of))
        }
        Kind::Notification { .. } => message
            .params()
            .and_then(|params| params.object("_meta")?.get(SUBSCRIPTION_ID).and_then(number_of)),
        Kind::Request { .. } => None,
    };
    let taken = match exchange {
        Some(id) => pending.deliver(id, Inbound::Interim(message)),
        None => unsolicited.try_send(message).is_ok(),
    };
    if !taken {
        tracing::debug!("dropped a message of an upstream: no request waits for it, or its queue is full");
    }
}
