//! Finds the audit records in a piece of a file, and sorts their bytes into [`Streams`].
//!
//! A piece may begin and end anywhere in a segment. Nothing here is part of the stored format: bytes that are not
//! recognized stay in the text stream, where they only compress less.

use std::ops::Range;

use only1mcp_domain::hex;

use super::streams::Streams;
use crate::segment_format::{RECORD_BYTES_MAX, Record};

/// The most checksums that are computed in search of the first record.
const CANDIDATES_MAX: usize = 64;
/// Shorter values are not worth an instruction.
const BINARY_BYTES_MIN: usize = 8;
/// Tag and length of a field, and the length of a part, in an event's canonical bytes.
const FIELD_HEAD_BYTES: usize = 5;
const PART_HEAD_BYTES: usize = 4;

/// Returns `None` if `bytes` contain no whole record.
pub(super) fn split(bytes: &[u8]) -> Option<Streams> {
    let mut at = first_record(bytes)?;
    let streams = Streams::new(Vec::with_capacity(bytes.len()), Vec::with_capacity(bytes.len() / 2));
    let mut splitter = Splitter { bytes, done: 0, streams };
    splitter.text_until(at);
    let mut previous = None;
    while let Some(record) = bytes.get(at..).and_then(Record::parse) {
        splitter.streams.begin_record(&record, previous);
        previous = Some(record.head());
        at += record.stored.len();
        splitter.event(at - record.bytes.len()..at);
    }
    splitter.streams.end_record();
    splitter.text_until(bytes.len());
    Some(splitter.streams)
}

fn first_record(bytes: &[u8]) -> Option<usize> {
    // Both the length and the index of a record begin with zeros.
    memchr::memchr_iter(0, bytes.get(..RECORD_BYTES_MAX).unwrap_or(bytes))
        .filter(|at| bytes.get(at + 8..at + 11) == Some([0_u8; 3].as_slice()))
        .filter(|at| bytes.get(*at..).and_then(Record::length).is_some())
        .take(CANDIDATES_MAX)
        .find(|at| bytes.get(*at..).and_then(Record::parse).is_some())
}

struct Splitter<'a> {
    bytes: &'a [u8],
    /// The bytes before this offset are in the streams.
    done: usize,
    streams: Streams,
}

impl<'a> Splitter<'a> {
    fn slice(&self, range: Range<usize>) -> &'a [u8] {
        self.bytes.get(range).unwrap_or_default()
    }

    fn text_until(&mut self, end: usize) {
        self.streams.push_text(self.slice(self.done..end));
        self.done = end;
    }

    /// Takes a value from the front of `within`, after a head that ends with the value's length.
    fn next_value(&self, within: &mut Range<usize>, head_bytes: usize) -> Option<Range<usize>> {
        let start = within.start + head_bytes;
        let length = u32::from_be_bytes(*self.bytes.get(within.start..start)?.last_chunk()?);
        let end = start.checked_add(usize::try_from(length).ok()?).filter(|end| *end <= within.end)?;
        within.start = end;
        Some(start..end)
    }

    /// Source: the tags of `only1mcp_domain::audit::encode`.
    fn event(&mut self, event: Range<usize>) {
        self.done = event.start;
        let mut fields = event.start + 1..event.end;
        while let Some(value) = self.next_value(&mut fields, FIELD_HEAD_BYTES) {
            match self.bytes.get(value.start - FIELD_HEAD_BYTES) {
                // Call, decision, signature.
                Some(0x0a | 0x0b | 0x18) => self.binary(value),
                // Request and session.
                Some(0x10 | 0x11) => self.hex_suffix(value),
                // Actor, impersonator, resource, details.
                Some(0x04 | 0x05 | 0x07 | 0x19) => self.parts(value, Self::hex_suffix),
                // Encrypted personal data.
                Some(0x1a) => self.parts(value, Self::binary),
                _ => {}
            }
        }
        self.text_until(event.end);
    }

    fn parts(&mut self, mut parts: Range<usize>, add: impl Fn(&mut Self, Range<usize>)) {
        while let Some(part) = self.next_value(&mut parts, PART_HEAD_BYTES) {
            add(self, part);
        }
    }

    fn binary(&mut self, value: Range<usize>) {
        if value.len() >= BINARY_BYTES_MIN {
            self.text_until(value.start);
            self.done = value.end;
            self.streams.push_binary(self.slice(value));
        }
    }

    fn hex_suffix(&mut self, value: Range<usize>) {
        let end = value.end;
        let (_, pairs) = self.slice(value).as_rchunks::<2>();
        let count = hex::trailing_pairs(pairs);
        if count >= BINARY_BYTES_MIN {
            self.text_until(end - 2 * count);
            self.done = end;
            self.streams.push_hex(pairs.get(pairs.len() - count..).unwrap_or_default());
        }
    }
}
