//! Parses `text/event-stream`, with a bound on the size of an event.

use bytes::{Buf, Bytes, BytesMut};
use bytestring::ByteString;

use crate::http::wire::text_of;

/// The names of the events that carry messages.
pub(super) const MESSAGES: &[&str] = &["", "message"];

/// From this length on, the rest of a line is collected in pieces. A growing buffer would copy it again and again.
const LONG_LINE_BYTES: usize = 4 << 10;
/// More pieces are joined early. Each may keep a larger read buffer alive.
const PIECES_MAX: usize = 256;

/// One event, with its data lines joined.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct SseEvent {
    pub(crate) data: Option<ByteString>,
    pub(crate) id: Option<String>,
    pub(crate) retry_ms: Option<u64>,
}

/// An event is longer than the bound. It is skipped, and the events after it can be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct TooLarge;

/// A parser of server-sent events. The data of events with other names than the wanted ones is ignored.
/// Source: HTML Living Standard, "Server-sent events", parsing.
pub(crate) struct SseParser {
    pub(super) wanted: &'static [&'static str],
    buffer: BytesMut,
    /// The number of bytes at the start of `buffer` that are known to hold no line end.
    scanned: usize,
    /// What follows `buffer` in a long line. They hold no line end.
    pieces: Vec<Bytes>,
    pieces_bytes: usize,
    /// The last line ended with CR. An LF that follows belongs to it.
    after_cr: bool,
    first_line: bool,
    current: SseEvent,
    /// Its data. That of one line stays where it was received.
    data: Option<BytesMut>,
    /// The name of the current event.
    name: String,
    /// The current event is too long, and the rest of it is skipped.
    is_passed_over: bool,
    event_bytes: usize,
    event_bytes_max: usize,
}

impl SseParser {
    pub(crate) fn new(event_bytes_max: usize) -> Self {
        Self {
            buffer: BytesMut::new(),
            scanned: 0,
            pieces: Vec::new(),
            pieces_bytes: 0,
            after_cr: false,
            first_line: true,
            current: SseEvent::default(),
            data: None,
            name: String::new(),
            wanted: MESSAGES,
            is_passed_over: false,
            event_bytes: 0,
            event_bytes_max,
        }
    }

    pub(crate) fn push(&mut self, bytes: &Bytes) {
        if self.continues_long_line(bytes) {
            self.pieces.push(bytes.clone());
            self.pieces_bytes += bytes.len();
            return;
        }
        self.buffer.reserve(self.pieces_bytes + bytes.len());
        self.pieces.drain(..).for_each(|piece| self.buffer.extend_from_slice(&piece));
        self.scanned += std::mem::take(&mut self.pieces_bytes);
        self.buffer.extend_from_slice(bytes);
    }

    /// Whether `bytes` can neither end a line nor exceed a bound.
    fn continues_long_line(&self, bytes: &[u8]) -> bool {
        self.scanned >= LONG_LINE_BYTES
            && self.scanned == self.buffer.len()
            && !self.is_passed_over
            && self.pieces.len() < PIECES_MAX
            && self.event_bytes + self.scanned + self.pieces_bytes + bytes.len() <= self.event_bytes_max
            && memchr::memchr2(b'\n', b'\r', bytes).is_none()
    }

    /// Returns the next complete event. Text after the last blank line is never an event.
    pub(crate) fn next(&mut self) -> Result<Option<SseEvent>, TooLarge> {
        while let Some(line) = self.line()? {
            if line.is_empty() {
                self.event_bytes = 0;
                let mut event = std::mem::take(&mut self.current);
                event.data = self.data.take().map(|data| text_of(data.freeze()));
                if !self.wanted.contains(&std::mem::take(&mut self.name).as_str()) {
                    event.data = None;
                }
                if !std::mem::take(&mut self.is_passed_over) && event != SseEvent::default() {
                    return Ok(Some(event));
                }
                continue;
            }
            if self.is_passed_over {
                continue;
            }
            self.event_bytes += line.len();
            if self.event_bytes > self.event_bytes_max {
                return Err(self.skip_oversized());
            }
            if line.starts_with(b"data:") || line == "data" {
                self.add_data(line);
            } else {
                self.field(&String::from_utf8_lossy(&line));
            }
        }
        Ok(None)
    }

    fn skip_oversized(&mut self) -> TooLarge {
        self.is_passed_over = true;
        (self.current, self.data) = (SseEvent::default(), None);
        TooLarge
    }

    fn line(&mut self) -> Result<Option<BytesMut>, TooLarge> {
        if self.after_cr && !self.buffer.is_empty() {
            self.after_cr = false;
            if self.buffer.first() == Some(&b'\n') {
                self.buffer.advance(1);
            }
        }
        let rest = self.buffer.get(self.scanned..).unwrap_or_default();
        let Some(at) = memchr::memchr2(b'\n', b'\r', rest) else {
            if self.is_passed_over {
                // One byte is kept. Without it, the line's end would look like a blank line.
                self.buffer.truncate(1);
            }
            self.scanned = self.buffer.len();
            if !self.is_passed_over && self.event_bytes + self.scanned > self.event_bytes_max {
                return Err(self.skip_oversized());
            }
            return Ok(None);
        };
        let mut line = self.buffer.split_to(self.scanned + at);
        self.after_cr = self.buffer.first() == Some(&b'\r');
        self.buffer.advance(1);
        self.scanned = 0;
        if std::mem::take(&mut self.first_line) && line.starts_with(b"\xef\xbb\xbf") {
            line.advance(3);
        }
        Ok(Some(line))
    }

