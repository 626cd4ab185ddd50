//! The end of the relay at the session's node: a process on another node, with the interface of a local one.

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use futures_util::TryStreamExt as _;
use http::StatusCode;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::PEER_MESSAGE_BYTES_MAX;
use only1mcp_domain::model::Upstream;
use only1mcp_mcp_protocol::json::Line;
use only1mcp_mcp_runtime::peer_rpc::{ForwardError, Forwarded, HomeNodes};
use tokio::sync::mpsc;
use tokio::time::{Duration, Instant, sleep, timeout};
use tokio_util::io::StreamReader;
use tokio_util::sync::CancellationToken;

use super::frames::{END, INPUT, LEASE, PROCESS, ProcessToken, START, StartRequest, decode};
use super::place::NotStarted;
use crate::connector::Connector;
use crate::process::{HomeRequest, INPUT_MAX, Lines, Output, Process};

const RENEWAL_INTERVAL: Duration = Duration::from_secs(5);
const RETRY_PAUSE: Duration = Duration::from_millis(250);
const END_TIMEOUT: Duration = Duration::from_secs(1);
pub const NODE_LOST: &str = "the node that ran its process was stopped or lost";

struct Remote {
    nodes: Arc<dyn HomeNodes>,
    node: NodeId,
    token: ProcessToken,
}

pub(super) async fn start(
    node: NodeId,
    request: &HomeRequest,
    upstream: &Arc<Upstream>,
    connector: &Connector,
    closed: &CancellationToken,
) -> Result<Process, NotStarted> {
    let remote = Remote { nodes: connector.nodes.clone(), node, token: rand::random() };
    let start = StartRequest {
        token: remote.token,
        tenant: request.tenant.to_string(),
        upstream: (upstream.tenant.to_string(), upstream.id.to_string()),
        owner: request.home.owner.as_ref().map(|(tenant, id)| (tenant.to_string(), id.to_string())),
        issuer: request.home.issuer.as_ref().map(ToString::to_string),
        updated_at_ms: upstream.updated_at.0,
    };
    let body = serde_json::to_vec(&start).map_err(|_| NotStarted::Unavailable)?;
    let answer = remote.nodes.forward(node, remote.request(START, body.into())).await;
    let answer = answer.map_err(|_| NotStarted::Unavailable)?;
    if answer.status != StatusCode::OK.as_u16() {
        let body = answer.body.try_collect::<BytesMut>().await.unwrap_or_default();
        return Err(serde_json::from_slice(&body).unwrap_or(NotStarted::Unavailable));
    }
    // Replacing bytes that are not UTF-8 may have tripled a line.
    let mut lines =
        Lines::new(StreamReader::new(answer.body), 3 * connector.config.upstream_message_bytes_max + 1);
    let ((input, waiting), (sender, output)) = (mpsc::channel(INPUT_MAX), mpsc::channel(1));
    let stop = connector.stop.child_token();
    let (running, ended) = connector.processes.add(upstream, Some(&request.home), closed);
    let (ending, stopped) = (running.ending.clone(), stop.clone());
    connector.tasks.spawn(async move {
        let read = async {
            while let Some(line) = lines.next().await {
                let Some(next) = decode(line) else { continue };
                if sender.send(next).await.is_err() {
                    break;
                }
            }
        };
        let relay = async {
            tokio::select! {
                () = read => {}
                () = remote.write(waiting) => {}
                () = remote.renew() => {}
                () = sender.closed() => {}
            }
            // Only the first end counts, so this matters only if the other node reported none.
            let _ = sender.send(Output::Ended { how: NODE_LOST.to_owned() }).await;
        };
        stopped.run_until_cancelled(relay).await;
        ending.cancel();
        drop(sender);
        // From then on, that node makes the next process wait.
        let _ = timeout(END_TIMEOUT, remote.end()).await;
        drop(ended);
    });
    Ok(Process { input, output, stderr_log: None, stop, running })
}

impl Remote {
    /// Returns when a message may have been lost.
    async fn write(&self, mut waiting: mpsc::Receiver<Line>) {
        while let Some(line) = waiting.recv().await {
            let line: Bytes =
                line.pieces().chain([Bytes::from_static(b"\n")]).collect::<Vec<_>>().concat().into();
            for part in line.chunks(PEER_MESSAGE_BYTES_MAX / 2) {
                if !self.send(line.slice_ref(part)).await {
                    return;
                }
            }
        }
    }

    /// Returns when the lease has ended.
    async fn renew(&self) {
        loop {
            sleep(RENEWAL_INTERVAL).await;
            if timeout(LEASE, self.send(Bytes::new())).await != Ok(true) {
                return;
            }
        }
    }

    async fn end(&self) {
        let mut request = self.request(INPUT, Bytes::new());
        request.headers.push((END.to_owned(), Bytes::new()));
        let _ = self.nodes.forward(self.node, request).await;
    }

    /// Repeats only a request that has certainly not arrived.
    async fn send(&self, body: Bytes) -> bool {
        let until = Instant::now() + LEASE;
        loop {
            match self.nodes.forward(self.node, self.request(INPUT, body.clone())).await {
                Ok(answer) => return answer.status == StatusCode::NO_CONTENT.as_u16(),
                Err(ForwardError::Gone(_)) if Instant::now() < until => sleep(RETRY_PAUSE).await,
                Err(ForwardError::Gone(_) | ForwardError::Lost(_)) => return false,
            }
        }
    }

    fn request(&self, method: &str, body: Bytes) -> Forwarded {
        let headers = vec![(PROCESS.to_owned(), Bytes::copy_from_slice(&self.token))];
        Forwarded { method: method.to_owned(), headers, body, source: None, tenant: None, copy: true }
    }
}
