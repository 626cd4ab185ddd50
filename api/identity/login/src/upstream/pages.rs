//! The redirect to an upstream's authorization server, and its callback. The link is not a credential: the person
//! authenticates here first, so a link sent to a colleague cannot capture that colleague's tokens.

use std::sync::Arc;

use axum::extract::{Path, State};
use http::StatusCode;
use only1mcp_cluster::UpstreamBinding;
use only1mcp_design::Tone;
use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{ApiKey, Flow, TokenStep, Upstream};
use only1mcp_identity::reported;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::client::OAuthClient;
use super::parameters::with_optional;
use super::person::{StoredTokens, TokenOwner};
use super::registration::description;
use super::scopes::{LinkRequest, SCOPE_BYTES_MAX};
use super::tokens::{ProtectedResource, safe_url};
use crate::answer::{Answer, json_text, ok, see_other};
use crate::auth_request::{AuthRequest, short};
use crate::authorize::with_providers;
use crate::cipher::Purpose;
use crate::cookies::LONG_COOKIE_BYTES_MAX;
use crate::form::Input;
use crate::http_request::HttpRequest;
use crate::site::Site;
use crate::tenant_gate::check_tenant;
use crate::upstream::UpstreamTokens;

const OFFLINE: &str = "offline_access";
const TO_TRUST: &str = "an administrator who trusts it can set --issuer to the URL of its metadata";
const INTERACTIVE: &[Flow] = &[Flow::Login, Flow::PersonalKey];

/// What the browser keeps while it is at the authorization server.
#[derive(Serialize, Deserialize)]
struct PendingAuthorization {
    state: String,
    verifier: String,
    until: u64,
    binding: String,
    client: OAuthClient,
    /// Names the principal. The scopes are derived from it again, because they may be too many for a cookie.
    #[serde(flatten)]
    link: LinkRequest,
    issuer: String,
    names_itself: bool,
    /// The key or login that authenticated the person.
    credential: String,
}

pub(super) type UpstreamPath = Path<(String, String)>;

fn pages_of(site: &Site, upstream: &Upstream) -> String {
    format!("{}/upstreams/{}", site.issuer, upstream.id)
}

pub(super) fn cookie_of(upstream: &Upstream) -> String {
    format!("only1mcp-upstream-{}", upstream.id)
}

pub(super) fn expired(site: &Site, upstream: &Upstream) -> Answer {
    let pages = pages_of(site, upstream);
    site.refused(&format!("This login has expired or was started in another browser. Open {pages} again."))
}

fn failed(site: &Site, upstream: &Upstream, why: &str) -> Answer {
    site.problem(StatusCode::BAD_GATEWAY, &format!("You cannot log in at {}: {why}.", upstream.id))
}

impl UpstreamTokens {
    pub(super) fn site_of(
        &self,
        tenant: &str,
        upstream: &str,
        flows: &[Flow],
    ) -> Result<(Site, Upstream), Answer> {
        let found = || {
            let ((state, now), tenant) = (self.port.state(), TenantId::new(tenant).ok()?);
            let upstream = self
                .port
                .open_upstream(&state, upstream_in(&state, &tenant, &UpstreamId::new(upstream).ok()?)?)?;
            let oauth = upstream
                .handling
                .oauth
                .as_ref()
                .filter(|oauth| flows.contains(&oauth.flow) && upstream.enabled)?;
            Some((Site::new(state, now, &tenant, &oauth.address)?, upstream))
        };
        found().ok_or_else(|| {
            ok(StatusCode::NOT_FOUND, &json!({"error": "there is no such upstream with this kind of OAuth"}))
        })
    }

    pub(super) fn link_to(
        &self,
        tenant: &TenantId,
        protected: &ProtectedResource<'_>,
        link_request: &LinkRequest,
    ) -> Option<String> {
        let (state, now) = self.port.state();
        let site = Site::new(state, now, tenant, &protected.oauth.address)?;
        Some(format!(
            "{}?for={}",
            pages_of(&site, protected.upstream),
            site.cipher.seal(Purpose::UpstreamLink, link_request)?
        ))
    }

