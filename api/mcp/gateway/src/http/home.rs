//! Brings a request to its session's home, wherever that is now. Only a request that no node has taken is sent again.

use std::sync::Arc;

use bytes::Bytes;
use http::StatusCode;
use http::header::HeaderName;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::NodeId;
use only1mcp_mcp_protocol::json::{RequestId, RpcError};
use only1mcp_mcp_sessions::{EndReason, Session, TokenText};

use crate::http::Frontend;
use crate::http::access::session_not_found;
use crate::http::answer::{Answer, error};
use crate::http::incoming::Incoming;
use crate::ports::CallerInfo;

/// Names the home in the 404 for a node that forwarded to another one. Only a node that is looking for the home sends the
/// header with the request; for any other the request is forwarded once more.
pub(super) const HOME: HeaderName = HeaderName::from_static("x-only1mcp-home");
const ATTEMPTS_MAX: usize = 5;

pub(super) enum Home {
    Here(Arc<Session>),
    /// Another node has given this answer.
    Elsewhere(Answer),
    /// This node is leaving, and no other takes the session.
    Nowhere,
}

pub(super) fn unavailable(reason: Reason) -> Answer {
    error(StatusCode::SERVICE_UNAVAILABLE, &RpcError::reason(reason), None)
}

impl Frontend {
    /// Forwards the request, whose message has `id`, or adopts its session.
    /// Errors: the HTTP answer to give.
    pub(super) async fn reach_home(
        self: &Arc<Self>,
        token: &TokenText,
        caller: &mut CallerInfo,
        incoming: &mut Incoming,
        body: Bytes,
        id: Option<&RequestId>,
    ) -> Result<Home, Answer> {
        let own = self.cluster.node();
        let redirects = incoming.headers.insert(HOME, token.home.0.into()).is_some() && incoming.forwarded;
        let known = self.store.copies.home(token.session).unwrap_or(token.home);
        let mut named = Some(known)
            .filter(|home| *home != own && !redirects && self.placement.runs_on(&token.tenant, *home));
        for _ in 0..ATTEMPTS_MAX {
            let home = match named.take().filter(|home| *home != own || !self.lifecycle.is_draining()) {
                Some(home) => Some(home),
                None => self.store.find_home(token.session, &token.tenant, token.home).await,
            };
            let Some(home) = home.or((!self.lifecycle.is_draining()).then_some(own)) else {
                return Ok(Home::Nowhere);
            };
            if home == own {
                if self.store.copies.has_ended(token.session) {
                    return Err(session_not_found());
                }
                let envelope = incoming.envelope.clone();
                let session = self.adopter.adopt(token, caller, envelope.as_deref()).await;
                let session =
                    session.map_err(|problem| error(StatusCode::SERVICE_UNAVAILABLE, &problem, None))?;
                // INVARIANT: P4 (what was revoked meanwhile could not end the session, which was not here yet)
                let close = |_: &Answer| self.store.close_session(token.session, &EndReason::SessionClosed);
                self.enter_session(token, caller).inspect_err(close)?;
                return Ok(Home::Here(session));
            }
            if self.lifecycle.is_draining() {
                self.store.sessions.retire(token.session);
            }
            if redirects {
                let mut moved = session_not_found();
                moved.headers_mut().insert(HOME, home.0.into());
                return Err(moved);
            }
            let Some(answer) = self.forwarder.forward(home, incoming, body.clone(), id).await else {
                continue;
            };
            named = answer.headers().get(HOME).and_then(|home| home.to_str().ok()?.parse().ok()).map(NodeId);
            if named.is_none() {
                if home != known {
                    self.store.copies.remember_home(token.session, home);
                }
                return Ok(Home::Elsewhere(answer));
            }
        }
        Err(unavailable(Reason::Stale))
    }
}
