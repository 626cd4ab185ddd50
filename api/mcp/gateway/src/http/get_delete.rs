//! GET reads a session's own stream or resumes a broken one. DELETE ends a session.

use std::sync::Arc;

use bytes::Bytes;
use http::StatusCode;
use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::json::{RpcError, code};
use only1mcp_mcp_sessions::EndReason;
use tokio::time::{Duration, timeout};

use crate::http::Frontend;
use crate::http::access::{check_version, session_refused};
use crate::http::answer::{Answer, empty, error};
use crate::http::headers::{LAST_EVENT_ID, accepts, single};
use crate::http::home::{Home, unavailable};
use crate::http::incoming::Incoming;
use crate::http::stream::{StreamOptions, events, parse_event_id, streamed};

const HOME_PATIENCE: Duration = Duration::from_secs(2);

impl Frontend {
    pub(crate) async fn get(self: &Arc<Self>, mut incoming: Incoming) -> Result<Answer, Answer> {
        let bad = |status, why: &str| error(status, &RpcError::new(code::BAD_REQUEST, why), None);
        let mut caller = self.authenticator.authenticate(&mut incoming).await?;
        if !accepts(&incoming.headers, &["text/event-stream"]) {
            return Err(bad(StatusCode::NOT_ACCEPTABLE, "Accept must include text/event-stream"));
        }
        check_version(&incoming)?;
        if !self.placement.runs_here(&caller.tenant) {
            return self.pass_to_own_node(&caller, &mut incoming, Bytes::new(), None).await;
        }
        let token = self.verify_session(&incoming, &mut caller)?;
        let session = match self.store.sessions.get(token.session) {
            Some(session) => session,
            None => match self.reach_home(&token, &mut caller, &mut incoming, Bytes::new(), None).await? {
                Home::Here(session) => session,
                Home::Elsewhere(answer) => return Ok(answer),
                Home::Nowhere => return Err(unavailable(Reason::Draining)),
            },
        };
        session.touch();
        let unknown = || bad(StatusCode::BAD_REQUEST, "Last-Event-ID names no stream that can be resumed");
        let reader = match single(&incoming.headers, &LAST_EVENT_ID).map_err(|_| unknown())? {
            None => session.stream.reader(None),
            Some(text) => {
                let (stream, seen) = parse_event_id(text).ok_or_else(unknown)?;
                session.resume(stream, seen).ok_or_else(unknown)?
            }
        };
        // Clients resume a stream that ends without a result, as that of a canceled call does, until they get this status.
        if reader.is_exhausted() {
            return Ok(empty(StatusCode::NO_CONTENT));
        }
        let options = StreamOptions {
            ids: true,
            primed: token.version.primes_streams(),
            later_reader: Some(Arc::new(caller)),
        };
        Ok(streamed(events(self, reader, None, &options)))
    }

    /// Ends a session. Any node can do it, because the replicated tombstone closes the session on all others, including
    /// its home. The home is asked first all the same, or the next request could reach it before the tombstone.
    pub(crate) async fn delete(self: &Arc<Self>, mut incoming: Incoming) -> Result<Answer, Answer> {
        let mut caller = self.authenticator.authenticate(&mut incoming).await?;
        check_version(&incoming)?;
        let token = self.verify_session(&incoming, &mut caller)?;
        let home = self.store.copies.home(token.session).unwrap_or(token.home);
        if home != self.cluster.node() && !incoming.forwarded {
            let asked =
                timeout(HOME_PATIENCE, self.forwarder.forward(home, &mut incoming, Bytes::new(), None)).await;
            if let Some(answer) = asked.ok().flatten().filter(|answer| answer.status().is_success()) {
                return Ok(answer);
            }
        }
        self.store.close_session(token.session, &EndReason::SessionClosed);
        let closed = self.session_control.close_session(caller, token.session).await;
        closed.map_err(|refused| session_refused(&refused))?;
        Ok(empty(StatusCode::NO_CONTENT))
    }
}
