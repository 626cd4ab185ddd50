//! The gateway's request for an OAuth token for an upstream.

use std::sync::Arc;

use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::Upstream;

#[derive(Clone)]
pub struct TokenRequest {
    /// With its secrets.
    pub upstream: Arc<Upstream>,
    pub caller: Option<(TenantId, PrincipalId)>,
    pub challenge: Option<Challenge>,
}

/// An upstream's rejection of a request because its token is invalid or missing.
#[derive(Clone)]
pub struct Challenge {
    /// `WWW-Authenticate`.
    pub header: String,
    pub token: Option<String>,
    pub lacks_scope: bool,
    /// The token was issued in response to an earlier challenge.
    pub is_repeated: bool,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum NoToken {
    /// The user must open this URL.
    LogIn(String),
    /// The reason, as text for the caller.
    Failed(String),
}

impl<T: Into<String>> From<T> for NoToken {
    fn from(why: T) -> Self {
        Self::Failed(why.into())
    }
}
