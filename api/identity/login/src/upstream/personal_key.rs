//! A person's own API key for an upstream: the form that takes it, and its use in place of a token.

use std::collections::BTreeSet;
use std::sync::Arc;

use axum::extract::{Path, State};
use http::StatusCode;
use only1mcp_cluster::{NoToken, TokenRequest, UpstreamBinding};
use only1mcp_design::Tone;
use only1mcp_domain::ids::PrincipalId;
use only1mcp_domain::model::{ApiKey, Flow, TokenStep};
use only1mcp_domain::{limits, secret};
use serde::{Deserialize, Serialize};

use super::client::{OAuthClient, Token};
use super::pages::{UpstreamPath, cookie_of, expired};
use super::person::{StoredTokens, TokenOwner, UNAVAILABLE};
use super::tokens::ProtectedResource;
use crate::answer::Answer;
use crate::auth_request::AuthRequest;
use crate::cipher::Purpose;
use crate::form::{Form, Input};
use crate::http_request::HttpRequest;
use crate::site::Site;
use crate::upstream::UpstreamTokens;

/// What the browser of an authenticated person keeps while it shows the form.
#[derive(Serialize, Deserialize)]
struct PendingKey {
    /// The form repeats it, so that no other site can submit a key.
    id: String,
    until: u64,
    principal: String,
    binding: String,
    /// The key or login that authenticated the person.
    credential: String,
}

impl UpstreamTokens {
    /// A rejected key stays stored, because the upstream may be at fault.
    pub(super) async fn key_of_person(
        &self,
        protected: &ProtectedResource<'_>,
        person: &TokenOwner,
        request: &TokenRequest,
    ) -> Result<String, NoToken> {
        let usable = || {
            let token = self.stored(protected, person)?.map(|stored| stored.kept.token);
            Ok::<_, NoToken>(token.filter(|token| !token.is_refused_in(request)))
        };
        if let Some(token) = usable()? {
            return Ok(token.access);
        }
        // The person may just have entered one on another node.
        if !self.port.catch_up().await {
            return Err(UNAVAILABLE.into());
        }
        usable()?
            .map(|token| token.access)
            .ok_or_else(|| self.ask_for_login(protected, person, request, None))
    }

    pub(super) fn ask_for_key(
        &self,
        site: &Site,
        protected: &ProtectedResource<'_>,
        credential: &ApiKey,
    ) -> Result<Answer, Answer> {
        let (principal, credential) = (&credential.principal, credential.id.to_string());
        let AuthRequest { id, until, .. } = AuthRequest::new(site)?;
        let pending = PendingKey {
            id,
            until,
            principal: principal.to_string(),
            binding: protected.binding(),
            credential,
        };
        let cookie = site.cipher.seal(Purpose::UpstreamKey, &pending).ok_or_else(|| site.unavailable())?;
        let page = self.key_page(site, protected, principal, &pending, "");
        Ok(site.with_cookie(page, (&cookie_of(protected.upstream), &cookie), limits::LOGIN_STEPS_MS / 1_000))
    }

    fn key_page(
        &self,
        site: &Site,
        protected: &ProtectedResource<'_>,
        principal: &PrincipalId,
        pending: &PendingKey,
        alert: &str,
    ) -> Answer {
        let (tenant, id) = (&site.tenant.id, &protected.upstream.id);
        let email = self.store.person(&site.state, tenant, principal).map(|person| person.email);
        let owner = email.filter(|email| !email.is_empty()).unwrap_or_else(|| principal.to_string());
        let origins: BTreeSet<_> = protected.urls().map(|url| url.origin().ascii_serialization()).collect();
        let host = protected
            .upstream
            .virtual_host()
            .map(|host| format!(", for the host {host}"))
            .unwrap_or_default();
        let form = Form::to(&site.path(&format!("upstreams/{id}/key"))).hidden("request", &pending.id);
        let has_key = site.state.upstream_login(tenant, principal, id).is_some();
        let save = form.clone().field(&format!("API key for {id}"), Input::UpstreamKey);
        let instructions = protected.oauth.key.instructions.lines().filter(|line| !line.trim().is_empty());
        instructions
            .fold(site.page(&format!("Enter your key for {id}")), |page, line| page.text(line))
            .facts(&[("Saved for", owner), ("Sent to", Vec::from_iter(origins).join(", ") + &host)])
            .alert(alert)
            .form(save.button(if has_key { "Replace the key" } else { "Save the key" }))
            .form(has_key.then(|| form.hidden("do", "remove").plain_button("Remove the saved key")))
            .done()
    }
}

