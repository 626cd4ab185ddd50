//! Tool restrictions, which open tools to members of certain roles only.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::limits;
use only1mcp_domain::model::{Approvers, Permission, RatePeriod, ToolRestriction};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::call_conditions::{check_approvers, describe_approvers};
use crate::change::Change;
use crate::json::Object;
use crate::kinds::role;
use crate::records::Kind;
use crate::validate::{Check, description, distinct, ensure, list};
use crate::{approvals, call_conditions};

impl Kind for ToolRestriction {
    const TITLE: &'static str = "tool restriction";
    const RESOURCE: &'static str = "rule";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SIZED_FROM_LEVEL: u32 = 0;

    type Options = ();

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        approvals::grants::forget_rule(change, &self.tenant, self.id.as_str());
        report
    }

    fn describe(&self, _level: u32) -> String {
        let rate = self.rate_limit.map(|limit| {
            let per = match limit.per {
                RatePeriod::Minute => "minute",
                RatePeriod::Hour => "hour",
                RatePeriod::Day => "day",
            };
            format!("{}/{per}", limit.count)
        });
        let object = Object::new()
            .text("id", &self.id)
            .text("tools", self.tools.as_str())
            .texts("allowed_roles", &self.allowed_roles)
            .optional("rate_limit", rate)
            .text("description", &self.description);
        object
            .set_flag("require_approval", self.require_approval)
            .object("when", call_conditions::describe(self.when.as_deref()))
            .set_flag("everyone", self.everyone)
            .object("approvers", describe_approvers(&self.approvers))
            .optional_number("approval_ms", Some(self.approval_ms).filter(|ms| *ms > 0))
            .set_flag("observe", self.observe)
            .bounded()
    }

    fn since_level(&self) -> u32 {
        call_conditions::level_if(
            self.when.is_some() || self.everyone || self.observe || says_how_to_approve(self),
        )
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        list("allowed_roles", self.allowed_roles.len())?;
        distinct("allowed_roles", &self.allowed_roles)?;
        self.allowed_roles.iter().try_for_each(|id| role::known(state, &self.tenant, id))?;
        ensure(self.rate_limit.is_none_or(|limit| limit.count > 0), "rate_limit", "allows nothing")?;
        description(&self.description)?;
        ensure(!self.everyone || self.allowed_roles.is_empty(), "everyone", "excludes allowed_roles")?;
        let counts_all = self.rate_limit.is_none() || (self.when.is_none() && !self.observe);
        ensure(
            counts_all,
            "rate_limit",
            "counts every call, so it excludes when and observe: make it a rule of its own",
        )?;
        ensure(self.require_approval || !says_how_to_approve(self), "approvers", "needs require_approval")?;
        ensure(self.approval_ms <= limits::APPROVAL_MS_MAX, "approval_ms", "is more than 7 days")?;
        check_approvers(&self.approvers, state, &self.tenant)?;
        let supported = !self.require_approval || state.feature_level() >= limits::release_17::RECORDS;
        ensure(supported, "feature_level", "is below 9, which require_approval needs")
    }
}

fn says_how_to_approve(restriction: &ToolRestriction) -> bool {
    restriction.approvers != Approvers::default() || restriction.approval_ms > 0
}
