//! Server streams in the Connect protocol. Each message is in an envelope: a byte of flags and its length. The status is
//! always 200, and the last envelope has the outcome as JSON.
//!
//! Source: Connect Protocol Reference, "Streaming RPCs".

use std::convert::Infallible;

use axum::body::Body;
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use http::header::CONTENT_TYPE;
use only1mcp_proto::grpc::Responses;
use prost_reflect::MessageDescriptor;
use serde_json::json;

use crate::error::RequestError;
use crate::request::Encoding;

pub(crate) const PREFIX_BYTES: usize = 5;
const PLAIN: u8 = 0;
const COMPRESSED: u8 = 1;
const END_OF_STREAM: u8 = 2;

/// Returns the only message of a request, and whether it is compressed. `is_gzip` is what the request's head says.
pub(crate) fn open(body: &Bytes, is_gzip: bool) -> Result<(Bytes, bool), RequestError> {
    let malformed = || RequestError::invalid("", "must be exactly one message in a Connect envelope");
    let (&[flags, length @ ..], message) = body.split_first_chunk::<PREFIX_BYTES>().ok_or_else(malformed)?;
    if u32::try_from(message.len()) != Ok(u32::from_be_bytes(length)) {
        return Err(malformed());
    }
    match flags {
        COMPRESSED if !is_gzip => {
            Err(RequestError::invalid("", "is compressed without `Connect-Content-Encoding: gzip`"))
        }
        PLAIN | COMPRESSED => Ok((body.slice_ref(message), flags == COMPRESSED)),
        _ => Err(malformed()),
    }
}

pub(crate) fn respond(encoding: Encoding, output: MessageDescriptor, responses: Responses) -> Response {
    let envelopes = stream::unfold(Some((output, responses)), move |state| async move {
        let (output, mut responses) = state?;
        let Some(next) = responses.next().await else { return Some((envelope(END_OF_STREAM, b"{}"), None)) };
        let message = next.map_err(RequestError::from).and_then(|encoded| match encoding {
            Encoding::Json => crate::json::write(&output, &encoded).map(|json| json.to_string().into_bytes()),
            Encoding::Protobuf => Ok(encoded),
        });
        Some(match message {
            Ok(message) => (envelope(PLAIN, &message), Some((output, responses))),
            Err(error) => (failure(&error), None),
        })
    });
    ([(CONTENT_TYPE, encoding.stream_type())], Body::from_stream(envelopes.map(Ok::<_, Infallible>)))
        .into_response()
}

/// Responds to a request that fails before its stream begins. From an HTTP status, a client would only guess the code.
pub(crate) fn refuse(encoding: Encoding, error: RequestError) -> Response {
    match error {
        RequestError::UnsupportedContent | RequestError::WrongHttpMethod { .. } => error.into_response(),
        _ => ([(CONTENT_TYPE, encoding.stream_type())], failure(&error)).into_response(),
    }
}

fn failure(error: &RequestError) -> Vec<u8> {
    envelope(END_OF_STREAM, json!({"error": error.to_json()}).to_string().as_bytes())
}

fn envelope(flags: u8, message: &[u8]) -> Vec<u8> {
    let length = u32::try_from(message.len()).unwrap_or(u32::MAX).to_be_bytes();
    [[flags].as_slice(), length.as_slice(), message].concat()
}

#[cfg(test)]
mod tests {
    use tonic::Status;

    use super::*;
    use crate::descriptors::methods;

    #[test]
    fn a_request_has_exactly_one_envelope() {
        let opened = |body: &[u8], is_gzip| open(&Bytes::copy_from_slice(body), is_gzip).ok();
        assert_eq!(opened(&[0, 0, 0, 0, 0], false), Some((Bytes::new(), false)));
        assert_eq!(opened(&[0, 0, 0, 0, 1, 7], true), Some((Bytes::from_static(&[7]), false)));
        assert_eq!(opened(&[1, 0, 0, 0, 1, 7], true), Some((Bytes::from_static(&[7]), true)));
        let malformed: [&[u8]; 5] =
            [&[], &[0; 10], &[0, 255, 255, 255, 255], &[1, 0, 0, 0, 0], &[2, 0, 0, 0, 0]];
        for body in malformed {
            assert_eq!(opened(body, false), None, "{body:?}");
        }
    }

    async fn sent(encoding: Encoding, responses: Vec<Result<Vec<u8>, Status>>) -> Vec<u8> {
        let method = methods().into_iter().find(|method| method.name() == "TransferLeader").unwrap();
        let body = respond(encoding, method.output(), stream::iter(responses).boxed()).into_body();
        axum::body::to_bytes(body, 1 << 20).await.unwrap().to_vec()
    }

    #[tokio::test]
    async fn a_stream_ends_with_its_outcome() {
        assert_eq!(
            sent(Encoding::Json, vec![Ok(vec![8, 2])]).await,
            b"\0\0\0\0\x0e{\"leader\":\"2\"}\x02\0\0\0\x02{}"
        );
        let failed =
            sent(Encoding::Protobuf, vec![Ok(vec![8, 2]), Err(Status::aborted("stop")), Ok(vec![8, 3])])
                .await;
        assert_eq!(failed[..8], [0, 0, 0, 0, 2, 8, 2, END_OF_STREAM]);
        let end: serde_json::Value = serde_json::from_slice(&failed[12..]).unwrap();
        assert_eq!(end["error"]["code"], "aborted");
    }
}
