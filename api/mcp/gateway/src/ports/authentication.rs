//! The port for authentication.

use std::net::IpAddr;

use futures_util::future::BoxFuture;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::TenantId;
use only1mcp_pipeline::ports::Identity;

/// Where people get tokens for an address of the gateway.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LoginMetadata {
    /// The address, as tokens name it in their audience.
    pub resource: String,
    pub issuers: Vec<String>,
}

/// Why a token was refused.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TokenRefused {
    /// What is wrong with it, as text for the caller.
    Invalid(String),
    /// It is valid, but has none of these space-separated scopes.
    LacksScope(String),
    /// The cluster cannot commit a login at the moment.
    Unavailable,
}

/// Identifies callers and the addresses and origins that belong to a tenant.
pub trait Authentication: Send + Sync + 'static {
    /// Checks a presented API key, in constant time with regard to the secret. Failures are counted by source, not
    /// recorded one by one.
    fn authenticate(&self, presented_key: &str, source: Option<IpAddr>) -> Result<Identity, Reason>;

    /// Returns what to wait for if this node does not know a well-formed key, which another one may have just committed.
    fn catch_up_for<'a>(&'a self, _presented_key: &'a str) -> Option<BoxFuture<'a, ()>> {
        None
    }

    /// Finds the key of `tenant` that a token proves. `server` is the virtual server to which it was sent.
    /// Errors: what is wrong with the token. Failures are counted as those of keys are.
    fn authenticate_token<'a>(
        &'a self,
        tenant: &'a TenantId,
        server: Option<&'a str>,
        token: &'a str,
        source: Option<IpAddr>,
    ) -> BoxFuture<'a, Result<Identity, TokenRefused>>;

    /// Returns where people of the tenant log in for `address`, a host and path of the gateway. `None` if they do not.
    fn login(&self, tenant: &TenantId, address: &str) -> Option<LoginMetadata>;

    /// Returns the tenant whose custom domain `host` is, if any.
    fn tenant_by_domain(&self, host: &str) -> Option<TenantId>;

    fn allowed_origins(&self, tenant: &TenantId) -> Vec<String>;

    /// Returns the configured addresses of the nodes and the tenant, as `host` or `host:port`. Pages from there may use
    /// the gateway.
    fn configured_hosts(&self, tenant: &TenantId) -> Vec<String>;
}
