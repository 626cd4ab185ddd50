//! Releases an answer that arrives in chunks: the seal first, then each chunk, and the completion before the last bytes.

use std::sync::Arc;

use bytes::Bytes;
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::{Digest, TenantId};
use only1mcp_domain::model::{CallPart, REST_OF_STREAM, SealMode};
use tokio::time::{Duration, Instant, timeout};

use crate::conclude::{LONG_CALL, without_result};
use crate::held::{Chunk, Held};
use crate::ports::{CallCompletion, CallPolicy, CallerInfo, Receipt, Refused, ReportedUsage};
use crate::{Admitted, CallHandle, Failure, Pipeline, Withheld};

/// An answer that consists of generated texts.
pub trait Generated {
    /// Returns the texts before masking. Pointers to data subjects start at the top of each.
    fn texts(&self) -> Vec<String>;
}

/// Checks the chunks of a streamed answer. It gets none if the call has nothing to check.
pub trait StreamFormat: Generated + Send + Sync {
    /// What the client gets instead of the rest.
    type Error: From<Withheld> + Send;

    /// Applies the call's masks and inspection rules, and returns what may leave now.
    /// `holds_end`: the message that ends the answer must be kept for [`Self::finish`].
    fn pass(
        &mut self,
        call: &CallHandle,
        chunk: Bytes,
        holds_end: bool,
    ) -> impl Future<Output = Result<Bytes, Self::Error>> + Send;

    /// Checks and returns what it has kept. Unless `is_complete`, unfinished texts are dropped, since they can end with
    /// half of a secret.
    fn finish(
        &mut self,
        call: &CallHandle,
        is_complete: bool,
    ) -> impl Future<Output = Result<Bytes, Self::Error>> + Send;
}

/// A sealed call whose answer is leaving. If it is dropped before [`Self::end`], it is cancelled and charged its hold.
#[must_use]
pub struct OpenStream<F> {
    policy: Arc<dyn CallPolicy>,
    seal_timeout: Duration,
    caller: CallerInfo,
    kind: ItemKind,
    item: String,
    handle: CallHandle,
    receipt: Receipt,
    /// `None` if there is nothing to check.
    format: Option<Box<F>>,
    holds_end: bool,
    state: State,
    exposed_at: Option<Instant>,
    digest: Sha3,
    received_bytes: u64,
    has_released: bool,
    recording: Option<Box<Recording>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum State {
    Open,
    /// A chunk is being checked, or was lost because that future was dropped.
    Passing,
    Withheld,
}

/// The start of what the client receives, and the size and digest of all of it.
#[derive(Default)]
struct Recording {
    start: Vec<u8>,
    bytes_max: usize,
    bytes: u64,
    digest: Sha3,
}

impl Admitted<'_> {
    /// Waits for the seal, and frees the masked arguments.
    /// Errors: nothing may leave, and the call is settled with `used_if_withheld`. INVARIANT: P2
    pub async fn open_stream<F: StreamFormat>(
        self,
        format: F,
        used_if_withheld: impl Future<Output = ReportedUsage>,
    ) -> Result<OpenStream<F>, Refused> {
        if let Some(inspection) = self.handle.inspection() {
            inspection.free_arguments();
        }
        let sealed = self.wait_until_sealed().await;
        let receipt = match sealed {
            Ok(receipt) => receipt,
            Err(refused) => {
                self.stop_metered(CallOutcome::Withheld, used_if_withheld.await).await;
                return Err(refused);
            }
        };
        let handle = self.handle;
        let holds_end = receipt.mode == SealMode::Completion || handle.records_subjects();
        let is_checked = holds_end || handle.inspects_answers() || !handle.masks().is_empty();
        let recording = |bytes_max| Box::new(Recording { bytes_max, ..Recording::default() });
        Ok(OpenStream {
            policy: self.pipeline.policy.clone(),
            seal_timeout: self.pipeline.seal_timeout,
            caller: self.caller.clone(),
            kind: self.kind,
            item: self.item.to_owned(),
            recording: handle.port.recorded_bytes_max(CallPart::Result).map(recording),
            handle,
            receipt,
            format: is_checked.then(|| Box::new(format)),
            holds_end,
            state: State::Open,
            exposed_at: None,
            digest: Sha3::default(),
            received_bytes: 0,
            has_released: false,
        })
    }
}

impl<F: StreamFormat> OpenStream<F> {
    pub fn receipt(&self) -> &Receipt {
        &self.receipt
    }

    pub fn handle(&self) -> &CallHandle {
        &self.handle
    }

