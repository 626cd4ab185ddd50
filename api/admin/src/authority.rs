//! The kinds of authority that an RPC can need. `rpc/table.rs` assigns one to each RPC.

use only1mcp_domain::ids::TenantId;
use only1mcp_domain::model::Permission;

use crate::rpc::AUTHORITY;

/// The authority an RPC needs. Every kind includes valid credentials and the conditions of the caller's tenant.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RequiredAuthority {
    /// Any credential, also a scoped key. Only for methods about the caller itself or about the product.
    Authenticated,
    /// Like `Authenticated`, but the gateway checks the tenant's conditions, so that their refusal is that of a tool call.
    OfGateway,
    /// A credential that may administer. The handler decides by the records that the request concerns.
    Member,
    /// The permission in the tenant that the request is about.
    InTenant(Permission),
    /// `GlobalRead`, or the permission to change what the method returns, because a change begins by reading.
    ReadOr(Permission),
    /// One of two permissions in the tenant that the request is about. A refusal names the first.
    Either(Permission, Permission),
    /// The permission in the operators' tenant, whatever the request is about.
    InSystem(Permission),
    /// The permission that the domain's table requires for the request's command. If no command can be built, the
    /// caller learns the reason only with the permission named here, in the tenant that the request is about.
    OfCommand(Permission),
    /// Like `OfCommand`, but a scoped key gets through, to act on itself.
    OwnKeyOr(Permission),
}

/// The method under which reflection requests are authorized. Only authenticated callers may see the API.
pub(crate) const REFLECTION: &str = "Reflection/ServerReflectionInfo";

/// The method of Envoy's external authorization.
pub(crate) const ENVOY_CHECK: &str = "Authorization/Check";

/// The methods of external authorization. Their handlers require [`OTHERS_RIGHTS`] for questions about others.
const EXTERNAL: [&str; 6] = [
    ENVOY_CHECK,
    "AuthZen/Evaluation",
    "AuthZen/Evaluations",
    "AuthZen/SearchSubject",
    "AuthZen/SearchResource",
    "AuthZen/SearchAction",
];

/// The authority needed to ask about another principal's rights.
pub static OTHERS_RIGHTS: RequiredAuthority = RequiredAuthority::InTenant(Permission::GlobalRead);

/// Returns the authority that `method` needs. `None` if the table lacks the method, which is then refused (P5).
pub fn need(method: &str) -> Option<&'static RequiredAuthority> {
    if EXTERNAL.contains(&method) {
        return Some(&RequiredAuthority::Authenticated);
    }
    methods().find(|(name, _)| *name == method).map(|(_, need)| need)
}

/// Returns the `Service/Method` that is served at `path`.
pub(crate) fn method_at(path: &str) -> Option<&'static str> {
    let wanted = path.strip_prefix("/only1mcp.admin.v1.")?;
    AUTHORITY.iter().map(|(name, _)| *name).find(|name| *name == wanted)
}

/// Lists every method of the table with the authority it needs.
pub fn methods() -> impl Iterator<Item = (&'static str, &'static RequiredAuthority)> {
    AUTHORITY
        .iter()
        .map(|(name, need)| (*name, need))
        .chain([(REFLECTION, &RequiredAuthority::Authenticated)])
}

impl RequiredAuthority {
    /// Whether keys pass that are self-service, or limited to tools or projects.
    pub(crate) fn admits_scoped_keys(&self) -> bool {
        match self {
            Self::Authenticated | Self::OfGateway | Self::OwnKeyOr(_) => true,
            Self::Member
            | Self::InTenant(_)
            | Self::ReadOr(_)
            | Self::Either(..)
            | Self::InSystem(_)
            | Self::OfCommand(_) => false,
        }
    }

    /// Returns the permission that a request about `target` needs, and the tenant in which it must be held. `None` if
    /// it needs none.
    pub fn resolve(&self, target: &TenantId) -> Option<(&Permission, TenantId)> {
        match self {
            Self::Authenticated | Self::OfGateway | Self::Member => None,
            Self::InTenant(permission)
            | Self::Either(permission, _)
            | Self::OfCommand(permission)
            | Self::OwnKeyOr(permission) => Some((permission, target.clone())),
            Self::ReadOr(_) => Some((&Permission::GlobalRead, target.clone())),
            Self::InSystem(permission) => Some((permission, TenantId::system())),
        }
    }
}
