//! The end of the relay at the node with the home directory: the processes that it runs for sessions of other nodes.
//! Those nodes admit and record the calls.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};

use bytes::{Bytes, BytesMut};
use futures_util::FutureExt as _;
use futures_util::stream::{self, StreamExt as _};
use http::StatusCode;
use only1mcp_domain::ids::{PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::model::{HomeId, Upstream};
use only1mcp_mcp_protocol::json::{CANCELLED, Line};
use only1mcp_mcp_runtime::peer_rpc::{Forwarded, ForwardedAnswer};
use parking_lot::Mutex;
use tokio::sync::{Notify, mpsc};
use tokio::time::{Duration, sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::task_tracker::TaskTrackerToken;

use super::frames::{END, INPUT, LEASE, PROCESS, ProcessToken, START, StartRequest, encode};
use super::place::NotStarted;
use crate::connector::Connector;
use crate::exchange::{number_of, parse_messages};
use crate::process::{HomeRequest, IdScanner, Output, OutputLine, Process};
use crate::state::UpstreamState;

/// The most requests of one process that a shutdown waits for.
const OPEN_REQUESTS_MAX: usize = 1_024;
/// How long a shutdown waits after a start or an answer, for it to reach the other node and for the request that follows it.
const ANSWER_GRACE: Duration = Duration::from_secs(1);

#[derive(Default)]
pub struct HostedProcesses(Mutex<BTreeMap<ProcessToken, Weak<Hosted>>>);

struct Hosted {
    connector: Connector,
    input: mpsc::Sender<Line>,
    stop: CancellationToken,
    renewed: Notify,
    /// The start of a message that takes several requests.
    partial: Mutex<BytesMut>,
    /// The requests that the process has not answered, so that a shutdown waits for them as for local calls.
    open: Mutex<BTreeMap<u64, TaskTrackerToken>>,
}

impl HostedProcesses {
    pub fn answers(method: &str) -> bool {
        [START, INPUT].contains(&method)
    }

    pub async fn answer(
        &self,
        request: Forwarded,
        connector: &Connector,
        state_of: impl FnOnce(&Arc<Upstream>) -> Arc<UpstreamState>,
    ) -> ForwardedAnswer {
        let plain = |status: StatusCode, body: Vec<u8>| ForwardedAnswer {
            status: status.as_u16(),
            headers: Vec::new(),
            body: stream::iter([Ok(body.into())]).boxed(),
        };
        if request.method == START {
            return self.start(&request.body, connector, state_of).await.unwrap_or_else(|why| {
                plain(StatusCode::CONFLICT, serde_json::to_vec(&why).unwrap_or_default())
            });
        }
        let token = request.headers.iter().find(|(name, _)| name == PROCESS);
        let hosted = token.and_then(|(_, token)| self.0.lock().get(&token[..])?.upgrade());
        let Some(hosted) = hosted else { return plain(StatusCode::NOT_FOUND, Vec::new()) };
        if request.headers.iter().any(|(name, _)| name == END) {
            hosted.stop.cancel();
        }
        hosted.receive(&request.body).await;
        plain(StatusCode::NO_CONTENT, Vec::new())
    }

    async fn start(
        &self,
        body: &[u8],
        connector: &Connector,
        state_of: impl FnOnce(&Arc<Upstream>) -> Arc<UpstreamState>,
    ) -> Result<ForwardedAnswer, NotStarted> {
        let start: StartRequest = serde_json::from_slice(body).map_err(|_| NotStarted::Unavailable)?;
        let request = read_request(&start).ok_or(NotStarted::Unavailable)?;
        let HomeRequest { home, tenant } = &request;
        let find = || {
            let is_same = |upstream: &Arc<Upstream>| {
                upstream.tenant == home.tenant && upstream.updated_at.0 == start.updated_at_ms
            };
            // INVARIANT: P7
            connector
                .directory
                .upstream(tenant, &home.upstream)
                .filter(is_same)
                .filter(|_| connector.cluster.serves(tenant))
        };
        if find().is_none() {
            connector.cluster.catch_up().await;
        }
        let state = state_of(&find().ok_or(NotStarted::Unavailable)?);
        let Process { input, output, stop, .. } =
            request.start_here(&state, connector, &connector.stop).await?;
        release(connector.lifecycle.calls.token(), connector);
        let hosted = Arc::new(Hosted {
            connector: connector.clone(),
            input,
            stop: stop.clone(),
            renewed: Notify::new(),
            partial: Mutex::default(),
            open: Mutex::default(),
        });
        let mut all = self.0.lock();
        all.retain(|_, hosted| hosted.strong_count() > 0);
        all.insert(start.token, Arc::downgrade(&hosted));
        let lease = hosted.clone();
        connector.tasks.spawn(stop.clone().run_until_cancelled_owned({
            let stop = stop.clone();
            async move {
                while timeout(LEASE, lease.renewed.notified()).await.is_ok() {}
                stop.cancel();
            }
        }));
        let moves = Box::pin(must_move(request, state.upstream.handling.stateful, connector.clone()).fuse());
        let body = stream::unfold((output, moves, hosted, stop.drop_guard()), |mut relay| async move {
            let (output, moves, hosted, _) = &mut relay;
            let next = tokio::select! {
                biased;
                true = moves => Output::Outdated,
                next = output.recv() => next?,
                // The other node must send no more requests while the process saves.
                () = hosted.stop.cancelled() => return None,
            };
            hosted.record_answer(&next);
            Some((encode(next), relay))
        });
        let body = body.flat_map(|frame| stream::iter(ForwardedAnswer::split(Ok(frame))));
        Ok(ForwardedAnswer { status: StatusCode::OK.as_u16(), headers: Vec::new(), body: body.boxed() })
    }
}

impl Hosted {
    async fn receive(&self, part: &[u8]) {
        self.renewed.notify_one();
        let Some(end) = part.strip_suffix(b"\n") else { return self.partial.lock().extend_from_slice(part) };
        let mut line = std::mem::take(&mut *self.partial.lock());
        line.extend_from_slice(end);
        let line = line.freeze();
        self.record_request(line.clone());
        // If the process has ended, its output says so.
        let _ = self.input.send(line.into()).await;
    }

    fn record_request(&self, line: Bytes) {
        let messages = bytestring::ByteString::try_from(line).ok().and_then(|text| parse_messages(text).ok());
        let mut open = self.open.lock();
        for message in messages.into_iter().flatten() {
            if message.method() == CANCELLED {
                message.params().and_then(|params| open.remove(&number_of(params.get("requestId")?)?));
            } else if let Some(id) = message.request_id().and_then(|id| number_of(&id.raw))
                && open.len() < OPEN_REQUESTS_MAX
            {
                open.insert(id, self.connector.lifecycle.calls.token());
            }
        }
    }

    fn record_answer(&self, output: &Output) {
        let answered_id = match output {
            Output::Line(OutputLine::Text(line)) => IdScanner::scan(line),
            Output::Line(OutputLine::TooLong { answered_id }) => *answered_id,
            Output::HasData | Output::Outdated | Output::Closing | Output::Ended { .. } => None,
        };
        if let Some(request) = answered_id.and_then(|id| self.open.lock().remove(&id)) {
            release(request, &self.connector);
        }
    }
}

/// Lets a shutdown go on, after [`ANSWER_GRACE`] if one has begun.
fn release(request: TaskTrackerToken, connector: &Connector) {
    if connector.lifecycle.is_draining() {
        connector.tasks.spawn(async move {
            sleep(ANSWER_GRACE).await;
            drop(request);
        });
    }
}

/// Waits until this node drains. Returns whether new calls should then go to a process on another node, so that the
/// shutdown does not end one of them.
async fn must_move(request: HomeRequest, is_stateful: bool, connector: Connector) -> bool {
    connector.lifecycle.draining.cancelled().await;
    !is_stateful && !request.has_data(&connector.cluster.state())
}

fn read_request(start: &StartRequest) -> Option<HomeRequest> {
    let owner = match &start.owner {
        Some((tenant, id)) => Some((TenantId::new(tenant).ok()?, PrincipalId::new(id).ok()?)),
        None => None,
    };
    let (tenant, upstream) =
        (TenantId::new(&start.upstream.0).ok()?, UpstreamId::new(&start.upstream.1).ok()?);
    let issuer = start.issuer.as_ref().map(PrincipalId::new).transpose().ok()?;
    Some(HomeRequest {
        home: HomeId { owner, tenant, upstream, issuer },
        tenant: TenantId::new(&start.tenant).ok()?,
    })
}
