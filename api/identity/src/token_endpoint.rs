//! Requests tokens from a provider, for OpenID Connect and plain OAuth 2 alike.

use only1mcp_domain::model::Provider;
pub(crate) use only1mcp_outbound::oauth::{ClientAuth, Tokens as TokenResponse};
use only1mcp_outbound::oauth::{TokenClient, TokenErrorKind};

use crate::error::ProviderError;
use crate::issuers::Fetch;
use crate::providers::{LoginBinding, return_address};

pub(crate) struct TokenEndpoint<'a> {
    pub(crate) provider: &'a Provider,
    pub(crate) fetch: &'a dyn Fetch,
    pub(crate) url: &'a str,
    /// Tried first.
    pub(crate) auth: ClientAuth,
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
        let client = TokenClient::new(self.url, &self.provider.client_id, &self.provider.client_secret);
        let result = TokenClient { auth: self.auth, ..client }
            .request(grant, |request| self.fetch.send(request))
            .await;
        result.map_err(|error| {
            // A login that outlasts an outage keeps its roles, so `invalid_grant` counts with any status.
            if error.kind == TokenErrorKind::Grant || error.code == "invalid_grant" {
                ProviderError::Refused(format!("the provider does not confirm the login ({error})"))
            } else {
                ProviderError::Unusable(error.cause)
            }
        })
    }
}
