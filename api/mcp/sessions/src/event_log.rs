//! One event stream: its recent events, its unread events, and the position of its reader.
//!
//! A stream has at most one reader. A new reader, after a reconnect, replaces it. Unread events are bounded: beyond the
//! bound the stream is lost and its memory freed.

use std::collections::VecDeque;
use std::sync::Arc;

use only1mcp_mcp_protocol::json::{Line, SendState};
use only1mcp_mcp_runtime::Config;
use only1mcp_pipeline::{Origin, Origins};
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::Notify;
use tokio::time::Instant;

#[derive(Clone, Debug)]
pub struct Event {
    /// Sequence number within the stream, starting at 1.
    pub seq: u64,
    pub message: Line,
    pub last: bool,
    pub origins: Origins,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Overflow {
    /// The stream is lost, because its reader is too slow or disconnected.
    Lose,
    /// The oldest unread event is dropped, because the stream may never be read.
    DropOldest,
}

#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    unread_events_max: usize,
    unread_bytes_max: usize,
    kept_events_max: usize,
    kept_bytes_max: usize,
    overflow: Overflow,
}

impl Bounds {
    /// The bounds of a stream that answers one request.
    pub fn of_request(config: &Config) -> Self {
        Self {
            unread_events_max: config.stream_unread_events_max,
            unread_bytes_max: config.stream_unread_bytes_max,
            kept_events_max: config.stream_kept_events_max,
            kept_bytes_max: config.stream_kept_bytes_max,
            overflow: Overflow::Lose,
        }
    }

    /// The bounds of a session's own stream, which its client may never open.
    pub fn of_session(config: &Config) -> Self {
        Self {
            unread_events_max: config.stream_kept_events_max,
            unread_bytes_max: config.stream_kept_bytes_max,
            overflow: Overflow::DropOldest,
            ..Self::of_request(config)
        }
    }
}

#[derive(Default)]
struct LogState {
    events: VecDeque<Event>,
    bytes: usize,
    unread_bytes: usize,
    /// Sequence number of the newest event.
    newest: u64,
    /// Sequence number up to which events were read.
    read: u64,
    /// The number of the latest reader.
    reader: u64,
    /// How many readers are not dropped yet, including those that were replaced.
    readers: usize,
    /// When a reader was last dropped.
    left_at: Option<Instant>,
    finished: bool,
    /// The client has canceled the request, which therefore has no answer.
    is_canceled: bool,
    /// How far the request has come at its upstream.
    sent: SendState,
    /// The client has received an event id from which it can resume the stream.
    resumable: bool,
    /// Those of all further events.
    origins: Origins,
}

pub struct EventLog {
    /// Number within the session, and the first half of an event id. 0 is the session's own stream.
    pub stream: u64,
    bounds: Bounds,
    state: Mutex<LogState>,
    changed: Notify,
    reader_dropped: Notify,
}

impl EventLog {
    pub fn new(stream: u64, bounds: Bounds) -> Arc<Self> {
        Arc::new(Self {
            stream,
            bounds,
            state: Mutex::default(),
            changed: Notify::new(),
            reader_dropped: Notify::new(),
        })
    }

    /// Appends a message. Returns false if the stream has ended or is lost.
    pub fn push(&self, message: impl Into<Line>) -> bool {
        self.push_from(message, &Origins::default())
    }

    /// Appends a message that has further origins than the stream's.
    pub fn push_from(&self, message: impl Into<Line>, origins: &Origins) -> bool {
        // A piece would keep all of its buffer alive, which the bounds do not count.
        self.append(message.into().into_bytes().into(), origins, false)
    }

    /// Appends the last message and ends the stream.
    pub(crate) fn push_last(&self, message: impl Into<Line>) -> bool {
        self.append(message.into(), &Origins::default(), true)
    }

    /// Records that further events may have content of this origin.
    pub fn add_origin(&self, origin: Origin) {
        self.lock().origins.add(origin);
    }

    pub fn origins(&self) -> Origins {
        self.lock().origins.clone()
    }

    fn append(&self, message: Line, origins: &Origins, last: bool) -> bool {
        let taken = self.lock().append(message, origins, last, self.bounds);
        self.changed.notify_waiters();
        taken
    }

    /// Ends the stream. Its events can still be read.
    pub fn finish(&self) {
        self.lock().finished = true;
        self.changed.notify_waiters();
    }

    /// Ends the stream without an answer.
    pub fn cancel(&self) {
        self.lock().is_canceled = true;
        self.finish();
    }

    pub fn is_canceled(&self) -> bool {
        self.lock().is_canceled
    }

