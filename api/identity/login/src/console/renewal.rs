//! Renews a console's login once in each lifetime of an access token, which rechecks the person at the provider.
//!
//! A browser sends many requests at once, to different nodes. A provider that rotates its refresh tokens ends the login
//! if two of them use the same one. So a node first claims the lease in the log, or below feature level 37 the renewal,
//! and only the winner asks the provider. The other requests continue meanwhile. The cookie holds no counter, so it cannot be
//! out of date.

use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::CommandId;
use only1mcp_domain::model::Renewal;
use only1mcp_domain::{limits, secret};

use super::{Browser, ConsoleLogins, SessionError};
use crate::http_request::HttpRequest;
use crate::provider_session::ProviderSession;
use crate::site::Site;
use crate::token::RenewalError;

impl Site {
    pub(super) fn is_renewal_due(&self, key: &str) -> bool {
        self.login(key).is_some_and(|(_, login)| self.now.since_ms(login.renewed_at) >= self.token_ms())
    }
}

impl ConsoleLogins {
    /// Runs as a task, so that a browser that disconnects does not lose the provider's next refresh token.
    pub(super) async fn renew(&self, tenant: &str, key: &str, browser: &Browser) -> Result<(), SessionError> {
        let (logins, tenant, key, request) =
            (self.clone(), tenant.to_owned(), key.to_owned(), browser.request());
        let task = tokio::spawn(async move { Box::pin(logins.renew_if_due(&tenant, &key, &request)).await });
        task.await.map_err(|_| SessionError::Unavailable)?
    }

    async fn renew_if_due(&self, tenant: &str, id: &str, request: &HttpRequest) -> Result<(), SessionError> {
        // An old counter would look like a stolen refresh token.
        if !self.issuer.port.catch_up().await {
            return Err(SessionError::Unavailable);
        }
        let site = self.site_of_login(tenant, id).ok_or(SessionError::Ended)?;
        let Some((key, login)) = site.login(id).filter(|_| site.is_renewal_due(id)) else { return Ok(()) };
        let session = ProviderSession::open(&site.cipher, login);
        if session.refresh_token.is_none() || site.state.feature_level() >= limits::FEATURE_LEVEL_DEFAULTS {
            self.issuer.commit_renewal(&site, id, login.renewals, request).await?;
            return Ok(());
        }
        // The same token under a new nonce, by which the winner recognizes its claim.
        let claim = session.seal(&site.cipher).ok_or(SessionError::Unavailable)?;
        let renewal = Renewal {
            tenant: key.tenant.clone(),
            key: key.id.clone(),
            renewals: login.renewals,
            groups: None,
            refused: false,
            provider_token: claim.clone(),
        };
        let command = Command::RenewLogin(Box::new(renewal));
        // All claims have one id, so one that arrives after the winner has finished is not taken for a stolen token.
        let digest = secret::mac(&site.secret, &format!("renewal {} of login {id}", login.renewals));
        let command_id = digest.0.first_chunk().copied().map(CommandId);
        let entry =
            Entry { command_id, ..self.issuer.store.entry(&key.tenant, &key.principal, request, command) };
        self.issuer.port.propose(entry).await.map_err(RenewalError::from)?;

        let site = self.site_of_login(tenant, id).ok_or(SessionError::Ended)?;
        if let Some((_, login)) = site.login(id).filter(|(_, login)| login.provider_token == claim) {
            self.issuer.commit_renewal(&site, id, login.renewals, request).await?;
        }
        Ok(())
    }
}
