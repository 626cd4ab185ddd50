//! Tool restrictions, which open tools to members of certain roles only.

use crate::apply::call_conditions;
use crate::apply::json::Object;
use crate::apply::kinds::role;
use crate::apply::records::{CountBound, Kind, sum, texts};
use crate::apply::validate::{Check, description, distinct, ensure, list};
use crate::audit::EventKind;
use crate::ids::{RuleId, TenantId};
use crate::limits;
use crate::lookup::Lookup;
use crate::model::{
    Approvers, CallConditions, KindGroup, KindInfo, Permission, RatePeriod, ReplayImpact, ToolRestriction,
};
use crate::state::State;

impl Kind for ToolRestriction {
    const INFO: KindInfo = KindInfo::new("restriction", "restriction")
        .summary("Reserves tools for certain roles, limits their rate, or requires approval.")
        .listed(KindGroup::Access, 40)
        .columns("tools allowed_roles require_approval rate_limit")
        .main("id tools description allowed_roles everyone require_approval rate_limit observe")
        .impact(ReplayImpact::Scoped);
    const TITLE: &'static str = "tool restriction";
    const RESOURCE: &'static str = "rule";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const BOUND: CountBound = (limits::rules_per_tenant_max, "tool restrictions in one tenant");
    const SIZED_FROM_LEVEL: u32 = 0;

    type Options = ();

    fn key(&self) -> (TenantId, RuleId) {
        (self.tenant.clone(), self.id.clone())
    }

    fn tenant(&self) -> &TenantId {
        &self.tenant
    }

    fn size_bytes(&self) -> usize {
        let own = [self.tenant.as_str(), self.id.as_str(), self.tools.as_str(), &self.description];
        let when = call_conditions::size_bytes(self.when.as_deref());
        sum([texts(own), texts(&self.allowed_roles), when, self.approvers.size_bytes()])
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
            .object("approvers", self.approvers.describe())
            .optional_number("approval_ms", Some(self.approval_ms).filter(|ms| *ms > 0))
            .set_flag("observe", self.observe)
            .bounded()
    }

    fn call_conditions(&self) -> Option<&CallConditions> {
        self.when.as_deref()
    }

    fn since_level(&self) -> u32 {
        call_conditions::level_if(
            self.when.is_some() || self.everyone || self.observe || self.says_how_to_approve(),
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
        ensure(self.require_approval || !self.says_how_to_approve(), "approvers", "needs require_approval")?;
        ensure(self.approval_ms <= limits::APPROVAL_MS_MAX, "approval_ms", "is more than 7 days")?;
        self.approvers.check(state, &self.tenant)?;
        let supported = !self.require_approval || state.feature_level() >= limits::FEATURE_LEVEL_RECORDS;
        ensure(supported, "feature_level", "is below 9, which require_approval needs")
    }

    fn index(lookup: &mut Lookup, old: Option<&Self>, new: Option<&Self>) {
        if let Some(old) = old {
            lookup.rated.remove(&old.key());
        }
        if let Some(new) = new.filter(|new| new.rate_limit.is_some()) {
            lookup.rated.insert(new.key());
        }
    }
}

impl ToolRestriction {
    fn says_how_to_approve(&self) -> bool {
        self.approvers != Approvers::default() || self.approval_ms > 0
    }
}
