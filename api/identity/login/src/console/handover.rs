//! Takes a browser from the console to a provider, and back with a login.
//!
//! The console can have another origin than the tenant's login pages, so the login returns as a code, like that of any
//! client. The code works once, and only with the secret in a cookie of the browser that began the login.

use std::sync::Arc;

use axum::extract::{Path, State};
use only1mcp_domain::ids::TenantId;
use only1mcp_domain::limits;
use serde::{Deserialize, Serialize};

use super::session::Credential;
use super::{Browser, ConsoleLogins, SessionError};
use crate::answer::{Answer, see_other};
use crate::auth_request::{AuthRequest, short};
use crate::browser::BrowserFlow;
use crate::cipher::{Cipher, Purpose};
use crate::continue_login::PendingLogin;
use crate::http_request::HttpRequest;
use crate::token::CODE_MS;

/// The label of the login in a person's list.
const CLIENT: &str = "Console";

/// Where a login leads back to.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ConsoleReturn {
    /// The URL that gets the code. It must be built from configured names, never from a request's `Host`.
    pub callback: String,
    /// The page that the person wanted.
    pub page: String,
}

/// A login that the console has asked for.
#[derive(Serialize, Deserialize)]
struct Start {
    provider: String,
    back: ConsoleReturn,
    /// The digest of the browser's secret.
    challenge: String,
    until: u64,
}

#[derive(Serialize, Deserialize)]
struct Code {
    tenant: String,
    key: String,
    back: ConsoleReturn,
    challenge: String,
    until: u64,
}

impl ConsoleLogins {
    /// Returns the URL at which the browser that holds `secret` logs in at one of the tenant's providers.
    pub fn login_url(
        &self,
        tenant: &str,
        provider: &str,
        back: ConsoleReturn,
        secret: &str,
    ) -> Option<String> {
        let ((state, now), id) = (self.issuer.port.state(), TenantId::new(tenant).ok()?);
        let issuer = state.browser_providers(&id).find(|known| known.id.as_str() == provider)?.own_issuer();
        let until = now.0 + limits::LOGIN_STEPS_MS;
        let start = Start { provider: provider.to_owned(), back, challenge: short(secret), until };
        let cipher = Cipher::new(&state.cluster.as_ref()?.session_key, tenant)?;
        Some(format!("{issuer}/console?start={}", cipher.seal(Purpose::ConsoleStart, &start)?))
    }

    /// Uses up a code. Returns the encrypted session, and where the login was to lead.
    /// Errors: `Ended` if the code is used, has expired, or belongs to another browser.
    pub async fn redeem(
        &self,
        code: &str,
        secret: &str,
        browser: &Browser,
    ) -> Result<(String, ConsoleReturn), SessionError> {
        let port = &self.issuer.port;
        let code: Option<Code> = self.cipher()?.open(Purpose::ConsoleCode, code);
        let code = code.filter(|code| port.state().1.0 < code.until && code.challenge == short(secret));
        let code = code.ok_or(SessionError::Ended)?;
        // Another node committed the login a moment ago.
        if !port.catch_up().await {
            return Err(SessionError::Unavailable);
        }
        let site = self.site_of_login(&code.tenant, &code.key).ok_or(SessionError::Ended)?;
        let unused = site.login(&code.key).filter(|(_, login)| login.renewals == 0);
        let (key, _) = unused.ok_or(SessionError::Ended)?;
        self.issuer.commit_renewal(&site, &code.key, 0, &browser.request()).await?;
        let credential = Credential::Login(code.key);
        let is_secure = code.back.callback.starts_with("https://");
        Ok((self.start(&code.tenant, key.principal.as_str(), credential, is_secure)?, code.back))
    }
}

/// Begins the login that [`ConsoleLogins::login_url`] describes.
pub(crate) async fn begin(
    State(flow): State<Arc<BrowserFlow>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = flow.store.active_site(&tenant, &request)?;
    let start: Option<Start> = site.cipher.open(Purpose::ConsoleStart, request.get("start"));
    let start = start.filter(|start| site.now.0 < start.until).ok_or_else(|| site.expired())?;
    let provider = site.provider(&start.provider).ok_or_else(|| site.expired())?;
    let asked = AuthRequest {
        client: CLIENT.to_owned(),
        challenge: start.challenge,
        console: Some(start.back),
        ..AuthRequest::new(&site)?
    };
    Ok(asked.keep(&site, flow.authenticate_at(&site, &asked, provider, &request).await?))
}

impl PendingLogin<'_> {
    /// Leads back to the console with a code for this login.
    pub(crate) fn to_console(&self, back: &ConsoleReturn) -> Result<Answer, Answer> {
        let Self { site, asked, .. } = self;
        let code = Code {
            tenant: site.tenant.id.to_string(),
            key: self.key.id.to_string(),
            back: back.clone(),
            challenge: asked.challenge.clone(),
            until: site.now.0 + CODE_MS,
        };
        let code =
            Cipher::of_console(&site.secret).and_then(|cipher| cipher.seal(Purpose::ConsoleCode, &code));
        let code = code.ok_or_else(|| site.unavailable())?;
        Ok(asked.forget(site, see_other(&format!("{}?code={code}", back.callback))))
    }
}
