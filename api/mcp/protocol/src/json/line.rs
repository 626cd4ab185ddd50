//! A message as it is sent: one line of JSON, in pieces. A large value stays in the buffer in which it was received.

use std::collections::VecDeque;
use std::convert::Infallible;
use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use bytestring::ByteString;
use hyper::body::{Body, Frame, SizeHint};

use super::SendState;

/// Copying a shorter value costs less than a piece of its own. Units: bytes.
pub(super) const SHARED_BYTES_MIN: usize = 4 << 10;

#[derive(Clone, Debug, Default)]
pub struct Line {
    /// Most lines have their last piece only.
    before: VecDeque<Bytes>,
    last: Bytes,
    /// Whether it is a result in the form of 2026-07-28, which need not be parsed to convert it.
    pub is_sessionless_result: bool,
    pub send_state: SendState,
}

impl Line {
    pub fn tracked_by(self, send_state: SendState) -> Self {
        Self { send_state, ..self }
    }

    #[inline]
    #[expect(clippy::len_without_is_empty, reason = "nobody asks whether a message is empty")]
    pub fn len(&self) -> usize {
        self.before.iter().map(Bytes::len).sum::<usize>() + self.last.len()
    }

    pub fn pieces(self) -> impl Iterator<Item = Bytes> {
        self.before.into_iter().chain([self.last])
    }

    pub fn into_bytes(self) -> Bytes {
        if self.before.is_empty() { self.last } else { self.pieces().collect::<Vec<_>>().concat().into() }
    }
}

impl<T: Into<Bytes>> From<T> for Line {
    fn from(whole: T) -> Self {
        Self { last: whole.into(), ..Self::default() }
    }
}

impl Body for Line {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        if self.is_end_stream() {
            return Poll::Ready(None);
        }
        let piece = self.before.pop_front().unwrap_or_else(|| std::mem::take(&mut self.last));
        Poll::Ready(Some(Ok(Frame::data(piece))))
    }

    fn is_end_stream(&self) -> bool {
        self.before.is_empty() && self.last.is_empty()
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.len() as u64)
    }
}

/// Writes JSON text on one line, as both stdio and SSE need it. Line breaks in it are only white space.
pub(crate) struct LineWriter {
    before: VecDeque<Bytes>,
    pub(crate) text: Vec<u8>,
}

impl LineWriter {
    pub(super) fn for_size(bytes: usize) -> Self {
        Self { before: VecDeque::new(), text: Vec::with_capacity(bytes.min(SHARED_BYTES_MIN)) }
    }

    pub(crate) fn share(&mut self, value: &ByteString, may_have_breaks: bool) {
        let value = value.as_bytes();
        if value.len() < SHARED_BYTES_MIN || (may_have_breaks && has_breaks(value)) {
            self.text.extend_from_slice(value);
        } else {
            let text = self.take_text();
            self.before.extend([text, value.clone()]);
        }
    }

    fn take_text(&mut self) -> Bytes {
        if has_breaks(&self.text) {
            self.text.iter_mut().filter(|byte| matches!(byte, b'\n' | b'\r')).for_each(|byte| *byte = b' ');
        }
        std::mem::take(&mut self.text).into()
    }

    pub(crate) fn finish(mut self) -> Line {
        Line { last: self.take_text(), before: self.before, ..Line::default() }
    }
}

fn has_breaks(text: &[u8]) -> bool {
    memchr::memchr2(b'\n', b'\r', text).is_some()
}
