//! An upstream that is a process and exchanges one JSON message per line. The process ends with its connection.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use only1mcp_mcp_protocol::json;
use only1mcp_mcp_protocol::json::{Message, RawObject};
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::error::UpstreamError;
use crate::exchange::{Exchange, Inbound, LinkContext, PendingExchanges, parse_messages, route};
use crate::process::child::{EVICTED, Output, Process};
use crate::process::id_scanner::IdScanner;
use crate::process::lines::OutputLine;
use crate::process::stderr::StderrLog;
use crate::running::Running;

#[derive(Clone)]
pub(crate) struct StdioLink {
    outbound: mpsc::Sender<json::Line>,
    pending: PendingExchanges,
    stderr_log: Option<Arc<StderrLog>>,
    /// Cancelled once the process has ended and its standard error was read to the end.
    over: CancellationToken,
    /// Cancelled on [`Output::Outdated`].
    outdated: CancellationToken,
    has_data: Arc<AtomicBool>,
    pub(crate) running: Arc<Running>,
}

impl StdioLink {
    pub(crate) fn new(process: Process, context: &LinkContext, message_bytes_max: usize) -> Self {
        let Process { input, output, stderr_log, stop, running } = process;
        let link = Self {
            outbound: input,
            pending: PendingExchanges::default(),
            stderr_log,
            over: CancellationToken::new(),
            outdated: CancellationToken::new(),
            has_data: Arc::default(),
            running,
        };
        context.tasks.spawn(link.clone().follow(output, stop, context.clone(), message_bytes_max));
        link
    }

    pub(crate) fn is_outdated(&self) -> bool {
        self.outdated.is_cancelled()
    }

    /// Whether its output may depend on what one user has stored.
    pub(crate) fn has_data(&self) -> bool {
        self.has_data.load(Ordering::SeqCst)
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
        UpstreamError::Program { why, stderr: self.printed() }
    }

    /// Returns `None` for a process on another node.
    pub(crate) fn printed(&self) -> Option<String> {
        Some(self.stderr_log.as_ref()?.for_operators().unwrap_or_default())
    }

    /// Waits until the process has ended. Returns false if the node ended it.
    pub(crate) async fn ended_by_itself(&self) -> bool {
        self.over.cancelled().await;
        matches!(self.pending.ended(), Some(UpstreamError::Ended { how }) if how != EVICTED)
    }

    async fn follow(
        self,
        mut output: mpsc::Receiver<Output>,
        stop: CancellationToken,
        context: LinkContext,
        bytes_max: usize,
    ) {
        let _over = self.over.clone().drop_guard();
        while let Some(Some(next)) = context.closed.run_until_cancelled(output.recv()).await {
            match next {
                Output::Line(line) => self.deliver(line, &context.unsolicited, bytes_max),
                Output::HasData => self.has_data.store(true, Ordering::SeqCst),
                Output::Outdated => self.outdated.cancel(),
                Output::Closing | Output::Ended { .. } => {
                    // The connection is not used for new requests any more.
                    context.closed.cancel();
                    let last = if next == Output::Closing { output.recv().await } else { Some(next) };
                    if let Some(Output::Ended { how }) = last {
                        self.pending.end(&UpstreamError::Ended { how });
                    }
                }
            }
        }
        context.closed.cancel();
        stop.cancel();
        self.pending.end(&UpstreamError::Closed);
        while output.recv().await.is_some() {}
    }

    /// Some servers print lines that are no messages, which are skipped.
    fn deliver(&self, line: OutputLine, unsolicited: &mpsc::Sender<Message>, bytes_max: usize) {
        let (answered_id, error) = match line {
            OutputLine::Text(line) if line.trim().is_empty() => return,
            OutputLine::Text(line) => {
                let line = bytestring::ByteString::from(line);
                match parse_messages(line.clone()) {
                    Ok(messages) => {
                        return messages
                            .into_iter()
                            .for_each(|message| route(message, &self.pending, unsolicited));
                    }
                    Err(error) => (IdScanner::scan(&line), error),
                }
            }
            OutputLine::TooLong { answered_id } => (answered_id, UpstreamError::TooLarge { bytes_max }),
        };
        tracing::debug!(%error, "a line on an upstream's standard output is not a message");
        if let Some(id) = answered_id {
            self.pending.deliver(id, Inbound::Failed(error));
        }
    }
}
