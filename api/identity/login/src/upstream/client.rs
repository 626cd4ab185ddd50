//! The gateway as a client of one authorization server: its registration, and its requests for tokens. Source: RFC 6749, RFC 7591.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::{AUTHORIZATION, CONTENT_TYPE};
use http::{Method, Request};
use only1mcp_cluster::TokenRequest;
use only1mcp_domain::time::TimestampMs;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use url::form_urlencoded::{Serializer, byte_serialize};

use super::discovery::{Server, text};
use super::tokens::{ProtectedResource, safe_url};

const METHODS: &str = "token_endpoint_auth_methods_supported";
const BASIC: &str = "client_secret_basic";
const POST: &str = "client_secret_post";

/// Stored with a person's tokens: append only.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct OAuthClient {
    pub(super) id: String,
    /// The secret from dynamic registration. A configured secret stays in the upstream's record, where it can be replaced.
    secret: String,
    method: String,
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
    /// The server reported that the grant is invalid. No other failure ends a login.
    pub(super) is_final: bool,
}

impl From<String> for TokenFailure {
    fn from(why: String) -> Self {
        Self { why, is_final: false }
    }
}

impl Token {
    pub(super) fn is_refused_in(&self, request: &TokenRequest) -> bool {
        request.challenge.as_ref().is_some_and(|challenge| challenge.token.as_ref() == Some(&self.access))
    }

    pub(super) fn is_due(&self, now: TimestampMs) -> bool {
        now.0 >= self.renew_at_ms
    }
}

/// Leaves out what is empty.
pub(super) fn form<'f>(fields: impl IntoIterator<Item = (&'f str, &'f str)>) -> String {
    Serializer::new(String::new())
        .extend_pairs(fields.into_iter().filter(|(_, value)| !value.is_empty()))
        .finish()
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
        let method = if server.lists(METHODS, POST) && !server.lists(METHODS, BASIC) { POST } else { BASIC };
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
        let asked = if server.lists(METHODS, "none") { "none" } else { &given.method };
        let request = Request::builder().method(Method::POST).header(CONTENT_TYPE, "application/json");
        let (_, response) =
            self.send(request, &safe_url(endpoint)?, description(pages, asked).to_string()).await?;
        let [id, secret, method] = ["client_id", "client_secret", "token_endpoint_auth_method"]
            .map(|name| text(&response, name).to_owned());
        if id.is_empty() {
            return Err(format!(
                "its authorization server did not register the gateway ({:.64})",
                text(&response, "error")
            ));
        }
        Ok(OAuthClient {
            id,
            secret,
            method: if method.is_empty() { asked.to_owned() } else { method },
            ..given
        })
    }

    pub(super) async fn token(
        &self,
        client: &OAuthClient,
        grant: &[(&str, &str)],
        now: TimestampMs,
    ) -> Result<Token, TokenFailure> {
        let is_given = client.id == self.oauth.client_id;
        let secret = if is_given { &self.oauth.client_secret } else { &client.secret };
        let mut request =
            Request::builder().method(Method::POST).header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let mut fields = [grant, &[("resource", &client.resource)]].concat();
        if client.method == BASIC && !secret.is_empty() {
            let pair = [&client.id, secret]
                .map(|text| byte_serialize(text.as_bytes()).collect::<String>())
                .join(":");
            request = request.header(AUTHORIZATION, format!("Basic {}", STANDARD.encode(pair)));
        } else {
            fields.extend([
                ("client_id", client.id.as_str()),
                ("client_secret", if client.method == POST { secret } else { "" }),
            ]);
        }
        let (is_success, response) = self.send(request, &safe_url(&client.token_url)?, form(fields)).await?;
        let [access, refresh, error] =
            ["access_token", "refresh_token", "error"].map(|name| text(&response, name).to_owned());
        if !is_success || access.is_empty() {
            // The second is GitHub's name for the first.
            let is_final = matches!(
                (error.as_str(), is_given),
                ("invalid_grant" | "bad_refresh_token", _) | ("invalid_client", false)
            );
            return Err(TokenFailure {
                why: format!("its authorization server refused the request ({error:.64})"),
                is_final,
            });
        }
        // Renewed after 90% of its lifetime.
        let seconds = response
            .get("expires_in")
            .and_then(|seconds| seconds.as_u64().or_else(|| seconds.as_str()?.parse().ok()));
        let renew_at_ms = seconds
            .filter(|seconds| *seconds > 0)
            .map_or(u64::MAX, |seconds| now.0.saturating_add(seconds.saturating_mul(900)));
        Ok(Token { access, refresh, renew_at_ms })
    }
}
