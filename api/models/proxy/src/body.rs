//! Reads whole bodies within a bound on the node's memory.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, HttpBody as _};
use bytes::Bytes;
use http_body_util::BodyExt as _;
use only1mcp_domain::ids::TenantId;
use tokio::time::timeout;

use crate::shares::{Bound, Share, Shares};

pub(crate) const REQUEST_BYTES_MAX: usize = 32 << 20;
/// A full batch of embeddings is larger than any request.
pub(crate) const ANSWER_BYTES_MAX: usize = 64 << 20;
const MEMORY_BYTES_MAX: usize = 512 << 20;
const MEMORY_WAIT: Duration = Duration::from_secs(20);
const READ_TIMEOUT: Duration = Duration::from_secs(120);
const DISCARD_TIMEOUT: Duration = Duration::from_secs(1);

#[derive(PartialEq, Eq, Debug)]
pub(crate) enum BodyError {
    TooLarge,
    NoMemory,
    Incomplete,
}

#[derive(Default)]
pub(crate) struct BodyMemory(Arc<Shares>);

struct Buffer {
    bytes: Vec<u8>,
    share: Share,
}

impl BodyMemory {
    /// Reads within a deadline, so that a stalled client cannot keep its share.
    pub(crate) async fn read_request(&self, tenant: &TenantId, body: &mut Body) -> Result<Bytes, BodyError> {
        timeout(READ_TIMEOUT, self.read(tenant, body, REQUEST_BYTES_MAX))
            .await
            .unwrap_or(Err(BodyError::Incomplete))
    }

    /// The result counts against the tenant's share until its last slice is dropped.
    pub(crate) async fn read(
        &self,
        tenant: &TenantId,
        body: &mut Body,
        bytes_max: usize,
    ) -> Result<Bytes, BodyError> {
        let share = self.0.open(tenant.to_string(), Bound::Fair(MEMORY_BYTES_MAX));
        let mut buffer = Buffer { bytes: Vec::new(), share };
        // All at once, so that half-read bodies do not wait for each other.
        let declared = usize::try_from(body.size_hint().lower()).unwrap_or(usize::MAX);
        buffer.reserve(declared, bytes_max).await?;
        while let Some(frame) = body.frame().await {
            let data = frame.map_err(|_| BodyError::Incomplete)?.into_data().unwrap_or_default();
            buffer.reserve(buffer.bytes.len() + data.len(), bytes_max).await?;
            buffer.bytes.extend_from_slice(&data);
        }
        Ok(Bytes::from_owner(buffer))
    }
}

impl Buffer {
    async fn reserve(&mut self, needed: usize, bytes_max: usize) -> Result<(), BodyError> {
        let reserved = self.share.amount();
        if needed > bytes_max {
            return Err(BodyError::TooLarge);
        }
        if needed > reserved {
            let capacity = (2 * reserved).clamp(needed, bytes_max);
            if !self.share.grow(capacity - reserved, MEMORY_WAIT).await {
                return Err(BodyError::NoMemory);
            }
            self.bytes.reserve_exact(capacity - self.bytes.len());
        }
        Ok(())
    }
}

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Skips the rest of a body. Otherwise its connection closes, and a client that is still writing may miss its refusal.
pub(crate) async fn discard(mut body: Body) {
    let _ = timeout(DISCARD_TIMEOUT, async { while let Some(Ok(_)) = body.frame().await {} }).await;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_stalled_request_loses_its_share() {
        use futures_util::stream::{StreamExt as _, iter, pending};
        let (memory, tenant) = (BodyMemory::default(), TenantId::system());
        let mut body = Body::from_stream(iter([Ok::<_, std::io::Error>("abcd")]).chain(pending()));
        let read = timeout(2 * READ_TIMEOUT, memory.read_request(&tenant, &mut body)).await;
        assert_eq!(read.unwrap(), Err(BodyError::Incomplete));
        assert!(
            memory.0.open(tenant.to_string(), Bound::Fair(MEMORY_BYTES_MAX)).try_grow(MEMORY_BYTES_MAX / 2)
        );
    }

    #[tokio::test]
    async fn the_size_is_bounded_with_and_without_a_declared_length() {
        for (bytes_max, expected) in [(4, Ok(Bytes::from("abcd"))), (3, Err(BodyError::TooLarge))] {
            let chunks = futures_util::stream::iter(["abc", "d"].map(Ok::<_, std::io::Error>));
            for mut body in [Body::from("abcd"), Body::from_stream(chunks)] {
                assert_eq!(
                    BodyMemory::default().read(&TenantId::system(), &mut body, bytes_max).await,
                    expected
                );
            }
        }
    }

    #[tokio::test(start_paused = true)]
    async fn memory_is_held_until_the_last_slice_is_dropped() {
        let memory = BodyMemory::default();
        let read = async |tenant: &str| {
            memory.read(&TenantId::new(tenant).unwrap(), &mut Body::from("abcd"), 4).await
        };
        let mut others = memory.0.open("acme".to_owned(), Bound::Fair(MEMORY_BYTES_MAX));
        assert!(others.try_grow(MEMORY_BYTES_MAX / 2 - 4));
        let slice = read("acme").await.unwrap().slice(..1);
        assert_eq!(read("acme").await, Err(BodyError::NoMemory));
        assert_eq!(read("globex").await.unwrap(), "abcd");
        drop(slice);
        assert_eq!(read("acme").await.unwrap(), "abcd");
    }
}
