//! Drops the body of a refused request. An HTTP/1.1 client that is still sending would otherwise get a reset, not the
//! response.

use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use futures_util::StreamExt as _;
use tonic::Code;

use crate::error::RequestError;

const TIMEOUT: Duration = Duration::from_secs(5);
/// A caller without valid credentials gets only enough for an ordinary request.
const ANONYMOUS_TIMEOUT: Duration = Duration::from_millis(500);
const ANONYMOUS_BYTES: u64 = 64 << 10;

pub(crate) async fn discard(body: Body, refusal: &RequestError) {
    let (timeout, mut left) = match refusal {
        RequestError::Handler(status) if status.code() == Code::Unauthenticated => {
            (ANONYMOUS_TIMEOUT, ANONYMOUS_BYTES)
        }
        RequestError::CrossOrigin => (ANONYMOUS_TIMEOUT, ANONYMOUS_BYTES),
        _ => (TIMEOUT, u64::MAX),
    };
    if body.size_hint().lower() > left {
        return;
    }
    let mut chunks = body.into_data_stream();
    let reading = async {
        while let Some(Ok(chunk)) = chunks.next().await {
            let Some(rest) = left.checked_sub(chunk.len() as u64) else { break };
            left = rest;
        }
    };
    let _ = tokio::time::timeout(timeout, reading).await;
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::sync::Arc;
    use std::sync::atomic::{AtomicUsize, Ordering};

    use tonic::Status;

    use super::*;

    #[tokio::test]
    async fn only_a_small_body_is_drained_without_credentials() {
        for (code, sent_kib, expected_kib) in [
            (Code::Unauthenticated, 64, 64),
            (Code::Unauthenticated, 1000, 65),
            (Code::PermissionDenied, 1000, 1000),
        ] {
            let read_kib = Arc::new(AtomicUsize::new(0));
            let counter = read_kib.clone();
            let chunks = futures_util::stream::iter(0..sent_kib).map(move |_: usize| {
                counter.fetch_add(1, Ordering::Relaxed);
                Ok::<_, Infallible>(vec![0_u8; 1024])
            });
            discard(Body::from_stream(chunks), &RequestError::Handler(Status::new(code, ""))).await;
            assert_eq!(read_kib.load(Ordering::Relaxed), expected_kib);
        }
    }
}
