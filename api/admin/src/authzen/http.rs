//! AuthZEN's binding to HTTPS: paths, credentials, bounds, and errors as status codes.

use std::sync::Arc;

use axum::body::to_bytes;
use axum::extract::{Request, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE, HOST, RETRY_AFTER, WWW_AUTHENTICATE};
use axum::http::uri::Authority;
use axum::http::{HeaderMap, HeaderValue, StatusCode};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::time::timeout_at;
use tonic::Code;
use tonic::metadata::MetadataMap;

use super::evaluate::Evaluator;
use crate::error::AdminError;
use crate::external::{ExternalAuthorizer, Length};

const BODY_BYTES_MAX: usize = 1 << 20;
const REQUEST_ID: &str = "x-request-id";

struct Endpoint {
    path: &'static str,
    /// Its name in the metadata.
    key: &'static str,
    /// Its name in errors and audit events.
    method: &'static str,
    length: Length,
    answer: fn(&Evaluator<'_>, &str) -> Result<Value, AdminError>,
}

static ENDPOINTS: [Endpoint; 5] = [
    Endpoint {
        path: "/access/v1/evaluation",
        key: "access_evaluation_endpoint",
        method: "AuthZen/Evaluation",
        length: Length::Single,
        answer: |asking, body| asking.evaluation(body),
    },
    Endpoint {
        path: "/access/v1/evaluations",
        key: "access_evaluations_endpoint",
        method: "AuthZen/Evaluations",
        length: Length::Long,
        answer: |asking, body| asking.evaluations(body),
    },
    Endpoint {
        path: "/access/v1/search/subject",
        key: "search_subject_endpoint",
        method: "AuthZen/SearchSubject",
        length: Length::Long,
        answer: |asking, body| asking.subjects(body),
    },
    Endpoint {
        path: "/access/v1/search/resource",
        key: "search_resource_endpoint",
        method: "AuthZen/SearchResource",
        length: Length::Long,
        answer: |asking, body| asking.resources(body),
    },
    Endpoint {
        path: "/access/v1/search/action",
        key: "search_action_endpoint",
        method: "AuthZen/SearchAction",
        length: Length::Single,
        answer: |asking, body| asking.actions(body),
    },
];

pub(crate) fn router(external: Arc<ExternalAuthorizer>) -> Router {
    let mut router = Router::new().route("/.well-known/authzen-configuration", get(metadata));
    for endpoint in &ENDPOINTS {
        router = router.route(endpoint.path, post(serve).with_state((external.clone(), endpoint)));
    }
    router.route_layer(middleware::from_fn(finish))
}

/// Returns the caller's request id, and keeps caches from holding a decision.
async fn finish(request: Request, next: Next) -> Response {
    let id = request.headers().get(REQUEST_ID).cloned();
    let mut response = next.run(request).await;
    response.headers_mut().insert(CACHE_CONTROL, HeaderValue::from_static("no-store"));
    if let Some(id) = id {
        response.headers_mut().insert(REQUEST_ID, id);
    }
    response
}

/// Needs no credentials: it holds nothing but the paths, under the host that the caller has named.
async fn metadata(request: Request) -> Response {
    let named = || Authority::try_from(request.headers().get(HOST)?.as_bytes()).ok();
    let Some(host) = request.uri().authority().cloned().or_else(named) else {
        return failure(AdminError::invalid("Host", "is missing"));
    };
    let base = format!("https://{host}");
    let endpoints =
        ENDPOINTS.iter().map(|endpoint| (endpoint.key, json!(format!("{base}{}", endpoint.path))));
    Json([("policy_decision_point", json!(base))].into_iter().chain(endpoints).collect::<Value>())
        .into_response()
}

async fn serve(
    State((external, endpoint)): State<(Arc<ExternalAuthorizer>, &'static Endpoint)>,
    request: Request,
) -> Response {
    answer(&external, endpoint, request).await.unwrap_or_else(failure)
}

async fn answer(
    external: &ExternalAuthorizer,
    endpoint: &'static Endpoint,
    request: Request,
) -> Result<Response, AdminError> {
    let (head, body) = request.into_parts();
    let is_json = is_json(&head.headers);
    let head = tonic::Request::from_parts(MetadataMap::from_headers(head.headers), head.extensions, ());
    let call = external.core.enter(endpoint.method, &head).await?;
    if !is_json {
        return Err(AdminError::invalid("Content-Type", "must be application/json"));
    }
    let body = timeout_at(call.deadline, to_bytes(body, BODY_BYTES_MAX)).await.ok().and_then(Result::ok);
    let body = body.ok_or_else(|| {
        AdminError::invalid("body", format!("is incomplete, or longer than {BODY_BYTES_MAX} bytes"))
    })?;
    let answering = external.answer(call, endpoint.length, move |core, call, view| {
        let body = std::str::from_utf8(&body).map_err(|_| AdminError::invalid("body", "is not UTF-8"))?;
        let body = body.strip_prefix('\u{feff}').unwrap_or(body);
        Ok(Json((endpoint.answer)(&Evaluator::new(core, call, view)?, body)?).into_response())
    });
    answering.await
}

fn is_json(headers: &HeaderMap) -> bool {
    let named = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()?.split(';').next());
    named.is_some_and(|named| named.trim().eq_ignore_ascii_case("application/json"))
}

/// The standard wants an error as plain text.
fn failure(error: AdminError) -> Response {
    let text = format!("{error} ({})\n", error.code());
    match tonic::Status::from(error).code() {
        Code::InvalidArgument => (StatusCode::BAD_REQUEST, text).into_response(),
        Code::Unauthenticated => {
            (StatusCode::UNAUTHORIZED, [(WWW_AUTHENTICATE, "Bearer")], text).into_response()
        }
        Code::PermissionDenied => (StatusCode::FORBIDDEN, text).into_response(),
        Code::Unavailable | Code::ResourceExhausted => {
            (StatusCode::SERVICE_UNAVAILABLE, [(RETRY_AFTER, "1")], text).into_response()
        }
        _ => (StatusCode::INTERNAL_SERVER_ERROR, text).into_response(),
    }
}
