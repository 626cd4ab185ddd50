//! Finds the findings of inspection rules among audit events.

use only1mcp_domain::inspection::Finding;
use only1mcp_proto::admin as pb;

use crate::audit::Event;

/// Conditions on findings. An empty text is no condition.
#[derive(Clone, Copy, Debug, Default)]
pub struct FindingFilter<'f> {
    pub rule: &'f str,
    pub action: &'f str,
    pub place: &'f str,
    /// A kind, or the part of one before its dot, as `schema`.
    pub kind: &'f str,
}

/// A finding with the call that it is about.
#[derive(Clone, Debug)]
pub struct RecordedFinding<'e> {
    pub event: &'e Event,
    pub principal_tenant: &'e str,
    pub principal: &'e str,
    pub item: &'e str,
    pub finding: Finding,
}

impl FindingFilter<'_> {
    /// Narrows `filter` to events with findings. They may still have none that [`Self::select`] returns.
    pub fn narrow(&self, filter: pb::AuditFilter) -> pb::AuditFilter {
        let fields = [("details.finding 1", "rule=*"), ("kind", "AccessGranted|AccessDenied|DataAccess")];
        let wanted =
            [("rule", self.rule), ("action", self.action), ("place", self.place), ("kind", self.kind)];
        let words = wanted
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!("{name}={value}"));
        pb::AuditFilter {
            fields: fields.into_iter().map(|(name, pattern)| (name.to_owned(), pattern.to_owned())).collect(),
            text: words.collect::<Vec<_>>().join(" "),
            join_calls: true,
            ..filter
        }
    }

    /// Returns the matching findings of `events`, in order.
    pub fn select<'e>(&self, events: &'e [Event]) -> Vec<RecordedFinding<'e>> {
        let mut selected = Vec::new();
        for event in events {
            let content = &event.content;
            let (principal_tenant, principal, item) = match &event.record.origin {
                Some(origin) => (&origin.principal_tenant, &origin.principal, &origin.item),
                None => (&content.actor.tenant, &content.actor.id, &content.resource.id),
            };
            for finding in Finding::of_details(&content.details).filter(|finding| self.matches(finding)) {
                selected.push(RecordedFinding { event, principal_tenant, principal, item, finding });
            }
        }
        selected
    }

    fn matches(&self, finding: &Finding) -> bool {
        let is = |wanted: &str, found: &str| wanted.is_empty() || wanted == found;
        let family = finding.kind.split('.').next().unwrap_or_default();
        is(self.rule, finding.rule.as_str())
            && is(self.action, finding.action.name())
            && is(self.place, finding.place.name())
            && (is(self.kind, &finding.kind) || self.kind == family)
    }
}
