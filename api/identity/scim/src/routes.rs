//! The single entry point, so that every request is bounded and every failure is returned in SCIM format.
//! Source: RFC 7644, 3.2.

use http::header::LOCATION;
use http::{HeaderValue, Method, Response, StatusCode};
use serde_json::Value;

use crate::answer::{Answer, Problem, answer};
use crate::bulk::bulk;
use crate::discovery::describe;
use crate::schema::Kind;
use crate::search::search;
use crate::store::{Store, StoreError};
use crate::view::{View, location};
use crate::write::write;

/// Enough for the whole member list of a group of 50,000.
pub const BODY_BYTES_MAX: usize = 8 << 20;
/// Path and query together.
const ADDRESS_BYTES_MAX: usize = 16 << 10;

#[derive(Clone, Copy)]
pub struct Request<'a> {
    pub method: &'a Method,
    /// The absolute URL of the SCIM root, without a slash at its end.
    pub base: &'a str,
    /// Below the root and percent-decoded: `Users/abc`.
    pub path: &'a str,
    /// As it came, without the `?`.
    pub query: &'a str,
    pub body: &'a [u8],
}

/// Handles a request that the caller has already authenticated.
pub async fn serve(store: &dyn Store, request: Request<'_>) -> Response<Vec<u8>> {
    route(store, request).await.unwrap_or_else(|problem| answer(problem.status, Some(problem.body())))
}

async fn route(store: &dyn Store, request: Request<'_>) -> Result<Answer, Problem> {
    let Request { method, base, path, query, body } = request;
    if body.len() > BODY_BYTES_MAX {
        return Err(Problem::too_large(BODY_BYTES_MAX, "bytes"));
    }
    if path.len() + query.len() > ADDRESS_BYTES_MAX {
        let detail = format!("path and query can have at most {ADDRESS_BYTES_MAX} bytes");
        return Err(Problem::new(StatusCode::URI_TOO_LONG, detail));
    }
    let asked: Value = url::form_urlencoded::parse(query.as_bytes()).collect();
    let (endpoint, id) = split(path);
    let found = match (method.as_str(), Kind::at(endpoint), id) {
        ("GET", Some(kind), "") => search(store, base, &[kind], &asked).await?,
        ("GET", Some(kind), _) => {
            View::new(store, base, kind, &asked)?.show(id)?.ok_or(StoreError::NotFound)?
        }
        ("POST", Some(kind), ".search") => search(store, base, &[kind], &object(body)?).await?,
        (_, Some(kind), _) => return written(store, request, kind, id, &asked).await,
        (method, None, _) => match (method, endpoint.to_ascii_lowercase().as_str(), id) {
            ("GET", "", "") => search(store, base, &Kind::ALL, &asked).await?,
            ("POST", ".search", "") => search(store, base, &Kind::ALL, &object(body)?).await?,
            ("POST", "bulk", "") => bulk(store, base, &object(body)?).await?,
            (_, "" | ".search" | "bulk", "") => return Err(Problem::method()),
            (_, "me", "") => return Err(Problem::new(StatusCode::NOT_IMPLEMENTED, "/Me is not supported")),
            _ => match describe(base, endpoint, id).ok_or(StoreError::NotFound)? {
                description if method == "GET" => description,
                _ => return Err(Problem::method()),
            },
        },
    };
    Ok(answer(StatusCode::OK, Some(found)))
}

async fn written(
    store: &dyn Store,
    request: Request<'_>,
    kind: Kind,
    id: &str,
    asked: &Value,
) -> Result<Answer, Problem> {
    let method = request.method.as_str();
    let view = View::new(store, request.base, kind, asked)?;
    let body = if matches!(method, "POST" | "PUT" | "PATCH") { object(request.body)? } else { Value::Null };
    let (status, id) = write(store, method, kind, id, &body).await?;
    // A client that adds one member does not need the full member list back.
    if method == "DELETE" || (method == "PATCH" && kind == Kind::Group && !view.is_narrowed()) {
        return Ok(answer(StatusCode::NO_CONTENT, None));
    }
    let mut answer = answer(status, Some(view.show(&id)?.ok_or(StoreError::NotFound)?));
    if let Ok(location) = HeaderValue::try_from(location(request.base, kind, &id)) {
        answer.headers_mut().insert(LOCATION, location);
    }
    Ok(answer)
}

/// The endpoint and the id, which may hold slashes itself.
pub(crate) fn split(path: &str) -> (&str, &str) {
    let path = path.trim_start_matches('/');
    path.split_once('/').unwrap_or((path, ""))
}

fn object(body: &[u8]) -> Result<Value, Problem> {
    match serde_json::from_slice(body.strip_prefix("\u{feff}".as_bytes()).unwrap_or(body)) {
        Ok(object @ Value::Object(_)) => Ok(object),
        Ok(_) => Err(Problem::syntax("the body is not an object")),
        Err(error) => Err(Problem::syntax(format!("the body is not JSON: {error}"))),
    }
}
