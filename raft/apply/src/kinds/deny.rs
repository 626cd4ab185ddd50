//! Explicit denies, which forbid tools whatever the roles allow.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::model::{DenyRule, DenySubject, Permission};
use only1mcp_domain::state::State;

use crate::call_conditions;
use crate::json::Object;
use crate::kinds::{principal, role};
use crate::records::Kind;
use crate::validate::{Check, description, start_and_end};

impl Kind for DenyRule {
    const TITLE: &'static str = "explicit deny";
    const RESOURCE: &'static str = "rule";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;

    type Options = ();

    fn describe(&self, level: u32) -> String {
        let is_personal = matches!(self.subject, DenySubject::Principal(_));
        let subject = match &self.subject {
            DenySubject::Everyone => "everyone".to_owned(),
            DenySubject::Principal(id) => format!("principal {id}"),
            DenySubject::Role(id) => format!("role {id}"),
        };
        Object::new()
            .text("id", &self.id)
            .text("tools", self.tools.as_str())
            .text("subject", subject)
            .text(
                "description",
                only1mcp_domain::free_text::recorded_description(level, is_personal, &self.description),
            )
            .object("when", call_conditions::describe(self.when.as_deref()))
            .optional_number("starts_at_ms", self.starts_at.map(|at| at.0))
            .optional_number("expires_at_ms", self.expires_at.map(|at| at.0))
            .set_flag("observe", self.observe)
            .bounded()
    }

    fn since_level(&self) -> u32 {
        let is_timed = self.starts_at.is_some() || self.expires_at.is_some();
        call_conditions::level_if(self.when.is_some() || is_timed || self.observe)
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        match &self.subject {
            DenySubject::Everyone => {}
            DenySubject::Principal(id) => principal::find(state, &self.tenant, id).map(drop)?,
            DenySubject::Role(id) => role::known(state, &self.tenant, id)?,
        }
        start_and_end(self.starts_at, self.expires_at)?;
        description(&self.description)
    }
}
