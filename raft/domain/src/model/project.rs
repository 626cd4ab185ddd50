//! The environment of a project. A project without a record is in production.

use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{Environment, KindGroup, KindInfo, ReplayImpact};
use crate::records::{CountBound, Record, texts};

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Project {
    pub tenant: TenantId,
    pub id: RecordId,
    pub environment: Environment,
    pub description: String,
}

impl Record for Project {
    const INFO: KindInfo = KindInfo::new("project", "project")
        .summary("Assigns a project to development, staging or production.")
        .listed(KindGroup::Access, 160)
        .columns("environment description")
        .impact(ReplayImpact::Everything);
    const BOUND: CountBound = (limits::projects_per_tenant_max, "projects in one tenant");

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), &self.description])
    }
}
