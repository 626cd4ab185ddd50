//! An upstream that is a child process and exchanges one JSON message per line. The process ends, and is reaped, with
//! its connection.

use std::process::ExitStatus;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::model::Upstream;
use only1mcp_sandbox::Policy;
use tokio::io::{AsyncRead, AsyncWriteExt as _};
use tokio::process::{Child, ChildStdin};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::json::{self, Message, RawObject};
use crate::ports::Confinement;
use crate::upstream::exchange::{PendingExchanges, route};
use crate::upstream::id_scanner::IdScanner;
use crate::upstream::lines::{Lines, OutputLine};
use crate::upstream::stderr::StderrLog;
use crate::upstream::wire::parse_messages;
use crate::upstream::{Exchange, Inbound, UpstreamError, process};

/// The most messages that wait for the child to read them.
const OUTBOUND_MAX: usize = 64;
const EVICTED: &str =
    "NODE_MEMORY_LOW: the node ran low on memory and ended its process, which used the most";

#[derive(Clone)]
pub(crate) struct StdioLink {
    outbound: mpsc::Sender<json::Line>,
    pending: PendingExchanges,
    stderr_log: Arc<StderrLog>,
    /// Cancelled once the process has ended and its standard error was read to the end.
    over: CancellationToken,
    /// Cancelled once the process can no longer open a file that its sandbox allows.
    pub(super) outdated: CancellationToken,
}

pub(crate) struct StdioOptions {
    pub(crate) message_bytes_max: usize,
    pub(crate) exit: Duration,
    pub(crate) tasks: TaskTracker,
    pub(crate) closed: CancellationToken,
    pub(crate) unsolicited: mpsc::Sender<Message>,
    pub(crate) confined: Option<Confinement>,
}

impl StdioLink {
    /// Starts the process and the one task that owns it.
    pub(crate) fn start(upstream: &Upstream, options: StdioOptions) -> Result<Self, UpstreamError> {
        let (mut child, watched) = process::start(upstream, options.confined.as_ref())?;
        let broken = UpstreamError::Connect { why: "its process has no standard streams" };
        let (Some(stdin), Some(stdout), Some(mut stderr)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(broken);
        };
        let (outbound, waiting) = mpsc::channel(OUTBOUND_MAX);
        let link = Self {
            outbound,
            pending: PendingExchanges::default(),
            stderr_log: Arc::new(StderrLog::new(&process::with_node_secrets(
                upstream,
                options.confined.as_ref(),
            ))),
            outdated: CancellationToken::new(),
            over: CancellationToken::new(),
        };
        let (pending, stderr_log, over) = (link.pending.clone(), link.stderr_log.clone(), link.over.clone());
        let name = upstream.id.to_string();
        // A new process would cost a stateful session its state.
        let policy = options.confined.as_ref().and_then(|confined| confined.policy.clone());
        let replaced = watch_files(policy.filter(|_| !upstream.handling.stateful), link.outdated.clone());
        let tasks = options.tasks.clone();
        tasks.spawn(async move {
            let _over = over.drop_guard();
            let is_wanted = tokio::select! {
                () = read(stdout, &pending, &options) => true,
                // Output that it wrote before it closed its input is still read.
                () = async { write(stdin, waiting).await; sleep(options.exit).await } => true,
                // A child may close its standard error and continue.
                () = async { stderr_log.collect(&mut stderr, &name).await; std::future::pending().await } => true,
                () = replaced => true,
                () = options.closed.cancelled() => false,
            };
            // `write` owned the child's input, which is closed by now. The connection is not used for new requests any
            // more.
            options.closed.cancel();
            if !is_wanted {
                pending.end(&UpstreamError::Closed);
            }
            let rest_of_stderr = timeout(options.exit.saturating_mul(2), stderr_log.collect(&mut stderr, &name));
            let (status, _) = tokio::join!(end(child, options.exit), rest_of_stderr);
            if is_wanted {
                let how = match status {
                    _ if watched.is_some_and(|watched| watched.is_evicted()) => EVICTED.to_owned(),
                    Some(status) => format!("its process ended with {status}"),
                    None => "its process closed its standard streams".to_owned(),
                };
                tracing::warn!(upstream = name, how, "an upstream's process ended");
                // It can quote the arguments of calls, which nothing could erase from a log.
                tracing::debug!(upstream = name, said = stderr_log.for_log(), "its last output");
                pending.end(&UpstreamError::Ended { how });
            }
        });
        Ok(link)
    }

