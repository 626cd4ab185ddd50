//! How the gateway obtains OAuth tokens for an upstream, and the updates that nodes propose for a user's tokens.

use super::proof::named;
use crate::ids::{PrincipalId, TenantId, UpstreamId};
use crate::model::Confidential;

named! {
    Flow {
        /// One token for the gateway.
        ClientCredentials = "client_credentials",
        /// One token per caller, exchanged for the gateway's identity assertion.
        /// Source: RFC 8693.
        TokenExchange = "token_exchange",
        /// Each user logs in at the upstream.
        Login = "login",
    }
}

/// Empty fields are discovered from the upstream's metadata.
#[derive(Clone, PartialEq, Eq)]
pub struct OAuth {
    pub flow: Flow,
    pub client_id: String,
    pub client_secret: String,
    pub scopes: Vec<String>,
    pub issuer: String,
    pub authorize_url: String,
    pub token_url: String,
    pub audience: String,
    /// Where browsers and the authorization server reach the gateway.
    pub address: String,
}

impl OAuth {
    pub fn new(flow: Flow) -> Self {
        let (client_id, client_secret, scopes, issuer, authorize_url, token_url, audience, address) =
            Default::default();
        Self { flow, client_id, client_secret, scopes, issuer, authorize_url, token_url, audience, address }
    }
}

impl std::fmt::Debug for OAuth {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "OAuth({})", self.flow.name())
    }
}

named! {
    TokenStep {
        LoggedIn = "create",
        /// A node is about to refresh them.
        Claimed = "claim",
        /// The refresh has finished or failed.
        Released = "release",
        Ended = "end",
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct TokenChange {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    pub upstream: UpstreamId,
    pub step: TokenStep,
    /// The record revision that the node read. A new login replaces any revision.
    pub revision: u64,
    /// `None`: the same as before.
    pub secrets: Option<Confidential>,
}
