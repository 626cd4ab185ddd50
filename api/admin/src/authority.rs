//! The kinds of authority that an RPC can need. `rpc/table.rs` assigns one to each RPC.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Permission;

use crate::rpc::AUTHORITY;

/// The authority an RPC needs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RequiredAuthority {
    /// Valid credentials, nothing more.
    Authenticated,
    /// The permission in the tenant that the request is about.
    InTenant(Permission),
    /// The permission in the operators' tenant, whatever the request is about.
    InSystem(Permission),
    /// The permission that the domain's table requires for the request's command. If no command can be built, the
    /// caller learns the reason only with the permission named here, in the tenant that the request is about.
    OfCommand(Permission),
}

/// The method under which reflection requests are authorized. Only authenticated callers may see the API.
pub(crate) const REFLECTION: &str = "Reflection/ServerReflectionInfo";

/// The authority needed to ask about another principal's rights.
pub static OTHERS_RIGHTS: RequiredAuthority = RequiredAuthority::InTenant(Permission::GlobalRead);

/// Returns the authority that `method` needs. `None` if the table lacks the method, which is then refused (P5).
pub fn need(method: &str) -> Option<&'static RequiredAuthority> {
    methods().find(|(name, _)| *name == method).map(|(_, need)| need)
}

/// Lists every method of the table with the authority it needs.
pub fn methods() -> impl Iterator<Item = (&'static str, &'static RequiredAuthority)> {
    AUTHORITY
        .iter()
        .map(|(name, need)| (*name, need))
        .chain([(REFLECTION, &RequiredAuthority::Authenticated)])
}

impl RequiredAuthority {
    /// Returns the permission that a request about `target` needs, and the tenant in which it must be held. `None` if
    /// valid credentials suffice.
    pub fn resolve(&self, target: &TenantId) -> Option<(&Permission, TenantId)> {
        match self {
            Self::Authenticated => None,
            Self::InTenant(permission) | Self::OfCommand(permission) => Some((permission, target.clone())),
            Self::InSystem(permission) => Some((permission, TenantId::system())),
        }
    }
}