    /// Names the request to an upstream that this stream answers.
    pub fn track(&self, sent: &SendState) {
        self.lock().sent = sent.clone();
    }

    pub fn is_streamed_by_upstream(&self) -> bool {
        self.lock().sent.is_streamed()
    }

    pub fn is_finished(&self) -> bool {
        self.lock().finished
    }

    /// Marks the stream as one that the client can resume.
    pub fn make_resumable(&self) {
        self.lock().resumable = true;
    }

    /// Resolves when the stream's reader is dropped and no other can follow. The reader must exist before this is
    /// called. Never resolves for a resumable stream, because a disconnect is no cancellation.
    pub async fn abandoned(&self) {
        loop {
            // Created first, so that it sees any change after the check.
            let dropped = self.reader_dropped.notified();
            if self.is_abandoned() {
                return;
            }
            dropped.await;
        }
    }

    fn is_abandoned(&self) -> bool {
        let state = self.lock();
        state.readers == 0 && !state.resumable
    }

    pub fn has_reader(&self) -> bool {
        self.lock().readers > 0
    }

    pub(crate) fn left_at(&self) -> Option<Instant> {
        self.lock().left_at
    }

    /// Creates a reader that continues after event `seen`, or else where the last reader stopped. The previous reader
    /// ends.
    pub fn reader(self: &Arc<Self>, seen: Option<u64>) -> EventReader {
        let mut state = self.lock();
        state.reader += 1;
        state.readers += 1;
        let (seen, number) = (seen.unwrap_or(state.read).min(state.newest), state.reader);
        drop(state);
        self.changed.notify_waiters();
        EventReader { log: self.clone(), seen, number }
    }

    fn lock(&self) -> MutexGuard<'_, LogState> {
        self.state.lock()
    }
}

impl LogState {
    fn append(&mut self, message: Line, more: &Origins, last: bool, bounds: Bounds) -> bool {
        if self.finished {
            return false;
        }
        self.newest += 1;
        self.bytes += message.len();
        self.unread_bytes += message.len();
        self.finished = last;
        let mut origins = self.origins.clone();
        more.iter().for_each(|origin| origins.add(origin.clone()));
        self.events.push_back(Event { seq: self.newest, message, last, origins });
        let unread = |state: &Self| usize::try_from(state.newest - state.read).unwrap_or(usize::MAX);
        // The newest event is always kept, whatever its size. Messages have a bound of their own.
        while unread(self) > 1
            && (unread(self) > bounds.unread_events_max || self.unread_bytes > bounds.unread_bytes_max)
        {
            if bounds.overflow == Overflow::Lose {
                self.events.clear();
                (self.bytes, self.unread_bytes, self.finished) = (0, 0, true);
                return false;
            }
            self.read += 1;
            let skipped = self.events.iter().find(|e| e.seq == self.read).map_or(0, |e| e.message.len());
            self.unread_bytes = self.unread_bytes.saturating_sub(skipped);
        }
        self.trim(bounds);
        true
    }

    /// Removes the oldest events that were read.
    fn trim(&mut self, bounds: Bounds) {
        let mut kept = self.events.iter().filter(|event| event.seq <= self.read).count();
        while kept > 0
            && (kept > bounds.kept_events_max || self.bytes - self.unread_bytes > bounds.kept_bytes_max)
        {
            if let Some(gone) = self.events.pop_front() {
                self.bytes -= gone.message.len();
            }
            kept -= 1;
        }
    }
}

pub struct EventReader {
    log: Arc<EventLog>,
    seen: u64,
    number: u64,
}

impl Drop for EventReader {
    fn drop(&mut self) {
        let mut state = self.log.lock();
        (state.readers, state.left_at) = (state.readers - 1, Some(Instant::now()));
        drop(state);
        self.log.reader_dropped.notify_waiters();
    }
}

impl EventReader {
    pub fn stream(&self) -> u64 {
        self.log.stream
    }

    pub fn origins(&self) -> Origins {
        self.log.origins()
    }

    pub fn make_resumable(&self) {
        self.log.make_resumable();
    }

    pub fn log(&self) -> Arc<EventLog> {
        self.log.clone()
    }

    /// Whether this is a request's stream that has nothing more to read.
    pub fn is_exhausted(&self) -> bool {
        let state = self.log.lock();
        self.log.bounds.overflow == Overflow::Lose
            && state.finished
            && state.events.iter().all(|event| event.seq <= self.seen)
    }

