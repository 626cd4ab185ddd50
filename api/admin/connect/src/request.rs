//! Checks the head of a request: its protocol, compression, origin and deadline.

use std::io::Read as _;

use bytes::Bytes;
use flate2::read::MultiGzDecoder;
use http::header::{AUTHORIZATION, CONTENT_TYPE, ORIGIN};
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
        match media_type(headers).as_str() {
            JSON => Ok(Self::Json),
            PROTOBUF => Ok(Self::Protobuf),
            _ => Err(RequestError::UnsupportedContent),
        }
    }

    /// Returns the encoding of a request for a Connect stream; `None` for other requests. Its types need a preflight too.
    pub(crate) fn of_stream(headers: &HeaderMap) -> Option<Self> {
        let media_type = media_type(headers);
        [Self::Json, Self::Protobuf].into_iter().find(|encoding| encoding.stream_type() == media_type)
    }

    pub(crate) fn stream_type(self) -> &'static str {
        match self {
            Self::Json => "application/connect+json",
            Self::Protobuf => "application/connect+proto",
        }
    }
}

/// Connect's Python client compresses every request by default.
pub(crate) fn is_gzip(headers: &HeaderMap, is_enveloped: bool) -> Result<bool, RequestError> {
    let header = if is_enveloped { "connect-content-encoding" } else { "content-encoding" };
    match headers.get(header).map(|coding| coding.as_bytes().to_ascii_lowercase()).as_deref() {
        None | Some(b"identity") => Ok(false),
        Some(b"gzip") => Ok(true),
        Some(_) => Err(RequestError::UnsupportedContent),
    }
}

pub(crate) fn decompress(body: &[u8], bytes_max: usize) -> Result<Bytes, RequestError> {
    let mut content = Vec::new();
    match MultiGzDecoder::new(body).take((bytes_max as u64).saturating_add(1)).read_to_end(&mut content) {
        Ok(bytes) if bytes <= bytes_max => Ok(content.into()),
        Ok(_) => Err(RequestError::TooLarge { bytes_max }),
        Err(_) => Err(RequestError::invalid("Content-Encoding", "says gzip, but the body is not valid gzip")),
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
