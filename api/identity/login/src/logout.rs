//! Back-channel logout: a provider reports a logout or a deactivation, which ends the person's logins.

use std::sync::Arc;

use axum::extract::{Path, State};
use http::StatusCode;
use only1mcp_domain::model::ApiKey;
use only1mcp_identity::{LoggedOut, Token};
use serde_json::json;

use crate::answer::{Answer, later, ok, refuse};
use crate::http_request::HttpRequest;
use crate::people;
use crate::provider_session::ProviderSession;
use crate::token::TokenIssuer;

pub(crate) async fn logout(
    State(token_issuer): State<Arc<TokenIssuer>>,
    Path((tenant, provider)): Path<(String, String)>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = token_issuer.store.site(&tenant, &request)?;
    let provider = site.state.login_providers(&site.tenant.id).find(|known| known.id.as_str() == provider);
    let provider = provider.ok_or_else(|| refuse("invalid_request", "there is no such provider"))?;
    let token = Token::parse(request.get("logout_token"));
    let token = token.ok_or_else(|| refuse("invalid_request", "the logout_token is not a JWT"))?;
    let ended = token_issuer.tokens.logged_out(provider, &token, site.now).await;
    let ended = ended.map_err(|why| refuse("invalid_request", &format!("the logout_token: {why}")))?;
    // Another node may have just committed a login.
    if !token_issuer.port.catch_up().await {
        return Err(later("no majority of the cluster answers"));
    }
    let (state, now) = token_issuer.port.state();
    let is_open = |key: &&ApiKey| {
        key.check(now).is_ok() && key.login.as_ref().is_some_and(|login| login.provider == provider.id)
    };
    let open: Vec<&ApiKey> = match &ended {
        LoggedOut::Subject(subject) => {
            let person = people::linked(&state, provider, subject).into_iter();
            person.flat_map(|person| state.keys_of(&provider.tenant, person)).filter(is_open).collect()
        }
        LoggedOut::Session(id) => {
            let session = |key: &ApiKey| ProviderSession::open(&site.cipher, key.login.as_deref()?).id;
            let keys =
                state.api_keys.values().map(|key| &key.value).filter(|key| key.tenant == provider.tenant);
            keys.filter(is_open).filter(|key| session(key).as_ref() == Some(id)).collect()
        }
    };
    for key in open {
        token_issuer.store.end(key, &request).await?;
    }
    Ok(ok(StatusCode::OK, &json!({})))
}
