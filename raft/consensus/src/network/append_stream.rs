//! Sends appends to one peer over a long-lived gRPC stream, which costs less than a call for each.
//!
//! One request is in flight at a time, as with single calls. The stream is only an optimization: after any failure the
//! request is repeated as a single call.

use only1mcp_proto::peer::peer_client::PeerClient;
use only1mcp_proto::peer::{AppendEntriesRequest, AppendEntriesResponse};
use tokio::sync::mpsc;
use tokio::time::{Duration, Instant};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::Channel;
use tonic::{Response, Status, Streaming};

use super::connector::PeerTarget;

/// How long single calls are used after a stream has failed.
const REOPEN_AFTER: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct AppendStream {
    open: Option<Box<OpenStream>>,
    failed_at: Option<Instant>,
}

struct OpenStream {
    /// The stream keeps its connection open, so it must be closed when the peer's address changes.
    target: PeerTarget,
    requests: mpsc::Sender<AppendEntriesRequest>,
    // The mutex is never locked. It only makes the stream `Sync`, which openraft demands of a network.
    responses: tokio::sync::Mutex<Streaming<AppendEntriesResponse>>,
}

impl AppendStream {
    /// Sends `request` and returns its response. Dropping the future closes the stream, so a late response is never
    /// taken for that of a later request. INVARIANT: P6, P8
    pub(super) async fn send(
        &mut self,
        target: &PeerTarget,
        client: impl Fn() -> PeerClient<Channel>,
        request: AppendEntriesRequest,
    ) -> Result<Response<AppendEntriesResponse>, Status> {
        if self.failed_at.is_none_or(|at| at.elapsed() >= REOPEN_AFTER) {
            let answered = match self.open.take().filter(|open| open.target == *target) {
                Some(open) => open.exchange(request.clone()).await,
                None => Box::pin(OpenStream::open(target.clone(), client(), request.clone())).await,
            };
            if let Some((open, response)) = answered {
                (self.open, self.failed_at) = (Some(open), None);
                return Ok(Response::new(response));
            }
            self.failed_at = Some(Instant::now());
        }
        Box::pin(client().append_entries(request)).await
    }
}

impl OpenStream {
    async fn open(
        target: PeerTarget,
        mut client: PeerClient<Channel>,
        first: AppendEntriesRequest,
    ) -> Option<(Box<Self>, AppendEntriesResponse)> {
        let (requests, receiver) = mpsc::channel(1);
        requests.try_send(first).ok()?;
        let responses = client.append_stream(ReceiverStream::new(receiver)).await.ok()?.into_inner();
        Box::new(Self { target, requests, responses: responses.into() }).receive().await
    }

    async fn exchange(
        self: Box<Self>,
        request: AppendEntriesRequest,
    ) -> Option<(Box<Self>, AppendEntriesResponse)> {
        self.requests.try_send(request).ok()?;
        self.receive().await
    }

    async fn receive(mut self: Box<Self>) -> Option<(Box<Self>, AppendEntriesResponse)> {
        let response = self.responses.get_mut().message().await.ok()??;
        Some((self, response))
    }
}
