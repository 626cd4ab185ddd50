//! Validation and event descriptions of projects.

use crate::apply::json::Object;
use crate::apply::records::{CountBound, Kind, texts};
use crate::apply::validate::{Check, description};
use crate::audit::EventKind;
use crate::ids::{RecordId, TenantId};
use crate::limits;
use crate::model::{KindGroup, KindInfo, Permission, Project, ReplayImpact};
use crate::state::State;

impl Kind for Project {
    const INFO: KindInfo = KindInfo::new("project", "project")
        .summary("Assigns a project to development, staging or production.")
        .listed(KindGroup::Access, 160)
        .columns("environment description")
        .impact(ReplayImpact::Everything);
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::projects_per_tenant_max, "projects in one tenant");
    const SINCE_LEVEL: u32 = limits::FEATURE_LEVEL_POLICY;

    type Options = ();

    fn key(&self) -> (TenantId, RecordId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        texts([self.tenant.as_str(), self.id.as_str(), &self.description])
    }

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("environment", self.environment.name());
        object.text("description", &self.description).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        description(&self.description)
    }
}
