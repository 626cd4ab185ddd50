//! Links between accounts at an identity provider and principals. The first login creates the link.

use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::model::Provider;

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Link {
    pub tenant: TenantId,
    /// A keyed hash of the account at the provider, which does not reveal the user.
    pub id: RecordId,
    pub provider: RecordId,
    pub principal: PrincipalId,
}

impl Link {
    /// What remains of a person's account at a deleted provider. No login matches it, and it keeps a later holder of the
    /// address from claiming the principal.
    pub(crate) fn ended(provider: &Provider, principal: &PrincipalId) -> Self {
        Self {
            tenant: provider.tenant.clone(),
            id: Self::ended_id(principal),
            provider: provider.id.clone(),
            principal: principal.clone(),
        }
    }

    pub fn ended_id(principal: &PrincipalId) -> RecordId {
        RecordId::under(&"ended", principal.as_str())
    }

    pub(crate) fn has_ended(&self) -> bool {
        self.id.as_str().starts_with("ended/") && self.id == Self::ended_id(&self.principal)
    }
}
