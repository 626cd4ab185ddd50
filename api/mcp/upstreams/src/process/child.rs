//! Runs the process of a stdio upstream on this node, and ends and reaps it.

use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::model::Upstream;
use only1mcp_inspection::Redactor;
use only1mcp_mcp_protocol::json;
use only1mcp_mcp_runtime::ms;
use only1mcp_sandbox::Policy;
use tokio::io::{AsyncRead, AsyncWriteExt as _};
use tokio::process::ChildStdin;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use crate::connector::Connector;
use crate::error::UpstreamError;
use crate::process::home_guard::HomeGuard;
use crate::process::lines::{Lines, OutputLine};
use crate::process::stderr::StderrLog;
use crate::process::{command, group};
use crate::running::Running;

/// The most messages that wait for the process to read them.
pub(crate) const INPUT_MAX: usize = 64;
pub(super) const EVICTED: &str =
    "NODE_MEMORY_LOW: the node ran low on memory and ended its process, which used the most";
/// How long the report of a failure waits for the exit status, and for the last output.
const REPORT_DELAY: Duration = Duration::from_millis(500);
/// The time for each step in ending a displaced spare, which has nothing to save and holds up another process.
const SPARE_GRACE: Duration = Duration::from_millis(500);
/// After that, the node claims the directory later, if necessary after its restart.
const CLAIM_TIMEOUT: Duration = Duration::from_secs(3);

/// A running process, on this node or on another.
pub(crate) struct Process {
    pub(crate) input: mpsc::Sender<json::Line>,
    /// Closes once the process has ended.
    pub(crate) output: mpsc::Receiver<Output>,
    /// `None` on another node.
    pub(crate) stderr_log: Option<Arc<StderrLog>>,
    /// Ends the process.
    pub(crate) stop: CancellationToken,
    pub(crate) running: Arc<Running>,
}

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Output {
    Line(OutputLine),
    /// From now on, its output may depend on what its user has stored.
    HasData,
    /// New requests need a new process: it can no longer open a file that its sandbox allows, its node drains, or it is
    /// a spare that has been displaced.
    Outdated,
    /// It takes no further requests. `Ended` follows.
    Closing,
    /// It has ended, although nobody stopped it.
    Ended {
        how: String,
    },
}

