//! Lints a change: reports what is wrong after it and was not before, in the changed records and in those that depend on
//! them.

use std::collections::BTreeSet;

use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{Alert, AnyRecord, PrincipalKind, Quota, RecordName};

use super::check::{Code, Lint, LintFinding, Warning};
use super::references::{is_referable, referring_kinds};

/// The kinds whose rules can contradict each other. Grants are too many to look at with each change.
const RULE_KINDS: [&str; 3] = ["role", "deny", "restriction"];
/// The kinds that need somebody to hold a role.
const STAFFED_KINDS: [&str; 3] = ["restriction", "access_offer", "inspection_rule"];

/// A record before and after a change.
pub(crate) struct RecordEdit {
    pub(crate) name: RecordName,
    pub(crate) old: Option<AnyRecord>,
    pub(crate) new: Option<AnyRecord>,
}

impl RecordEdit {
    pub(crate) fn versions(&self) -> impl Iterator<Item = &AnyRecord> {
        self.old.iter().chain(&self.new)
    }

    /// Returns the kinds of other records that the edit can spoil.
    fn dependent_kinds(&self) -> Vec<&'static str> {
        let kind = self.name.kind.as_str();
        let mut kinds = Vec::new();
        if kind == "tenant" || RULE_KINDS.contains(&kind) {
            kinds.extend(RULE_KINDS);
        }
        let Some(old) = &self.old else { return kinds };
        match kind {
            "grant" | "group" | "principal" | "role" | "provider" | "access_offer" => {
                kinds.extend(STAFFED_KINDS)
            }
            "tool_label" => kinds.extend(["deny", "restriction"]),
            "sink" => kinds.push("alert"),
            "restriction" | "deny" if self.new.is_none() => kinds.extend(["alert", "sink"]),
            "attribution" | "tenant" => kinds.extend(["budget", "access_review"]),
            _ => {}
        }
        let removes_names = match (old, &self.new) {
            (_, None) => is_referable(kind),
            (AnyRecord::Upstream(old), Some(AnyRecord::Upstream(new))) => {
                old.model_provider() != new.model_provider()
            }
            (AnyRecord::Tenant(old), Some(AnyRecord::Tenant(new))) => {
                old.shared_upstreams != new.shared_upstreams
            }
            _ => false,
        };
        if removes_names {
            kinds.extend(referring_kinds().map(|kind| kind.info.name));
            kinds.extend(matches!(kind, "upstream" | "virtual_server").then_some("grant"));
        }
        kinds
    }
}

impl Lint<'_> {
    /// `before` lints the state without the change. The writer gets only warnings that follow from what it may read or has
    /// written.
    pub(crate) fn of_change(&self, before: &Lint<'_>, edits: &[&RecordEdit], max: usize) -> Vec<Warning> {
        let own: BTreeSet<&RecordName> = edits.iter().map(|edit| &edit.name).collect();
        let introduced = |old: Option<&AnyRecord>, new: &AnyRecord, is_written: bool| {
            let mut found = self.of_record(new, is_written);
            if let Some(old) = old.filter(|_| !found.is_empty()) {
                let known = before.of_record(old, is_written);
                found.retain(|one| !known.iter().any(|other| other.problem() == one.problem()));
            }
            found
        };
        let written = edits.iter().filter(|edit| edit.name.tenant == *self.tenant);
        let direct = written
            .flat_map(|edit| edit.new.as_ref().map(|new| introduced(edit.old.as_ref(), new, true)))
            .flatten();
        let kinds: BTreeSet<&str> = edits.iter().flat_map(|edit| edit.dependent_kinds()).collect();
        let others =
            kinds.into_iter().filter(|kind| self.may_read(kind)).flat_map(|kind| self.dependents(kind));
        let caused = others
            .filter(|record| !own.contains(&record.name()))
            .flat_map(|record| introduced(Some(&record), &record, false));
        let may_know =
            |one: &Warning| one.because.iter().all(|name| own.contains(name) || self.may_read(&name.kind));
        direct.chain(caused).filter(may_know).take(max).collect()
    }

    fn dependents(&self, kind: &str) -> Vec<AnyRecord> {
        if kind == "grant" {
            let grants = of_tenant(&self.state.grants, self.tenant);
            let naming = grants.filter(|grant| {
                grant.conditions.calls.is_some() || grant.conditions.allowed_servers.is_some()
            });
            return naming.cloned().map(AnyRecord::Grant).collect();
        }
        self.state
            .records_of_kind(kind, self.tenant)
            .unwrap_or_default()
            .into_values()
            .map(|record| record.value)
            .collect()
    }

    /// Reports a setting that can be intended, but often is an oversight. Only its writer is warned.
    pub(super) fn of_oversight(&self, record: &AnyRecord) -> Option<LintFinding> {
        let text = match record {
            AnyRecord::Upstream(upstream) if !upstream.enabled => {
                "it is disabled, so all calls to it will be refused. To use it, set `enabled` to true"
            }
            AnyRecord::Provider(provider) if !provider.enabled && !provider.is_unfinished() => {
                "it is disabled, so nobody can log in with it. To use it, set `enabled` to true"
            }
            AnyRecord::Principal(one)
                if one.kind == PrincipalKind::Person && one.id.as_str().contains('@') =>
            {
                "this email address becomes the person's permanent ID, which stays in the audit trail after an erasure. For a \
                 generated ID, add the person by their own address, before any budget names it"
            }
            AnyRecord::Tenant(tenant) if tenant.quotas.max_connections == Quota::AtMost(0) => {
                "its connection quota is 0, so all new MCP sessions will be refused. Raise it"
            }
            AnyRecord::Alert(alert) => return self.of_alert(alert),
            _ => return None,
        };
        Some((Code::Unreachable, text.to_owned(), Vec::new()))
    }

    fn of_alert(&self, alert: &Alert) -> Option<LintFinding> {
        let is_enabled =
            |id: &String| self.state.sink(self.tenant, id).is_some_and(|sink| sink.value.enabled);
        if !alert.enabled || alert.sinks.iter().any(is_enabled) {
            return None;
        }
        let remedy = if alert.sinks.is_empty() { "Add a sink to it" } else { "Enable one of its sinks" };
        let because = alert.sinks.iter().map(|id| self.name("sink", id)).collect();
        Some((Code::Unreachable, format!("it is enabled, but notifies nobody. {remedy}"), because))
    }
}
