//! The token and revocation endpoints.

use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use axum::extract::{Path, State};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::StatusCode;
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::command::Command;
use only1mcp_domain::limits::FEATURE_LEVEL_DEFAULTS;
use only1mcp_domain::model::{ApiKey, Login, Protocol, Provider, Renewal};
use only1mcp_domain::outcome::Rejection;
use only1mcp_identity::{
    ADMINISTRATION, Access, Actor, OwnTokens, ProviderError, Providers, RecentCache, Token, Tokens,
};
use serde::{Deserialize, Serialize};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use url::Url;

use crate::answer::{Answer, json_text, later, ok, refuse};
use crate::auth_request::{registered_agent, short};
use crate::cipher::Purpose;
use crate::complete_login::recorded_groups;
use crate::device::{self, DEVICE_GRANT};
use crate::foreign::ForeignTokens;
use crate::http_request::HttpRequest;
use crate::jwt_bearer::JWT_BEARER_GRANT;
use crate::lease::Leases;
use crate::people;
use crate::port::{LoginPort, ProposalError};
use crate::provider_session::ProviderSession;
use crate::routes::Shared;
use crate::run::TOKEN_EXCHANGE_GRANT;
use crate::site::{Site, covers};
use crate::store::LoginStore;

/// How long a client may take to exchange its code.
/// Units: milliseconds.
pub(crate) const CODE_MS: u64 = 60_000;

/// The content of an authorization code.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Code {
    pub(crate) key: String,
    pub(crate) client_id: String,
    pub(crate) redirect: String,
    pub(crate) challenge: String,
    pub(crate) resource: String,
    pub(crate) until: u64,
    /// The log index of the login.
    pub(crate) index: u64,
}

/// The content of a refresh token.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct Refresh {
    pub(crate) key: String,
    pub(crate) client_id: String,
    pub(crate) resource: String,
    /// The refresh tokens that were used up before this one.
    pub(crate) renewals: u64,
    /// The log index of the login's last change.
    pub(crate) index: u64,
}

/// The person's groups and the next [`Login::provider_token`], or an error if the provider denies access.
type Refreshed = Result<(Option<Vec<String>>, Vec<u8>), ()>;

fn invalid(why: &str) -> Answer {
    refuse("invalid_grant", why)
}

/// Why a login was not renewed.
pub(crate) enum RenewalError {
    Ended,
    Rejected(Rejection),
    Unavailable(String),
}

impl From<ProposalError> for RenewalError {
    fn from(error: ProposalError) -> Self {
        match error {
            ProposalError::Rejected(why) => Self::Rejected(why),
            ProposalError::Unavailable(why) => Self::Unavailable(why),
        }
    }
}

impl RenewalError {
    fn answer(self) -> Answer {
        match self {
            Self::Ended => invalid("the login has ended: log in again"),
            Self::Rejected(why) => invalid(&format!("the login cannot be renewed: {why}")),
            Self::Unavailable(why) => later(&why),
        }
    }
}

pub(crate) async fn token(
    State(token_issuer): State<Arc<TokenIssuer>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    // Runs need no login provider.
    if request.get("grant_type") == TOKEN_EXCHANGE_GRANT {
        return Box::pin(token_issuer.start_run(&tenant, &request)).await;
    }
    let site = token_issuer.store.site(&tenant, &request)?;
    if request.resource().is_none() {
        return Err(refuse("invalid_target", "a token is for one resource: request one token for each"));
    }
    let used = match request.get("grant_type") {
        "authorization_code" => from_code(&site, &request)?,
        "refresh_token" => {
            let used: Option<Refresh> = site.cipher.open(Purpose::Refresh, request.get("refresh_token"));
            used.ok_or_else(|| invalid("the refresh token was not issued by this gateway: log in again"))?
        }
        DEVICE_GRANT => token_issuer.poll_device(&site, &request).await?,
        "client_credentials" => return token_issuer.client_credentials_grant(&site, &request).await,
        JWT_BEARER_GRANT => return token_issuer.jwt_bearer_grant(&site, &request).await,
        _ => {
            return Err(refuse(
                "unsupported_grant_type",
                "use a code, a device code, a refresh token, client credentials or a token exchange",
            ));
        }
    };
    if short(&request.client_id()) != used.client_id {
        return Err(invalid("it was issued to another client"));
    }
    token_issuer.renew(&tenant, &request, used).await
}

