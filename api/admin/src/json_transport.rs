//! What the HTTP/JSON transport needs of administration: the gate, and the permissions for its OpenAPI document.

use std::sync::Arc;

use futures_util::future::BoxFuture;
use only1mcp_connect::{AdminHost, EncodedRequest};
use only1mcp_proto::grpc::Permit;
use tonic::{Request, Status};

use crate::authority::{self, RequiredAuthority};
use crate::core::Core;

pub(crate) struct JsonHost(pub(crate) Arc<Core>);

impl AdminHost for JsonHost {
    fn enter<'a>(&'a self, path: &'a str, head: Request<()>) -> BoxFuture<'a, Result<(), Status>> {
        // The responses at other paths describe the API, as reflection does.
        let method = authority::method_at(path).unwrap_or(authority::REFLECTION);
        Box::pin(async move { self.0.enter(method, &head).await.map(drop).map_err(Status::from) })
    }

    fn admit_large<'a>(
        &'a self,
        request: EncodedRequest<'a>,
        head: Request<()>,
    ) -> BoxFuture<'a, Result<Permit, Status>> {
        Box::pin(async move { self.0.admit_large(request, &head).await.map_err(Status::from) })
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
        Some(RequiredAuthority::Either(one, other)) => {
            format!("Permission: `{}` or `{}`.", one.name(), other.name())
        }
        Some(RequiredAuthority::ReadOr(permission)) => {
            format!("Permission: `GlobalRead` or `{}`.", permission.name())
        }
        Some(RequiredAuthority::OfCommand(permission) | RequiredAuthority::OwnKeyOr(permission)) => {
            format!("Permission: depends on the change; usually `{}`.", permission.text())
        }
        Some(RequiredAuthority::Authenticated | RequiredAuthority::OfGateway | RequiredAuthority::Member) => {
            "Permission: none, or those of the records that the request concerns.".to_owned()
        }
        None => String::new(),
    }
}
