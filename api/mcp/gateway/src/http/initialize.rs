//! Opens a session.

use std::sync::Arc;

use http::StatusCode;
use http::header::HeaderValue;
use only1mcp_domain::decide::Reason;
use only1mcp_mcp_protocol::InitializeRequest;
use only1mcp_mcp_protocol::json::{Message, RawObject, RequestId, RpcError, code, raw, response};
use only1mcp_mcp_sessions::{PREFERS_SESSIONLESS, Session, SessionLimitReached, TokenText};

use crate::http::Frontend;
use crate::http::access::{random_id, session_refused};
use crate::http::answer::{Answer, error, json};
use crate::http::headers::SESSION;
use crate::http::incoming::Incoming;
use crate::ports::CallerInfo;

impl Frontend {
    pub(super) async fn initialize(
        self: &Arc<Self>,
        mut caller: CallerInfo,
        mut incoming: Incoming,
        id: &RequestId,
        message: &Message,
    ) -> Result<Answer, Answer> {
        let busy = |problem: &RpcError| error(StatusCode::SERVICE_UNAVAILABLE, problem, Some(&id.raw));
        let session = random_id().ok_or_else(|| busy(&RpcError::reason(Reason::Overloaded)))?;
        if self.lifecycle.is_draining() {
            if !incoming.forwarded
                && let Some(home) = self.store.find_home(session, &caller.tenant, self.cluster.node()).await
                && let Some(answer) = self
                    .forwarder
                    .forward(home, &mut incoming, message.object.to_line().into_bytes(), Some(id))
                    .await
            {
                return Ok(answer);
            }
            return Err(busy(&RpcError::reason(Reason::Draining)));
        }
        let read =
            message.params().ok_or("params has a duplicate member").and_then(|p| InitializeRequest::read(&p));
        let asked = match read {
            Ok(asked) => asked,
            Err(why) => {
                let problem = RpcError::new(code::INVALID_PARAMS, why);
                return Ok(json(StatusCode::OK, problem.to_response(Some(&id.raw))));
            }
        };
        caller.session = Some(session);
        let check =
            || self.session_control.check_session(&caller).map_err(|refused| session_refused(&refused));
        check()?;
        self.session_control.check_network(&caller).map_err(|refused| session_refused(&refused))?;
        let permit = self.session_control.acquire_session_permit(&caller).await;
        let permit = permit.map_err(|refused| busy(&RpcError::refused(&refused)))?;
        // INVARIANT: P4 (a revocation during the wait could not end this session, which did not exist yet)
        check()?;
        let issued_at_ms = self.cluster.now_ms();
        let token = TokenText {
            session,
            identity: caller.identity.clone(),
            tenant: caller.tenant.clone(),
            home: self.cluster.node(),
            version: asked.version,
            capabilities: asked.capabilities,
            issued_at_ms,
            expires_at_ms: issued_at_ms.saturating_add(self.config.session_ms_max),
        };
        let text = self.token_key()?.seal(&token).map_err(|_| busy(&RpcError::reason(Reason::Overloaded)))?;
        let mut capabilities = asked.stated.clone();
        if self.store.fallbacks.contains(&caller, [&asked.client_name, &asked.client_version]) {
            capabilities = RawObject::of(&capabilities)
                .unwrap_or_default()
                .with(PREFERS_SESSIONLESS, raw(&true))
                .to_raw();
        }
        let opened = Session::new(&token, caller.clone(), capabilities, 0, permit, &self.config);
        let opened = self
            .store
            .sessions
            .insert(opened, &self.config)
            .map_err(|SessionLimitReached(max)| busy(&RpcError::overloaded("sessions", max)))?;
        self.store.copy_session(&opened);
        self.metrics.session_opened();
        self.session_control.session_opened(&caller, &asked.client_name, &asked.client_version, asked.agreed);
        let result = asked.result(&self.catalog.instructions(&caller, Some(&opened)).await);
        let mut answer = json(StatusCode::OK, response(&id.raw, result));
        if let Ok(value) = HeaderValue::from_str(&text) {
            answer.headers_mut().insert(SESSION, value);
        }
        Ok(answer)
    }
}
