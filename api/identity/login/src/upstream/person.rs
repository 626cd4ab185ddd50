//! A person's tokens for an upstream, encrypted in the replicated state. One node at a time refreshes them, and they
//! are deleted only when the authorization server rejects them.

use only1mcp_cluster::{NoToken, TokenRequest, UpstreamBinding};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{Confidential, TokenChange, TokenStep};
use only1mcp_outbound::oauth::TokenErrorKind;
use serde::{Deserialize, Serialize};
use tokio::time::{Duration, Instant, sleep};

use super::challenge::{lacks_scope, scopes_in};
use super::client::{OAuthClient, Token};
use super::scopes::LinkRequest;
use super::tokens::ProtectedResource;
use crate::ProposalError;
use crate::http_request::HttpRequest;
use crate::upstream::UpstreamTokens;

const POLL: Duration = Duration::from_millis(50);
const CLAIM: Duration = Duration::from_millis(limits::REFRESH_CLAIM_MS);
pub(super) const UNAVAILABLE: &str = "the cluster cannot read or store your login at the moment";

pub(super) type TokenOwner = (TenantId, PrincipalId);

/// Stored encrypted. Fields may only be appended.
#[derive(Serialize, Deserialize)]
pub(super) struct StoredTokens {
    #[serde(flatten)]
    pub(super) binding: UpstreamBinding,
    pub(super) client: OAuthClient,
    /// The requested scopes.
    pub(super) scopes: Vec<String>,
    pub(super) token: Token,
}

pub(super) struct Stored {
    pub(super) kept: StoredTokens,
    revision: u64,
    is_claimed: bool,
}

impl ProtectedResource<'_> {
    fn is_rejected(&self, request: &TokenRequest, token: &Token) -> bool {
        self.renewal(request).try_lock().is_ok_and(|renewal| renewal.rejected.as_ref() == Some(&token.access))
    }
}

impl UpstreamTokens {
    pub(super) fn stored(
        &self,
        protected: &ProtectedResource<'_>,
        (tenant, principal): &TokenOwner,
    ) -> Result<Option<Stored>, NoToken> {
        let (state, _) = self.port.state();
        let Some(record) = state.upstream_login(tenant, principal, &protected.upstream.id) else {
            return Ok(None);
        };
        let kept = serde_json::from_str::<StoredTokens>(
            &self.port.open(&state, &record.value.secrets).ok_or(UNAVAILABLE)?,
        )
        .ok();
        let is_claimed = record.value.is_claimed(state.log_time.0);
        Ok(kept.filter(|kept| kept.binding.covers(protected.upstream)).map(|kept| Stored {
            kept,
            revision: record.revision,
            is_claimed,
        }))
    }

    pub(super) async fn token_of_person(
        &self,
        protected: &ProtectedResource<'_>,
        person: &TokenOwner,
        request: &TokenRequest,
    ) -> Result<Option<String>, NoToken> {
        // A challenge without a token asks for one that is not known to be bad, as the login tool does.
        let insists = request.challenge.as_ref().is_some_and(|challenge| challenge.token.is_none());
        let is_good = |token: &Token| {
            let is_spent = token.is_due(self.port.state().1) && (insists || !token.refresh.is_empty());
            !is_spent && !token.is_refused_in(request)
        };
        match self.stored(protected, person)? {
            Some(Stored { kept, .. }) if insists && protected.is_rejected(request, &kept.token) => {
                return Err(self.ask_for_login(protected, person, request, None));
            }
            Some(Stored { kept, .. }) if is_good(&kept.token) => return Ok(Some(kept.token.access)),
            // The upstream's refusal will say where people log in, and for which scopes.
            None if request.challenge.is_none() && protected.oauth.token_url.is_empty() => return Ok(None),
            Some(_) | None => {}
        }
        let (since, mut renewal) = (Instant::now(), protected.renewal(request).lock_owned().await);
        while since.elapsed() < CLAIM * 2 && self.port.catch_up().await {
            let Some(stored) = self.stored(protected, person)? else {
                return Err(self.ask_for_login(protected, person, request, None));
            };
            let token = stored.kept.token.clone();
            if is_good(&token) {
                return Ok(Some(token.access));
            }
            let is_needed = insists || token.is_refused_in(request);
            let challenge = request.challenge.as_ref().filter(|_| token.is_refused_in(request));
            if challenge.is_some_and(lacks_scope) {
                return Err(self.ask_for_login(protected, person, request, Some(stored.kept)));
            }
            let is_repeated = challenge.is_some_and(|challenge| challenge.is_repeated);
            if is_needed && (is_repeated || token.refresh.is_empty()) {
                renewal.rejected = Some(token.access);
                return Err(self.ask_for_login(protected, person, request, None));
            }
            match (renewal.failure(since, is_needed), stored.is_claimed) {
                (Some(_), _) | (_, true) if !is_needed => return Ok(Some(token.access)),
                (Some(why), _) => return Err(why),
                (None, true) => sleep(POLL).await,
                (None, false) => match self.refresh(protected, person, request, stored).await {
                    Ok(None) => {}
                    Err(why) => {
                        renewal.failed = Some((Instant::now(), why));
                        renewal.rejected =
                            challenge.map(|_| token.access.clone()).or(renewal.rejected.take());
                    }
                    refreshed => return refreshed,
                },
            }
        }
        Err(UNAVAILABLE.into())
    }

