//! Requests between gateways. Their own are JSON, and travel as forwarded requests with methods that no client request has.

use std::net::IpAddr;

use axum::response::Response;
use bytes::{Bytes, BytesMut};
use futures_util::TryStreamExt as _;
use futures_util::future::BoxFuture;
use futures_util::stream::{self, BoxStream, StreamExt as _};
use only1mcp_domain::ids::{NodeId, TenantId};
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Duration, timeout};

/// An HTTP request that is forwarded to the session's home node.
pub struct Forwarded {
    pub method: String,
    /// Headers with lower-case names. Credentials are included, because requests between nodes travel over mTLS.
    pub headers: Vec<(String, Bytes)>,
    pub body: Bytes,
    pub source: Option<IpAddr>,
    /// The tenant in the request's path, if there is one.
    pub tenant: Option<TenantId>,
    /// Whether this is a copy that every other member gets. The node that runs the named request acts on it, and no
    /// node forwards it again.
    pub copy: bool,
}

pub struct ForwardedAnswer {
    pub status: u16,
    pub headers: Vec<(String, Bytes)>,
    pub body: BoxStream<'static, Result<Bytes, std::io::Error>>,
}

impl ForwardedAnswer {
    /// Splits a chunk of the body into parts that fit a message between nodes.
    pub fn split(chunk: std::io::Result<Bytes>) -> Vec<std::io::Result<Bytes>> {
        const PART_BYTES_MAX: usize = only1mcp_domain::limits::PEER_MESSAGE_BYTES_MAX / 2;
        match chunk {
            Ok(chunk) => chunk.chunks(PART_BYTES_MAX).map(|part| Ok(chunk.slice_ref(part))).collect(),
            failed => vec![failed],
        }
    }
}

impl From<Response> for ForwardedAnswer {
    fn from(answer: Response) -> Self {
        let (parts, body) = answer.into_parts();
        let headers = parts.headers.iter();
        let headers =
            headers.map(|(name, value)| (name.as_str().to_owned(), Bytes::copy_from_slice(value.as_bytes())));
        Self {
            status: parts.status.as_u16(),
            headers: headers.collect(),
            body: body
                .into_data_stream()
                .flat_map(|chunk| stream::iter(Self::split(chunk.map_err(std::io::Error::other))))
                .boxed(),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, thiserror::Error)]
pub enum ForwardError {
    /// The node was removed, has failed, or was not reached within its deadline. It did not get the request.
    #[error("node {0} cannot be reached")]
    Gone(NodeId),
    /// The request was sent and may have had its effect.
    #[error("node {0} was lost before it answered")]
    Lost(NodeId),
}

/// Reaches other nodes' gateways over the peer port.
pub trait HomeNodes: Send + Sync + 'static {
    /// Returns all other members, at most `limits::NODES_MAX`.
    fn others(&self) -> Vec<NodeId>;

    /// Returns all members in the region of `node`.
    fn in_region_of(&self, node: NodeId) -> Vec<NodeId>;

    fn forward(
        &self,
        node: NodeId,
        request: Forwarded,
    ) -> BoxFuture<'_, Result<ForwardedAnswer, ForwardError>>;
}

/// Returns `None` if `node` gives no valid answer in time.
pub async fn ask<T: DeserializeOwned>(
    homes: &dyn HomeNodes,
    within: Duration,
    node: NodeId,
    method: &str,
    body: &impl Serialize,
) -> Option<T> {
    let (method, body) = (method.to_owned(), serde_json::to_vec(body).ok()?.into());
    let request = Forwarded { method, headers: Vec::new(), body, source: None, tenant: None, copy: true };
    let answer = async { homes.forward(node, request).await.ok()?.body.try_collect::<BytesMut>().await.ok() };
    serde_json::from_slice(&timeout(within, answer).await.ok()??).ok()
}
