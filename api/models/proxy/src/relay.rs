//! Relays a provider's event stream to the client, and reads its usage.

use std::convert::Infallible;
use std::mem::take;
use std::pin::{Pin, pin};

use axum::body::Body;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use http::HeaderMap;
use http_body_util::BodyExt as _;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::limits::UPSTREAM_MESSAGE_BYTES_MAX;
use only1mcp_model_wire::{
    EventKind, SseEvent, SseFramer, UsageReader, late_error_status, replace_ids_in_event, tag_items_in_event,
};
use only1mcp_pipeline::held::Held;
use only1mcp_pipeline::ports::ReportedUsage;
use only1mcp_pipeline::{Admitted, OpenStream};
use tokio::sync::mpsc;
use tokio::time::{Duration, timeout};

use crate::attempt::{Attempt, Ended, Fallback};
use crate::body::discard;
use crate::content::{EventFormat, SplitSecrets};
use crate::exchange::Pending;
use crate::headers::{self, EVENT_STREAM};
use crate::pace::Pace;
use crate::polling::{ready_after_yield, with_own_waker};
use crate::response_ids::ResponseIds;
use crate::watch::Interruption;

/// The chunks that wait for a slow client. Beyond them the provider is not read.
const QUEUED_CHUNKS_MAX: usize = 4;
/// A batch of this size is sent even if more chunks are ready.
const BATCH_BYTES: usize = 16 << 10;
/// A client that reads nothing for this time counts as gone.
const STALL_TIMEOUT: Duration = Duration::from_secs(120);
/// How long a stream that the gateway ends is still read.
pub(crate) const BACKLOG_TIMEOUT: Duration = Duration::from_millis(250);
/// How long usage may follow an error event.
const AFTER_ERROR: Duration = Duration::from_secs(1);

struct Relay<'a> {
    attempt: &'a Attempt<'a>,
    body: Body,
    framer: SseFramer,
    reader: UsageReader,
    pace: Pace,
    ids: Option<ResponseIds<'a>>,
    split_secrets: SplitSecrets,
    is_over: bool,
}

impl Attempt<'_> {
    fn begin_relay(&self, body: Body, reader: UsageReader) -> Relay<'_> {
        Relay {
            attempt: self,
            body,
            framer: SseFramer::new(UPSTREAM_MESSAGE_BYTES_MAX),
            reader,
            pace: Pace::since(self.started),
            ids: self.exchange.response_ids(self.target),
            split_secrets: SplitSecrets::default(),
            is_over: false,
        }
    }

    /// Meters a stream that no client gets.
    pub(crate) async fn read_backlog(&self, body: Body, reader: UsageReader) -> UsageReader {
        let mut relay = self.begin_relay(body, reader);
        relay.meter_backlog().await;
        relay.reader
    }

    pub(crate) async fn relay(
        &self,
        admitted: Admitted<'_>,
        mut headers: HeaderMap,
        body: Body,
        reader: UsageReader,
        interrupted: BoxFuture<'_, Interruption>,
        pending: &mut Pending,
    ) -> Ended {
        let exchange = self.exchange;
        let mut relay = self.begin_relay(body, reader);
        let if_withheld = Box::pin(async {
            relay.meter_backlog().await;
            relay.used_if_cut()
        });
        let mut stream = match admitted.open_stream(EventFormat::default(), if_withheld).await {
            Ok(stream) => stream,
            Err(refused) => return exchange.refused(Ok(CallOutcome::Withheld), &refused.into()),
        };
        let (client, mut chunks) = mpsc::channel::<Bytes>(QUEUED_CHUNKS_MAX + 1);
        // Reserved, so that the end of the call never waits for its client.
        let last_chunk = client.clone().try_reserve_owned().ok();
        let guard = exchange.client_gone.clone().drop_guard();
        let chunks = futures_util::stream::poll_fn(move |context| {
            let _until_dropped = &guard;
            chunks.poll_recv(context).map(|chunk| chunk.map(Ok::<_, Infallible>))
        });
        headers::set(&mut headers, "content-type", EVENT_STREAM);
        headers::set(&mut headers, "x-accel-buffering", "no");
        pending.respond(self.response(headers, stream.receipt(), Body::from_stream(chunks)));

        let copied = tokio::select! {
            biased;
            why = with_own_waker(interrupted) => Err(why),
            copied = relay.copy(&mut stream, client) => copied,
        };
        let is_cut = copied.as_ref().is_err_and(|why| why.outcome != CallOutcome::UpstreamFailed);
        if is_cut {
            Box::pin(relay.meter_backlog()).await;
        }
        let usage = relay.reader.usage();
        let used = if is_cut { relay.used_if_cut() } else { self.used_if_cut(&relay.reader, 0) };
        self.checkpoints.finish(&used);
        let (mut outcome, mut last, mut refusal) = match copied {
            Err(why) => {
                self.record_interruption(&why);
                (why.outcome, Vec::new(), Some(why.refusal))
            }
            Ok(_) if exchange.client_gone.is_cancelled() => (CallOutcome::Cancelled, Vec::new(), None),
            Ok(last) if relay.reader.failed() => (CallOutcome::UpstreamError, last.into(), None),
            // Some compatible servers end after their usage, without a last event.
            Ok(last) if relay.reader.ended() || !usage.estimated => (CallOutcome::Success, last.into(), None),
            Ok(last) => {
                let why = self.failed("sent a stream that ended early");
                self.record_interruption(&why);
                (why.outcome, last.into(), Some(why.refusal))
            }
        };
        // Closing the connection stops the provider. That of a complete answer is used again.
        let rest = (outcome == CallOutcome::Success).then_some(relay.body);
        match stream.end(outcome, used).await.map_err(Interruption::from) {
            Ok(held_back) => last.extend_from_slice(&held_back),
            Err(why) => (outcome, last, refusal) = (why.outcome, Vec::new(), refusal.or(Some(why.refusal))),
        }
        // The last checks and the settlement can take seconds.
        if !last.is_empty()
            && let Err(why) = self.confirm_access().await
        {
            (last, refusal) = (Vec::new(), Some(why.refusal));
        }
        if let Some(refusal) = refusal {
            last.extend_from_slice(&refusal.event(exchange.endpoint, exchange.is_codex));
        }
        if let Some(permit) = last_chunk {
            permit.send(last.into());
        }
        if let Some(rest) = rest {
            discard(rest).await;
        }
        Ended { outcome: Ok(outcome), usage: Some(usage), response: None, fallback: Fallback::Never }
    }
}

