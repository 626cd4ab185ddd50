//! Access offers: the roles and tools that users may request, and who approves the requests.

use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::model::{ApprovalSubject, Approvers, Glob, Issuer, KindGroup, KindInfo, ReplayImpact};
use crate::records::references::{Reference, to_approvers, to_roles};
use crate::records::{CountBound, Record, sum, texts};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AccessOffer {
    pub tenant: TenantId,
    pub id: RecordId,
    /// Members of these roles may request access. Empty: everybody.
    pub askers: Vec<RoleId>,
    pub roles: Vec<RoleId>,
    pub tools: Vec<Glob>,
    /// They can also revoke the granted access early.
    pub approvers: Approvers,
    /// The longest duration that can be requested. Units: milliseconds.
    pub for_ms_max: u64,
    /// Its roles are granted immediately, without approval.
    pub break_glass: bool,
    pub description: String,
    /// Its author. Set by `apply`, since release 35.
    pub issued_by: Option<Box<Issuer>>,
}

impl AccessOffer {
    /// Whether the offer covers the request, regardless of requester and duration.
    pub fn offers(&self, wanted: &ApprovalSubject) -> bool {
        match wanted {
            ApprovalSubject::Role(role) => !self.break_glass && self.roles.contains(role),
            ApprovalSubject::BreakGlass(role) => self.break_glass && self.roles.contains(role),
            ApprovalSubject::Tool(item) => self.tools.iter().any(|tools| tools.matches(item)),
            ApprovalSubject::Call { .. } | ApprovalSubject::Budget(_) => false,
        }
    }
}

impl Record for AccessOffer {
    const INFO: KindInfo = KindInfo::new("access_offer", "access offer")
        .summary("Roles and tools that people may request, and who approves.")
        .listed(KindGroup::Access, 130)
        .columns("roles tools for_max break_glass")
        .main("id for_max description roles tools askers approvers break_glass")
        .impact(ReplayImpact::None)
        .not_replayed(KindInfo::NOT_ACCESS);
    const BOUND: CountBound = (limits::rules_per_tenant_max, "access offers in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), &self.description]),
            texts(self.askers.iter().chain(&self.roles)),
            texts(&self.tools),
            self.approvers.size_bytes(),
            self.issued_by.as_ref().map_or(0, |author| author.size_bytes()),
        ])
    }

    fn references(&self) -> Vec<Reference> {
        let roles = to_roles(&self.tenant, self.askers.iter().chain(&self.roles));
        [roles, to_approvers(&self.tenant, &self.approvers)].concat()
    }
}
