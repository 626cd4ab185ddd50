//! Bounds the memory of large requests, which are decoded before they can be authorized. A node works on only a few at
//! once, over gRPC and HTTP/JSON together. The others wait, still encoded.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_connect::check_entries;
use only1mcp_proto::grpc::{Gate, Permit};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Status};

use crate::authority;
use crate::core::Core;
use crate::error::AdminError;

const CONCURRENT_MAX: usize = 2;

pub(crate) struct LargeRequests(Arc<Semaphore>);

impl LargeRequests {
    pub(crate) fn new() -> Self {
        Self(Arc::new(Semaphore::new(CONCURRENT_MAX)))
    }

    /// Errors: `Overloaded` at the deadline.
    async fn acquire(&self, deadline: Instant) -> Result<Permit, AdminError> {
        let permit = timeout_at(deadline, self.0.clone().acquire_owned()).await;
        Ok(Box::new(permit.ok().and_then(Result::ok).ok_or(AdminError::Overloaded)?))
    }
}

/// Waits for a permit. A caller without valid credentials gets none.
pub(crate) async fn admit(core: &Core, head: Request<()>) -> Result<Permit, AdminError> {
    let call = core.authenticate(authority::REFLECTION, &head).await?;
    core.large_requests.acquire(call.deadline).await
}

/// Returns the gate of the gRPC servers.
pub(crate) fn grpc_gate(core: Arc<Core>) -> Gate {
    Arc::new(
        move |path: &'static str, request: Request<Bytes>| -> BoxFuture<'static, Result<Permit, Status>> {
            let core = core.clone();
            Box::pin(async move { admit_grpc(&core, path, request).await.map_err(Status::from) })
        },
    )
}

async fn admit_grpc(core: &Core, path: &'static str, request: Request<Bytes>) -> Result<Permit, AdminError> {
    let (metadata, extensions, message) = request.into_parts();
    let permit = admit(core, Request::from_parts(metadata, extensions, ())).await?;
    let checking = spawn_blocking(move || check_entries(path, &message).map(|()| permit));
    checking.await.map_err(|_| AdminError::Stopped)?.map_err(|error| AdminError::invalid("request", error))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_request_waits_for_a_permit_until_its_deadline() {
        let (requests, deadline) = (LargeRequests::new(), || Instant::now() + Duration::from_secs(10));
        let mut permits = Vec::new();
        for _ in 0..CONCURRENT_MAX {
            permits.push(requests.acquire(deadline()).await.unwrap());
        }
        assert!(matches!(requests.acquire(deadline()).await, Err(AdminError::Overloaded)));
        let (waited, ()) = tokio::join!(requests.acquire(deadline()), async move { drop(permits) });
        assert!(waited.is_ok());
    }
}