impl Relay<'_> {
    /// Sends all chunks but the last, which it returns: a client that sees the end finds its call settled.
    async fn copy(
        &mut self,
        stream: &mut OpenStream<EventFormat>,
        client: mpsc::Sender<Bytes>,
    ) -> Result<Bytes, Interruption> {
        let mut batch =
            Batch { attempt: self.attempt, client: &client, room: None, bytes: Joined::default() };
        loop {
            let passed = batch.send_unless_ready(pin!(self.next_passed(stream))).await?;
            if self.is_over || passed.is_err() {
                batch.send().await?;
                return passed;
            }
            batch.add(passed?).await?;
        }
    }

    /// Reads and checks a chunk, and returns what may leave.
    async fn next_passed(&mut self, stream: &mut OpenStream<EventFormat>) -> Result<Bytes, Interruption> {
        let events = self.next_events().await?;
        if events.is_empty() || self.attempt.exchange.client_gone.is_cancelled() {
            return Ok(Bytes::new());
        }
        let passed = stream.pass(Held::new(events)).await?;
        if self.is_over {
            self.attempt.pause_while_stale().await?;
        }
        Ok(passed)
    }

    fn used_if_cut(&self) -> ReportedUsage {
        self.attempt.used_if_cut(&self.reader, self.attempt.streamed_output(&self.pace))
    }

    /// Meters and discards what the provider has generated and no client has read. It bills that, and the usage of a
    /// complete answer may be part of it. INVARIANT: P1
    async fn meter_backlog(&mut self) {
        let read = async { while !self.is_over && self.next_events().await.is_ok() {} };
        let _ = timeout(BACKLOG_TIMEOUT, read).await;
        // Stops the provider before the settlement, which can take seconds.
        self.body = Body::empty();
    }

    /// Reads a chunk, and returns the events that it completes.
    async fn next_events(&mut self) -> Result<Bytes, Interruption> {
        let attempt = self.attempt;
        let frame = if self.reader.failed() {
            timeout(AFTER_ERROR, self.body.frame()).await.ok().flatten().filter(Result::is_ok)
        } else {
            let used = || attempt.used_if_cut(&self.reader, attempt.streamed_output(&self.pace));
            attempt.checkpoints.during(attempt.unless_silent(self.body.frame()), &self.reader, used).await?
        };
        let mut events = Joined::default();
        let Some(frame) = frame else {
            self.is_over = true;
            // An unterminated event would corrupt the error that follows it.
            let rest = self.framer.finish().and_then(|event| self.read(event));
            self.pass(rest.filter(|_| self.reader.ended()), &mut events);
            return Ok(events.into_bytes());
        };
        self.framer.push(
            frame
                .map_err(|_| attempt.failed("sent a stream that broke off"))?
                .into_data()
                .unwrap_or_default(),
        );
        while !self.is_over
            && let Some(event) =
                self.framer.next_event().map_err(|_| attempt.failed("sent an event that is too large"))?
        {
            let event = self.read(event);
            self.pass(event, &mut events);
        }
        Ok(events.into_bytes())
    }

    /// Adds to `events` what may leave after `event`.
    fn pass(&mut self, event: Option<SseEvent>, events: &mut Joined) {
        let mut release = |event: SseEvent| events.push(event.into_bytes());
        if let Some(event) = event {
            self.split_secrets.push(self.attempt.secrets(), event, &mut release);
        }
        if self.is_over {
            self.split_secrets.flush(release);
        }
    }

    /// Meters an event, and returns what the client gets of it.
    fn read(&mut self, event: SseEvent) -> Option<SseEvent> {
        let mut event = SseEvent::from_bytes(self.attempt.secrets().bytes(event.into_bytes()));
        let had_output = self.reader.has_output();
        let kind = self.reader.event(&event);
        if kind == EventKind::Error {
            if let Some(status) = late_error_status(&event.data()).and_then(|status| status.try_into().ok()) {
                self.attempt.record_error_status(http::StatusCode::OK, status, &HeaderMap::new(), &[]);
            }
        } else if !had_output && (self.reader.has_output() || kind == EventKind::Last) {
            self.attempt.record_answer();
        }
        self.pace.observe(self.reader.answer_tokens(), self.reader.blocks());
        self.attempt.observer.event(&event, &self.reader);
        self.is_over |= kind == EventKind::Last;
        if let Some(ids) = &self.ids {
            event = replace_ids_in_event(event, &mut |id| ids.replace(id, &self.attempt.conversation, None));
        }
        if let Some(items) = &self.attempt.items {
            event = tag_items_in_event(event, &|origin, id| items.tag(origin, id));
        }
        (kind != EventKind::Withhold).then_some(event)
    }
}

