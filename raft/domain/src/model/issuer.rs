//! Who issued a key, an invitation or an access offer. These outlast their request, so its authority is kept with them.

use crate::ids::{ApiKeyId, GrantId, PrincipalId, RoleId, TenantId};
use crate::records::{sum, texts};
use crate::time::TimestampMs;

/// The conditions that a request has met, as the admitting node found. `apply` knows neither addresses nor local times.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct ConditionsMet {
    pub second_factor: bool,
    /// The caller's grants that have networks or a time window, and whose networks and window hold.
    pub grants: Vec<GrantId>,
    /// The same for the caller's roles.
    pub roles: Vec<RoleId>,
}

/// The principal behind a request, and the limits of its credential. Its rights are looked up whenever they are needed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Issuer {
    pub tenant: TenantId,
    pub principal: PrincipalId,
    /// Distinguishes the principal from a later one with the same id.
    pub principal_created_at: TimestampMs,
    pub conditions_met: ConditionsMet,
    /// The principal's grants that did not count for its credential.
    pub excluded_grants: Vec<GrantId>,
    /// The final date of the credential, beyond which it gives nothing.
    pub until: Option<TimestampMs>,
    /// The request had `GlobalAdmin` without expiry or limits.
    pub administrator: bool,
}

/// What limits a key and its successors, besides its scope and expiry.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct KeyTerms {
    /// No successor is valid beyond this time.
    pub renewable_until: Option<TimestampMs>,
    /// The key or login that made this one by rotation. Set by `apply`, like the following fields.
    pub rotated_by: Option<ApiKeyId>,
    /// Who has seen the secret besides the owner, unless that was an administrator.
    pub issued_by: Option<Issuer>,
    /// The owner's later grants that the issuer could not have given. They do not count for this key.
    pub withheld_grants: Vec<GrantId>,
    /// The first of the keys that it replaces or was created with. Feature level 36.
    pub first_key: Option<ApiKeyId>,
}

impl KeyTerms {
    /// `None` if nothing is set.
    pub fn boxed(self) -> Option<Box<Self>> {
        (self != Self::default()).then(|| Box::new(self))
    }

    pub fn size_bytes(&self) -> usize {
        let issuer = self.issued_by.as_ref().map_or(0, Issuer::size_bytes);
        sum([issuer, texts(self.rotated_by.iter().chain(&self.first_key)), texts(&self.withheld_grants)])
    }
}

impl Issuer {
    pub fn size_bytes(&self) -> usize {
        let grants = texts(self.conditions_met.grants.iter().chain(&self.excluded_grants));
        sum([
            texts([self.tenant.as_str(), self.principal.as_str()]),
            grants,
            texts(&self.conditions_met.roles),
        ])
    }
}