/// Checks a client's code. It counts as the first refresh token.
fn from_code(site: &Site, request: &HttpRequest) -> Result<Refresh, Answer> {
    let code: Option<Code> = site.cipher.open(Purpose::Code, request.get("code"));
    let code = code.filter(|code| site.now.0 < code.until).ok_or_else(|| invalid("the code has expired"))?;
    let verifier = URL_SAFE_NO_PAD.encode(Sha256::digest(request.get("code_verifier").as_bytes()));
    if verifier != code.challenge {
        return Err(invalid("the code_verifier does not match the code_challenge"));
    }
    // Addresses are compared, not their spellings: `https://app.example` is `https://app.example/`.
    let given = request.get("redirect_uri");
    if !given.is_empty() && !Url::parse(given).is_ok_and(|url| url.as_str() == code.redirect) {
        return Err(invalid("the redirect_uri does not match"));
    }
    let Code { key, client_id, resource, index, .. } = code;
    Ok(Refresh { key, client_id, resource, renewals: 0, index })
}

/// Issues, renews and revokes the tokens of clients.
pub(crate) struct TokenIssuer {
    pub(crate) port: Arc<dyn LoginPort>,
    pub(crate) providers: Arc<Providers>,
    pub(crate) own: Arc<OwnTokens>,
    pub(crate) tokens: Arc<Tokens>,
    pub(crate) store: Arc<LoginStore>,
    pub(crate) foreign: Arc<ForeignTokens>,
    pub(crate) leases: Leases,
    /// When each device last polled this node. Units: milliseconds of log time.
    pub(crate) polled_at: RecentCache<Arc<AtomicU64>>,
}

impl TokenIssuer {
    pub(crate) fn new(shared: &Shared, store: &Arc<LoginStore>, foreign: &Arc<ForeignTokens>) -> Arc<Self> {
        Arc::new(Self {
            port: shared.port.clone(),
            providers: shared.providers.clone(),
            own: shared.own.clone(),
            tokens: shared.tokens.clone(),
            store: store.clone(),
            foreign: foreign.clone(),
            leases: Leases { port: shared.port.clone(), providers: shared.providers.clone() },
            polled_at: RecentCache::default(),
        })
    }

    async fn renew(&self, tenant: &str, request: &HttpRequest, used: Refresh) -> Result<Answer, Answer> {
        // Another node may have committed the login a moment ago.
        self.port.wait(used.index).await;
        let site = self.store.site(tenant, request)?;
        let committed = self.commit_renewal(&site, &used.key, used.renewals, request).await;
        let index = committed.map_err(RenewalError::answer)?;
        // The login ended if the token was an old one, or the provider refused.
        let site = self.store.site(tenant, request)?;
        let (key, _) = site.login(&used.key).ok_or_else(|| RenewalError::Ended.answer())?;
        // `apply` tolerates a refresh token that is repeated at once, and changes nothing. A device code works only once.
        let is_repeated = site.state.api_keys.get(&key.id).is_none_or(|record| record.revision != index);
        if is_repeated && request.get("grant_type") == DEVICE_GRANT {
            return Err(invalid(device::USED));
        }
        let requested = site.requested_resource(request).filter(|_| !request.get("resource").is_empty());
        let narrowed = requested.filter(|requested| covers(&used.resource, requested));
        let resource = narrowed.unwrap_or_else(|| used.resource.clone());
        self.issue_tokens(&site, key, resource, Refresh { renewals: used.renewals + 1, index, ..used })
    }

