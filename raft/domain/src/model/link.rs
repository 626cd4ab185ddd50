//! Links between accounts at an identity provider and principals. The first login creates the link.

use crate::ids::{PrincipalId, RecordId, TenantId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Link {
    pub tenant: TenantId,
    /// Names the link at the provider by a keyed hash, from which nobody learns whose it is.
    pub id: RecordId,
    pub provider: RecordId,
    pub principal: PrincipalId,
}
