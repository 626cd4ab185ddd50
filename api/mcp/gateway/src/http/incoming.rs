//! An HTTP request from a client or from another node.

use std::net::IpAddr;

use axum::body::Body;
use bytes::Bytes;
use http::{HeaderMap, Method, Uri};
use http_body_util::{BodyExt as _, Limited};
use only1mcp_mcp_protocol::Envelope;
use tokio::time::{Duration, timeout};

const REST_BYTES_MAX: usize = 64 << 10;
const REST_TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) enum IncomingBody {
    Streamed(Body),
    /// The body as read and bounded by the node that forwarded the request.
    Whole(Bytes),
}

impl IncomingBody {
    /// Reads the body of a refused request; `None` if it is long or slow.
    pub(crate) async fn read_rest(self) -> Option<Bytes> {
        match self {
            Self::Streamed(body) => Some(
                timeout(REST_TIMEOUT, Limited::new(body, REST_BYTES_MAX).collect())
                    .await
                    .ok()?
                    .ok()?
                    .to_bytes(),
            ),
            Self::Whole(body) => Some(body),
        }
    }
}

pub(crate) struct Incoming {
    pub(crate) method: Method,
    pub(crate) headers: HeaderMap,
    /// The request's target. In HTTP/2 its authority replaces the `Host` header.
    pub(crate) uri: Uri,
    pub(crate) body: IncomingBody,
    pub(crate) source: Option<IpAddr>,
    /// The tenant in the path, not validated.
    pub(crate) path_tenant: Option<String>,
    /// The virtual server in the path, likewise.
    pub(crate) path_server: Option<String>,
    /// What a request without a session says of its client.
    pub(crate) envelope: Option<std::sync::Arc<Envelope>>,
    /// Whether another node forwarded the request. It is not forwarded again.
    pub(crate) forwarded: bool,
    /// Whether this is a copy that every member gets. Only the node that runs the named request acts on it.
    pub(crate) copy: bool,
}