impl Process {
    /// Starts the process and the one task that owns it. Without `home`, it runs in the upstream's own directory.
    /// Cancelling `closed` ends it.
    pub(crate) fn start(
        upstream: &Arc<Upstream>,
        connector: &Connector,
        home: Option<HomeGuard>,
        closed: &CancellationToken,
    ) -> Result<Self, UpstreamError> {
        if closed.is_cancelled() {
            return Err(UpstreamError::Closed);
        }
        let confined = connector.access.confinement(upstream, home.as_ref().map(HomeGuard::home));
        let confined = confined.map_err(|why| UpstreamError::Program { why, stderr: None })?;
        let (mut child, watched) = command::start(upstream, confined.as_ref())?;
        let (Some(mut stdin), Some(stdout), Some(mut stderr)) =
            (child.stdin.take(), child.stdout.take(), child.stderr.take())
        else {
            return Err(UpstreamError::Connect { why: "its process has no standard streams" });
        };
        let ((input, waiting), (sender, output)) = (mpsc::channel(INPUT_MAX), mpsc::channel(1));
        let stderr_log = Arc::new(StderrLog::new(&command::with_node_secrets(upstream, confined.as_ref())));
        let (stop, processes) = (closed.child_token(), connector.processes.clone());
        let (running, ended) =
            processes.add(upstream, home.as_ref().map(|guard| &guard.home().claim.home), &stop);
        let started = Self {
            input,
            output,
            stderr_log: Some(stderr_log.clone()),
            stop: stop.clone(),
            running: running.clone(),
        };
        let (name, exit) = (upstream.id.to_string(), ms(connector.config.child_exit_ms));
        let mut redactor = Redactor::of_upstream(upstream);
        for secret in confined.iter().flat_map(|confined| &confined.secrets) {
            redactor.extend(&Redactor::of_token(secret));
        }
        let mut lines = Lines::new(stdout, connector.config.upstream_message_bytes_max).redacted_by(redactor);
        // A new process would cost a stateful session its state.
        let policy = confined.and_then(|confined| confined.policy).filter(|_| !upstream.handling.stateful);
        connector.tasks.spawn(async move {
            let cause = tokio::select! {
                cause = read(&mut lines, &sender, home.as_ref()) => cause,
                // Output that it wrote before it closed its input is still read.
                () = async { write(&mut stdin, waiting, &running).await; sleep(REPORT_DELAY).await } => None,
                // A child may close its standard error and continue.
                () = async { stderr_log.collect(&mut stderr, &name).await; std::future::pending().await } => None,
                () = watch_files(policy, &sender) => None,
                () = sender.closed() => None,
                () = running.ending.cancelled() => None,
            };
            let is_wanted = !running.ending.is_cancelled();
            running.ending.cancel();
            if running.displaced.is_cancelled() {
                let _ = sender.try_send(Output::Outdated);
            }
            let (exited, status) = oneshot::channel();
            let (stdout_closed, stderr_closed) = (CancellationToken::new(), CancellationToken::new());
            let end = async {
                processes.displace_spares(&running).await;
                drop(stdin);
                group::end(child, exited, stdout_closed.cancelled(), || grace(exit, &running)).await;
                // Some servers write their data only when they exit.
                if let Some(home) = &home {
                    let _ = timeout(CLAIM_TIMEOUT, home.claim_data()).await;
                }
                drop(ended);
            };
            let report = async {
                if !is_wanted || stop.run_until_cancelled(sender.send(Output::Closing)).await.is_none() {
                    return;
                }
                let (status, _) =
                    tokio::join!(timeout(REPORT_DELAY, status), timeout(REPORT_DELAY, stderr_closed.cancelled()));
                let how = match (cause, status) {
                    (Some(cause), _) => cause.to_owned(),
                    _ if watched.as_ref().is_some_and(|watched| watched.is_evicted()) => EVICTED.to_owned(),
                    (None, Ok(Ok(status))) => format!("its process ended with {status}"),
                    (None, _) => "its process closed its standard streams".to_owned(),
                };
                tracing::warn!(upstream = name, how, "an upstream's process ended");
                // It can quote the arguments of calls, which nothing could erase from a log.
                tracing::debug!(upstream = name, said = stderr_log.for_log(), "its last output");
                let _ = sender.send(Output::Ended { how }).await;
            };
            // A full or closed pipe would block or kill a server that logs while it saves.
            let drain = async {
                tokio::join!(
                    async { while lines.next().await.is_some() {} stdout_closed.cancel() },
                    async { stderr_log.collect(&mut stderr, &name).await; stderr_closed.cancel() },
                );
                std::future::pending().await
            };
            tokio::select! {
                _ = async { tokio::join!(end, report) } => {}
                () = drain => {}
            }
        });
        Ok(started)
    }
}

/// Passes lines on until the stream ends. Returns a cause if the process must not continue.
async fn read(
    lines: &mut Lines<impl AsyncRead + Unpin>,
    output: &mpsc::Sender<Output>,
    home: Option<&HomeGuard>,
) -> Option<&'static str> {
    let Some(home) = home else {
        while let Some(line) = lines.next().await {
            output.send(Output::Line(line)).await.ok()?;
        }
        return None;
    };
    let mut has_data = false;
    loop {
        let line = tokio::select! {
            line = lines.next() => line?,
            cause = home.ended() => return Some(cause),
        };
        match home.check_before(&line).await {
            Ok(true) if !std::mem::replace(&mut has_data, true) => output.send(Output::HasData).await.ok()?,
            Ok(_) => {}
            Err(cause) => return Some(cause),
        }
        output.send(Output::Line(line)).await.ok()?;
    }
}

/// Never returns.
async fn watch_files(policy: Option<Policy>, output: &mpsc::Sender<Output>) {
    if let Some(policy) = policy.filter(|_| only1mcp_sandbox::kernel_abi().is_available()) {
        policy.file_replaced().await;
        let _ = output.send(Output::Outdated).await;
    }
    std::future::pending().await
}

async fn grace(exit: Duration, running: &Running) {
    let _ = timeout(exit, async { tokio::join!(running.displaced.cancelled(), sleep(SPARE_GRACE)) }).await;
}

async fn write(stdin: &mut ChildStdin, mut waiting: mpsc::Receiver<json::Line>, running: &Running) {
    let mut has_served = false;
    while let Some(line) = waiting.recv().await {
        has_served = has_served || running.record_input(&line);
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
