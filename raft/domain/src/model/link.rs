//! Links between accounts at an identity provider and principals. The first login creates the link.

use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{KindGroup, KindInfo, Provider, ReplayImpact};
use crate::records::{CountBound, Record, texts};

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
    pub fn ended(provider: &Provider, principal: &PrincipalId) -> Self {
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

    pub fn has_ended(&self) -> bool {
        self.id.as_str().starts_with("ended/") && self.id == Self::ended_id(&self.principal)
    }
}

impl Record for Link {
    const INFO: KindInfo = KindInfo::new("link", "account link")
        .summary("Maps an account at an identity provider to a person.")
        .listed(KindGroup::People, 50)
        .columns("provider")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (limits::links_per_tenant_max, "links in one tenant");

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), self.provider.as_str(), self.principal.as_str()])
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        let place = |link: &Self| (link.tenant.clone(), link.principal.clone(), link.id.clone());
        old.map(|old| lookup.links_of.remove(&place(old)));
        new.map(|new| lookup.links_of.insert(place(new)));
    }
}
