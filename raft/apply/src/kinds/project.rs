//! Validation and event descriptions of projects.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Permission, Project};
use only1mcp_domain::state::State;

use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, description};

impl Kind for Project {
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::RELEASE_17;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        let object = Object::new().text("id", &self.id).text("environment", self.environment.name());
        object.text("description", &self.description).bounded()
    }

    fn check(&self, _state: &State, _old: Option<&Self>, (): &()) -> Check {
        description(&self.description)
    }
}