    /// Refuses a step whose key or login has ended since the first one. Its principal may be somebody else by now.
    pub(super) async fn check_credential(
        &self,
        site: &Site,
        upstream: &Upstream,
        id: &str,
        request: &HttpRequest,
    ) -> Result<(), Answer> {
        if !self.port.catch_up().await {
            return Err(site.unavailable());
        }
        let (state, now) = self.port.state();
        let key = ApiKeyId::new(id).ok().and_then(|id| state.api_keys.get(&id));
        let key = key.filter(|key| key.value.check(now).is_ok()).ok_or_else(|| expired(site, upstream))?;
        self.check_tenant(site, &key.value, request)
    }

    fn check_tenant(&self, site: &Site, key: &ApiKey, request: &HttpRequest) -> Result<(), Answer> {
        check_tenant(&*self.port, key, request).map_err(|reason| {
            self.port.failed(None, request.source, "");
            site.refused_for(reason)
        })
    }

    fn stored_scopes(&self, protected: &ProtectedResource<'_>, person: &TokenOwner) -> Vec<String> {
        self.stored(protected, person).ok().flatten().map(|stored| stored.kept.scopes).unwrap_or_default()
    }

    /// Redirects an authenticated person to the upstream's authorization server, or asks for their key.
    pub(crate) async fn send_to_upstream(
        &self,
        site: &Site,
        asked: &AuthRequest,
        credential: &ApiKey,
    ) -> Result<Answer, Answer> {
        let principal = &credential.principal;
        let link_request = asked.upstream.as_ref().ok_or_else(|| site.expired())?;
        if link_request.principal.as_ref().is_some_and(|meant| meant != principal.as_str()) {
            return Err(site.refused(
                "This link was made for somebody else. Use the link that your own application shows you.",
            ));
        }
        let (site, upstream) = &self.site_of(site.tenant.id.as_str(), &link_request.upstream, INTERACTIVE)?;
        let (failed, pages) = (|why: String| failed(site, upstream, &why), pages_of(site, upstream));
        let protected = self.upstreams.protected(upstream).ok_or_else(|| site.unavailable())?;
        if protected.oauth.flow == Flow::PersonalKey {
            return Ok(asked.forget(site, self.ask_for_key(site, &protected, credential)?));
        }
        let server = protected.server_for(link_request).await.map_err(failed)?;
        if !server.may_support("code_challenge_methods_supported", "S256") && !protected.trusts_server() {
            return Err(failed(format!(
                "its authorization server does not offer PKCE with S256; {TO_TRUST}"
            )));
        }
        let endpoint = safe_url(server.text("authorization_endpoint")).map_err(failed)?;
        let had = self.stored_scopes(&protected, &(site.tenant.id.clone(), principal.clone()));
        let mut scopes = protected.scopes_for(link_request, &server.scopes, &had);
        if !scopes.is_empty() && server.lists("scopes_supported", OFFLINE) {
            scopes.insert(OFFLINE.to_owned());
        }
        let (is_offline, scope) = (scopes.contains(OFFLINE), Vec::from_iter(scopes).join(" "));
        if scope.len() > SCOPE_BYTES_MAX {
            return Err(failed(format!(
                "its scopes exceed {SCOPE_BYTES_MAX} bytes; an administrator can choose fewer with --scope"
            )));
        }
        let fresh = AuthRequest::new(site)?;
        let authorization = PendingAuthorization {
            verifier: fresh.ties(&site.secret).verifier,
            state: fresh.id,
            until: fresh.until,
            credential: credential.id.to_string(),
            binding: protected.binding(),
            client: protected.client(&server, &pages, &scope).await.map_err(failed)?,
            link: LinkRequest { principal: Some(principal.to_string()), ..link_request.clone() },
            issuer: server.text("issuer").to_owned(),
            names_itself: server.has("authorization_response_iss_parameter_supported")
                && !protected.trusts_server(),
        };
        let query = [
            ("response_type", "code"),
            ("client_id", &authorization.client.id),
            ("redirect_uri", &format!("{pages}/callback")),
            ("state", &authorization.state),
            ("code_challenge", &short(&authorization.verifier)),
            ("code_challenge_method", "S256"),
            ("scope", &scope),
            ("resource", &authorization.client.resource),
            ("audience", &protected.oauth.audience),
        ];
        let mut endpoint = with_optional(endpoint, protected.oauth, &server, is_offline);
        endpoint.query_pairs_mut().extend_pairs(query.into_iter().filter(|(_, value)| !value.is_empty()));
        let kept = site
            .cipher
            .seal(Purpose::UpstreamRequest, &authorization)
            .filter(|kept| kept.len() <= LONG_COOKIE_BYTES_MAX);
        let kept = kept.ok_or_else(|| {
            failed("its client and addresses are longer than a browser can keep".to_owned())
        })?;
        let answer = see_other(endpoint.as_str());
        Ok(site.with_long_cookie(
            asked.forget(site, answer),
            (&cookie_of(upstream), &kept),
            limits::LOGIN_STEPS_MS / 1_000,
        ))
    }
}

