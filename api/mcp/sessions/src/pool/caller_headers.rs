//! The headers that an upstream gets from or about the caller: those on its allow-list, and the caller's identity.

use std::sync::Arc;

use http::{HeaderMap, HeaderName, HeaderValue};
use only1mcp_domain::model::{Handling, Upstream};
use only1mcp_mcp_protocol::json::SendState;
use only1mcp_mcp_upstreams::UpstreamError;
use only1mcp_pipeline::ports::CallerInfo;

use crate::pool::UpstreamPool;

/// Copies the headers of a request that some upstream could be given. `credentials`: all that the request presents.
pub fn forwardable(headers: &HeaderMap, credentials: &[&str]) -> Vec<(HeaderName, HeaderValue)> {
    // A client may send its key a second time, under any name.
    let has_credential = |value: &HeaderValue| {
        let value = String::from_utf8_lossy(value.as_bytes());
        credentials.iter().any(|credential| value.contains(credential))
    };
    let kept =
        headers.iter().filter(|(name, value)| Handling::can_forward(name.as_str()) && !has_credential(value));
    let copy = |(name, value): (&HeaderName, &HeaderValue)| {
        // The original shares the connection's read buffer, which a session would keep alive.
        let mut value = HeaderValue::from_bytes(value.as_bytes()).ok()?;
        value.set_sensitive(true);
        Some((name.clone(), value))
    };
    kept.filter_map(copy).collect()
}

impl UpstreamPool {
    /// Has the later rounds of a call carry a new token of the caller's identity.
    pub fn renew_identity(
        self: &Arc<Self>,
        caller: &Arc<CallerInfo>,
        upstream: &Arc<Upstream>,
        sent: &SendState,
    ) {
        if upstream.handling.identity_header.is_empty() {
            return;
        }
        let (pool, caller, upstream) = (Arc::downgrade(self), caller.clone(), upstream.clone());
        sent.set_header_source(move || {
            let mut headers = HeaderMap::new();
            // Without a new token the round carries the first, which the upstream may still accept.
            let _ = pool.upgrade().map(|pool| pool.add_caller_headers(&caller, &upstream, &mut headers));
            headers
        });
    }

    /// Errors: the upstream wants the caller's identity, and somebody else holds the key or this node cannot sign it.
    pub fn add_caller_headers(
        &self,
        caller: &CallerInfo,
        upstream: &Upstream,
        headers: &mut HeaderMap,
    ) -> Result<(), UpstreamError> {
        let Handling { forward_headers, identity_header, .. } = &upstream.handling;
        if !upstream.handling.has_caller_headers() {
            return Ok(());
        }
        for (name, value) in &caller.headers {
            if forward_headers.iter().any(|allowed| allowed.eq_ignore_ascii_case(name.as_str())) {
                headers.append(name, value.clone());
            }
        }
        let Ok(name) = HeaderName::from_bytes(identity_header.as_bytes()) else { return Ok(()) };
        let state = self.cluster.state();
        if caller.identity.key_record(&state).is_some_and(|key| state.other_holder(key).is_some()) {
            let why = "the caller's identity is not signed for an impersonation key, or a key that somebody else has \
                       issued: log in, or ask an administrator to rotate the key"
                .to_owned();
            return Err(UpstreamError::NoToken { why });
        }
        let scheme = if name == http::header::AUTHORIZATION { "Bearer " } else { "" };
        let token = self.upstream_access.identity_token(caller, upstream);
        let mut value =
            token.and_then(|token| HeaderValue::from_str(&format!("{scheme}{token}")).ok()).ok_or_else(
                || UpstreamError::NoToken { why: "this node cannot sign the caller's identity".to_owned() },
            )?;
        value.set_sensitive(true);
        headers.insert(name, value);
        Ok(())
    }
}
