//! SCIM updates of a provider's users and groups.

use crate::ids::{PrincipalId, RecordId, TenantId};
use crate::model::{Confidential, Principal};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Provision {
    pub tenant: TenantId,
    pub provider: RecordId,
    /// The user or the group.
    pub id: RecordId,
    /// The revision that the change is based on; 0 for a new record. Deletions need none.
    pub revision: u64,
    pub what: Provisioned,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Provisioned {
    /// `person.enabled` is whether the provider calls it active. The rest are fields of [`crate::model::ScimUser`].
    User {
        person: Box<Principal>,
        profile: Confidential,
        names: Vec<String>,
    },
    UserGone,
    Group {
        name: String,
        external_id: String,
        joined: Vec<PrincipalId>,
        left: Vec<PrincipalId>,
    },
    GroupGone,
}

impl Provision {
    pub fn deactivates(&self) -> bool {
        self.revision > 0 && matches!(&self.what, Provisioned::User { person, .. } if !person.enabled)
    }

    /// Whether it takes access away, and gives none.
    pub fn only_removes(&self) -> bool {
        match &self.what {
            Provisioned::User { .. } => self.deactivates(),
            Provisioned::Group { joined, left, .. } => joined.is_empty() && !left.is_empty(),
            Provisioned::UserGone | Provisioned::GroupGone => true,
        }
    }
}
