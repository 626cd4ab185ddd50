//! Bounds the memory of large requests, which are decoded before their handler can authorize them. A caller needs a
//! permission for one, and a node works on only a few at once, over gRPC and HTTP/JSON together. The others wait, still
//! encoded.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_connect::{check_entries, is_large};
use only1mcp_domain::model::Permission;
use only1mcp_proto::grpc::{Gate, Permit};
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Status};

use crate::authority::{self, RequiredAuthority};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

const CONCURRENT_MAX: usize = 2;
/// Where the permission depends on the request's content, a large request needs one of these.
const BULK_PERMISSIONS: [Permission; 9] = [
    Permission::GlobalRead,
    Permission::RoleAssign,
    Permission::CostBudgetSet,
    Permission::UserCreate,
    Permission::UserModify,
    Permission::UserDelete,
    Permission::ServerCreate,
    Permission::ServerModify,
    Permission::ServerDelete,
];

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

impl Core {
    /// Waits until a large request to the method at `path` may be decoded.
    pub(crate) async fn admit_large(&self, path: &str, head: &Request<()>) -> Result<Permit, AdminError> {
        let method =
            authority::method_at(path).ok_or(AdminError::Internal { detail: "a method without a gate" })?;
        let call = self.enter(method, head).await?;
        if self.lacks_for_large(&call, &self.ports.cluster.view())?.is_some() {
            // Another node may have granted it a moment ago. INVARIANT: P8
            let view = self.view(&call, None).await?;
            if let Some(need) = self.lacks_for_large(&call, &view)? {
                self.authorize_need(&call, &view, &call.identity.tenant, &need)?;
            }
        }
        self.large_requests.acquire(call.deadline).await
    }

    /// Returns the authority that the caller lacks for a large request. The request's tenant is not known yet, but nobody
    /// has a permission in another tenant without having it in their own.
    fn lacks_for_large(
        &self,
        call: &AdminCall,
        view: &View,
    ) -> Result<Option<RequiredAuthority>, AdminError> {
        use RequiredAuthority::{
            Authenticated, InSystem, InTenant, Member, OfCommand, OfGateway, OwnKeyOr, ReadOr,
        };
        let has = |need: &RequiredAuthority| self.may(call, view, &call.identity.tenant, need);
        Ok(match self.need(call)? {
            // The arguments of anybody's tool call can be large.
            Authenticated | OfGateway => (!has(&Authenticated)).then_some(Authenticated),
            need @ (InTenant(_) | InSystem(_) | OwnKeyOr(_) | ReadOr(_)) => {
                (!has(need)).then(|| need.clone())
            }
            Member | OfCommand(_) => {
                (!BULK_PERMISSIONS.map(InTenant).iter().any(has)).then_some(InTenant(Permission::GlobalRead))
            }
        })
    }
}

/// Returns the check that the gRPC servers run before they decode a request.
pub(crate) fn grpc_size_gate(core: Arc<Core>) -> Gate {
    Arc::new(
        move |path: &'static str, request: Request<Bytes>| -> BoxFuture<'static, Result<Permit, Status>> {
            let core = core.clone();
            Box::pin(async move { admit_grpc(&core, path, request).await.map_err(Status::from) })
        },
    )
}

async fn admit_grpc(core: &Core, path: &'static str, request: Request<Bytes>) -> Result<Permit, AdminError> {
    let (metadata, extensions, message) = request.into_parts();
    if !is_large(path, &message) {
        return Ok(Box::new(()));
    }
    let permit = core.admit_large(path, &Request::from_parts(metadata, extensions, ())).await?;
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
