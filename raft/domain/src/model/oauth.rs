//! How the gateway obtains OAuth tokens or personal keys for an upstream, and the updates that nodes propose for them.

use std::collections::BTreeMap;

use super::proof::named;
use crate::ids::{PrincipalId, TenantId, UpstreamId};
use crate::model::Confidential;
use crate::records::{sum, texts};

named! {
    Flow {
        /// One token for the gateway.
        ClientCredentials = "client_credentials",
        /// One token per caller, exchanged for the gateway's identity assertion.
        /// Source: RFC 8693.
        TokenExchange = "token_exchange",
        /// Each user logs in at the upstream.
        Login = "login",
        /// Each user enters an API key of their own, which takes the place of a token.
        PersonalKey = "personal_key",
        /// One token for the gateway, from the JSON key of a Google service account in `client_secret`. For model
        /// providers, since release 36.
        ServiceAccount = "service_account",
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
    pub options: OAuthOptions,
    pub key: PersonalKey,
}

/// Adjustments for authorization servers that differ from the usual.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct OAuthOptions {
    /// The only way in which the client secret is sent; empty to try both.
    pub client_auth: String,
    /// Added to authorization requests. An empty value removes a parameter that the gateway would add.
    pub authorize_parameters: BTreeMap<String, String>,
    /// Leaves out the resource indicator that the upstream advertises.
    pub omit_resource: bool,
}

impl OAuthOptions {
    pub const BASIC: &str = "client_secret_basic";
    pub const POST: &str = "client_secret_post";
}

/// How a user's own key is asked for and sent. The default is a bearer token.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct PersonalKey {
    pub header: String,
    pub prefix: String,
    /// Says where a user gets a key.
    pub instructions: String,
}

impl PersonalKey {
    pub fn header_name(&self) -> &str {
        if self.header.is_empty() { "Authorization" } else { &self.header }
    }

    /// A space follows a prefix that ends in a letter or digit.
    pub fn header_value(&self, key: &str) -> String {
        let prefix = if self.header.is_empty() && self.prefix.is_empty() { "Bearer" } else { &self.prefix };
        let space = if prefix.ends_with(char::is_alphanumeric) { " " } else { "" };
        [prefix, space, key].concat()
    }
}

impl Flow {
    /// Whether each user connects an account, whose secrets the cluster stores.
    pub fn is_interactive(self) -> bool {
        matches!(self, Self::Login | Self::PersonalKey)
    }
}

impl OAuth {
    pub fn new(flow: Flow) -> Self {
        let (client_id, client_secret, scopes, issuer, authorize_url, token_url, audience, address) =
            Default::default();
        let (options, key) = Default::default();
        Self {
            flow,
            client_id,
            client_secret,
            scopes,
            issuer,
            authorize_url,
            token_url,
            audience,
            address,
            options,
            key,
        }
    }

    /// Whether it uses settings that need release 35.
    pub fn has_extensions(&self) -> bool {
        self.flow == Flow::PersonalKey
            || self.options != OAuthOptions::default()
            || self.key != PersonalKey::default()
    }

    pub fn size_bytes(&self) -> usize {
        let OAuth {
            flow: _,
            client_id,
            client_secret,
            scopes,
            issuer,
            authorize_url,
            token_url,
            audience,
            address,
            options: _,
            key: _,
        } = self;
        sum([
            texts([client_id, client_secret, issuer, authorize_url, token_url, audience, address]),
            texts(scopes),
            self.options_bytes(),
        ])
    }

    fn options_bytes(&self) -> usize {
        if !self.has_extensions() {
            return 0;
        }
        let OAuth { options, key, .. } = self;
        sum([
            texts([&options.client_auth, &key.header, &key.prefix, &key.instructions]),
            texts(options.authorize_parameters.keys()),
            texts(options.authorize_parameters.values()),
        ])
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
