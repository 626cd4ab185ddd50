//! Validation and event descriptions of inspection rules. The proposer checks that their patterns compile.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{
    Approvers, Detector, Glob, InspectedCalls, InspectionAction, InspectionRule, NotChecked, Permission,
    Place,
};
use only1mcp_domain::records::{Keyed as _, Record as _};
use only1mcp_domain::state::State;

use super::inspection_exemption;
use crate::audit::Report;
use crate::call_conditions::{check_approvers, describe_approvers, known_roles};
use crate::change::Change;
use crate::json::Object;
use crate::records::{Kind, check_capacity};
use crate::validate::{Check, description, distinct, ensure, filled, list, list_of};

impl Kind for InspectionRule {
    const TITLE: &'static str = "inspection rule";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = Permission::RoleAssign;
    const SINCE_LEVEL: u32 = limits::release_24::PROTECTION;

    type Options = ();

    fn since_level(&self) -> u32 {
        if self.only.is_some() {
            return limits::release_35::AGENT_SESSIONS;
        }
        let has_newer_fields = self.not_checked.is_some() || self.allow_placeholders;
        if has_newer_fields { limits::release_35::CONTENT } else { Self::SINCE_LEVEL }
    }

    fn describe(&self, _level: u32) -> String {
        let custom = self.custom_detectors.iter().fold(Object::new(), |all, one| {
            all.object(
                &one.name,
                Object::new().text("regex", &one.regex).some_texts("keywords", &one.keywords),
            )
        });
        Object::new()
            .text("id", &self.id)
            .text("tools", self.tools.as_str())
            .some_texts("roles", &self.roles)
            .some_texts("except_roles", &self.except_roles)
            .number("priority", self.priority)
            .some_texts("patterns", &self.patterns)
            .some_texts("detectors", &self.detectors)
            .object("custom_detectors", custom)
            .set_flag("input_schema", self.input_schema)
            .optional("checker", Some(&self.checker).filter(|id| !id.is_empty()))
            .some_texts("places", self.places.iter().map(|place| place.name()))
            .text("action", self.action.name())
            .object("approvers", describe_approvers(&self.approvers))
            .optional_number("approval_ms", Some(self.approval_ms).filter(|ms| *ms > 0))
            .text("description", &self.description)
            .optional("not_checked", self.not_checked.map(NotChecked::name))
            .set_flag("allow_placeholders", self.allow_placeholders)
            .optional("only", self.only.map(InspectedCalls::name))
            .bounded()
    }

    fn after_delete(&self, change: &mut Change<'_>, report: Report) -> Report {
        crate::approvals::grants::forget_rule(
            change,
            &self.tenant,
            &format!("{}{}", Self::RULE_PREFIX, self.id),
        );
        inspection_exemption::forget(change, self, report)
    }

    fn check(&self, state: &State, old: Option<&Self>, (): &()) -> Check {
        filled("id", self.id.as_str(), limits::NAME_BYTES_MAX - Self::RULE_PREFIX.len())?;
        known_roles(state, &self.tenant, "roles", &self.roles)?;
        known_roles(state, &self.tenant, "except_roles", &self.except_roles)?;
        ensure(
            self.scans_values() || self.input_schema || self.allow_placeholders,
            Self::NAME,
            "looks for nothing: give patterns, detectors, custom_detectors, input_schema or checker",
        )?;
        let has_checker = self.checker.is_empty() || state.checker(&self.tenant, &self.checker).is_some();
        ensure(has_checker, "checker", "names no checker of this tenant: create it first")?;
        check_patterns(self, state.feature_level())?;
        old.map_or(Ok(()), |old| inspection_exemption::check_patterns_stay(state, old, self))?;
        check_action(self)?;
        check_approvers(&self.approvers, state, &self.tenant)?;
        description(&self.description)
    }
}

/// Gives a tenant that was just created the rule that observes its input schemas, and says so in the tenant's event. A rule
/// of that name from the same entry stays.
pub(crate) fn add_default(change: &mut Change<'_>, tenant: &TenantId, report: Report) -> Report {
    let (Ok(id), Ok(tools)) = (RecordId::new(InspectionRule::INPUT_SCHEMA_ID), Glob::new("*")) else {
        return report;
    };
    let rule = InspectionRule {
        input_schema: true,
        description: "Records calls whose arguments do not fit the tool's input schema.".to_owned(),
        ..InspectionRule::new(tenant.clone(), id, tools)
    };
    let state = &*change.state;
    if state.feature_level() < InspectionRule::SINCE_LEVEL
        || state.plain.inspection_rules.contains_key(&rule.key())
        || check_capacity::<InspectionRule>(state, tenant).is_err()
    {
        return report;
    }
    change.put(rule);
    report.detail(InspectionRule::NAME, InspectionRule::INPUT_SCHEMA_ID)
}

fn check_patterns(rule: &InspectionRule, level: u32) -> Check {
    let pattern = |field: &str, text: &str| filled(field, text, limits::INSPECTION_PATTERN_BYTES_MAX);
    list_of("patterns", rule.patterns.len(), limits::INSPECTION_PATTERNS_MAX)?;
    rule.patterns.iter().try_for_each(|text| pattern("patterns", text))?;
    list("detectors", rule.detectors.len())?;
    let is_known = |name: &String| Detector::since_level(name).is_some_and(|since| since <= level);
    let are_known = rule.detectors.iter().all(is_known);
    ensure(are_known, "detectors", "has a name that is neither a detector nor a group of them")?;
    list_of("custom_detectors", rule.custom_detectors.len(), limits::INSPECTION_PATTERNS_MAX)?;
    let names: Vec<&String> = rule.custom_detectors.iter().map(|one| &one.name).collect();
    distinct("custom_detectors.name", &names)?;
    rule.custom_detectors.iter().try_for_each(|one| {
        filled("custom_detectors.name", &one.name, limits::FINDING_KIND_BYTES_MAX)?;
        let is_plain = one.name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"_-.".contains(&byte));
        ensure(is_plain, "custom_detectors.name", "may have only letters, digits and any of _-.")?;
        pattern("custom_detectors.regex", &one.regex)?;
        list("custom_detectors.keywords", one.keywords.len())?;
        one.keywords.iter().try_for_each(|keyword| pattern("custom_detectors.keywords", keyword))
    })
}

fn check_action(rule: &InspectionRule) -> Check {
    let places: Vec<&str> = rule.places.iter().map(|place| place.name()).collect();
    distinct("places", &places)?;
    let needs_approval = rule.action == InspectionAction::RequireApproval;
    ensure(
        rule.places.iter().all(|place| rule.inspects(*place)),
        "places",
        "can only be arguments for the action require_approval, or if input_schema is the only check",
    )?;
    if rule.input_schema {
        ensure(rule.inspects(Place::Arguments), "input_schema", "needs arguments among the places")?;
        let masks = rule.action == InspectionAction::Mask;
        ensure(!masks, "input_schema", "has nothing to mask: use observe, require_approval or refuse")?;
    }
    ensure(
        rule.enforces() || rule.not_checked != Some(NotChecked::Refuse),
        "not_checked",
        "cannot be refuse in a rule that only observes",
    )?;
    let says_how = rule.approvers != Approvers::default() || rule.approval_ms > 0;
    // An observing rule keeps them, so that it can be switched on and off by its action alone.
    ensure(
        needs_approval || !says_how || !rule.enforces(),
        "approvers",
        "needs the action require_approval",
    )?;
    ensure(rule.approval_ms <= limits::APPROVAL_MS_MAX, "approval_ms", "is more than 7 days")
}
