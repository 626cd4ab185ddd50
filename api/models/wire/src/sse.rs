//! Splits a stream into server-sent events, and keeps the bytes of each for forwarding.
//!
//! Source: the HTML standard, "Parsing an event stream".

use std::borrow::Cow;

use bytes::Bytes;
use memchr::memchr2;

/// An event exceeds the framer's limit.
#[derive(Clone, Copy, PartialEq, Eq, Debug, thiserror::Error)]
#[error("an event of the provider's stream is too large")]
pub struct EventTooLarge;

/// Finds the ends of events. It reads each byte once, and copies only events that span chunks.
pub struct SseFramer {
    event_bytes_max: usize,
    /// The start of an event, from earlier chunks.
    partial: Vec<u8>,
    unread: Bytes,
    line_has_text: bool,
    /// The last chunk ended in CR, so a leading LF belongs to the same line break.
    after_cr: bool,
}

impl SseFramer {
    pub fn new(event_bytes_max: usize) -> Self {
        Self {
            event_bytes_max,
            partial: Vec::new(),
            unread: Bytes::new(),
            line_has_text: false,
            after_cr: false,
        }
    }

    /// Adds received bytes. Call [`Self::next_event`] until it returns `None` afterwards.
    pub fn push(&mut self, chunk: Bytes) {
        self.unread = if self.unread.is_empty() { chunk } else { [&*self.unread, &*chunk].concat().into() };
    }

    /// Returns the next complete event. Comments and pings are events too.
    /// Errors: the event is too large. The stream cannot be continued.
    pub fn next_event(&mut self) -> Result<Option<SseEvent>, EventTooLarge> {
        if self.unread.is_empty() {
            // Releases the connection's buffer.
            self.unread = Bytes::new();
            return Ok(None);
        }
        let end = self.find_end();
        if self.partial.len() + end.unwrap_or(self.unread.len()) > self.event_bytes_max {
            return Err(EventTooLarge);
        }
        if end.is_none() {
            self.partial.extend_from_slice(&std::mem::take(&mut self.unread));
        }
        Ok(end.map(|end| self.take(end)))
    }

    /// Returns what remains of a stream that ended without a blank line.
    pub fn finish(&mut self) -> Option<SseEvent> {
        (self.buffered_bytes() > 0).then(|| self.take(self.unread.len()))
    }

    pub fn buffered_bytes(&self) -> usize {
        self.partial.len() + self.unread.len()
    }

    fn take(&mut self, end: usize) -> SseEvent {
        let last = self.unread.split_to(end);
        if self.partial.is_empty() {
            return SseEvent(last);
        }
        self.partial.extend_from_slice(&last);
        SseEvent(std::mem::take(&mut self.partial).into())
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

/// One event as it is sent, with the blank line that ends it.
#[derive(Clone, PartialEq, Eq)]
pub struct SseEvent(Bytes);

impl SseEvent {
    pub fn new(name: Option<&str>, data: &[u8]) -> Self {
        Self::ending_in(name.map(|name| format!("event: {name}\n").into_bytes()).unwrap_or_default(), data)
    }

    pub fn from_bytes(raw: Bytes) -> Self {
        Self(raw)
    }

    pub fn name(&self) -> Option<&str> {
        std::str::from_utf8(lines(&self.0).filter_map(|line| field(line, b"event")).last()?).ok()
    }

    /// The `data` lines, joined by line feeds.
    pub fn data(&self) -> Cow<'_, [u8]> {
        let mut parts = lines(&self.0).filter_map(|line| field(line, b"data"));
        let mut data = Cow::Borrowed(parts.next().unwrap_or_default());
        for part in parts {
            data.to_mut().push(b'\n');
            data.to_mut().extend_from_slice(part);
        }
        data
    }

    /// The same event with other data.
    pub fn with_data(&self, data: &[u8]) -> Self {
        let others = lines(&self.0).filter(|line| !line.is_empty() && field(line, b"data").is_none());
        Self::ending_in(others.flat_map(|line| line.iter().chain(b"\n")).copied().collect(), data)
    }

    pub fn bytes(&self) -> &Bytes {
        &self.0
    }

    pub fn into_bytes(self) -> Bytes {
        self.0
    }

    fn ending_in(mut raw: Vec<u8>, data: &[u8]) -> Self {
        for line in lines(data) {
            raw.extend_from_slice(b"data: ");
            raw.extend_from_slice(line);
            raw.push(b'\n');
        }
        raw.push(b'\n');
        Self(raw.into())
    }
}

/// Leaves out the content.
impl std::fmt::Debug for SseEvent {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "SseEvent({} bytes)", self.0.len())
    }
}

fn lines(text: &[u8]) -> impl Iterator<Item = &[u8]> {
    let mut rest = Some(text.strip_prefix("\u{feff}".as_bytes()).unwrap_or(text));
    std::iter::from_fn(move || {
        let text = rest?;
        let (line, ending) = text.split_at(memchr2(b'\n', b'\r', text).unwrap_or(text.len()));
        rest = ending.strip_prefix(b"\r\n").or(ending.get(1..));
        Some(line)
    })
}

fn field<'a>(line: &'a [u8], name: &[u8]) -> Option<&'a [u8]> {
    match line.strip_prefix(name)? {
        [b':', b' ', value @ ..] | [b':', value @ ..] | value @ [] => Some(value),
        _ => None,
    }
}