/// Checked chunks that leave in one write. hyper yields each HTTP chunk separately, even if one read brought hundreds.
struct Batch<'a> {
    attempt: &'a Attempt<'a>,
    client: &'a mpsc::Sender<Bytes>,
    /// Reserved with the first chunk, so that a slow client never suspends the check of the next one.
    room: Option<mpsc::Permit<'a, Bytes>>,
    bytes: Joined,
}

impl Batch<'_> {
    async fn add(&mut self, chunk: Bytes) -> Result<(), Interruption> {
        // Otherwise a long run of held-back chunks would delay the batch.
        if chunk.is_empty() {
            return self.send().await;
        }
        if self.room.is_none() {
            let Ok(Ok(room)) = timeout(STALL_TIMEOUT, self.client.reserve()).await else {
                self.attempt.exchange.client_gone.cancel();
                return Ok(());
            };
            self.room = Some(room);
        }
        self.bytes.push(chunk);
        if self.bytes.len() >= BATCH_BYTES { self.send().await } else { Ok(()) }
    }

    /// Returns the output of `next`. If that takes a wait, the batch is sent first.
    async fn send_unless_ready<F: Future>(
        &mut self,
        mut next: Pin<&mut F>,
    ) -> Result<F::Output, Interruption> {
        if self.room.is_some()
            && let Some(output) = ready_after_yield(next.as_mut()).await
        {
            return Ok(output);
        }
        self.send().await?;
        Ok(next.await)
    }

    /// INVARIANT: P4
    async fn send(&mut self) -> Result<(), Interruption> {
        if let Some(room) = self.room.take() {
            self.attempt.pause_while_stale().await?;
            room.send(take(&mut self.bytes).into_bytes());
        }
        Ok(())
    }
}

/// Concatenated pieces. A single piece is not copied.
#[derive(Default)]
struct Joined {
    single: Bytes,
    several: Vec<u8>,
}

impl Joined {
    fn len(&self) -> usize {
        self.single.len() + self.several.len()
    }

    fn push(&mut self, piece: Bytes) {
        if self.len() == 0 {
            self.single = piece;
        } else {
            self.several.extend_from_slice(&take(&mut self.single));
            self.several.extend_from_slice(&piece);
        }
    }

    fn into_bytes(self) -> Bytes {
        if self.several.is_empty() { self.single } else { self.several.into() }
    }
}
