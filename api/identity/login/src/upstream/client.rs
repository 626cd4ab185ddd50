//! The gateway as a client of one authorization server: its registration, and its requests for tokens. Source: RFC 6749, RFC 7591.

use http::header::CONTENT_TYPE;
use http::{Method, Request};
use only1mcp_cluster::TokenRequest;
use only1mcp_domain::model::OAuthOptions;
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::time::TimestampMs;
use only1mcp_outbound::oauth::{ClientAuth, TokenClient, TokenError, TokenErrorKind, reported};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::discovery::{Server, text};
use super::tokens::{ProtectedResource, safe_url};

const METHODS: &str = "token_endpoint_auth_methods_supported";
const BASIC: &str = OAuthOptions::BASIC;
const POST: &str = OAuthOptions::POST;

/// Stored with a person's tokens: append only.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct OAuthClient {
    pub(super) id: String,
    /// The secret from dynamic registration. A configured secret stays in the upstream's record, where it can be replaced.
    secret: String,
    /// The authentication method to try first.
    pub(super) method: String,
    pub(super) token_url: String,
    pub(super) resource: String,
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

/// The gateway's client metadata. `pages` is the base URL of the upstream's login pages.
pub(super) fn description(pages: &str, method: &str) -> Value {
    json!({
        "client_name": "Only1MCP",
        "application_type": if pages.starts_with("https://") { "web" } else { "native" },
        "redirect_uris": [format!("{pages}/callback")],
        "grant_types": ["authorization_code", "refresh_token"],
        "response_types": ["code"],
        "token_endpoint_auth_method": method,
    })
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
            secret: String::new(),
            method: method.to_owned(),
            token_url: server.text("token_endpoint").to_owned(),
            resource: server.resource.clone(),
        }
    }

    /// Registering comes before a metadata document, because few servers can reach a company's gateway.
    pub(super) async fn client(&self, server: &Server, pages: &str) -> Result<OAuthClient, String> {
        let (given, endpoint) = (self.given_client(server), server.text("registration_endpoint"));
        if !given.id.is_empty() {
            return Ok(given);
        }
        if endpoint.is_empty() {
            let by_document = server
                .has("client_id_metadata_document_supported")
                .then(|| OAuthClient { id: format!("{pages}/client.json"), ..given });
            return by_document.ok_or_else(|| {
                "an administrator has to register the gateway there, and give --client-id".to_owned()
            });
        }
        let is_public = server.lists(METHODS, "none") && self.oauth.options.client_auth.is_empty();
        let asked = if is_public { "none" } else { &given.method };
        let request = Request::builder().method(Method::POST).header(CONTENT_TYPE, "application/json");
        let (_, response) =
            self.send(request, &safe_url(endpoint)?, description(pages, asked).to_string()).await?;
        let [id, secret, method] = ["client_id", "client_secret", "token_endpoint_auth_method"]
            .map(|name| text(&response, name).to_owned());
        if id.is_empty() {
            return Err(format!(
                "its authorization server did not register the gateway ({})",
                reported(text(&response, "error"), text(&response, "error_description"))
            ));
        }
        Ok(OAuthClient {
            id,
            secret,
            method: if method.is_empty() { asked.to_owned() } else { method },
            ..given
        })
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
        let (options, url) = (&self.oauth.options, safe_url(&client.token_url)?);
        let is_given = client.id == self.oauth.client_id;
        let secret = if is_given { &self.oauth.client_secret } else { &client.secret };
        let method = if options.client_auth.is_empty() { &client.method } else { &options.client_auth };
        let is_confidential = method == BASIC || method == POST;
        let endpoint = TokenClient {
            auth: if method == POST { ClientAuth::Form } else { ClientAuth::Basic },
            may_fall_back: options.client_auth.is_empty(),
            ..TokenClient::new(url.as_str(), &client.id, if is_confidential { secret } else { "" })
        };
        let resource = if options.omit_resource { "" } else { client.resource.as_str() };
        let fields = [grant, &[("resource", resource)]].concat();
        let result = endpoint.request(&fields, |request| self.fetch(request, &url)).await;
        let tokens = result.map_err(|error| self.failure(&error, is_given))?;
        if is_confidential {
            client.method = if tokens.auth == ClientAuth::Form { POST } else { BASIC }.to_owned();
        }
        let access =
            tokens.access_token.ok_or_else(|| "its authorization server gave no access token".to_owned())?;
        Ok(Token {
            refresh: tokens.refresh_token.unwrap_or_default(),
            ..Token::new(access, tokens.expires_in_s, now)
        })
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
        TokenFailure { why, kind: if is_lost { TokenErrorKind::Grant } else { error.kind } }
    }

    /// Names the setting that avoids an error, if there is one.
    pub(super) fn advice(&self, cause: &str) -> &'static str {
        let is_about_resource = cause.starts_with("invalid_target") || cause.contains("AADSTS9010010");
        if is_about_resource && !self.oauth.options.omit_resource {
            "; if it rejects the resource parameter, an administrator can set --omit-resource"
        } else {
            ""
        }
    }
}