    fn add_data(&mut self, mut line: BytesMut) {
        line.advance(line.iter().zip(b"data: ").take_while(|(a, b)| a == b).count());
        match &mut self.data {
            Some(data) => [b"\n", &line[..]].iter().for_each(|part| data.extend_from_slice(part)),
            None => self.data = Some(line),
        }
    }

    fn field(&mut self, line: &str) {
        let (name, value) = line.split_once(':').unwrap_or((line, ""));
        let value = value.strip_prefix(' ').unwrap_or(value);
        match name {
            "id" if !value.contains('\0') => self.current.id = Some(value.to_owned()),
            "retry" if value.bytes().all(|digit| digit.is_ascii_digit()) => {
                self.current.retry_ms = value.parse().ok().or(self.current.retry_ms);
            }
            "event" => value.clone_into(&mut self.name),
            // Comments and unknown fields carry nothing for MCP.
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all(chunks: &[&str], max: usize) -> Result<Vec<SseEvent>, TooLarge> {
        let mut parser = SseParser::new(max);
        let mut events = Vec::new();
        for chunk in chunks {
            parser.push(&Bytes::copy_from_slice(chunk.as_bytes()));
            while let Some(event) = parser.next()? {
                events.push(event);
            }
        }
        Ok(events)
    }

    fn data(text: &str) -> SseEvent {
        SseEvent { data: Some(text.into()), ..SseEvent::default() }
    }

    #[test]
    fn events_are_parsed_whatever_the_chunks() {
        let text = "\u{feff}: hi\r\nevent: message\r\ndata: a\r\ndata:b\r\n\r\nid: 7\ndata\n\nretry: 30\r\rdata: left over";
        let expected = vec![
            data("a\nb"),
            SseEvent { data: Some(ByteString::new()), id: Some("7".into()), retry_ms: None },
            SseEvent { retry_ms: Some(30), ..SseEvent::default() },
        ];
        assert_eq!(all(&[text], 64).unwrap(), expected);
        for cut in (0..text.len()).filter(|at| text.is_char_boundary(*at)) {
            let (head, tail) = text.split_at(cut);
            assert_eq!(all(&[head, tail], 64).unwrap(), expected, "cut at {cut}");
        }
    }

    #[test]
    fn too_long_event_is_refused_before_it_ends() {
        assert_eq!(all(&["data: 1234"], 10).unwrap(), vec![]);
        assert_eq!(all(&["data: 12345"], 10), Err(TooLarge));
        assert_eq!(all(&["data: 1\ndata: 2\n"], 10), Err(TooLarge));
    }
    #[test]
    fn events_after_a_too_long_one_are_read() {
        let text = "data: 1\n\ndata: 12345678\ndata: 9\n\ndata: 2\n\n";
        for cut in 0..text.len() {
            let (mut parser, mut found) = (SseParser::new(10), Vec::new());
            for part in [&text[..cut], &text[cut..]] {
                parser.push(&Bytes::copy_from_slice(part.as_bytes()));
                while let Some(event) = parser.next().transpose() {
                    found.push(event);
                }
            }
            assert_eq!(found, [Ok(data("1")), Err(TooLarge), Ok(data("2"))], "cut at {cut}");
        }
    }

    #[test]
    fn a_long_line_has_the_same_content_and_bound_in_any_pieces() {
        let long: String = (0..4_000).map(|number| format!("{number} ")).collect();
        let (text, bytes) = (format!("data: a\r\ndata: {long}\r\n\r\ndata: b\n\n"), long.len() + 13);
        for size in [1, 7, 1_000, LONG_LINE_BYTES, text.len()] {
            for (bytes_max, first) in [
                (bytes, Ok(data(&format!("a\n{long}")))),
                (bytes - 1, Err(TooLarge)),
                (bytes / 2, Err(TooLarge)),
            ] {
                let (mut parser, mut found) = (SseParser::new(bytes_max), Vec::new());
                for piece in text.as_bytes().chunks(size) {
                    parser.push(&Bytes::copy_from_slice(piece));
                    found.extend(std::iter::from_fn(|| parser.next().transpose()));
                    assert!(parser.pieces.len() <= PIECES_MAX);
                    assert!(parser.buffer.len() + parser.pieces_bytes <= bytes_max);
                }
                assert_eq!(found, [first, Ok(data("b"))], "pieces of {size}, at most {bytes_max}");
            }
        }
    }

    #[test]
    fn the_buffer_does_not_grow_until_a_long_line_ends() {
        let (mut parser, piece) = (SseParser::new(1 << 20), Bytes::from(vec![b'x'; LONG_LINE_BYTES]));
        for _ in 0..100 {
            parser.push(&piece);
            assert_eq!((parser.next(), parser.buffer.len()), (Ok(None), LONG_LINE_BYTES));
        }
    }

    #[test]
    fn only_events_called_message_carry_data() {
        let text = "event: ping\nid: 1\ndata: a\n\ndata: b\n\nevent: message\ndata: c\n\nevent\ndata: d\n\nevent: Message\ndata: e\n\n";
        let events = all(&[text], 64).unwrap();
        let found: Vec<_> = events.iter().filter_map(|event| event.data.as_deref()).collect();
        assert_eq!(found, ["b", "c", "d"]);
        assert_eq!(events[0].id.as_deref(), Some("1"));
    }

    #[test]
    fn invalid_utf_8_is_replaced() {
        let mut parser = SseParser::new(64);
        parser.push(&Bytes::from_static(b"data: caf\xe9!\n\ndata: b\n\n"));
        assert_eq!(parser.next(), Ok(Some(data("caf\u{fffd}!"))));
        assert_eq!(parser.next(), Ok(Some(data("b"))));
    }
}