    /// Rechecks the person at the provider, and commits the renewal that follows `renewals` others. Returns its log index.
    /// The renewal may have ended the login.
    pub(crate) async fn commit_renewal(
        &self,
        site: &Site,
        key: &str,
        renewals: u64,
        request: &HttpRequest,
    ) -> Result<u64, RenewalError> {
        let (key, login) = site.login(key).ok_or(RenewalError::Ended)?;
        let provider =
            site.state.login_providers(&site.tenant.id).find(|provider| provider.id == login.provider);
        let provider = provider.ok_or(RenewalError::Ended)?;
        // The provider is not asked for a fresh code, and only once for concurrent renewals.
        let is_next = renewals > 0 && renewals == login.renewals;
        let asked = match is_next {
            true if site.state.feature_level() >= FEATURE_LEVEL_DEFAULTS => {
                self.check_lease(site, provider, key, login).await?
            }
            true => self.refresh_at_provider(site, provider, key, login).await,
            false => None,
        };
        let refused = matches!(asked, Some(Err(())));
        let (groups, provider_token) = match asked {
            Some(Ok(response)) => response,
            Some(Err(())) => (None, Vec::new()),
            // The gateway's own people have no groups, so what `*` gives now is all there is to know.
            None => {
                ((provider.protocol() == Protocol::Password).then(Vec::new), login.provider_token.clone())
            }
        };
        let (tenant, id) = (site.tenant.id.clone(), key.id.clone());
        let renewal = Renewal { tenant, key: id, renewals, groups, refused, provider_token };
        let command = Command::RenewLogin(Box::new(renewal));
        Ok(self.port.propose(self.store.entry(&site.tenant.id, &key.principal, request, command)).await?)
    }

    /// Returns a service's API key: its client secret, or the one that its signed assertion proves (RFC 7523).
    async fn authenticate_client<'s>(
        &self,
        site: &'s Site,
        request: &HttpRequest,
    ) -> Result<(&'s ApiKey, Option<AgentId>), String> {
        if let Some(assertion) = Token::parse(request.get("client_assertion")) {
            return self.tokens.find_key(&site.state, &site.tenant.id, &assertion, site.now).await.map_err(
                |why| {
                    self.port.failed(None, request.source, "");
                    format!("the client_assertion is not valid: {why}")
                },
            );
        }
        let key = self.port.authenticate(&request.client_secret(), request.source);
        let key = key.and_then(|id| site.state.api_keys.get(&id)).map(|record| &record.value);
        key.filter(|key| key.tenant == site.tenant.id)
            .map(|key| (key, None))
            .ok_or_else(|| "the client_secret is not an API key of this tenant".to_owned())
    }

    async fn client_credentials_grant(&self, site: &Site, request: &HttpRequest) -> Result<Answer, Answer> {
        let (key, agent) =
            self.authenticate_client(site, request).await.map_err(|why| refuse("invalid_client", &why))?;
        let resource =
            site.requested_resource(request).filter(|resource| !resource.ends_with(ADMINISTRATION));
        let resource = resource
            .ok_or_else(|| refuse("invalid_target", "the resource does not belong to this gateway"))?;
        let (access, seconds) = self.sign(site, key, resource, 0, agent)?;
        Ok(ok(
            StatusCode::OK,
            &json!({"access_token": access, "token_type": "Bearer", "expires_in": seconds}),
        ))
    }

    /// Returns an access token and its lifetime in seconds. `agent` counts unless the key has its own.
    pub(crate) fn sign(
        &self,
        site: &Site,
        key: &ApiKey,
        resource: String,
        index: u64,
        agent: Option<AgentId>,
    ) -> Result<(String, u64), Answer> {
        let left = key.expires_at.map_or(site.token_ms(), |at| at.since_ms(site.now)).min(site.token_ms());
        let iat = site.now.0 / 1_000;
        let access = Access {
            iss: site.issuer.clone(),
            aud: resource,
            sub: key.principal.to_string(),
            sid: key.id.to_string(),
            iat,
            exp: iat + left / 1_000,
            idx: index,
            act: key.agent().or(agent.as_ref()).map(|agent| Actor { sub: agent.to_string() }),
        };
        let access = self.own.sign(&site.state, &site.tenant.id, &access, site.now);
        access.map(|access| (access, left / 1_000)).ok_or_else(|| later("no token can be signed"))
    }

    fn issue_tokens(
        &self,
        site: &Site,
        key: &ApiKey,
        resource: String,
        next: Refresh,
    ) -> Result<Answer, Answer> {
        // A login of an old release has no agent of its own.
        let agent = Some(registered_agent(&next.client_id));
        let (access, seconds) = self.sign(site, key, resource, next.index, agent)?;
        let refresh = site.cipher.seal(Purpose::Refresh, &next);
        let refresh = refresh.ok_or_else(|| later("the random number generator failed"))?;
        let response = json!({
            "access_token": access,
            "token_type": "Bearer",
            "expires_in": seconds,
            "refresh_token": refresh,
        });
        Ok(ok(StatusCode::OK, &response))
    }

    /// Has the person's lease checked, which may end the login. Takes the refresh token from a login that still has one.
    async fn check_lease(
        &self,
        site: &Site,
        provider: &Provider,
        key: &ApiKey,
        login: &Login,
    ) -> Result<Option<Refreshed>, RenewalError> {
        let mut session = ProviderSession::open(&site.cipher, login);
        let token = session.refresh_token.take();
        let rest = token.is_some().then(|| session.seal(&site.cipher).unwrap_or_default());
        self.leases.check_at_renewal(provider, &key.principal, token).await;
        let (state, now) = self.port.state();
        state.api_keys.get(&key.id).filter(|key| key.value.check(now).is_ok()).ok_or(RenewalError::Ended)?;
        Ok(rest.map(|rest| Ok((None, rest))))
    }

    /// Below feature level 37, refreshes the person's identity with the login's own refresh token. Returns no groups if
    /// the provider is unreachable: the login then lasts until it expires.
    async fn refresh_at_provider(
        &self,
        site: &Site,
        provider: &Provider,
        key: &ApiKey,
        login: &Login,
    ) -> Option<Refreshed> {
        let session = ProviderSession::open(&site.cipher, login);
        let mut token = session.refresh_token?;
        let groups = match self.providers.refresh_person(provider, &mut token, None, site.now).await {
            Ok(person) => {
                if people::linked(&site.state, provider, &person.subject) != Some(&key.principal) {
                    tracing::warn!(code = "PROVIDER_UNUSABLE", provider = %provider.id, "the provider returned a different user; ending the login");
                    return Some(Err(()));
                }
                token = person.refresh_token.unwrap_or(token);
                Some(recorded_groups(&site.state, provider, &person.groups))
            }
            Err(error @ (ProviderError::Refused(_) | ProviderError::Denied { .. })) => {
                tracing::info!(provider = %provider.id, cause = error.cause(), "the provider ended a login");
                return Some(Err(()));
            }
            Err(error @ ProviderError::Unusable(_)) => {
                tracing::warn!(code = "PROVIDER_UNUSABLE", provider = %provider.id, %error, "renewing a login without the provider");
                None
            }
        };
        let next = ProviderSession { refresh_token: Some(token), id: session.id }.seal(&site.cipher);
        Some(Ok((groups, next.unwrap_or_else(|| login.provider_token.clone()))))
    }
}

