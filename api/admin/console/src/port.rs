//! What the console needs of its node, apart from the admin services.

use std::net::IpAddr;

use http::Extensions;
use only1mcp_login::Branding;

use crate::dispatch::ROOT;

/// How a tenant's pages look. It is public, like the tenant's login page.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Appearance {
    pub name: String,
    /// As `#1f5fbf`; empty for the default.
    pub color: String,
    /// A path on this host.
    pub logo_url: Option<String>,
}

impl Appearance {
    pub fn new(tenant: &str, branding: Branding) -> Self {
        let logo_url = branding.logo_version.map(|version| format!("{ROOT}/-/logo/{tenant}?v={version}"));
        Self { name: branding.name, color: branding.color, logo_url }
    }
}

pub trait ConsolePort: Send + Sync + 'static {
    /// Returns the wall clock.
    fn now_ms(&self) -> u64;

    /// Returns the origin that this node advertises for its HTTP port, unless that names no host.
    fn http_origin(&self) -> Option<String>;

    /// Returns `None` if there is no such tenant.
    fn appearance(&self, tenant: &str) -> Option<Appearance>;

    /// Returns the address of the client, given the extensions of its request.
    fn source(&self, request: &Extensions) -> Option<IpAddr>;

    /// Returns whether the request arrived over TLS, given its extensions.
    fn is_encrypted(&self, request: &Extensions) -> bool;

    /// Marks an admin request as coming from `source`, for network conditions and the audit trail.
    fn set_source(&self, request: &mut Extensions, source: IpAddr);

    /// Marks a response as one within a session, which limits on unauthenticated requests do not count.
    fn set_authenticated(&self, response: &mut Extensions);
}
