//! Refuses a write with a setting that its node would drop. The check is part of the transport, so it covers every
//! command and every node that a request fails over to.

use std::sync::Once;
use std::time::Duration;

use bytes::Bytes;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::request::Parts;
use http::{HeaderMap, Request};
use http_body_util::Full;
use only1mcp_client::Api;
use only1mcp_client::schema::{DIGEST_HEADER, NodeSchema};
use only1mcp_proto::admin::{SCHEMA_DIGEST, WRITE_PATHS};
use tonic::body::Body;
use tonic::codegen::StdError;
use tonic::transport::Channel;
use tonic::{Code, Status};
use tonic_types::{ErrorDetails, StatusExt as _};
use tower::ServiceExt as _;

/// Any response shows the digest. This one needs no credentials, so it leaves no audit event.
const PROBE_PATH: &str = "/grpc.health.v1.Health/Check";
/// A gRPC message follows a compression flag and its length.
const PREFIX_BYTES: usize = 5;
/// Not settings: a note for the audit trail, confirmations that a node without the field does not ask for, and what to
/// keep of a record, which such a node replaces as a whole.
const HINTS: [&str; 7] = [
    "PutPriceRequest.imported",
    "ApplyRequest.allow_shorter_retention",
    "SetRetentionRequest.allow_shorter_retention",
    "WantedRecord.clear",
    "WantedRecord.keep",
    "WriteOptions.clear",
    "WriteOptions.keep",
];
/// The API promises that an older cluster skips these with a warning.
const OPTIONAL_RECORDS: &str = "ApplyRequest.optional_records";

/// What is known about the schema of one node.
#[derive(Default)]
pub(super) struct WriteCheck {
    /// `None` before the node's first response, and after a failure: it may restart with another version.
    has_own_schema: parking_lot::Mutex<Option<bool>>,
    schema: tokio::sync::Mutex<NodeSchema>,
}

impl WriteCheck {
    /// Notes the headers of the node's response, or that none came. Returns whether the node no longer has our schema.
    pub(super) fn observe(&self, response: Option<&HeaderMap>) -> bool {
        let is_own =
            |headers: &HeaderMap| headers.get(DIGEST_HEADER).is_some_and(|digest| digest == SCHEMA_DIGEST);
        let now = response.map(is_own);
        std::mem::replace(&mut *self.has_own_schema.lock(), now) == Some(true) && now == Some(false)
    }

    /// Returns the settings of a write that the node would drop. Errors: the node does not show its schema in time.
    pub(super) async fn dropped_settings(
        &self,
        channel: &Channel,
        (head, body): (&Parts, &[u8]),
        timeout: Duration,
    ) -> Result<Vec<String>, StdError> {
        let late = |_| Status::deadline_exceeded("the node did not show its schema in time");
        tokio::time::timeout(timeout, Box::pin(self.compare(channel, head, body))).await.map_err(late)?
    }

    async fn compare(&self, channel: &Channel, head: &Parts, body: &[u8]) -> Result<Vec<String>, StdError> {
        // Concurrent writes wait here for the first one's requests.
        let mut schema = self.schema.lock().await;
        if self.has_own_schema.lock().is_none() {
            *schema = NodeSchema::default();
            let probe = Request::post(PROBE_PATH).header(CONTENT_TYPE, "application/grpc");
            let probe = probe.body(Body::new(Full::new(Bytes::from_static(&[0; PREFIX_BYTES]))))?;
            self.observe(Some(channel.clone().oneshot(probe).await?.headers()));
        }
        if *self.has_own_schema.lock() == Some(true) {
            return Ok(Vec::new());
        }
        let authorization = head.headers.get(AUTHORIZATION).cloned();
        let node = Api::new(channel.clone()).with(move |request| {
            request.headers_mut().extend(authorization.clone().map(|value| (AUTHORIZATION, value)));
        });
        let message = body.get(PREFIX_BYTES..).unwrap_or_default();
        let mut unknown = schema.unknown_settings(node, head.uri.path(), message).await?;
        unknown.retain(|setting| !HINTS.contains(&setting.as_str()));
        if unknown.remove(OPTIONAL_RECORDS) {
            static WARNED: Once = Once::new();
            WARNED.call_once(|| eprintln!("warning: some records are skipped until the cluster is upgraded"));
        }
        Ok(Vec::from_iter(unknown))
    }
}

pub(super) fn is_write(request: &Parts) -> bool {
    WRITE_PATHS.contains(&request.uri.path())
}

/// Returns the error for a write that was not sent to `endpoint`. If an earlier attempt may have reached a node, its
/// outcome stays unknown. INVARIANT: P8
pub(super) fn refusal(endpoint: &str, dropped: &[String], was_sent_before: bool) -> Status {
    let why = format!("the version of {endpoint} would ignore {}", dropped.join(", "));
    if was_sent_before {
        return Status::unavailable(why);
    }
    Status::with_error_details(
        Code::FailedPrecondition,
        format!("{why}, so the change was not sent: upgrade the cluster first"),
        ErrorDetails::with_error_info("FEATURE_LEVEL_LOW", "only1mcp", []),
    )
}

#[cfg(test)]
mod tests;
