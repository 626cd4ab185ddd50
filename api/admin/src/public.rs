//! The part of the admin API that the public HTTP port serves, at `/t/TENANT/api/Service/Method`.
//!
//! Requests reach the same gate and handlers as on the admin port, marked with [`PublicPort`]. The gate then accepts
//! the credentials of calls, of that tenant only, for the methods listed here. No permission counts, so a handler can
//! return only what needs none: the caller's own data. INVARIANT: P7

use std::net::SocketAddr;

use axum::Router;
use axum::extract::{ConnectInfo, Path, Request, State};
use axum::http::header::{AUTHORIZATION, CONTENT_TYPE};
use axum::http::{Extensions, HeaderMap, HeaderValue, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::routing::any;
use only1mcp_domain::ids::TenantId;
use only1mcp_proto::admin as pb;
use tonic::codegen::Service as _;
use tonic::service::Routes;

use crate::ports::SourceAddress;

/// The methods that the public port serves. None creates a credential.
pub(crate) const PUBLIC_METHODS: [&str; 13] = [
    pb::principals_methods::WHO_AM_I.name,
    pb::self_service_methods::GET_OWN_ENDPOINTS.name,
    pb::self_service_methods::LIST_OWN_LIMITS.name,
    pb::self_service_methods::LIST_OWN_MODELS.name,
    pb::tools_methods::LIST_TOOLS.name,
    pb::tools_methods::CALL_TOOL.name,
    pb::costs_methods::REPORT_COSTS.name,
    // These two only for runs.
    pb::self_service_methods::LIST_OWN_KEYS.name,
    pb::principals_methods::REVOKE_KEY.name,
    // These three only for the approvals that the caller has asked for.
    pb::approvals_methods::LIST_APPROVALS.name,
    pb::approvals_methods::GET_APPROVAL.name,
    pb::approvals_methods::END_APPROVAL.name,
    // Only for more of a budget.
    pb::approvals_methods::ASK_FOR_ACCESS.name,
];

/// Marks a request that arrived at the public port, with the tenant in its path.
#[derive(Clone)]
pub(crate) struct PublicPort(pub(crate) TenantId);

/// Returns the public port's route to the services of `admin`. Requests must carry their client's `ConnectInfo`.
pub fn public_routes(admin: Routes) -> Router {
    Router::new()
        .route("/t/{tenant}/api/{service}/{method}", any(forward))
        .with_state(admin.into_axum_router())
}

async fn forward(
    State(mut admin): State<Router>,
    Path((tenant, service, method)): Path<(String, String, String)>,
    ConnectInfo(client): ConnectInfo<SocketAddr>,
    mut request: Request,
) -> Response {
    // Generated clients name a service in full.
    let service = service.strip_prefix("only1mcp.admin.v1.").unwrap_or(&service);
    let target = format!("/only1mcp.admin.v1.{service}/{method}").parse();
    let (Ok(tenant), Ok(target)) = (TenantId::new(tenant), target) else {
        return StatusCode::UNAUTHORIZED.into_response();
    };
    *request.uri_mut() = target;
    *request.extensions_mut() = Extensions::new();
    request.extensions_mut().insert(PublicPort(tenant));
    request.extensions_mut().insert(SourceAddress(client.ip()));
    adapt(request.headers_mut());
    admin.call(request).await.into_response()
}

/// Makes sure that a wrong credential is answered with 401, by which the port's rules count failed authentication.
/// gRPC and Connect's streams would report it with 200.
fn adapt(headers: &mut HeaderMap) {
    let media_type = headers.get(CONTENT_TYPE).map(|value| value.as_bytes().to_ascii_lowercase());
    if !media_type
        .is_some_and(|it| it.starts_with(b"application/json") || it.starts_with(b"application/proto"))
    {
        headers.remove(CONTENT_TYPE);
    }
    // Calls accept a key in this header too.
    let key = headers.get("x-api-key").map(|key| [b"Bearer ", key.as_bytes()].concat());
    if let Some(bearer) = key.and_then(|bearer| HeaderValue::from_bytes(&bearer).ok()) {
        headers.entry(AUTHORIZATION).or_insert(bearer);
    }
}
