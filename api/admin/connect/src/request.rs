//! Checks the head of a request: its protocol, its origin and its deadline.

use http::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_TYPE, ORIGIN};
use http::request::Parts;
use http::{HeaderMap, HeaderValue};
use tonic::metadata::MetadataMap;

use crate::error::RequestError;

pub(crate) const JSON: &str = "application/json";
pub(crate) const PROTOBUF: &str = "application/proto";
pub(crate) const TIMEOUT_HEADER: &str = "Connect-Timeout-Ms";
/// gRPC's header has at most eight digits.
const TIMEOUT_MS_MAX: u64 = 99_999_999;

/// The encoding of a request and of its response.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Encoding {
    Json,
    Protobuf,
}

impl Encoding {
    /// A web page can send neither type to another origin without a CORS preflight, which is never granted.
    pub(crate) fn of(headers: &HeaderMap) -> Result<Self, RequestError> {
        let is_compressed = headers.get(CONTENT_ENCODING).is_some_and(|coding| coding != "identity");
        match media_type(headers).as_str() {
            JSON if !is_compressed => Ok(Self::Json),
            PROTOBUF if !is_compressed => Ok(Self::Protobuf),
            _ => Err(RequestError::UnsupportedContent),
        }
    }
}

fn media_type(headers: &HeaderMap) -> String {
    let value = headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default();
    value.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

pub(crate) fn is_grpc(headers: &HeaderMap) -> bool {
    let media_type = media_type(headers);
    media_type.strip_prefix("application/grpc").is_some_and(|rest| rest.is_empty() || rest.starts_with('+'))
}

/// Browsers add a client certificate to requests that any site makes, but never an `Authorization: Bearer` header. This
/// holds even behind a proxy that grants CORS preflights.
pub(crate) fn check_origin(headers: &HeaderMap) -> Result<(), RequestError> {
    match headers.contains_key(ORIGIN) && !headers.contains_key(AUTHORIZATION) {
        true => Err(RequestError::CrossOrigin),
        false => Ok(()),
    }
}

/// Replaces Connect's timeout header by that of gRPC, which the handlers read.
pub(crate) fn convert_timeout(headers: &mut HeaderMap) -> Result<(), RequestError> {
    let Some(given) = headers.remove(TIMEOUT_HEADER) else { return Ok(()) };
    let ms = given.to_str().ok().and_then(|text| text.parse::<u64>().ok()).filter(|ms| *ms > 0);
    let value = ms.and_then(|ms| HeaderValue::try_from(format!("{}m", ms.min(TIMEOUT_MS_MAX))).ok());
    let invalid = || RequestError::invalid(TIMEOUT_HEADER, "must be a positive number of milliseconds");
    headers.insert("grpc-timeout", value.ok_or_else(invalid)?);
    Ok(())
}

/// Returns a request for the handlers, with the credentials and the source address of `head`.
pub(crate) fn to_grpc<T>(head: &Parts, message: T) -> tonic::Request<T> {
    let metadata = MetadataMap::from_headers(head.headers.clone());
    tonic::Request::from_parts(metadata, head.extensions.clone(), message)
}
