//! Reads an OpenID provider's metadata and keys. Source: OpenID Connect Discovery 1.0.
//!
//! Only the members that a login uses are read, because providers leave out or misspell others that the standard requires.

use openidconnect::core::{CoreJsonWebKeySet, CoreJwsSigningAlgorithm};
use serde_json::{Map, Value};
use url::Url;

use crate::error::ProviderError;
use crate::issuers::{Fetch, configuration, document};
use crate::token_endpoint::ClientAuth;

pub(crate) struct Metadata {
    /// As the provider spells it.
    pub(crate) issuer: String,
    pub(crate) authorization_url: Url,
    pub(crate) token_url: Url,
    pub(crate) userinfo_url: Option<Url>,
    pub(crate) logout_url: Option<Url>,
    pub(crate) keys_url: Url,
    pub(crate) keys: CoreJsonWebKeySet,
    pub(crate) algorithms: Vec<CoreJwsSigningAlgorithm>,
    /// Empty if it does not list them.
    pub(crate) scopes: Vec<String>,
    pub(crate) client_auth: ClientAuth,
}

fn list<'d>(document: &'d Map<String, Value>, name: &str) -> impl Iterator<Item = &'d Value> + use<'d> {
    document.get(name).and_then(Value::as_array).into_iter().flatten()
}

pub(crate) async fn discover(issuer: &str, fetch: &dyn Fetch) -> Result<Metadata, ProviderError> {
    let document = configuration(fetch, issuer).await.map_err(ProviderError::Unusable)?;
    let text = |name: &str| document.get(name).and_then(Value::as_str);
    let optional = |name: &str| Url::parse(text(name)?).ok();
    let required = |name: &str| {
        optional(name)
            .ok_or_else(|| ProviderError::Unusable(format!("its OpenID configuration has no {name}")))
    };
    let supports =
        |method: &str| list(&document, "token_endpoint_auth_methods_supported").any(|one| one == method);
    let is_form_only = supports("client_secret_post") && !supports("client_secret_basic");
    let algorithms = list(&document, "id_token_signing_alg_values_supported");
    let keys_url = required("jwks_uri")?;
    Ok(Metadata {
        issuer: text("issuer").unwrap_or(issuer).to_owned(),
        authorization_url: required("authorization_endpoint")?,
        token_url: required("token_endpoint")?,
        userinfo_url: optional("userinfo_endpoint"),
        logout_url: optional("end_session_endpoint"),
        keys: keys(fetch, &keys_url).await?,
        keys_url,
        algorithms: algorithms.filter_map(|name| serde_json::from_value(name.clone()).ok()).collect(),
        scopes: list(&document, "scopes_supported").filter_map(Value::as_str).map(str::to_owned).collect(),
        client_auth: if is_form_only { ClientAuth::Form } else { ClientAuth::Basic },
    })
}

pub(crate) async fn keys(fetch: &dyn Fetch, url: &Url) -> Result<CoreJsonWebKeySet, ProviderError> {
    let failed = |why: String| ProviderError::Unusable(format!("its keys at {url}: {why}"));
    let text = document(fetch, url.as_str()).await.map_err(failed)?;
    serde_json::from_slice(&text).map_err(|_| failed("they are not a JWK set".to_owned()))
}