    /// Returns the new access token; `None` if the record has changed and must be read again.
    async fn refresh(
        &self,
        protected: &ProtectedResource<'_>,
        person: &TokenOwner,
        request: &TokenRequest,
        Stored { mut kept, revision, .. }: Stored,
    ) -> Result<Option<String>, NoToken> {
        let claim = match self.keep(protected, person, (TokenStep::Claimed, revision), None).await {
            Ok(index) => index,
            Err(ProposalError::Rejected(only1mcp_domain::outcome::Rejection::RevisionMismatch {
                ..
            })) => {
                return Ok(None);
            }
            Err(_) => return Err(UNAVAILABLE.into()),
        };
        let grant = [("grant_type", "refresh_token"), ("refresh_token", &kept.token.refresh)];
        let (step, new, result) = match protected.token(&mut kept.client, &grant, self.port.state().1).await {
            Ok(mut token) => {
                if token.refresh.is_empty() {
                    token.refresh.clone_from(&kept.token.refresh);
                }
                (
                    TokenStep::Released,
                    Some(StoredTokens { token: token.clone(), ..kept }),
                    Ok(Some(token.access)),
                )
            }
            Err(refusal) if refusal.kind == TokenErrorKind::Grant => (TokenStep::Ended, None, Ok(None)),
            // A new login may help, and the old one may yet recover.
            Err(refusal) if matches!(refusal.kind, TokenErrorKind::Other | TokenErrorKind::Malformed) => {
                (TokenStep::Released, None, Err(self.ask_for_login(protected, person, request, None)))
            }
            Err(failure) => (TokenStep::Released, None, Err(failure.why.into())),
        };
        // The old refresh token may be used up, so this waits for a majority as long as that takes.
        while matches!(
            self.keep(protected, person, (step, claim), new.as_ref()).await,
            Err(ProposalError::Unavailable(_))
        ) {
            sleep(POLL).await;
        }
        result
    }

    pub(super) async fn keep(
        &self,
        protected: &ProtectedResource<'_>,
        (tenant, principal): &TokenOwner,
        (step, revision): (TokenStep, u64),
        kept: Option<&StoredTokens>,
    ) -> Result<u64, ProposalError> {
        let secrets = kept.and_then(|kept| serde_json::to_string(kept).ok()).map(Confidential::new);
        let change = TokenChange {
            tenant: tenant.clone(),
            principal: principal.clone(),
            upstream: protected.upstream.id.clone(),
            step,
            revision,
            secrets,
        };
        self.port
            .propose(self.store.entry(
                tenant,
                principal,
                &HttpRequest::default(),
                Command::KeepTokens(Box::new(change)),
            ))
            .await
    }

    /// `old`: the login that lacks a scope.
    pub(super) fn ask_for_login(
        &self,
        protected: &ProtectedResource<'_>,
        (tenant, principal): &TokenOwner,
        request: &TokenRequest,
        old: Option<StoredTokens>,
    ) -> NoToken {
        let (challenge, had) = (request.challenge.as_ref(), old.map(|old| old.scopes));
        let link = match protected.link_for(challenge, had.as_deref()) {
            Ok(link) => LinkRequest { principal: Some(principal.to_string()), ..link },
            Err(why) => return why.into(),
        };
        let Some(url) = self.link_to(tenant, protected, &link) else { return UNAVAILABLE.into() };
        let needed = challenge.map(|challenge| scopes_in(&challenge.header)).unwrap_or_default();
        let needed = if needed.is_empty() { &protected.oauth.scopes } else { &needed };
        // Clients open a link by themselves, and would do so for ever.
        let had = had.filter(|_| challenge.is_some_and(|challenge| !challenge.header.is_empty()));
        if had.is_some_and(|had| !needed.is_empty() && needed.iter().all(|scope| had.contains(scope))) {
            return format!(
                "your login there lacks a scope. Open {url} to grant all that is requested. If that does not help, an \
                 administrator must add the scope with --scope, or grant it to your account there"
            )
            .into();
        }
        NoToken::LogIn(url)
    }
}