fn first_page(site: &Site, upstream: &Upstream, asked: &AuthRequest, alert: &str) -> Answer {
    let id = &upstream.id;
    let takes_key = upstream.handling.oauth.as_ref().is_some_and(|oauth| oauth.flow == Flow::PersonalKey);
    let (step, label) =
        if takes_key { ("enter your key for", "API key for this gateway") } else { ("log in at", "API key") };
    let page = site
        .page(&format!("Connect {id}"))
        .text(&format!(
            "Confirm who you are, then {step} {id}. Your applications can then use it on your behalf."
        ))
        .alert(alert);
    let by_key = asked.form(site, &format!("upstreams/{}", upstream.id)).field(label, Input::Key);
    let by_key = if site.providers.is_empty() {
        by_key.button("Continue")
    } else {
        by_key.plain_button("Continue with the key")
    };
    with_providers(page, site, asked).alternative(!site.providers.is_empty()).form(by_key).done()
}

pub(crate) async fn begin(
    State(upstream_tokens): State<Arc<UpstreamTokens>>,
    Path((tenant, id)): UpstreamPath,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let (site, upstream) = upstream_tokens.site_of(&tenant, &id, INTERACTIVE)?;
    let link_request = site
        .cipher
        .open::<LinkRequest>(Purpose::UpstreamLink, request.get("for"))
        .filter(|link_request| link_request.upstream == id);
    let asked = AuthRequest {
        client: format!("Login at {id}"),
        upstream: Some(link_request.unwrap_or(LinkRequest { upstream: id, ..LinkRequest::default() })),
        ..AuthRequest::new(&site)?
    };
    Ok(asked.keep(&site, first_page(&site, &upstream, &asked, "")))
}

pub(crate) async fn with_key(
    State(upstream_tokens): State<Arc<UpstreamTokens>>,
    Path((tenant, id)): UpstreamPath,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let (site, upstream) = upstream_tokens.site_of(&tenant, &id, INTERACTIVE)?;
    let asked = site.asked(&request, request.get("request"))?;
    let key = upstream_tokens
        .port
        .authenticate(request.get("key").trim(), request.source)
        .and_then(|id| site.state.api_keys.get(&id));
    let refuse = |why| first_page(&site, &upstream, &asked, why);
    let key = key.map(|key| &key.value).filter(|key| key.tenant == site.tenant.id);
    let key = key.ok_or_else(|| refuse("This key is wrong or has expired."))?;
    upstream_tokens.check_tenant(&site, key, &request)?;
    if !site.state.connects_accounts(key) {
        return Err(refuse(
            "This key can only call tools, or somebody else has issued it. Log in, or use a key from an administrator.",
        ));
    }
    Box::pin(upstream_tokens.send_to_upstream(&site, &asked, key)).await
}

