//! Passes a large body between nodes. The sender offers it, and the receiver fetches it once it has reserved the memory.
//! So a request that waits for memory neither occupies any nor blocks the connection.

use std::collections::BTreeMap;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use axum::body::{Body, HttpBody};
use bytes::Bytes;
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use http::StatusCode;
use hyper::body::{Frame, SizeHint};
use only1mcp_domain::ids::NodeId;
use parking_lot::{Mutex, MutexGuard};
use serde::{Deserialize, Serialize};

use crate::http::answer::{Answer, empty};
use crate::http::stream::Events;
use crate::ports::{Forwarded, HomeNodes};

/// The method between nodes that fetches a body.
pub(super) const FETCH_BODY: &str = "BODY";

type Token = [u8; 16];

/// The bodies of the requests that this node is forwarding. Those requests account for the memory.
#[derive(Default)]
pub(super) struct OfferedBodies(Mutex<BTreeMap<Token, Bytes>>);

/// Withdraws the offer when it is dropped.
pub(super) struct Offer<'a> {
    bodies: &'a OfferedBodies,
    pub(super) reference: BodyReference,
}

/// What is sent in place of the body.
#[derive(Serialize, Deserialize)]
pub(super) struct BodyReference {
    node: u64,
    token: Token,
    bytes: u64,
}

struct FetchedBody {
    parts: Events,
    bytes_left: u64,
}

impl OfferedBodies {
    pub(super) fn offer(&self, own: NodeId, body: Bytes) -> Offer<'_> {
        let reference = BodyReference { node: own.0, token: rand::random(), bytes: body.len() as u64 };
        self.lock().insert(reference.token, body);
        Offer { bodies: self, reference }
    }

    /// Answers [`FETCH_BODY`], once for each offer.
    pub(super) fn answer(&self, token: &[u8]) -> Answer {
        let body = self.lock().remove(token);
        body.map_or_else(|| empty(StatusCode::NOT_FOUND), |body| Answer::new(body.into()))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Token, Bytes>> {
        self.0.lock()
    }
}

impl Drop for Offer<'_> {
    fn drop(&mut self) {
        self.bodies.lock().remove(&self.reference.token);
    }
}

impl BodyReference {
    /// Returns a body of known size, which is fetched when it is first read.
    pub(super) fn into_body(self, homes: Arc<dyn HomeNodes>) -> Body {
        let Self { node, token, bytes } = self;
        let request = Forwarded {
            method: FETCH_BODY.to_owned(),
            headers: Vec::new(),
            body: Bytes::copy_from_slice(&token),
            source: None,
            tenant: None,
            copy: false,
        };
        let fetch = async move {
            match homes.forward(NodeId(node), request).await {
                Ok(answer) if answer.status == StatusCode::OK.as_u16() => Ok(answer.body),
                _ => Err(io::Error::other("the forwarding node did not send the body")),
            }
        };
        Body::new(FetchedBody { parts: stream::once(fetch).try_flatten().boxed(), bytes_left: bytes })
    }
}

impl HttpBody for FetchedBody {
    type Data = Bytes;
    type Error = io::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<io::Result<Frame<Bytes>>>> {
        self.parts.poll_next_unpin(context).map_ok(|part| {
            self.bytes_left = self.bytes_left.saturating_sub(part.len() as u64);
            Frame::data(part)
        })
    }

    fn size_hint(&self) -> SizeHint {
        SizeHint::with_exact(self.bytes_left)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_body_is_sent_once_and_only_while_it_is_offered() {
        let bodies = OfferedBodies::default();
        let offer = bodies.offer(NodeId(1), "kept".into());
        let (kept, withdrawn) =
            (offer.reference.token, bodies.offer(NodeId(1), "gone".into()).reference.token);
        assert_eq!(
            [withdrawn, kept, kept].map(|token| bodies.answer(&token).status().as_u16()),
            [404, 200, 404]
        );
    }
}
