//! Identifies users through an OpenID provider.
//! Source: OpenID Connect Core 1.0.

use std::sync::Arc;

use http::Request;
use http::header::{ACCEPT, AUTHORIZATION, USER_AGENT};
use only1mcp_domain::model::Provider;
use only1mcp_domain::time::TimestampMs;
use openidconnect::core::{CoreClient, CoreResponseType};
use openidconnect::{
    AuthUrl, AuthenticationFlow, ClientId, CsrfToken, IssuerUrl, JsonWebKeySet, Nonce, PkceCodeChallenge,
    PkceCodeVerifier, RedirectUrl, Scope,
};
use serde_json::Value;

use crate::discovery::Metadata;
use crate::error::{ProviderError, unusable};
use crate::id_token::Verifier;
use crate::issuers::{Fetch, get};
use crate::person::{self, Claims, Person};
use crate::preset;
use crate::providers::{LoginBinding, return_address};
use crate::token_endpoint::{TokenEndpoint, TokenResponse};

/// A provider with recently fetched metadata.
pub struct OpenId<'p> {
    pub(crate) provider: &'p Provider,
    pub(crate) fetch: Arc<dyn Fetch>,
    pub(crate) metadata: Arc<Metadata>,
}

impl OpenId<'_> {
    /// Source: OpenID Connect RP-Initiated Logout 1.0.
    pub(crate) fn logout_address(&self, id_token: Option<&str>) -> Option<String> {
        let mut address = self.metadata.logout_url.clone()?;
        address
            .query_pairs_mut()
            .append_pair("client_id", &self.provider.client_id)
            .append_pair("post_logout_redirect_uri", &format!("{}/account", self.provider.own_issuer()))
            .extend_pairs(id_token.map(|token| ("id_token_hint", token)));
        Some(address.into())
    }

    /// The preset's scopes that the metadata does not list. Okta may have such a scope anyway, so they are left out
    /// only after the provider has rejected them.
    pub(crate) fn optional_scopes(&self) -> Vec<String> {
        let (listed, mut scopes) = (&self.metadata.scopes, preset::scopes(self.provider));
        scopes.retain(|scope| {
            !self.provider.scopes.contains(scope) && !listed.is_empty() && !listed.contains(scope)
        });
        scopes
    }

    pub(crate) fn login_address(&self, ties: &LoginBinding) -> Result<String, ProviderError> {
        let issuer = IssuerUrl::new(self.metadata.issuer.clone()).map_err(unusable)?;
        let client =
            CoreClient::new(ClientId::new(self.provider.client_id.clone()), issuer, JsonWebKeySet::default())
                .set_auth_uri(AuthUrl::from_url(self.metadata.authorization_url.clone()))
                .set_redirect_uri(RedirectUrl::new(return_address(self.provider)).map_err(unusable)?);
        let flow = AuthenticationFlow::<CoreResponseType>::AuthorizationCode;
        let challenge =
            PkceCodeChallenge::from_code_verifier_sha256(&PkceCodeVerifier::new(ties.verifier.clone()));
        let (state, nonce) = (ties.state.clone(), ties.nonce.clone());
        let request = client.authorize_url(flow, || CsrfToken::new(state), || Nonce::new(nonce));
        let left_out = if ties.without_optional_scopes { self.optional_scopes() } else { Vec::new() };
        let scopes = preset::scopes(self.provider).into_iter();
        let scopes = scopes.filter(|scope| scope != "openid" && !left_out.contains(scope)).map(Scope::new);
        let more = preset::parameters(self.provider).iter();
        let request = more.fold(request, |request, (name, value)| request.add_extra_param(*name, *value));
        Ok(request.add_scopes(scopes).set_pkce_challenge(challenge).url().0.into())
    }

    pub(crate) async fn person(
        &self,
        code: &str,
        ties: &LoginBinding,
        now: TimestampMs,
    ) -> Result<Person, ProviderError> {
        let tokens = self.token_endpoint().exchange(code, ties).await?;
        let id_token = tokens.id_token.as_deref();
        let id_token = id_token.ok_or_else(|| ProviderError::Unusable("it gives no ID token".to_owned()))?;
        let mut claims = self.verifier().id_token(id_token, Some(&ties.nonce), now).await?.0;
        match self.missing_claims(&tokens, &claims).await {
            Ok(more) => merge(&mut claims, more)?,
            // A login removes the attributes that it lacks, and a deny rule may depend on one.
            Err(error) if !person::has_attributes(self.provider, &claims) => return Err(error),
            // The ID token proves the user. Groups that are missing neither grant nor take anything.
            Err(error) => {
                tracing::warn!(code = "PROVIDER_UNUSABLE", provider = %self.provider.id, %error, "userinfo request failed; using only the ID token");
                let lacks_groups = !person::has_groups(self.provider, &claims);
                return Ok(Person { lacks_groups, ..self.describe(tokens, &claims)? });
            }
        }
        self.describe(tokens, &claims)
    }

    pub(crate) async fn refresh_person(
        &self,
        token: &mut String,
        now: TimestampMs,
    ) -> Result<Person, ProviderError> {
        let tokens = self.token_endpoint().refresh(token).await?;
        let mut claims = match &tokens.id_token {
            Some(id_token) => self.verifier().id_token(id_token, None, now).await?.0,
            None => Claims::new(),
        };
        match self.missing_claims(&tokens, &claims).await {
            Ok(more) => merge(&mut claims, more)?,
            // An outage must not take away the roles that the login has.
            Err(error) if !person::has_groups(self.provider, &claims) => return Err(error),
            Err(_) => {}
        }
        self.describe(tokens, &claims)
    }

    fn token_endpoint(&self) -> TokenEndpoint<'_> {
        let Metadata { token_url, client_auth, .. } = &*self.metadata;
        TokenEndpoint {
            provider: self.provider,
            fetch: &*self.fetch,
            url: token_url.as_str(),
            auth: *client_auth,
        }
    }

    pub(crate) fn verifier(&self) -> Verifier<'_> {
        Verifier { provider: self.provider, metadata: &self.metadata, fetch: &*self.fetch }
    }

    /// Asks the userinfo endpoint, if there is one and the ID token lacks a claim.
    async fn missing_claims(
        &self,
        tokens: &TokenResponse,
        claims: &Claims,
    ) -> Result<Option<Claims>, ProviderError> {
        let endpoint = self.metadata.userinfo_url.as_ref().zip(tokens.access_token.as_ref());
        let Some((url, token)) = endpoint.filter(|_| person::lacks_some(self.provider, claims)) else {
            return Ok(None);
        };
        let body = user_info(&*self.fetch, url.as_str(), token).await?;
        let more: Option<Claims> = match serde_json::from_slice(&body) {
            Ok(more) => Some(more),
            Err(_) => {
                self.verifier().signed(&String::from_utf8_lossy(&body)).await.ok().map(|signed| signed.0)
            }
        };
        let why = "its user information is neither JSON nor a valid JWT, or has no subject";
        more.filter(|more| more.contains_key("sub"))
            .map(Some)
            .ok_or_else(|| ProviderError::Unusable(why.to_owned()))
    }

    fn describe(&self, tokens: TokenResponse, claims: &Claims) -> Result<Person, ProviderError> {
        let TokenResponse { refresh_token, refresh_expires_in_s, id_token, .. } = tokens;
        let session_id = claims.get("sid").and_then(Value::as_str).map(str::to_owned);
        Ok(Person {
            refresh_token,
            refresh_expires_in_s,
            id_token,
            session_id,
            ..person::read(self.provider, claims)?
        })
    }
}

fn merge(claims: &mut Claims, more: Option<Claims>) -> Result<(), ProviderError> {
    let Some(mut more) = more else { return Ok(()) };
    if claims.contains_key("sub") && person::texts(claims.get("sub")) != person::texts(more.get("sub")) {
        return Err(ProviderError::Unusable("it describes somebody else".to_owned()));
    }
    // A flag counts only for the address that it came with.
    if claims.get("email").is_some_and(|own| Some(own) != more.get("email")) {
        more.retain(|name, _| !person::VERIFIED_FLAGS.contains(&name.as_str()));
    }
    for (name, value) in more {
        claims.entry(name).or_insert(value);
    }
    Ok(())
}

pub(crate) async fn user_info(
    fetch: &dyn Fetch,
    address: &str,
    token: &str,
) -> Result<Vec<u8>, ProviderError> {
    let request = Request::get(address)
        .header(ACCEPT, "application/json")
        .header(AUTHORIZATION, format!("Bearer {token}"))
        .header(USER_AGENT, "only1mcp")
        .body(Vec::new());
    let body = get(fetch, request.map_err(unusable)?).await;
    body.map_err(|why| ProviderError::Unusable(format!("its user information: {why}")))
}
