//! The gateway's requests for tokens at one authorization server. Source: RFC 6749.

use only1mcp_cluster::TokenRequest;
use only1mcp_domain::model::OAuthOptions;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::time::TimestampMs;
use only1mcp_outbound::oauth::{ClientAuth, TokenClient, TokenError, TokenErrorKind, Tokens};
use serde::{Deserialize, Serialize};
use url::Url;

use super::discovery::Server;
use super::tokens::{ProtectedResource, safe_url};

pub(super) const METHODS: &str = "token_endpoint_auth_methods_supported";
pub(super) const BASIC: &str = OAuthOptions::BASIC;
pub(super) const POST: &str = OAuthOptions::POST;

/// Stored with a person's tokens: append only.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct OAuthClient {
    pub(super) id: String,
    /// The secret from dynamic registration. A configured secret stays in the upstream's record, where it can be replaced.
    pub(super) secret: String,
    /// The authentication method to try first.
    pub(super) method: String,
    pub(super) token_url: String,
    pub(super) resource: String,
    /// Whether the form names the client beside a Basic header. The Python SDK requires that, and Okta refuses it.
    #[serde(default)]
    pub(super) repeats_id: bool,
}

/// Stored likewise.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Token {
    pub(super) access: String,
    pub(super) refresh: String,
    renew_at_ms: u64,
}

pub(super) struct TokenFailure {
    pub(super) why: String,
    pub(super) kind: TokenErrorKind,
}

impl From<String> for TokenFailure {
    fn from(why: String) -> Self {
        Self { why, kind: TokenErrorKind::Malformed }
    }
}

impl OAuthClient {
    /// A client without a secret, whose grant authenticates it.
    pub(super) fn public(id: &str, token_url: &str) -> Self {
        Self { id: id.to_owned(), token_url: token_url.to_owned(), ..Self::default() }
    }
}

impl Token {
    /// It is renewed after 90% of its lifetime.
    pub(super) fn new(access: String, expires_in_s: Option<u64>, now: TimestampMs) -> Self {
        let renew_at_ms =
            expires_in_s.map_or(u64::MAX, |seconds| now.0.saturating_add(seconds.saturating_mul(900)));
        Self { access, refresh: String::new(), renew_at_ms }
    }

    pub(super) fn of_key(key: &str) -> Self {
        Self { access: key.to_owned(), refresh: String::new(), renew_at_ms: u64::MAX }
    }

    pub(super) fn is_refused_in(&self, request: &TokenRequest) -> bool {
        request.challenge.as_ref().is_some_and(|challenge| challenge.token.as_ref() == Some(&self.access))
    }

    pub(super) fn is_due(&self, now: TimestampMs) -> bool {
        now.0 >= self.renew_at_ms
    }
}

