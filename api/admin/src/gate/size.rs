//! Bounds the memory of large requests, which are decoded before their handler can authorize them. A caller needs a
//! permission for one with many values, and a node works on only a few at once, over gRPC and HTTP/JSON together. The
//! others wait, still encoded.

use std::sync::Arc;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use only1mcp_connect::{EncodedRequest, check_entries, is_large};
use only1mcp_domain::model::Permission;
use only1mcp_proto::grpc::{Gate, Permit};
use tokio::task::spawn_blocking;
use tonic::{Request, Status};

use super::slots::Slots;
use crate::authority::{self, RequiredAuthority};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

/// Concurrent large requests to methods that need a permission. Each can take hundreds of megabytes.
const BULK_PER_NODE_MAX: usize = 2;
const BULK_PER_TENANT_MAX: usize = 1;
/// Those to methods that are open to everybody. They have few values, but a tool call can take minutes.
const OPEN_PER_NODE_MAX: usize = 16;
const OPEN_PER_TENANT_MAX: usize = 4;
const OPEN_VALUES_MAX: usize = 50_000;
/// Where the permission depends on the request's content, a large request needs one of these.
const BULK_PERMISSIONS: [Permission; 10] = [
    Permission::GlobalRead,
    Permission::RoleAssign,
    Permission::CostAllocate,
    Permission::CostBudgetSet,
    Permission::UserCreate,
    Permission::UserModify,
    Permission::UserDelete,
    Permission::ServerCreate,
    Permission::ServerModify,
    Permission::ServerDelete,
];

pub(crate) struct LargeRequests {
    bulk: Slots,
    open: Slots,
}

impl LargeRequests {
    pub(crate) fn new() -> Self {
        Self {
            bulk: Slots::new(BULK_PER_NODE_MAX, BULK_PER_TENANT_MAX),
            open: Slots::new(OPEN_PER_NODE_MAX, OPEN_PER_TENANT_MAX),
        }
    }
}

impl Core {
    /// Waits until a large request may be decoded.
    pub(crate) async fn admit_large(
        &self,
        request: EncodedRequest<'_>,
        head: &Request<()>,
    ) -> Result<Permit, AdminError> {
        let method = authority::method_at(request.path)
            .ok_or(AdminError::Internal { detail: "a method has no authorization gate" })?;
        let call = self.enter(method, head).await?;
        if self.lacks_for_large(&call, &self.ports.cluster.view())?.is_some() {
            // Another node may have granted it a moment ago. INVARIANT: P8
            let view = self.view(&call, None).await?;
            if let Some(need) = self.lacks_for_large(&call, &view)? {
                self.authorize_need(&call, &view, &call.identity.tenant, &need)?;
            }
        }
        let is_open =
            matches!(self.need(&call)?, RequiredAuthority::Authenticated | RequiredAuthority::OfGateway);
        if is_open && request.has_more_values_than(OPEN_VALUES_MAX) {
            return Err(AdminError::invalid(
                "request",
                format!("has more than {OPEN_VALUES_MAX} values; split it"),
            ));
        }
        let slots = if is_open { &self.large_requests.open } else { &self.large_requests.bulk };
        slots.acquire(&call.identity.tenant, call.deadline).await
    }

    /// Returns the authority that the caller lacks for a large request. The request's tenant is not known yet, but nobody
    /// has a permission in another tenant without having it in their own.
    fn lacks_for_large(
        &self,
        call: &AdminCall,
        view: &View,
    ) -> Result<Option<RequiredAuthority>, AdminError> {
        use RequiredAuthority::{
            Authenticated, Either, InSystem, InTenant, Member, OfCommand, OfGateway, OwnKeyOr, ReadOr,
        };
        let has = |need: &RequiredAuthority| self.may(call, view, &call.identity.tenant, need);
        Ok(match self.need(call)? {
            // The arguments of anybody's tool call can be large.
            Authenticated | OfGateway => (!has(&Authenticated)).then_some(Authenticated),
            need @ (InTenant(_) | InSystem(_) | OwnKeyOr(_) | ReadOr(_) | Either(..)) => {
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
    let head = Request::from_parts(metadata, extensions, ());
    let permit = core.admit_large(EncodedRequest::protobuf(path, &message), &head).await?;
    let checking = spawn_blocking(move || check_entries(path, &message).map(|()| permit));
    checking.await.map_err(|_| AdminError::Stopped)?.map_err(|error| AdminError::invalid("request", error))
}
