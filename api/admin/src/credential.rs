//! Authenticates a request by its API key, whose secret is compared in constant time, by a login, or by the client
//! certificate that the listener has checked.

use std::net::IpAddr;
use std::time::Duration;

use only1mcp_domain::decide::Reason;
use only1mcp_domain::secret;
use only1mcp_domain::time::TimestampMs;
use only1mcp_identity::{OwnTokens, Token};
use tokio::sync::Semaphore;
use tokio::time::Instant;
use tonic::Request;
use tonic::metadata::MetadataMap;

use crate::call::Identity;
use crate::error::AdminError;
use crate::people::MailIndex;
use crate::ports::{ClientIdentity, ClusterPort, Consistency, Ports, View};
use crate::public::PublicPort;

/// Concurrent lookups of unknown keys in the newest state. The bound keeps requests with invented keys from causing a
/// quorum read each.
const FRESH_LOOKUPS_MAX: usize = 4;
const FRESH_LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

/// Checks credentials; shared by all services.
pub(crate) struct Credentials {
    fresh_lookups: Semaphore,
    own: OwnTokens,
}

impl Credentials {
    pub(crate) fn new() -> Self {
        Self { fresh_lookups: Semaphore::new(FRESH_LOOKUPS_MAX), own: OwnTokens::default() }
    }

    /// Returns the caller of `request`.
    /// Errors: `NoCredentials`, or `Unauthenticated` with the reason.
    pub(crate) async fn check(
        &self,
        ports: &Ports,
        index: &MailIndex,
        request: &Request<()>,
        source: Option<IpAddr>,
    ) -> Result<Identity, AdminError> {
        let presented = bearer(request.metadata())?;
        if let Some(PublicPort(tenant)) = request.extensions().get() {
            let refused = |reason| AdminError::Unauthenticated { reason };
            let identity = match presented.ok_or(refused(Reason::KeyUnknown))? {
                token if Token::parse(token).is_some() => {
                    ports.gateway.authenticate_token(tenant, token, source).await?
                }
                key => self.authenticate_key(ports, key).await?,
            };
            // INVARIANT: P7
            return if identity.tenant == *tenant { Ok(identity) } else { Err(refused(Reason::CrossTenant)) };
        }
        let certificate = request.extensions().get::<ClientIdentity>();
        let issued_at = request.extensions().get::<crate::ports::CertificateIssuedAt>();
        let issued_at = TimestampMs(issued_at.map_or(0, |at| at.ms));
        let holder = |certificate: &ClientIdentity| {
            index.certified(&*ports.personal, &ports.cluster.view().state, certificate, issued_at)
        };
        let Some(presented) = presented else {
            let certificate = certificate.ok_or(AdminError::NoCredentials)?;
            let principal = holder(certificate)
                .ok_or(AdminError::Unauthenticated { reason: Reason::PrincipalUnknown })?;
            return Ok(Identity {
                tenant: certificate.tenant.clone(),
                principal,
                key: None,
                mfa: certificate.second_factor,
                agent: None,
            });
        };
        let identity = match Token::parse(presented) {
            Some(token) => self.authenticate_login(ports, &token).await?,
            None => self.authenticate_key(ports, presented).await?,
        };
        // The certificate counts as a second factor only if it belongs to the key's principal.
        let mfa = certificate.is_some_and(|certificate| {
            certificate.second_factor
                && certificate.tenant == identity.tenant
                && holder(certificate).as_ref() == Some(&identity.principal)
        });
        Ok(Identity { mfa, ..identity })
    }

    /// Checks a token that a person got by logging in to administer.
    async fn authenticate_login(&self, ports: &Ports, token: &Token<'_>) -> Result<Identity, AdminError> {
        let refused = |reason| AdminError::Unauthenticated { reason };
        let view = ports.cluster.view();
        let now = TimestampMs(ports.host.now_ms());
        let access = self.own.verify(&ports.secrets.with_values(&view.state), token, now);
        let access = access.ok_or(refused(Reason::KeyUnknown))?.map_err(|_| refused(Reason::KeyExpired))?;
        if !access.administers() {
            return Err(refused(Reason::KeyScope));
        }
        let identity = |view: &View| {
            let key = access.key(&view.state, view.now)?;
            let (tenant, principal) = (key.tenant.clone(), key.principal.clone());
            Some(Identity { tenant, principal, key: Some(key.id.clone()), mfa: false, agent: access.agent() })
        };
        if let Some(identity) = identity(&view) {
            return Ok(identity);
        }
        // Another node may have let the person in a moment ago.
        let Ok(_permit) = self.fresh_lookups.try_acquire() else { return Err(refused(Reason::KeyUnknown)) };
        let view = newest_view(&*ports.cluster).await.ok_or(refused(Reason::KeyUnknown))?;
        identity(&view).ok_or(refused(Reason::KeyRevoked))
    }

    /// Checks a key by this node's state, and if it is unknown there, by the newest state.
    async fn authenticate_key(&self, ports: &Ports, presented: &str) -> Result<Identity, AdminError> {
        let unknown = match check_key(&ports.cluster.view(), presented) {
            Err(Reason::KeyUnknown) if secret::parse_key(presented).is_some() => Reason::KeyUnknown,
            answer => return answer.map_err(|reason| AdminError::Unauthenticated { reason }),
        };
        // A key that another node has just created may not have reached this node.
        let refused = AdminError::Unauthenticated { reason: unknown };
        let Ok(_permit) = self.fresh_lookups.try_acquire() else { return Err(refused) };
        let view = newest_view(&*ports.cluster).await.ok_or(refused)?;
        check_key(&view, presented).map_err(|reason| AdminError::Unauthenticated { reason })
    }
}

async fn newest_view(cluster: &dyn ClusterPort) -> Option<View> {
    cluster.consistent(Consistency::Linearizable, Instant::now() + FRESH_LOOKUP_TIMEOUT).await.ok()
}

/// Returns the API key that the request presents, if any.
/// Errors: an authorization header of another kind.
pub(crate) fn bearer(metadata: &MetadataMap) -> Result<Option<&str>, AdminError> {
    let Some(value) = metadata.get("authorization") else { return Ok(None) };
    let value = value.to_str().map_err(|_| AdminError::NoCredentials)?;
    secret::bearer(value).map(Some).ok_or(AdminError::NoCredentials)
}

pub(crate) fn check_key(view: &View, presented: &str) -> Result<Identity, Reason> {
    let (id, secret_text) = secret::parse_key(presented).ok_or(Reason::KeyUnknown)?;
    let cluster = view.state.cluster.as_ref().ok_or(Reason::KeyUnknown)?;
    let key = &view.state.api_keys.get(&id).ok_or(Reason::KeyUnknown)?.value;
    if !secret::verify(&cluster.key_hash_key, secret_text, &key.mac) {
        return Err(Reason::KeyUnknown);
    }
    key.check(view.now)?;
    let (tenant, principal) = (key.tenant.clone(), key.principal.clone());
    if !view.state.principals.contains_key(&(tenant.clone(), principal.clone())) {
        return Err(Reason::PrincipalUnknown);
    }
    let agent = key.run().and_then(|run| run.agent.clone());
    Ok(Identity { tenant, principal, key: Some(id), mfa: false, agent })
}
