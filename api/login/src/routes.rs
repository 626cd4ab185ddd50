//! The addresses of every tenant's logins, and what their handlers share.

use std::sync::Arc;
use std::sync::atomic::AtomicU32;

use axum::Router;
use axum::extract::DefaultBodyLimit;
use axum::routing::{any, get, post};
use only1mcp_factors::Passwords;
use only1mcp_identity::{Fetch, OwnTokens, Providers, Recent, Tokens};

use crate::client_document::Documents;
use crate::own::{invitation, password};
use crate::port::LoginPort;
use crate::{
    account, answer, approval, arrive, authorize, go_on, logout, register, scim, site, token, upstream,
};

/// The largest form or registration.
const BODY_BYTES_MAX: usize = 64 << 10;
/// The largest form with a SAML response: 1 MiB of base64, of which some characters are percent-encoded.
const SAML_BYTES_MAX: usize = 1_280 << 10;

/// How requests leave the node.
pub struct Ways {
    /// To addresses that administrators gave.
    pub providers: Arc<dyn Fetch>,
    /// To upstreams and the authorization servers that administrators gave for them.
    pub upstreams: Arc<dyn Fetch>,
    /// To addresses that anybody may name. It must reach public hosts alone.
    pub strangers: Arc<dyn Fetch>,
}

pub(crate) struct Inner {
    pub(crate) port: Arc<dyn LoginPort>,
    pub(crate) fetch: Arc<dyn Fetch>,
    pub(crate) providers: Providers,
    pub(crate) documents: Documents,
    pub(crate) passwords: Passwords,
    /// Why logins by foreign tokens were rejected, so that not every call asks the cluster again.
    pub(crate) rejected: Recent<String>,
    /// Wrong passwords that a directory was asked about, by name and source.
    pub(crate) guesses: Recent<Arc<AtomicU32>>,
    pub(crate) own: Arc<OwnTokens>,
    pub(crate) tokens: Arc<Tokens>,
    pub(crate) upstreams: upstream::Upstreams,
}

/// The logins of all tenants on one node.
pub struct Logins(pub(crate) Arc<Inner>);

impl Logins {
    /// `own` signs the tokens that clients get, `tokens` verifies those of providers.
    pub fn new(port: Arc<dyn LoginPort>, ways: Ways, (own, tokens): (Arc<OwnTokens>, Arc<Tokens>)) -> Self {
        let (providers, documents) =
            (Providers::new(ways.providers.clone()), Documents::new(ways.strangers.clone()));
        Self(Arc::new(Inner {
            port,
            fetch: ways.providers,
            providers,
            documents,
            upstreams: upstream::Upstreams::new(ways.upstreams, ways.strangers),
            passwords: Passwords::default(),
            rejected: Recent::default(),
            guesses: Recent::default(),
            own,
            tokens,
        }))
    }

    pub fn router(&self) -> Router {
        let arrive =
            get(arrive::with_code).post(arrive::with_assertion).layer(DefaultBodyLimit::max(SAML_BYTES_MAX));
        // Clients that run in a browser ask first whether they may.
        Router::new()
            .route(
                "/.well-known/oauth-authorization-server/t/{tenant}",
                get(site::metadata).options(answer::preflight).fallback(site::metadata),
            )
            .route("/t/{tenant}/jwks.json", get(site::keys).options(answer::preflight).fallback(site::keys))
            .route("/t/{tenant}/saml/{provider}", get(site::saml_metadata))
            .route("/t/{tenant}/register", post(register::register).options(answer::preflight))
            .route("/t/{tenant}/authorize", get(authorize::ask))
            .route("/t/{tenant}/account", get(account::begin))
            .route("/t/{tenant}/approvals/{id}", get(approval::open).post(approval::take))
            .route("/t/{tenant}/invitation", get(invitation::show).post(invitation::accept))
            .route("/t/{tenant}/login", post(authorize::send_on))
            .route("/t/{tenant}/login/{provider}", arrive)
            .route("/t/{tenant}/password", post(password::check))
            .route("/t/{tenant}/me", get(go_on::show).post(go_on::act))
            .route("/t/{tenant}/logout/{provider}", post(logout::logout))
            .route("/t/{tenant}/token", post(token::token).options(answer::preflight))
            .route("/t/{tenant}/revoke", post(token::revoke).options(answer::preflight))
            .route("/t/{tenant}/upstreams/{upstream}", get(upstream::begin).post(upstream::with_key))
            .route("/t/{tenant}/upstreams/{upstream}/callback", get(upstream::come_back))
            .route("/t/{tenant}/upstreams/{upstream}/client.json", get(upstream::client_document))
            .route("/t/{tenant}/upstreams/{upstream}/jwks.json", get(upstream::keys))
            .route("/t/{tenant}/scim/{provider}/{*path}", any(scim::serve))
            .layer(DefaultBodyLimit::max(BODY_BYTES_MAX))
            .with_state(self.0.clone())
    }
}
