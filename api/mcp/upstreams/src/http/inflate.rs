//! Decompresses a response while it arrives. The gateway asks for none, but some servers and CDNs compress every one.

use std::io::{self, Write as _};
use std::pin::Pin;
use std::task::{Context, Poll, ready};

use bytes::{Buf as _, Bytes};
use flate2::write::{MultiGzDecoder, ZlibDecoder};
use http::Response;
use http::header::CONTENT_ENCODING;
use hyper::body::{Body, Frame, Incoming, SizeHint};

/// A body without its content coding. Each frame is small however far its input expands, so the reader's bound holds.
pub(super) struct Inflated {
    body: Incoming,
    decoder: Option<Box<Decoder>>,
    /// What was received and is not decoded yet.
    rest: Bytes,
}

enum Decoder {
    Gzip(MultiGzDecoder<Vec<u8>>),
    Deflate(ZlibDecoder<Vec<u8>>),
}

pub(super) fn inflated(response: Response<Incoming>) -> Response<Inflated> {
    let coding =
        response.headers().get(CONTENT_ENCODING).map(|coding| coding.as_bytes().to_ascii_lowercase());
    let decoder = match coding.as_deref() {
        Some(b"gzip" | b"x-gzip") => Some(Box::new(Decoder::Gzip(MultiGzDecoder::new(Vec::new())))),
        Some(b"deflate") => Some(Box::new(Decoder::Deflate(ZlibDecoder::new(Vec::new())))),
        Some(_) | None => None,
    };
    response.map(|body| Inflated { body, decoder, rest: Bytes::new() })
}

impl Decoder {
    /// Decodes the start of `input`. One write takes only what fills the decoder's buffer.
    fn decode(&mut self, input: &mut Bytes) -> io::Result<Bytes> {
        let (taken, output) = match self {
            Self::Gzip(gzip) => (gzip.write(input)?, gzip.flush().map(|()| gzip.get_mut())?),
            Self::Deflate(zlib) => (zlib.write(input)?, zlib.flush().map(|()| zlib.get_mut())?),
        };
        if taken == 0 {
            return Err(io::ErrorKind::InvalidData.into());
        }
        input.advance(taken);
        Ok(std::mem::take(output).into())
    }
}

impl Body for Inflated {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        let Self { body, decoder, rest } = self.get_mut();
        let Some(decoder) = decoder else {
            return Pin::new(body).poll_frame(context).map_err(io::Error::other);
        };
        while rest.is_empty() {
            let Some(frame) = ready!(Pin::new(&mut *body).poll_frame(context)) else {
                return Poll::Ready(None);
            };
            *rest = frame.map_err(io::Error::other)?.into_data().unwrap_or_default();
        }
        Poll::Ready(Some(decoder.decode(rest).map(Frame::data)))
    }

    fn is_end_stream(&self) -> bool {
        self.rest.is_empty() && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        if self.decoder.is_some() { SizeHint::default() } else { self.body.size_hint() }
    }
}
