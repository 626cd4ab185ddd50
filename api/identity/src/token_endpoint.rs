//! Requests tokens from a provider, for OpenID Connect and plain OAuth 2 alike. Source: RFC 6749, sections 2.3.1 and 5.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, USER_AGENT};
use http::{Request, StatusCode};
use only1mcp_domain::model::Provider;
use serde_json::{Map, Value};
use url::form_urlencoded::{self, Serializer};

use crate::error::{ProviderError, reported, unusable};
use crate::issuers::Fetch;
use crate::providers::{LoginBinding, return_address};

/// Errors that end a login, because the user must log in again or may not. All others mean that the provider is at
/// fault. Those that no standard defines are from GitHub and Auth0.
const REFUSALS: [&str; 10] = [
    "invalid_grant",
    "interaction_required",
    "consent_required",
    "login_required",
    "account_selection_required",
    "access_denied",
    "bad_verification_code",
    "bad_refresh_token",
    "mfa_required",
    "unauthorized",
];

/// Where the client secret is sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum ClientAuth {
    Basic,
    Form,
}

pub(crate) struct TokenEndpoint<'a> {
    pub(crate) provider: &'a Provider,
    pub(crate) fetch: &'a dyn Fetch,
    pub(crate) url: &'a str,
    /// Tried first. Metadata says what a server supports, but not which method one client is registered with.
    pub(crate) auth: ClientAuth,
}

/// The members of a token response that a login needs. Others are ignored, whatever their type.
pub(crate) struct TokenResponse {
    pub(crate) access_token: Option<String>,
    pub(crate) refresh_token: Option<String>,
    pub(crate) id_token: Option<String>,
}

struct Reply {
    status: StatusCode,
    members: Map<String, Value>,
}

impl Reply {
    fn text(&self, name: &str) -> Option<String> {
        self.members.get(name).and_then(Value::as_str).filter(|text| !text.is_empty()).map(str::to_owned)
    }

    fn rejects_client(&self) -> bool {
        let error = self.text("error");
        self.status == StatusCode::UNAUTHORIZED
            || matches!(error.as_deref(), Some("invalid_client" | "unauthorized_client" | "invalid_request"))
    }

    /// GitHub reports errors with status 200.
    fn into_tokens(self) -> Result<TokenResponse, ProviderError> {
        let [access_token, refresh_token, id_token] =
            ["access_token", "refresh_token", "id_token"].map(|name| self.text(name));
        let Some(error) = self.text("error") else {
            return if self.status.is_success() && (access_token.is_some() || id_token.is_some()) {
                Ok(TokenResponse { access_token, refresh_token, id_token })
            } else {
                Err(ProviderError::Unusable(format!("it gives no token ({})", self.status)))
            };
        };
        let cause = reported(&error, &self.text("error_description").unwrap_or_default());
        // Auth0 reports a wrong client secret as `access_denied` with status 401.
        let is_fault = self.status.is_server_error()
            || matches!(self.status, StatusCode::UNAUTHORIZED | StatusCode::TOO_MANY_REQUESTS);
        let is_about_person = error == "invalid_grant" || !is_fault;
        Err(if REFUSALS.contains(&error.as_str()) && is_about_person {
            ProviderError::Refused(format!("the provider does not confirm the login ({cause})"))
        } else {
            ProviderError::Unusable(cause)
        })
    }
}

impl TokenEndpoint<'_> {
    pub(crate) async fn exchange(
        &self,
        code: &str,
        ties: &LoginBinding,
    ) -> Result<TokenResponse, ProviderError> {
        let redirect = return_address(self.provider);
        let grant = [
            ("grant_type", "authorization_code"),
            ("code", code),
            ("redirect_uri", &redirect),
            ("code_verifier", &ties.verifier),
        ];
        self.request(&grant).await
    }

    /// Replaces `token` if the provider rotates it.
    pub(crate) async fn refresh(&self, token: &mut String) -> Result<TokenResponse, ProviderError> {
        let response = self.request(&[("grant_type", "refresh_token"), ("refresh_token", token)]).await?;
        if let Some(next) = &response.refresh_token {
            token.clone_from(next);
        }
        Ok(response)
    }

    async fn request(&self, grant: &[(&str, &str)]) -> Result<TokenResponse, ProviderError> {
        let first = self.send(grant, self.auth).await?;
        if !first.rejects_client() || self.provider.client_secret.is_empty() {
            return first.into_tokens();
        }
        let other = if self.auth == ClientAuth::Basic { ClientAuth::Form } else { ClientAuth::Basic };
        match self.send(grant, other).await {
            Ok(second) if !second.rejects_client() => second.into_tokens(),
            _ => first.into_tokens(),
        }
    }

    async fn send(&self, grant: &[(&str, &str)], auth: ClientAuth) -> Result<Reply, ProviderError> {
        let Provider { client_id, client_secret, .. } = self.provider;
        let mut request = Request::post(self.url)
            .header(ACCEPT, "application/json")
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(USER_AGENT, "only1mcp");
        let mut fields = grant.to_vec();
        match auth {
            _ if client_secret.is_empty() => fields.push(("client_id", client_id)),
            ClientAuth::Form => {
                fields.extend([("client_id", &**client_id), ("client_secret", client_secret)])
            }
            ClientAuth::Basic => {
                let encoded =
                    |text: &String| form_urlencoded::byte_serialize(text.as_bytes()).collect::<String>();
                let pair = [client_id, client_secret].map(encoded).join(":");
                request = request.header(AUTHORIZATION, format!("Basic {}", STANDARD.encode(pair)));
            }
        }
        let body = Serializer::new(String::new()).extend_pairs(fields).finish();
        let request = request.body(body.into_bytes()).map_err(unusable)?;
        let response = self.fetch.send(request).await.map_err(ProviderError::Unusable)?;
        // Some OAuth 2 servers respond with a form, whatever the request accepts.
        let as_form = |_| {
            let pairs = form_urlencoded::parse(response.body());
            pairs.map(|(name, value)| (name.into_owned(), value.into())).collect()
        };
        let members = serde_json::from_slice(response.body()).unwrap_or_else(as_form);
        Ok(Reply { status: response.status(), members })
    }
}