pub(crate) async fn callback(
    State(upstream_tokens): State<Arc<UpstreamTokens>>,
    Path((tenant, id)): UpstreamPath,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let (site, upstream) = &upstream_tokens.site_of(&tenant, &id, &[Flow::Login])?;
    let (protected, pages) = (
        upstream_tokens.upstreams.protected(upstream).ok_or_else(|| site.unavailable())?,
        pages_of(site, upstream),
    );
    let cookie = request.long_cookie(&cookie_of(upstream)).unwrap_or_default();
    let authorization = site.cipher.open::<PendingAuthorization>(Purpose::UpstreamRequest, &cookie);
    let authorization = authorization.filter(|authorization| {
        authorization.state == request.get("state")
            && site.now.0 < authorization.until
            && authorization.binding == protected.binding()
    });
    let mut authorization = authorization.ok_or_else(|| expired(site, upstream))?;
    upstream_tokens.check_credential(site, upstream, &authorization.credential, &request).await?;
    // Source: RFC 9207.
    let (named, expected) = (request.get("iss"), &authorization.issuer);
    if named.is_empty() && authorization.names_itself {
        let why = format!("its authorization server did not name itself in the response; {TO_TRUST}");
        return Err(failed(site, upstream, &why));
    }
    if !named.is_empty() && !expected.is_empty() && named != expected && named != protected.oauth.issuer {
        let why = format!(
            "the response came from a different authorization server ({}); an administrator who trusts that one can \
             name it with --issuer",
            reported(named, "")
        );
        return Err(failed(site, upstream, &why));
    }
    if request.get("code").is_empty() {
        let cause = reported(request.get("error"), request.get("error_description"));
        return Err(site.refused(&format!("{id} denied the login ({cause}){}.", protected.advice(&cause))));
    }
    let grant = [
        ("grant_type", "authorization_code"),
        ("code", request.get("code")),
        ("code_verifier", &authorization.verifier),
        ("redirect_uri", &format!("{pages}/callback")),
    ];
    let token = protected
        .token(&mut authorization.client, &grant, site.now)
        .await
        .map_err(|refusal| failed(site, upstream, &refusal.why))?;
    let principal = authorization.link.principal.as_deref().and_then(|id| PrincipalId::new(id).ok());
    let person = (site.tenant.id.clone(), principal.ok_or_else(|| site.expired())?);
    let mut advertised = Vec::new();
    if protected.takes_advertised(&authorization.link) {
        // A failure only makes a later step-up ask again.
        advertised =
            protected.server_for(&authorization.link).await.map(|server| server.scopes).unwrap_or_default();
    }
    let had = upstream_tokens.stored_scopes(&protected, &person);
    let kept = StoredTokens {
        binding: UpstreamBinding::of(upstream),
        client: authorization.client,
        scopes: Vec::from_iter(protected.scopes_for(&authorization.link, &advertised, &had)),
        token,
    };
    upstream_tokens
        .keep(&protected, &person, (TokenStep::LoggedIn, 0), Some(&kept))
        .await
        .map_err(|why| failed(site, upstream, &why.to_string()))?;
    let page = site
        .page(&format!("You are logged in at {id}"))
        .outcome(Tone::Success)
        .text("Return to your application. You can close this page.");
    Ok(site.with_long_cookie(page.done(), (&cookie_of(upstream), &cookie), 0))
}

pub(crate) async fn client_document(
    State(upstream_tokens): State<Arc<UpstreamTokens>>,
    Path((tenant, id)): UpstreamPath,
) -> Result<Answer, Answer> {
    let (site, upstream) = upstream_tokens.site_of(&tenant, &id, &[Flow::Login])?;
    let pages = pages_of(&site, &upstream);
    let mut document = description(&pages);
    document.insert("client_id".to_owned(), format!("{pages}/client.json").into());
    Ok(ok(StatusCode::OK, &document.into()))
}

/// The keys that verify a caller's identity: at an upstream, or at its authorization server in a token exchange.
pub(crate) async fn keys(
    State(upstream_tokens): State<Arc<UpstreamTokens>>,
    Path((tenant, id)): UpstreamPath,
) -> Result<Answer, Answer> {
    if let Some(keys) = upstream_tokens.identity_keys(&tenant, &id) {
        return Ok(json_text(StatusCode::OK, keys));
    }
    let (site, _) = upstream_tokens.site_of(&tenant, &id, &[Flow::TokenExchange])?;
    upstream_tokens
        .own
        .listed(&site.state, &site.tenant.id, site.now)
        .map(|keys| json_text(StatusCode::OK, keys))
        .ok_or_else(|| site.unavailable())
}