/// Returns what is wrong with a key, without repeating it.
fn problem(site: &Site, key: &str) -> Option<String> {
    let is_of_gateway =
        |word| secret::parse_key(word).is_some_and(|(id, _)| site.state.api_keys.contains_key(&id));
    if key.is_empty() {
        Some("Enter a key.".to_owned())
    } else if !key.bytes().all(|byte| matches!(byte, b' '..=b'~')) {
        Some("The key contains a line break or a character outside ASCII. Copy it again.".to_owned())
    } else if key.len() > limits::HEADER_VALUE_BYTES_MAX {
        Some(format!("A key has at most {} characters.", limits::HEADER_VALUE_BYTES_MAX))
    } else if key.split(' ').any(is_of_gateway) {
        Some(
            "This key belongs to the gateway, which never passes its keys on. Enter the service's key."
                .to_owned(),
        )
    } else {
        None
    }
}

pub(crate) async fn save_key(
    State(upstream_tokens): State<Arc<UpstreamTokens>>,
    Path((tenant, id)): UpstreamPath,
    http_request: HttpRequest,
) -> Result<Answer, Answer> {
    let (site, upstream) = &upstream_tokens.site_of(&tenant, &id, &[Flow::PersonalKey])?;
    let protected = upstream_tokens.upstreams.protected(upstream).ok_or_else(|| site.unavailable())?;
    let pending = http_request
        .cookie(&cookie_of(upstream))
        .and_then(|cookie| site.cipher.open::<PendingKey>(Purpose::UpstreamKey, cookie))
        .filter(|pending| pending.id == http_request.get("request") && site.now.0 < pending.until)
        .filter(|pending| pending.binding == protected.binding())
        .ok_or_else(|| expired(site, upstream))?;
    upstream_tokens.check_credential(site, upstream, &pending.credential, &http_request).await?;
    let person = (site.tenant.id.clone(), PrincipalId::new(&pending.principal).map_err(|_| site.expired())?);
    let (outcome, result) = if http_request.get("do") == "remove" {
        let stored = site.state.upstream_login(&person.0, &person.1, &upstream.id);
        let step = (TokenStep::Ended, stored.ok_or_else(|| expired(site, upstream))?.revision);
        ("removed", upstream_tokens.keep(&protected, &person, step, None).await)
    } else {
        // People also paste the whole value of the header.
        let typed = http_request.get("upstream_key").trim();
        let key = typed.strip_prefix(&protected.oauth.key.header_value("")).unwrap_or(typed).trim_start();
        if let Some(alert) = problem(site, key) {
            return Err(upstream_tokens.key_page(site, &protected, &person.1, &pending, &alert));
        }
        let kept = StoredTokens {
            binding: UpstreamBinding::of(upstream),
            client: OAuthClient::default(),
            scopes: Vec::new(),
            token: Token::of_key(key),
        };
        ("saved", upstream_tokens.keep(&protected, &person, (TokenStep::LoggedIn, 0), Some(&kept)).await)
    };
    result.map_err(|why| {
        site.problem(StatusCode::SERVICE_UNAVAILABLE, &format!("Your key may not be {outcome}: {why}."))
    })?;
    let page = site
        .page(&format!("Your key for {id} is {outcome}"))
        .outcome(Tone::Success)
        .text("Return to your application. You can close this page.");
    Ok(site.with_cookie(page.done(), (&cookie_of(upstream), ""), 0))
}