impl ProtectedResource<'_> {
    /// The client that the administrator has registered.
    pub(super) fn given_client(&self, server: &Server) -> OAuthClient {
        let method = match self.oauth.options.client_auth.as_str() {
            "" if server.lists(METHODS, POST) && !server.lists(METHODS, BASIC) => POST,
            "" => BASIC,
            configured => configured,
        };
        OAuthClient {
            id: self.oauth.client_id.clone(),
            method: method.to_owned(),
            token_url: server.text("token_endpoint").to_owned(),
            resource: server.resource.clone(),
            ..OAuthClient::default()
        }
    }

    /// Records in `client` which authentication method the server accepted.
    pub(super) async fn token(
        &self,
        client: &mut OAuthClient,
        grant: &[(&str, &str)],
        now: TimestampMs,
    ) -> Result<Token, TokenFailure> {
        self.upstream
            .ensure_resolved()
            .map_err(|why| TokenFailure { why, kind: TokenErrorKind::Unavailable })?;
        let url = safe_url(&client.token_url)?;
        let is_given = client.id == self.oauth.client_id;
        let is_refused = |result: &Result<Tokens, TokenError>| {
            let kinds = [TokenErrorKind::Client, TokenErrorKind::Other];
            result.as_ref().is_err_and(|error| kinds.contains(&error.kind))
        };
        let mut result = self.request(client, &url, grant).await;
        if let Err(error) = &result
            && is_refused(&result)
            && let Some(mut other) = self.alternative(client, error)
        {
            let second = self.request(&mut other, &url, grant).await;
            if !is_refused(&second) {
                (*client, result) = (other, second);
            }
        }
        let tokens = result.map_err(|error| self.failure(&error, is_given))?;
        let access =
            tokens.access_token.ok_or_else(|| "its authorization server gave no access token".to_owned())?;
        Ok(Token {
            refresh: tokens.refresh_token.unwrap_or_default(),
            ..Token::new(access, tokens.expires_in_s, now)
        })
    }

    /// Returns the client's secret, and the method by which it is sent.
    fn credentials<'c>(&'c self, client: &'c OAuthClient) -> (&'c str, &'c str) {
        let secret =
            if client.id == self.oauth.client_id { &self.oauth.client_secret } else { &client.secret };
        let configured = &self.oauth.options.client_auth;
        (secret, if configured.is_empty() { &client.method } else { configured })
    }

    /// Returns what remains to be tried once the server has refused a client.
    fn alternative(&self, client: &OAuthClient, error: &TokenError) -> Option<OAuthClient> {
        if error.code == "invalid_target" && client.resource.is_empty() {
            return Some(OAuthClient { resource: self.urls().next()?.into(), ..client.clone() });
        }
        match self.credentials(client) {
            ("", _) => None,
            _ if self.oauth.options.client_auth == POST => None,
            (_, BASIC | POST) => Some(OAuthClient {
                method: BASIC.to_owned(),
                repeats_id: !client.repeats_id,
                ..client.clone()
            }),
            // The server has issued a secret to a public client.
            _ => Some(OAuthClient { method: POST.to_owned(), ..client.clone() }),
        }
    }

    async fn request(
        &self,
        client: &mut OAuthClient,
        url: &Url,
        grant: &[(&str, &str)],
    ) -> Result<Tokens, TokenError> {
        let (options, (secret, method)) = (&self.oauth.options, self.credentials(client));
        let is_confidential = !secret.is_empty() && (method == BASIC || method == POST);
        // The form has the id anyway with all other methods.
        let repeats_id = client.repeats_id && is_confidential && method == BASIC;
        let endpoint = TokenClient {
            auth: if method == POST { ClientAuth::Form } else { ClientAuth::Basic },
            may_fall_back: options.client_auth.is_empty() && !client.repeats_id,
            ..TokenClient::new(url.as_str(), &client.id, if is_confidential { secret } else { "" })
        };
        let resource = if options.omit_resource { "" } else { client.resource.as_str() };
        let id = if repeats_id { client.id.as_str() } else { "" };
        let fields = [grant, &[("resource", resource), ("client_id", id)]].concat();
        let send = |request| async move { self.fetch(request, &mut url.clone()).await };
        let tokens = endpoint.request(&fields, send).await?;
        if is_confidential {
            client.method = if tokens.auth == ClientAuth::Form { POST } else { BASIC }.to_owned();
        }
        Ok(tokens)
    }

    fn failure(&self, error: &TokenError, is_given: bool) -> TokenFailure {
        let may_name_person =
            self.upstream.is_personal() && error.kind != TokenErrorKind::Client && error.status.is_some();
        tracing::warn!(
            code = "UPSTREAM_TOKEN_FAILED",
            tenant = %self.upstream.tenant,
            upstream = %self.upstream.id,
            status = error.status,
            error = if may_name_person { error.code.as_str() } else { error.cause.as_str() },
            "token request failed"
        );
        let why = match error.kind {
            TokenErrorKind::Unavailable | TokenErrorKind::Malformed => {
                format!("its authorization server: {error}")
            }
            TokenErrorKind::Grant | TokenErrorKind::Client | TokenErrorKind::Other => {
                format!("its authorization server refused the request ({error}){}", self.advice(&error.cause))
            }
        };
        // A client that the gateway registered itself is replaced by the next login.
        let is_lost = error.kind == TokenErrorKind::Client && !is_given;
        // The TypeScript SDK's server reports any error of its provider with status 500, also that a grant is dead.
        let kind = if error.status == Some(500) { TokenErrorKind::Other } else { error.kind };
        TokenFailure { why, kind: if is_lost { TokenErrorKind::Grant } else { kind } }
    }

    /// Names the setting that avoids an error, if there is one.
    pub(super) fn advice(&self, cause: &str) -> &'static str {
        let is_about_resource = cause.starts_with("invalid_target") || cause.contains("AADSTS9010010");
        if is_about_resource && !self.oauth.options.omit_resource {
            "; if it rejects the resource parameter, an administrator can set --omit-resource"
        } else if cause.starts_with("invalid_scope") {
            "; an administrator can choose the scopes with --scope"
        } else {
            ""
        }
    }
}
