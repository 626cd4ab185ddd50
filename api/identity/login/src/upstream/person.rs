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

use super::client::{OAuthClient, Token};
use super::discovery::parameter;
use super::pages::LinkRequest;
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
        let is_good = |token: &Token| {
            !token.is_refused_in(request) && (token.refresh.is_empty() || !token.is_due(self.port.state().1))
        };
        match self.stored(protected, person)? {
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
            let (token, is_refused) = (stored.kept.token.clone(), stored.kept.token.is_refused_in(request));
            let is_beyond_refresh = request
                .challenge
                .as_ref()
                .is_some_and(|challenge| challenge.lacks_scope || challenge.is_repeated);
            if is_good(&token) {
                return Ok(Some(token.access));
            }
            if is_refused && (is_beyond_refresh || token.refresh.is_empty()) {
                return Err(self.ask_for_login(protected, person, request, Some(stored.kept)));
            }
            match (renewal.failure(since, is_refused), stored.is_claimed) {
                (Some(_), _) | (_, true) if !is_refused => return Ok(Some(token.access)),
                (Some(why), _) => return Err(why),
                (None, true) => sleep(POLL).await,
                (None, false) => match self.refresh(protected, person, request, stored).await {
                    Ok(None) => {}
                    Err(why) => renewal.failed = Some((Instant::now(), why)),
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
            Err(refusal) if refusal.kind == TokenErrorKind::Other => {
                (TokenStep::Released, None, Err(self.ask_for_login(protected, person, request, Some(kept))))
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

    /// The new login includes the scopes of the old one. Scopes that were requested and not granted are not requested again.
    pub(super) fn ask_for_login(
        &self,
        protected: &ProtectedResource<'_>,
        (tenant, principal): &TokenOwner,
        request: &TokenRequest,
        old: Option<StoredTokens>,
    ) -> NoToken {
        let header = request.challenge.as_ref().map_or("", |challenge| &challenge.header);
        let had_login = old.is_some();
        let mut scopes = old.map(|old| old.scopes).unwrap_or_default();
        let more: Vec<String> = parameter(header, "scope")
            .split_whitespace()
            .map(str::to_owned)
            .filter(|scope| !scopes.contains(scope))
            .collect();
        if had_login
            && more.is_empty()
            && request.challenge.as_ref().is_some_and(|challenge| challenge.lacks_scope)
        {
            return "your login there lacks a scope that was already requested".into();
        }
        scopes.extend(more);
        let link_request = LinkRequest {
            upstream: protected.upstream.id.to_string(),
            principal: Some(principal.to_string()),
            metadata: parameter(header, "resource_metadata").to_owned(),
            scopes,
        };
        self.link_to(tenant, protected, &link_request).map_or(UNAVAILABLE.into(), NoToken::LogIn)
    }
}
