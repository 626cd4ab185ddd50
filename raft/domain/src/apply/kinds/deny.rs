//! Explicit denies, which forbid tools whatever the roles allow.

use crate::apply::call_conditions;
use crate::apply::json::Object;
use crate::apply::kinds::{principal, role};
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, start_and_end};
use crate::audit::EventKind;
use crate::ids::{RuleId, TenantId};
use crate::limits;
use crate::lookup::Lifetime;
use crate::model::{CallConditions, DenyRule, DenySubject, KindGroup, KindInfo, Permission, ReplayImpact};
use crate::state::State;

impl Kind for DenyRule {
    const INFO: KindInfo = KindInfo::new("deny", "deny rule")
        .summary("Forbids tools, whatever the caller's roles allow.")
        .listed(KindGroup::Access, 30)
        .columns("tools subject observe expires_at")
        .main("id tools description subject observe")
        .presets("subject=everyone")
        .impact(ReplayImpact::Scoped);
    const TITLE: &'static str = "explicit deny";
    const RESOURCE: &'static str = "rule";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::rules_per_tenant_max, "explicit denies in one tenant");

    type Options = ();

    fn key(&self) -> (TenantId, RuleId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let subject = match &self.subject {
            DenySubject::Everyone => 0,
            DenySubject::Principal(id) => texts([id]),
            DenySubject::Role(id) => texts([id]),
        };
        let own = [self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), &self.description];
        sum([texts(own), subject, call_conditions::size_bytes(self.when.as_deref())])
    }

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
                crate::free_text::recorded_description(level, is_personal, &self.description),
            )
            .object("when", call_conditions::describe(self.when.as_deref()))
            .optional_number("starts_at_ms", self.starts_at.map(|at| at.0))
            .optional_number("expires_at_ms", self.expires_at.map(|at| at.0))
            .set_flag("observe", self.observe)
            .bounded()
    }

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.when.as_deref()
    }

    fn lifetime(&self) -> Option<Lifetime> {
        self.expires_at.map(Lifetime::Until)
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
