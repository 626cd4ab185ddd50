//! Sends a grant to a token endpoint. Source: RFC 6749, 2.3.1 and 3.2.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, USER_AGENT};
use http::{HeaderValue, Request, Response};
use url::form_urlencoded::{Serializer, byte_serialize};

use super::error::{TokenError, TokenErrorKind};
use super::response::{Tokens, read};

/// The fields of a grant that an error may repeat. All others are secret.
const PUBLIC_FIELDS: [&str; 6] =
    ["audience", "grant_type", "redirect_uri", "resource", "scope", "subject_token_type"];
/// Shorter values occur in ordinary words.
const SECRET_BYTES_MIN: usize = 4;

/// Where the client secret is sent.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ClientAuth {
    Basic,
    Form,
}

/// A client of one token endpoint.
#[derive(Clone, Copy)]
pub struct TokenClient<'a> {
    pub url: &'a str,
    pub client_id: &'a str,
    /// Empty for a public client.
    pub client_secret: &'a str,
    pub auth: ClientAuth,
    /// Whether to try the other method if the client is rejected. Metadata says what a server supports, but not which
    /// method one client is registered with.
    pub may_fall_back: bool,
}

fn encoded(text: &str) -> String {
    byte_serialize(text.as_bytes()).collect()
}

impl<'a> TokenClient<'a> {
    pub fn new(url: &'a str, client_id: &'a str, client_secret: &'a str) -> Self {
        Self { url, client_id, client_secret, auth: ClientAuth::Basic, may_fall_back: true }
    }

    /// Requests tokens, leaving out empty fields of `grant`. `send` must have a deadline and follow no redirects.
    pub async fn request<F>(
        &self,
        grant: &[(&str, &str)],
        send: impl Fn(Request<Vec<u8>>) -> F,
    ) -> Result<Tokens, TokenError>
    where
        F: Future<Output = Result<Response<Vec<u8>>, String>>,
    {
        let secrets = self.secrets(grant);
        let response = send(self.build(grant, self.auth)?).await;
        let first = match read(response, self.auth, &secrets) {
            Err(error)
                if self.may_fall_back && !self.client_secret.is_empty() && error.may_concern_client() =>
            {
                error
            }
            result => return result,
        };
        let other = if self.auth == ClientAuth::Basic { ClientAuth::Form } else { ClientAuth::Basic };
        let response = send(self.build(grant, other)?).await;
        match read(response, other, &secrets) {
            Err(second) if second.may_concern_client() && second.cause == first.cause => Err(first),
            // One of the two may only say that its method is the wrong one.
            Err(second) if second.may_concern_client() || second.kind == TokenErrorKind::Malformed => {
                let place = if other == ClientAuth::Form { "form" } else { "header" };
                Err(TokenError {
                    cause: format!("{first}; with the secret in the {place}: {second}"),
                    ..first
                })
            }
            result => result,
        }
    }

    fn basic(&self) -> String {
        STANDARD.encode([self.client_id, self.client_secret].map(encoded).join(":"))
    }

    fn build(&self, grant: &[(&str, &str)], auth: ClientAuth) -> Result<Request<Vec<u8>>, TokenError> {
        let invalid = || {
            TokenError::without_response(TokenErrorKind::Malformed, "the token URL is not valid".to_owned())
        };
        let mut request = Request::post(self.url)
            .header(ACCEPT, "application/json")
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded")
            .header(USER_AGENT, "only1mcp");
        let mut fields = grant.to_vec();
        if auth == ClientAuth::Basic && !self.client_secret.is_empty() {
            let mut value =
                HeaderValue::try_from(format!("Basic {}", self.basic())).map_err(|_| invalid())?;
            value.set_sensitive(true);
            request = request.header(AUTHORIZATION, value);
        } else {
            fields.extend([("client_id", self.client_id), ("client_secret", self.client_secret)]);
        }
        fields.retain(|(_, value)| !value.is_empty());
        request
            .body(Serializer::new(String::new()).extend_pairs(fields).finish().into_bytes())
            .map_err(|_| invalid())
    }

    /// Returns the request's secrets in each form that a server could echo, longest first.
    fn secrets(&self, grant: &[(&str, &str)]) -> Vec<String> {
        let values = grant.iter().filter(|(name, _)| !PUBLIC_FIELDS.contains(name)).map(|(_, value)| *value);
        let values = values.chain([self.client_secret]).filter(|value| value.len() >= SECRET_BYTES_MIN);
        let mut all: Vec<String> =
            values.flat_map(|value| [value.to_owned(), encoded(value)]).chain([self.basic()]).collect();
        all.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
        all
    }
}
