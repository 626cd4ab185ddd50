//! A console session, which the browser holds as two encrypted values: the session, which never changes, and the time of
//! the user's last request. So a late response cannot bring back a session after its logout.
//!
//! The cluster's own idle timeout counts every use of a login, even by a stream that reconnects, and API keys have none.
//! The session's timeouts are therefore checked here, by the same policy.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use only1mcp_domain::State;
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{ApiKeyId, McpSessionId, PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::Provider;
use only1mcp_domain::time::TimestampMs;
use only1mcp_identity::ADMINISTRATION;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

use super::{Browser, ConsoleLogins};
use crate::auth_request::random;
use crate::cipher::{Cipher, Purpose};
use crate::site::Site;
use crate::token::RenewalError;

/// Requests in closer succession leave the time of the last one as it is.
const ACTIVITY_PRECISION_MS: u64 = 2_000;

/// Why a session cannot be used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SessionError {
    Idle,
    /// It has expired, its login was revoked, or its principal or tenant was disabled.
    Ended,
    /// The cluster has no quorum.
    Unavailable,
}

impl From<RenewalError> for SessionError {
    fn from(error: RenewalError) -> Self {
        match error {
            RenewalError::Ended | RenewalError::Rejected(_) => Self::Ended,
            RenewalError::Unavailable(_) => Self::Unavailable,
        }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) enum Credential {
    /// The id of the login's key.
    Login(String),
    /// With its secret.
    ApiKey(String),
}

#[derive(Serialize, Deserialize)]
pub struct ConsoleSession {
    /// Random. It also identifies the session in the record of its activity.
    pub csrf_token: String,
    pub tenant: String,
    /// Whether it began on an https site.
    pub is_secure: bool,
    principal: String,
    credential: Credential,
    started_at: u64,
    /// The event of the latest rewind of log time before it began, or 0. Nodes before 0.28 do not set it.
    #[serde(default)]
    last_rewind: Option<u64>,
    #[serde(skip)]
    active_at: u64,
}

impl ConsoleSession {
    /// The id under which the cluster remembers the logout of an API key's session. It does not reveal the CSRF token.
    fn id(&self) -> McpSessionId {
        McpSessionId(Sha256::digest(self.csrf_token.as_bytes()).first_chunk().copied().unwrap_or_default())
    }

    /// Such a session has ended, because its times may lie beyond every timeout and logout. INVARIANT: P4
    fn predates_rewind(&self, state: &State, now: TimestampMs) -> bool {
        let rewinds = &state.clock.rewinds;
        match self.last_rewind {
            Some(index) => index < rewinds.last_index().0,
            None => !rewinds.is_empty() && self.active_at > now.plus_ms(limits::CLOCK_AGREEMENT_MS).0,
        }
    }
}

/// What a valid session gives to one request.
pub struct SessionAccess {
    /// For the admin services.
    pub bearer_token: String,
    /// How long the session lasts without another request of the user.
    pub remaining_ms: u64,
    /// The encrypted time of this request, if it replaces the one that the browser has.
    pub activity: Option<String>,
}

impl ConsoleLogins {
    pub(super) fn cipher(&self) -> Result<Cipher, SessionError> {
        let state = self.issuer.port.state().0;
        let cipher = state.cluster.as_ref().and_then(|cluster| Cipher::of_console(&cluster.session_key));
        cipher.ok_or(SessionError::Unavailable)
    }

    /// Returns the site at which a login was made, if that login is still valid.
    pub(super) fn site_of_login(&self, tenant: &str, key: &str) -> Option<Site> {
        let ((state, now), tenant) = (self.issuer.port.state(), TenantId::new(tenant).ok()?);
        let login = state.api_keys.get(&ApiKeyId::new(key).ok()?)?.value.login.as_deref()?;
        let provider = state.browser_providers(&tenant).find(|provider| provider.id == login.provider)?;
        let site = Site::new(state.clone(), now, &tenant, &provider.address)?;
        (!login.waits && site.login(key).is_some()).then_some(site)
    }

