//! Links between accounts at an identity provider and principals. The first login creates the link.

use crate::ids::{PrincipalId, RecordId, TenantId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Link {
    pub tenant: TenantId,
    /// A keyed hash of the account at the provider, which does not reveal the user.
    pub id: RecordId,
    pub provider: RecordId,
    pub principal: PrincipalId,
}
