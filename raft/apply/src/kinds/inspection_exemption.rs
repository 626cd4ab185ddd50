//! Validation and event descriptions of exemptions from inspection rules.

use only1mcp_domain::audit::EventKind;
use only1mcp_domain::limits;
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{InspectionExemption, InspectionRule, Permission, Place};
use only1mcp_domain::outcome::Rejection;
use only1mcp_domain::records::{Keyed, Record as _};
use only1mcp_domain::state::State;

use crate::audit::Report;
use crate::change::Change;
use crate::json::Object;
use crate::records::Kind;
use crate::validate::{Check, ensure, filled, invalid, text};

const PATTERN_PREFIX: &str = "pattern.";

impl Kind for InspectionExemption {
    const TITLE: &'static str = "inspection exemption";
    const PUT_EVENT: EventKind = EventKind::PermissionChanged;
    const DELETE_EVENT: EventKind = EventKind::PermissionChanged;
    const PERMISSION: Permission = InspectionRule::PERMISSION;
    const SINCE_LEVEL: u32 = limits::release_35::CONTENT;

    type Options = ();

    fn describe(&self, _level: u32) -> String {
        Object::new()
            .text("id", &self.id)
            .text("rule", &self.rule)
            .text("exempts", if self.value.is_some() { "value" } else { "finding" })
            .text("tools", self.tools.as_str())
            .optional("place", self.place.map(Place::name))
            .optional("kind", Some(&self.kind).filter(|kind| !kind.is_empty()))
            .optional("pointer", self.value.is_none().then_some(&self.pointer))
            .text("reason", &self.reason)
            .optional_number("expires_at", self.expires_at.map(|at| at.0))
            .bounded()
    }

    fn check(&self, state: &State, _old: Option<&Self>, (): &()) -> Check {
        let rule = state.plain.inspection_rules.get(&(self.tenant.clone(), self.rule.clone()));
        let rule = &rule.ok_or_else(|| invalid("rule", "names no inspection rule of this tenant"))?.value;
        filled("reason", &self.reason, limits::EXEMPTION_REASON_BYTES_MAX)?;
        ensure(!self.reason.trim().is_empty(), "reason", "is empty")?;
        text("kind", &self.kind, limits::FINDING_KIND_BYTES_MAX)?;
        Self::obstacle(&self.kind).map_or(Ok(()), |why| Err(invalid("kind", why)))?;
        ensure(rule.scans_values(), "rule", "has no patterns, detectors or checker")?;
        let is_known = !self.kind.starts_with(PATTERN_PREFIX) || pattern(rule, &self.kind).is_some();
        ensure(is_known, "kind", "names no pattern of the rule")?;
        if self.value.is_some() {
            return ensure(self.pointer.is_empty(), "pointer", "is for a finding: give a value or a pointer");
        }
        let is_narrow = self.tools.is_exact() && self.place.is_some() && !self.kind.is_empty();
        ensure(
            is_narrow,
            Self::NAME,
            "needs a value, or a finding's place, kind and one tool without wildcards",
        )?;
        text("pointer", &self.pointer, limits::FINDING_POINTER_BYTES_MAX)?;
        ensure(self.pointer.is_empty() || self.pointer.starts_with('/'), "pointer", "must start with /")
    }

    fn after_put(
        &self,
        _change: &mut Change<'_>,
        old: Option<&Self>,
        (): &(),
        report: Report,
    ) -> Result<Report, Rejection> {
        let is_replaced = old.is_some_and(|old| old.value != self.value);
        Ok(if is_replaced { report.detail("value", "changed") } else { report })
    }
}

/// Returns the pattern whose findings have this kind.
fn pattern<'r>(rule: &'r InspectionRule, kind: &str) -> Option<&'r String> {
    let number: usize = kind.strip_prefix(PATTERN_PREFIX)?.parse().ok()?;
    rule.patterns.get(number.checked_sub(1)?)
}

fn of_rule<'s>(state: &'s State, rule: &'s InspectionRule) -> impl Iterator<Item = &'s InspectionExemption> {
    of_tenant(&state.plain.inspection_exemptions, &rule.tenant).filter(move |one| one.rule == rule.id)
}

/// Findings name patterns by position, so an exemption would otherwise pass to another pattern.
pub(super) fn check_patterns_stay(state: &State, old: &InspectionRule, new: &InspectionRule) -> Check {
    let moved = of_rule(state, old)
        .find(|one| one.is_in_force(state.log_time) && pattern(old, &one.kind) != pattern(new, &one.kind));
    moved.map_or(Ok(()), |InspectionExemption { id, kind, .. }| {
        let problem = format!("would change {kind}, which the exemption {id} names: delete that first, or add patterns at the end");
        Err(invalid("patterns", problem))
    })
}

/// Deletes the exemptions of a deleted rule, so that a later rule with its id does not inherit them.
pub(super) fn forget(change: &mut Change<'_>, rule: &InspectionRule, report: Report) -> Report {
    let keys: Vec<_> = of_rule(change.state, rule).map(Keyed::key).collect();
    keys.iter().for_each(|key| change.remove::<InspectionExemption>(key));
    if keys.is_empty() { report } else { report.detail("exemptions_deleted", keys.len().to_string()) }
}