    pub(super) fn start(
        &self,
        tenant: &str,
        principal: &str,
        credential: Credential,
        is_secure: bool,
    ) -> Result<String, SessionError> {
        let (state, now) = self.issuer.port.state();
        let session = ConsoleSession {
            csrf_token: URL_SAFE_NO_PAD.encode(random::<16>().ok_or(SessionError::Unavailable)?),
            tenant: tenant.to_owned(),
            is_secure,
            principal: principal.to_owned(),
            credential,
            started_at: now.0,
            last_rewind: Some(state.clock.rewinds.last_index().0),
            active_at: 0,
        };
        self.cipher()?.seal(Purpose::ConsoleSession, &session).ok_or(SessionError::Unavailable)
    }

    /// Returns an encrypted session for an API key that the admin services have accepted as that principal's.
    pub fn start_with_key(
        &self,
        (tenant, principal): (&str, &str),
        key: &str,
        is_secure: bool,
    ) -> Result<String, SessionError> {
        self.start(tenant, principal, Credential::ApiKey(key.to_owned()), is_secure)
    }

    /// Decrypts a session, which may have ended. `activity` is the last [`SessionAccess::activity`], or empty.
    pub fn open(&self, session: &str, activity: &str) -> Option<ConsoleSession> {
        let cipher = self.cipher().ok()?;
        let session: ConsoleSession = cipher.open(Purpose::ConsoleSession, session)?;
        let activity: Option<(String, u64)> = cipher.open(Purpose::ConsoleActivity, activity);
        let own = activity.filter(|(token, _)| *token == session.csrf_token);
        Some(ConsoleSession { active_at: own.map_or(session.started_at, |(_, at)| at), ..session })
    }

    /// Checks the session's timeouts and its login, and renews that if it is due. An API key is checked by each call that
    /// uses it. Only a request that `is_by_user` postpones the idle timeout.
    pub async fn authorize(
        &self,
        session: &ConsoleSession,
        is_by_user: bool,
        browser: &Browser,
    ) -> Result<SessionAccess, SessionError> {
        let (idle_ms, ends_at) = self.timeouts(session).ok_or(SessionError::Ended)?;
        let now = self.issuer.port.state().1.0;
        let idle_at = |active_at: u64| idle_ms.map_or(u64::MAX, |ms| active_at.saturating_add(ms));
        if now >= idle_at(session.active_at).min(ends_at) {
            return Err(if now >= ends_at { SessionError::Ended } else { SessionError::Idle });
        }
        let bearer_token = match &session.credential {
            Credential::ApiKey(key) => key.clone(),
            Credential::Login(key) => self.access_token(&session.tenant, key, browser).await?,
        };
        let is_new = is_by_user && now >= session.active_at + ACTIVITY_PRECISION_MS;
        let activity = match is_new {
            true => self.cipher()?.seal(Purpose::ConsoleActivity, &(&session.csrf_token, now)),
            false => None,
        };
        let remaining_ms = idle_at(if is_new { now } else { session.active_at }).min(ends_at) - now;
        Ok(SessionAccess { bearer_token, remaining_ms, activity })
    }

    /// Returns the idle timeout and the end of the session by the current policy; `None` if it was ended.
    fn timeouts(&self, session: &ConsoleSession) -> Option<(Option<u64>, u64)> {
        let (state, now) = self.issuer.port.state();
        if session.predates_rewind(&state, now) {
            return None;
        }
        let (tenant, principal) =
            (TenantId::new(&session.tenant).ok()?, PrincipalId::new(&session.principal).ok()?);
        let provider = match &session.credential {
            Credential::ApiKey(_)
                if state.has_session_ended(&tenant, &principal, TimestampMs(session.started_at))
                    || state.closed_sessions.contains_key(&session.id()) =>
            {
                return None;
            }
            Credential::ApiKey(_) => None,
            Credential::Login(key) => {
                let key = state.api_keys.get(&ApiKeyId::new(key).ok()?);
                let id = key.and_then(|key| key.value.login.as_ref()).map(|login| &login.provider);
                state.login_providers(&tenant).find(|provider| Some(&provider.id) == id)
            }
        };
        let of_policy = || state.login_setting(&tenant, |policy| policy.session_ms);
        let lifetime_ms = provider.map(|provider: &Provider| state.session_ms(provider)).or_else(of_policy);
        let ends_at = session.started_at + lifetime_ms.unwrap_or(limits::LOGIN_MS_DEFAULT);
        Some((state.idle_timeout_ms(&tenant, &principal, provider), ends_at))
    }

