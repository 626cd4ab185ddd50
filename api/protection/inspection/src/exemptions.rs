//! Decides whether a match is exempt from a rule.

use std::sync::Arc;

use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::{InspectionExemption, InspectionRule, Place, ValueDigest};
use only1mcp_domain::time::TimestampMs;

use crate::examination::recorded_kind;
use crate::pointer::bounded;

/// The exemptions that are in force for one call, sorted by rule and value.
#[derive(Clone, Debug, Default)]
pub struct Exemptions(Vec<Arc<InspectionExemption>>);

impl Exemptions {
    /// Selects those for a call of `item`; without one, those for all tools.
    pub fn new<'e>(
        all: impl IntoIterator<Item = &'e Arc<InspectionExemption>>,
        item: Option<&str>,
        now: TimestampMs,
    ) -> Self {
        let applies = |one: &&Arc<InspectionExemption>| {
            one.is_in_force(now)
                && (one.tools.as_str() == "*" || item.is_some_and(|item| one.tools.allows(item)))
        };
        let mut selected: Vec<_> = all.into_iter().filter(applies).cloned().collect();
        selected.sort_by(|a, b| (&a.rule, &a.value).cmp(&(&b.rule, &b.value)));
        Self(selected)
    }

    pub fn has_any(&self, rule: &InspectionRule) -> bool {
        !self.of(rule).is_empty()
    }

    /// `value` is the whole match, decoded; `None` if a checker does not say what it found.
    pub fn covers(
        &self,
        rule: &InspectionRule,
        place: Place,
        kind: &str,
        pointer: &str,
        value: Option<&str>,
    ) -> bool {
        let all = self.of(rule);
        if all.is_empty() || kind == Finding::NOT_CHECKED {
            return false;
        }
        let kind = recorded_kind(kind);
        let fits = |one: &InspectionExemption| {
            one.place.is_none_or(|own| own == place) && (one.kind.is_empty() || one.kind == kind)
        };
        let mut of_findings = all.iter().take_while(|one| one.value.is_none());
        if of_findings.any(|one| fits(one) && one.pointer == bounded(pointer)) {
            return true;
        }
        let Some((value, stored)) = value.zip(all.last().and_then(|one| one.value.as_ref())) else {
            return false;
        };
        let is_listed = |value: &str| {
            let digest = Some(ValueDigest::with_salt(stored.salt(), value));
            let from_digest = all.iter().skip(all.partition_point(|one| one.value < digest));
            from_digest.take_while(|one| one.value == digest).any(|one| fits(one))
        };
        // A tenant's patterns also match text that is not decoded yet.
        let plain = only1mcp_content::plain(value);
        is_listed(value) || (plain != value && is_listed(&plain))
    }

    pub(crate) fn all(&self) -> &[Arc<InspectionExemption>] {
        &self.0
    }

    fn of(&self, rule: &InspectionRule) -> &[Arc<InspectionExemption>] {
        let start = self.0.partition_point(|one| one.rule < rule.id);
        self.0.get(start..self.0.partition_point(|one| one.rule <= rule.id)).unwrap_or_default()
    }
}