    pub(crate) async fn exchange(&self, id: u64, line: json::Line) -> Exchange {
        let exchange = self.pending.enter(id);
        // If the process has ended, the exchange gets the error from the task that owns the process.
        if let Ok(place) = self.outbound.reserve().await {
            line.send_state.sending();
            place.send(line);
        }
        exchange
    }

    pub(crate) async fn send(&self, object: &RawObject) -> Result<(), UpstreamError> {
        self.outbound.send(object.to_line()).await.map_err(|_| UpstreamError::Closed)
    }

    /// Adds the process's standard error to the error of a failed handshake. This is done for handshakes only: later
    /// output may contain data of callers, which not everybody who sees this upstream may read.
    pub(crate) async fn explain(&self, error: UpstreamError) -> UpstreamError {
        let why = match error {
            UpstreamError::Closed | UpstreamError::Ended { .. } => {
                self.over.cancelled().await;
                match self.pending.ended() {
                    Some(UpstreamError::Ended { how }) => how,
                    Some(_) | None => return UpstreamError::Closed,
                }
            }
            UpstreamError::TimedOut => "its process did not answer in time".to_owned(),
            other => return other,
        };
        UpstreamError::Program { why, stderr: Some(self.printed()) }
    }

    pub(super) fn printed(&self) -> String {
        self.stderr_log.for_operators().unwrap_or_default()
    }

    /// Waits until the process has ended. Returns false if the node ended it.
    pub(super) async fn ended_by_itself(&self) -> bool {
        self.over.cancelled().await;
        matches!(self.pending.ended(), Some(UpstreamError::Ended { how }) if how != EVICTED)
    }
}

/// Never returns.
async fn watch_files(policy: Option<Policy>, outdated: CancellationToken) {
    if let Some(policy) = policy.filter(|_| only1mcp_sandbox::kernel_abi().is_available()) {
        policy.file_replaced().await;
        outdated.cancel();
    }
    std::future::pending().await
}

/// Ends a process whose input is closed. It may end by itself for a moment, then it is killed with all processes that
/// it started, and reaped. Returns `None` if it had to be killed.
async fn end(mut child: Child, exit: Duration) -> Option<ExitStatus> {
    let group = child.id().and_then(|id| rustix::process::Pid::from_raw(i32::try_from(id).ok()?));
    let ended = timeout(exit, child.wait()).await.ok().and_then(Result::ok);
    if let Some(group) = group {
        // The process group remains after its leader's end as long as it has other processes.
        let _ = rustix::process::kill_process_group(group, rustix::process::Signal::KILL);
    }
    if ended.is_none() {
        let _ = child.kill().await;
    }
    ended
}

async fn write(mut stdin: ChildStdin, mut waiting: mpsc::Receiver<json::Line>) {
    while let Some(line) = waiting.recv().await {
        let wrote = async {
            for piece in line.pieces() {
                stdin.write_all(&piece).await?;
            }
            stdin.write_all(b"\n").await?;
            stdin.flush().await
        };
        if wrote.await.is_err() {
            return;
        }
    }
}

/// Reads messages until the stream ends. Some servers print other lines there, which are skipped.
async fn read(stdout: impl AsyncRead + Unpin, pending: &PendingExchanges, options: &StdioOptions) {
    let bytes_max = options.message_bytes_max;
    let mut lines = Lines::new(stdout, bytes_max);
    while let Some(line) = lines.next().await {
        let (answered_id, error) = match line {
            OutputLine::Text(line) if line.trim().is_empty() => continue,
            OutputLine::Text(line) => {
                let line = bytestring::ByteString::from(line);
                match parse_messages(line.clone()) {
                    Ok(messages) => {
                        messages
                            .into_iter()
                            .for_each(|message| route(message, pending, &options.unsolicited));
                        continue;
                    }
                    Err(error) => (IdScanner::scan(&line), error),
                }
            }
            OutputLine::TooLong { answered_id } => (answered_id, UpstreamError::TooLarge { bytes_max }),
        };
        tracing::debug!(%error, "a line on an upstream's standard output is not a message");
        if let Some(id) = answered_id {
            pending.deliver(id, Inbound::Failed(error));
        }
    }
}