    /// Like [`Self::site_of_login`], but a login that this node does not know is looked up in the newest state.
    async fn newest_site_of_login(&self, tenant: &str, key: &str) -> Result<Site, SessionError> {
        if let Some(site) = self.site_of_login(tenant, key) {
            return Ok(site);
        }
        if !self.issuer.port.catch_up().await {
            return Err(SessionError::Unavailable);
        }
        self.site_of_login(tenant, key).ok_or(SessionError::Ended)
    }

    /// The token is made for one request and never leaves the node.
    async fn access_token(&self, tenant: &str, key: &str, browser: &Browser) -> Result<String, SessionError> {
        let mut site = self.newest_site_of_login(tenant, key).await?;
        if site.is_renewal_due(key) {
            self.renew(tenant, key, browser).await?;
            site = self.site_of_login(tenant, key).ok_or(SessionError::Ended)?;
        }
        let (key, _) = site.login(key).ok_or(SessionError::Ended)?;
        let signed = self.issuer.sign(&site, key, format!("{}{ADMINISTRATION}", site.issuer), 0, None);
        signed.map(|(token, _)| token).map_err(|_| SessionError::Unavailable)
    }

    /// Ends the session, and revokes its login. An API key stays valid.
    /// Errors: `Unavailable`.
    pub async fn log_out(&self, session: &ConsoleSession, browser: &Browser) -> Result<(), SessionError> {
        let Credential::Login(key) = &session.credential else { return self.close(session, browser).await };
        let site = match self.newest_site_of_login(&session.tenant, key).await {
            Err(SessionError::Ended) => return Ok(()),
            site => site?,
        };
        let Some((key, _)) = site.login(key) else { return Ok(()) };
        self.issuer.store.end(key, &browser.request()).await.map_err(|_| SessionError::Unavailable)
    }

    /// Has the cluster remember the session for as long as any policy could let it last.
    async fn close(&self, session: &ConsoleSession, browser: &Browser) -> Result<(), SessionError> {
        let expires_at = TimestampMs(session.started_at).plus_ms(limits::LOGIN_MS_MAX);
        let (Some(_), Ok(tenant), Ok(principal)) =
            (self.timeouts(session), TenantId::new(&session.tenant), PrincipalId::new(&session.principal))
        else {
            return Ok(());
        };
        let close = Command::CloseMcpSession { tenant: tenant.clone(), session: session.id(), expires_at };
        let entry = self.issuer.store.entry(&tenant, &principal, &browser.request(), close);
        self.issuer.port.propose(entry).await.map(drop).map_err(|_| SessionError::Unavailable)
    }
}

#[cfg(test)]
mod tests {
    use only1mcp_domain::ids::AuditIndex;
    use only1mcp_domain::model::{ClockRewind, Rewinds};

    use super::*;

    #[test]
    fn session_of_an_older_node_lasts_unless_it_is_dated_ahead() {
        let stored = r#"{"csrf_token":"c","tenant":"t","is_secure":true,"principal":"p",
            "credential":{"ApiKey":"k"},"started_at":90000}"#;
        let session = ConsoleSession { active_at: 90_000, ..serde_json::from_str(stored).unwrap() };
        let rewind = ClockRewind { index: AuditIndex(9), from: TimestampMs(99_000), to: TimestampMs(1) };
        let mut state = State::default();
        assert!(!session.predates_rewind(&state, rewind.to));
        state.clock.rewinds = Rewinds([rewind].into());
        assert!(session.predates_rewind(&state, rewind.to));
        assert!(!session.predates_rewind(&state, TimestampMs(90_000)));
    }
}