    /// Returns the bytes for the client, which may be none. After an error, or a dropped future, there are no more.
    pub async fn pass(&mut self, chunk: Held<Bytes, Chunk>) -> Result<Bytes, Failure<F::Error>> {
        self.digest.update(&chunk.message);
        self.received_bytes += chunk.message.len() as u64;
        if self.state != State::Open {
            return Ok(Bytes::new());
        }
        self.state = State::Passing;
        let passed = self.check(chunk.message).await;
        self.state = if passed.is_ok() { State::Open } else { State::Withheld };
        passed
    }

    /// Settles and records the call, as withheld if a check stopped it. Returns the last bytes for the client.
    pub async fn end(
        mut self,
        outcome: CallOutcome,
        used: ReportedUsage,
    ) -> Result<Bytes, Failure<F::Error>> {
        let last = Box::pin(self.finish(outcome)).await;
        let outcome =
            if last.is_err() || self.state == State::Withheld { CallOutcome::Withheld } else { outcome };
        let result_bytes = self.received_bytes;
        let result_digest = if result_bytes == 0 { Digest::default() } else { self.digest.finish() };
        if let Some(recording) = self.recording.filter(|recording| recording.bytes > 0) {
            let Recording { start, bytes, digest, .. } = *recording;
            let text = start.utf8_chunks().next().map_or("", |chunk| chunk.valid());
            self.handle.port.record_excerpt(CallPart::Result, text, bytes, digest.finish() != result_digest);
        }
        let mut ending = CallCompletion { result_digest, result_bytes, ..without_result(outcome, used) };
        if outcome == CallOutcome::Withheld && self.has_released {
            ending.masked.push((REST_OF_STREAM.to_owned(), 1));
        }
        let recorded = match timeout(self.seal_timeout, self.handle.port.complete(ending)).await {
            Ok(recorded) => recorded,
            Err(_) => {
                Err(self.policy.refuse(&self.caller, self.kind, &self.item, Reason::AuditUnavailable).await)
            }
        };
        recorded.map_err(Failure::Refused).and(last)
    }

    async fn check(&mut self, mut chunk: Bytes) -> Result<Bytes, Failure<F::Error>> {
        if let Some(format) = &mut self.format {
            chunk = Box::pin(format.pass(&self.handle, chunk, self.holds_end)).await.map_err(withheld)?;
        }
        self.release(chunk).await
    }

    async fn finish(&mut self, outcome: CallOutcome) -> Result<Bytes, Failure<F::Error>> {
        let Some(format) = &mut self.format else { return Ok(Bytes::new()) };
        let last = match self.state {
            State::Open => format.finish(&self.handle, outcome == CallOutcome::Success).await,
            State::Passing | State::Withheld => Ok(Bytes::new()),
        };
        // Parts have left already, so their subjects count however the call ends.
        let subjects = self.handle.record_generated_subjects(|| format.texts(), false).await;
        subjects.map_err(|why| withheld(F::Error::from(why)))?;
        if !matches!(outcome, CallOutcome::Success | CallOutcome::UpstreamError) {
            return Ok(Bytes::new());
        }
        let last = last.map_err(withheld)?;
        self.release(last).await
    }

    async fn release(&mut self, bytes: Bytes) -> Result<Bytes, Failure<F::Error>> {
        if bytes.is_empty() {
            return Ok(bytes);
        }
        self.policy.pace(&self.caller.tenant, bytes.len() as u64).await;
        // INVARIANT: P9
        if self.handle.port.exposes() && self.exposed_at.is_none_or(|at| at.elapsed() >= LONG_CALL) {
            self.policy.expose(&self.caller, self.kind, &self.item).await.map_err(Failure::Refused)?;
            self.exposed_at = Some(Instant::now());
        }
        self.has_released = true;
        if let Some(recording) = &mut self.recording {
            let free = recording.bytes_max - recording.start.len();
            recording.start.extend_from_slice(bytes.get(..free).unwrap_or(&bytes));
            recording.bytes += bytes.len() as u64;
            recording.digest.update(&bytes);
        }
        Ok(bytes)
    }
}

impl Pipeline {
    /// Waits until the tenant's bandwidth allows a whole answer of `bytes`. A stream does this itself.
    pub async fn pace(&self, tenant: &TenantId, bytes: u64) {
        self.policy.pace(tenant, bytes).await;
    }
}

fn withheld<E>(error: E) -> Failure<E> {
    Failure::Error(error, CallOutcome::Withheld)
}
