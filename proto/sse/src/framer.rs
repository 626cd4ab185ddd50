//! Splits a stream into events, with a bound on the size of each.

use bytes::Bytes;
use memchr::memchr2;

use crate::SseEvent;

/// From this length on, the rest of an event is collected in pieces. A growing buffer would copy it again and again.
const LONG_EVENT_BYTES: usize = 4 << 10;
/// More pieces are joined early. Each may keep a larger read buffer alive.
const PIECES_MAX: usize = 256;

/// An event exceeds the framer's limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("an event of the stream is too large")]
pub struct EventTooLarge;

/// Finds the ends of events. It reads each byte once, and copies only events that span chunks.
pub struct SseFramer {
    event_bytes_max: usize,
    partial: Partial,
    unread: Bytes,
    line_has_text: bool,
    /// The last chunk ended in CR, so a leading LF belongs to the same line break.
    after_cr: bool,
    /// The current event is too large.
    is_skipping: bool,
}

impl SseFramer {
    pub fn new(event_bytes_max: usize) -> Self {
        Self {
            event_bytes_max,
            partial: Partial::default(),
            unread: Bytes::new(),
            line_has_text: false,
            after_cr: false,
            is_skipping: false,
        }
    }

    /// Adds received bytes. Call [`Self::next_event`] until it returns `None` afterwards.
    pub fn push(&mut self, chunk: Bytes) {
        self.unread = if self.unread.is_empty() { chunk } else { [&*self.unread, &*chunk].concat().into() };
    }

    /// Returns the next complete event. Comments and pings are events too.
    /// Errors: the event is too large. It is skipped, and the events after it can be read.
    pub fn next_event(&mut self) -> Result<Option<SseEvent>, EventTooLarge> {
        while !self.unread.is_empty() {
            let end = self.find_end();
            let piece = self.unread.split_to(end.unwrap_or(self.unread.len()));
            if self.is_skipping {
                self.is_skipping = end.is_none();
            } else if self.partial.bytes + piece.len() > self.event_bytes_max {
                (self.partial, self.is_skipping) = (Partial::default(), end.is_none());
                return Err(EventTooLarge);
            } else if end.is_some() {
                return Ok(Some(self.partial.end_with(piece)));
            } else {
                self.partial.push(piece);
            }
        }
        // Releases the connection's buffer.
        self.unread = Bytes::new();
        Ok(None)
    }

    /// Returns what remains of a stream that ended without a blank line.
    pub fn finish(&mut self) -> Option<SseEvent> {
        (self.buffered_bytes() > 0).then(|| self.partial.end_with(std::mem::take(&mut self.unread)))
    }

    pub fn buffered_bytes(&self) -> usize {
        self.partial.bytes + self.unread.len()
    }

    fn find_end(&mut self) -> Option<usize> {
        let mut at = usize::from(std::mem::take(&mut self.after_cr) && self.unread.starts_with(b"\n"));
        loop {
            let rest = self.unread.get(at..)?;
            let Some(length) = memchr2(b'\n', b'\r', rest) else {
                self.line_has_text |= !rest.is_empty();
                return None;
            };
            let ending = rest.get(length..)?;
            self.after_cr = ending == b"\r";
            at += length + 1 + usize::from(ending.starts_with(b"\r\n"));
            if !std::mem::take(&mut self.line_has_text) && length == 0 {
                return Some(at);
            }
        }
    }
}

/// The start of an event, from earlier chunks.
#[derive(Default)]
struct Partial {
    joined: Vec<u8>,
    /// What follows `joined`.
    pieces: Vec<Bytes>,
    bytes: usize,
}

impl Partial {
    fn push(&mut self, piece: Bytes) {
        self.bytes += piece.len();
        self.pieces.push(piece);
        if self.bytes < LONG_EVENT_BYTES || self.pieces.len() == PIECES_MAX {
            self.join();
        }
    }

    fn end_with(&mut self, last: Bytes) -> SseEvent {
        if self.bytes == 0 {
            return SseEvent::from_bytes(last);
        }
        self.push(last);
        self.join();
        SseEvent::from_bytes(std::mem::take(self).joined.into())
    }

    fn join(&mut self) {
        self.joined.reserve(self.bytes - self.joined.len());
        self.pieces.drain(..).for_each(|piece| self.joined.extend_from_slice(&piece));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_event_is_copied_only_when_it_has_too_many_pieces() {
        let (mut framer, piece) = (SseFramer::new(usize::MAX), Bytes::from(vec![b'x'; LONG_EVENT_BYTES]));
        for count in 1..=PIECES_MAX {
            assert!(framer.partial.joined.is_empty());
            framer.push(piece.clone());
            assert_eq!((framer.next_event(), framer.partial.pieces.len()), (Ok(None), count % PIECES_MAX));
        }
    }
}