    /// Returns the sequence number up to which events were written. `ready` was read but not written yet.
    pub fn seen_before(&self, ready: &Option<Event>) -> u64 {
        ready.as_ref().map_or(self.seen, |event| event.seq.saturating_sub(1))
    }

    /// Returns the next event. `None` if the stream has ended, is lost, has another reader, or no longer holds the next
    /// event.
    pub async fn next(&mut self) -> Option<Event> {
        loop {
            let changed = self.log.changed.notified();
            if let Some(ready) = self.take() {
                return ready.inspect(|event| self.seen = event.seq);
            }
            changed.await;
        }
    }

    /// Returns `None` if the reader must wait, `Some(None)` if the stream has ended.
    fn take(&self) -> Option<Option<Event>> {
        let mut state = self.log.lock();
        if state.reader != self.number {
            return Some(None);
        }
        let next = state.events.iter().find(|event| event.seq > self.seen).cloned();
        let Some(event) = next else { return state.finished.then_some(None) };
        // An answer with a gap is useless. A session's own stream may have dropped unread events.
        if event.seq > self.seen + 1 && self.log.bounds.overflow == Overflow::Lose {
            return Some(None);
        }
        if event.seq > state.read {
            state.read = event.seq;
            state.unread_bytes =
                state.events.iter().filter(|e| e.seq > event.seq).map(|e| e.message.len()).sum();
            state.trim(self.log.bounds);
        }
        Some(Some(event))
    }
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use std::time::Duration;

    use super::*;

    fn bounds(unread: usize, kept: usize, overflow: Overflow) -> Bounds {
        Bounds {
            unread_events_max: unread,
            unread_bytes_max: 1 << 20,
            kept_events_max: kept,
            kept_bytes_max: 1 << 20,
            overflow,
        }
    }

    fn message(n: u64) -> Bytes {
        Bytes::from(n.to_string())
    }

    #[tokio::test]
    async fn reader_gets_all_events_in_order() {
        let log = EventLog::new(1, bounds(8, 8, Overflow::Lose));
        let mut reader = log.reader(None);
        log.push(message(1));
        log.push_last(message(2));
        assert!(!log.push(message(3)));
        let first = reader.next().await.unwrap();
        assert_eq!((first.seq, first.last), (1, false));
        assert!(reader.next().await.unwrap().last);
        assert!(reader.next().await.is_none());
    }

    #[tokio::test]
    async fn new_reader_replaces_the_old_and_resumes() {
        let log = EventLog::new(1, bounds(8, 8, Overflow::Lose));
        let mut first = log.reader(None);
        for n in 1..=3 {
            log.push(message(n));
        }
        first.next().await.unwrap();
        first.next().await.unwrap();
        let mut second = log.reader(Some(1));
        assert!(first.next().await.is_none());
        assert_eq!(second.next().await.unwrap().seq, 2);
        assert_eq!(second.next().await.unwrap().seq, 3);
    }

    #[tokio::test]
    async fn too_many_unread_events_lose_a_request_stream() {
        let log = EventLog::new(1, bounds(2, 2, Overflow::Lose));
        assert!(log.push(message(1)) && log.push(message(2)));
        assert!(!log.push(message(3)));
        assert!(log.reader(None).next().await.is_none());
        assert_eq!(log.lock().bytes, 0);
    }

    #[tokio::test]
    async fn session_stream_drops_its_oldest_unread_events() {
        let log = EventLog::new(0, bounds(2, 2, Overflow::DropOldest));
        for n in 1..=100 {
            assert!(log.push(message(n)));
        }
        assert!(log.lock().events.len() <= 4);
        let mut reader = log.reader(None);
        assert_eq!(reader.next().await.unwrap().seq, 99);
    }

    #[tokio::test]
    async fn kept_events_are_bounded() {
        let log = EventLog::new(1, bounds(8, 2, Overflow::Lose));
        let mut reader = log.reader(None);
        for n in 1..=50 {
            log.push(message(n));
            reader.next().await.unwrap();
        }
        assert_eq!(log.lock().events.len(), 2);
    }

    #[tokio::test]
    async fn unread_stream_is_abandoned_unless_resumable() {
        let log = EventLog::new(1, bounds(8, 8, Overflow::Lose));
        let reader = log.reader(None);
        assert!(tokio::time::timeout(Duration::ZERO, log.abandoned()).await.is_err(), "it has a reader");
        drop(reader);
        log.abandoned().await;
        let reader = log.reader(None);
        reader.make_resumable();
        drop(reader);
        assert!(tokio::time::timeout(Duration::ZERO, log.abandoned()).await.is_err(), "it may be resumed");
    }
}
