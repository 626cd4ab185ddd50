//! Ends a one-way stream in a proxy's tunnel. A proxy closes both directions as soon as one ends, and turns a reset into
//! an orderly close. Source: RFC 9110, section 9.3.6.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};

use tokio::io::{AsyncRead, AsyncWrite, copy, join, sink, split};
use tokio::time::{Duration, timeout};

use super::connect::Stream;

/// Longer than most round trips. Each batch takes this long.
const REJECTION_WAIT: Duration = Duration::from_millis(250);

/// Ignores `shutdown`, so that TLS on top can close and still read the peer's answer.
pub(super) fn open_until_dropped(stream: impl Stream) -> impl Stream {
    let (reader, writer) = split(stream);
    join(reader, NoShutdown(writer))
}

/// Whether the peer closes first, which is the only sign of a rejection without TLS.
pub(super) async fn is_rejected(stream: &mut (impl AsyncRead + Unpin)) -> bool {
    timeout(REJECTION_WAIT, copy(stream, &mut sink())).await.is_ok()
}

struct NoShutdown<W>(W);

impl<W: AsyncWrite + Unpin> AsyncWrite for NoShutdown<W> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.poll_flush(cx)
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, duplex};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_peer_sees_the_end_only_when_the_stream_is_dropped() {
        let (near, mut far) = duplex(8);
        let mut near = open_until_dropped(near);
        near.write_u8(7).await.unwrap();
        near.shutdown().await.unwrap();
        assert_eq!(far.read_u8().await.unwrap(), 7);
        assert!(!is_rejected(&mut far).await);
        drop(near);
        assert!(is_rejected(&mut far).await);
    }
}
