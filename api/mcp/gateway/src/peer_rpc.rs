//! JSON requests between gateways. They travel as forwarded requests, with methods that no client request has.

use bytes::BytesMut;
use futures_util::TryStreamExt as _;
use only1mcp_domain::ids::NodeId;
use serde::Serialize;
use serde::de::DeserializeOwned;
use tokio::time::{Duration, timeout};

use crate::ports::{Forwarded, HomeNodes};

/// Returns `None` if `node` gives no valid answer in time.
pub(crate) async fn ask<T: DeserializeOwned>(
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
