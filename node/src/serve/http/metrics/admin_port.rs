//! `GET /metrics` on the admin port, for `doctor`. Any caller who may read the cluster status may read it.
//! Authorization is delegated to that status call, because only administration handles logins and client
//! certificates.

use axum::extract::State;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use only1mcp_proto::admin::StatusRequest;
use only1mcp_proto::admin::cluster_client::ClusterClient;
use tonic::Code;
use tonic::metadata::MetadataMap;
use tonic::service::Routes;

use super::{Exposition, Sources};

pub fn beside_administration(routes: Routes, sources: Sources) -> Routes {
    let state = (routes.clone(), Exposition::new(sources));
    routes.into_axum_router().route("/metrics", get(scrape).with_state(state)).into()
}

async fn scrape(State((routes, exposition)): State<(Routes, Exposition)>, caller: Parts) -> Response {
    let metadata = MetadataMap::from_headers(caller.headers);
    let request = tonic::Request::from_parts(metadata, caller.extensions, StatusRequest {});
    let Err(refusal) = ClusterClient::new(routes).status(request).await else { return exposition.answer() };
    let status = match refusal.code() {
        Code::Unauthenticated => StatusCode::UNAUTHORIZED,
        Code::PermissionDenied => StatusCode::FORBIDDEN,
        _ => StatusCode::SERVICE_UNAVAILABLE,
    };
    (status, format!("{}\n", refusal.message())).into_response()
}
