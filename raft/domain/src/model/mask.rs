//! Masks, which hide parts of tool results from some callers. The evaluator selects them; the gateway applies them.

use crate::ids::{RecordId, RoleId, TenantId};
use crate::limits;
use crate::model::{Glob, KindGroup, KindInfo, ReplayImpact};
use crate::records::references::{Reference, to_roles};
use crate::records::{CountBound, Record, sum, texts};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Mask {
    pub tenant: TenantId,
    pub id: RecordId,
    pub tools: Glob,
    /// The roles whose results are masked, regardless of grant conditions. Empty: everybody.
    pub roles: Vec<RoleId>,
    /// Members of these roles are exempt where their conditions hold.
    pub except_roles: Vec<RoleId>,
    /// JSON pointers, in which `*` represents each member or element.
    pub remove: Vec<String>,
    pub mask: Vec<String>,
    /// The lists that `rows_max` cuts. Empty: the outermost ones.
    pub rows: Vec<String>,
    /// 0 for no limit, as `bytes_max`.
    pub rows_max: u32,
    pub bytes_max: u64,
    /// Answers must fit the tool's `outputSchema`.
    pub check_schema: bool,
    pub description: String,
}

impl Record for Mask {
    const INFO: KindInfo = KindInfo::new("mask", "mask")
        .summary("Removes or masks parts of tool results for some callers.")
        .listed(KindGroup::Access, 50)
        .columns("tools roles except_roles description")
        .main("id tools description remove mask roles except_roles")
        .impact(ReplayImpact::Scoped);
    const BOUND: CountBound = (limits::rules_per_tenant_max, "masks in one tenant");

    fn size_bytes(&self) -> usize {
        sum([
            texts([self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), &self.description]),
            texts(self.roles.iter().chain(&self.except_roles)),
            texts(self.remove.iter().chain(&self.mask).chain(&self.rows)),
        ])
    }

    fn references(&self) -> Vec<Reference> {
        to_roles(&self.tenant, &self.except_roles)
    }
}
