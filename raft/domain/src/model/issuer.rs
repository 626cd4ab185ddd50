//! Who issued a key, an invitation or an access offer. These outlast their request, so its authority is kept with them.

use crate::ids::{ApiKeyId, GrantId, PrincipalId, RoleId, TenantId};
use crate::model::Permission;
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
    /// The parts of those that did count.
    pub kept: Vec<KeptRights>,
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
    /// The owner's grants that have more than the issuer could have given. Only `kept` of them counts for this key.
    pub withheld_grants: Vec<GrantId>,
    /// The first of the keys that it replaces or was created with.
    pub first_key: Option<ApiKeyId>,
    pub kept: Vec<KeptRights>,
    /// The key or login whose request got this secret, and those that got that one's.
    pub made_with: Vec<ApiKeyId>,
    /// `TENANT/PRINCIPAL` of whoever got the secret for its owner, also if that was an administrator. Feature level 37.
    pub made_by: Option<String>,
}

/// What a key can use of one role that a withheld grant gives or inherits.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeptRights {
    pub grant: GrantId,
    pub role: RoleId,
    pub permissions: Vec<Permission>,
    /// Whether the key counts as a member where a rule or an offer names the role.
    pub is_member: bool,
}

impl KeptRights {
    pub fn find<'k>(all: &'k [Self], grant: &GrantId, role: &RoleId) -> Option<&'k Self> {
        all.iter().find(|one| one.grant == *grant && one.role == *role)
    }

    fn size_bytes(&self) -> usize {
        let permissions: usize = self.permissions.iter().map(|one| one.text().len()).sum();
        sum([texts([self.grant.as_str(), self.role.as_str()]), permissions])
    }
}

impl KeyTerms {
    /// `None` if nothing is set.
    pub fn boxed(self) -> Option<Box<Self>> {
        (self != Self::default()).then(|| Box::new(self))
    }

    /// Withholds a grant but for `kept`, or with `None` lets all of it count.
    pub fn set_withheld(&mut self, grant: &GrantId, kept: Option<Vec<KeptRights>>) {
        self.withheld_grants.retain(|id| id != grant);
        self.kept.retain(|one| one.grant != *grant);
        if let Some(kept) = kept {
            self.withheld_grants.push(grant.clone());
            self.kept.extend(kept);
        }
    }

    pub fn size_bytes(&self) -> usize {
        let issuer = self.issued_by.as_ref().map_or(0, Issuer::size_bytes);
        let keys = texts(self.rotated_by.iter().chain(&self.first_key).chain(&self.made_with));
        sum([
            issuer,
            keys,
            texts(&self.made_by),
            texts(&self.withheld_grants),
            self.kept.iter().map(KeptRights::size_bytes).sum(),
        ])
    }
}

impl Issuer {
    pub fn size_bytes(&self) -> usize {
        let grants = texts(self.conditions_met.grants.iter().chain(&self.excluded_grants));
        sum([
            texts([self.tenant.as_str(), self.principal.as_str()]),
            grants,
            texts(&self.conditions_met.roles),
            self.kept.iter().map(KeptRights::size_bytes).sum(),
        ])
    }
}
