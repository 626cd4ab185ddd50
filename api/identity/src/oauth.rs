//! Identifies users through a plain OAuth 2 provider: the code yields a token, and the token a user profile.
//! Source: RFC 6749, RFC 7636.

use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::model::Provider;
use sha2::{Digest as _, Sha256};

use crate::error::{ProviderError, unusable};
use crate::issuers::Fetch;
use crate::openid::user_info;
use crate::person::{self, Person};
use crate::preset;
use crate::providers::{LoginBinding, return_address};
use crate::token_endpoint::{ClientAuth, TokenEndpoint, TokenResponse};

pub struct OAuth<'p> {
    pub(crate) provider: &'p Provider,
    pub(crate) fetch: Arc<dyn Fetch>,
}

fn form(fields: &[(&str, &str)], more: &[(&str, &str)]) -> String {
    url::form_urlencoded::Serializer::new(String::new()).extend_pairs(fields).extend_pairs(more).finish()
}

impl OAuth<'_> {
    pub(crate) fn login_address(&self, ties: &LoginBinding) -> String {
        self.ask_for_code(&self.provider.authorize_url, &preset::scopes(self.provider).join(" "), ties)
    }

    pub(crate) async fn person(&self, code: &str, ties: &LoginBinding) -> Result<Person, ProviderError> {
        self.describe(self.token_endpoint(&self.provider.token_url).exchange(code, ties).await?).await
    }

    pub(crate) async fn refresh_person(&self, token: &mut String) -> Result<Person, ProviderError> {
        self.describe(self.token_endpoint(&self.provider.token_url).refresh(token).await?).await
    }

    pub(crate) fn ask_for_code(&self, address: &str, scopes: &str, ties: &LoginBinding) -> String {
        let asked = [
            ("response_type", "code"),
            ("client_id", &self.provider.client_id),
            ("redirect_uri", &return_address(self.provider)),
            ("scope", scopes),
            ("state", &ties.state),
            ("code_challenge", &URL_SAFE_NO_PAD.encode(Sha256::digest(ties.verifier.as_bytes()))),
            ("code_challenge_method", "S256"),
        ];
        let joint = if address.contains('?') { '&' } else { '?' };
        format!("{address}{joint}{}", form(&asked, preset::parameters(self.provider)))
    }

    pub(crate) fn token_endpoint<'a>(&'a self, url: &'a str) -> TokenEndpoint<'a> {
        TokenEndpoint { provider: self.provider, fetch: &*self.fetch, url, auth: ClientAuth::Form }
    }

    async fn describe(&self, tokens: TokenResponse) -> Result<Person, ProviderError> {
        let access_token = tokens.access_token.unwrap_or_default();
        let body = user_info(&*self.fetch, &self.provider.userinfo_url, &access_token).await?;
        let claims = serde_json::from_slice(&body).map_err(unusable)?;
        let TokenResponse { refresh_token, refresh_expires_in_s, .. } = tokens;
        Ok(Person { refresh_token, refresh_expires_in_s, ..person::read(self.provider, &claims)? })
    }
}