/// Revokes a token, which ends its login or run. Source: RFC 7009.
pub(crate) async fn revoke(
    State(token_issuer): State<Arc<TokenIssuer>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    if only1mcp_domain::secret::parse_key(request.get("token")).is_some() {
        return Box::pin(token_issuer.end_run(&tenant, &request)).await;
    }
    let site = token_issuer.store.site(&tenant, &request)?;
    let given: Option<Refresh> = site.cipher.open(Purpose::Refresh, request.get("token"));
    let access =
        || token_issuer.own.verify(&site.state, &Token::parse(request.get("token"))?, site.now)?.ok();
    let given = given
        .map(|given| (given.key, given.index))
        .or_else(|| access().map(|access| (access.sid, access.idx)));
    if let Some((key, index)) = given {
        token_issuer.port.wait(index).await;
        let site = token_issuer.store.site(&tenant, &request)?;
        if let Some((key, _)) = site.login(&key) {
            token_issuer.store.end(key, &request).await?;
        }
    }
    // Revoking an invalid token succeeds (RFC 7009, 2.2).
    Ok(ok(StatusCode::OK, &json!({})))
}

/// The keys that sign the tokens.
pub(crate) async fn keys(
    State(token_issuer): State<Arc<TokenIssuer>>,
    Path(tenant): Path<String>,
    request: HttpRequest,
) -> Result<Answer, Answer> {
    let site = token_issuer.store.site(&tenant, &request)?;
    let keys = token_issuer.own.listed(&site.state, &site.tenant.id, site.now);
    keys.map(|keys| json_text(StatusCode::OK, keys)).ok_or_else(|| later("no signing key is available"))
}
