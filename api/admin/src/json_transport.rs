//! What the HTTP/JSON transport needs of administration: authentication, and the permissions for its OpenAPI document.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_connect::AdminHost;
use only1mcp_proto::grpc::Permit;
use tonic::{Request, Status};

use crate::authority::{self, RequiredAuthority};
use crate::core::Core;
use crate::large_requests;

pub(crate) struct JsonHost(pub(crate) Arc<Core>);

impl AdminHost for JsonHost {
    /// Checks only who the caller is. The handler authorizes the request, and records a refusal.
    fn authenticate(&self, head: Request<()>) -> BoxFuture<'_, Result<(), Status>> {
        Box::pin(async move {
            self.0.authenticate(authority::REFLECTION, &head).await.map(drop).map_err(Status::from)
        })
    }

    fn admit_large(&self, head: Request<()>) -> BoxFuture<'_, Result<Permit, Status>> {
        Box::pin(async move { large_requests::admit(&self.0, head).await.map_err(Status::from) })
    }

    fn openapi(&self) -> String {
        openapi_document()
    }
}

/// Returns the OpenAPI document of the admin API.
pub fn openapi_document() -> String {
    format!("{:#}\n", only1mcp_connect::openapi_document(&describe_authority))
}

fn describe_authority(method: &str) -> String {
    match authority::need(method) {
        Some(RequiredAuthority::InTenant(permission)) => format!("Permission: `{}`.", permission.text()),
        Some(RequiredAuthority::InSystem(permission)) => {
            format!("Permission: `{}` in the tenant `system`.", permission.text())
        }
        Some(RequiredAuthority::OfCommand(permission)) => {
            format!("Permission: depends on the change; usually `{}`.", permission.text())
        }
        Some(RequiredAuthority::Authenticated) => {
            "Permission: none, or those of the records that the request concerns.".to_owned()
        }
        None => String::new(),
    }
}
