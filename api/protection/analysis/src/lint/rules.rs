//! Warnings about denies and restrictions that never decide anything, and about approvals that nobody can give.

use only1mcp_domain::decide::{Action, CallContext, Context, Request, UnspecifiedContext};
use only1mcp_domain::ids::{PrincipalId, RoleId};
use only1mcp_domain::lookup::of_tenant;
use only1mcp_domain::model::{
    Approvers, CallConditions, DenyRule, DenySubject, FlowLabels, Glob, Permission, RecordName,
    ToolRestriction,
};

use super::check::{Code, Lint, LintFinding, covers};
use super::conditions::{conflict_of_calls, excluded_upstream};
use super::item_list::item_list;
use crate::tenant_records::{can_be_obtained, holders, is_mapped};

/// The steps that one question to the evaluator counts as.
const STEPS_OF_DECISION: usize = 5;

impl Lint<'_> {
    /// Whether the deny applies to every call of its tools, from now on.
    pub(super) fn is_absolute(&self, deny: &DenyRule) -> bool {
        deny.when.is_none() && deny.expires_at.is_none() && deny.is_in_force(self.base.now)
    }

    pub(super) fn of_deny(&self, rule: &DenyRule) -> Option<LintFinding> {
        if rule.expires_at.is_some_and(|end| end <= self.base.now) {
            return Some((Code::Unreachable, "it has expired".to_owned(), Vec::new()));
        }
        of_when(&rule.tools, rule.when.as_deref()).or_else(|| self.of_flow(rule.when.as_deref())).or_else(
            || {
                self.spend(self.denies.len()).then_some(())?;
                // Of two equivalent rules, the later one is reported.
                let is_first =
                    |other: &DenyRule| rule.observe || other.id < rule.id || !self.includes(rule, other);
                let wider = self
                    .denies
                    .iter()
                    .find(|other| other.id != rule.id && self.includes(other, rule) && is_first(other))?;
                Some(self.shadowed_by("deny", &wider.id))
            },
        )
    }

    /// Whether `wide` refuses, from now on, all that `narrow` does.
    fn includes(&self, wide: &DenyRule, narrow: &DenyRule) -> bool {
        let start = |rule: &DenyRule| rule.starts_at.unwrap_or_default().max(self.base.now);
        (wide.subject == DenySubject::Everyone || wide.subject == narrow.subject)
            && covers(&wide.tools, &narrow.tools)
            && (wide.when.is_none() || wide.when == narrow.when)
            && start(wide) <= start(narrow)
            && wide.expires_at.is_none_or(|end| narrow.expires_at.is_some_and(|own| own <= end))
    }

    pub(super) fn of_restriction(&self, rule: &ToolRestriction) -> Option<LintFinding> {
        of_when(&rule.tools, rule.when.as_deref())
            .or_else(|| self.of_flow(rule.when.as_deref()))
            .or_else(|| self.shadow_of(rule))
            .or_else(|| self.of_members(rule))
            .or_else(|| self.of_approvers(&rule.approvers))
    }

    /// Reports a flow rule that tests a label which no tool has.
    fn of_flow(&self, when: Option<&CallConditions>) -> Option<LintFinding> {
        let when = when.filter(|when| when.concerns_flow())?;
        let records = of_tenant(&self.state.plain.tool_labels, self.tenant);
        let given = records.fold(FlowLabels::NONE, |given, record| given.union(record.labels));
        let of_tool = when.labels.iter().filter(|_| !given.meet(when.labels));
        let missing: FlowLabels =
            when.exposed_to.iter().filter(|label| !given.contains(*label)).chain(of_tool).collect();
        let text = format!("it never applies: no tool is labeled {}", missing.names().join(" or "));
        (!missing.is_empty()).then(|| (Code::Unreachable, text, vec![self.name("tool_label", &"*")]))
    }

    fn shadow_of(&self, rule: &ToolRestriction) -> Option<LintFinding> {
        self.spend(self.denies.len() + self.restrictions.len()).then_some(())?;
        let refuses_all = |deny: &&&DenyRule| {
            deny.subject == DenySubject::Everyone
                && self.is_absolute(deny)
                && covers(&deny.tools, &rule.tools)
        };
        if let Some(deny) = self.denies.iter().find(refuses_all) {
            return Some(self.shadowed_by("deny", &deny.id));
        }
        // Two that admit nobody say the same, and neither misleads.
        let closes = |other: &&&ToolRestriction| {
            admits_nobody(other) && other.when.is_none() && covers(&other.tools, &rule.tools)
        };
        let closing = self.restrictions.iter().find(closes).filter(|_| !admits_nobody(rule))?;
        Some(self.shadowed_by("restriction", &closing.id))
    }

    fn shadowed_by(&self, kind: &str, id: &impl std::fmt::Display) -> LintFinding {
        let text = format!("it changes nothing: {kind} {id} already refuses everything that it matches");
        (Code::Unreachable, text, vec![self.name(kind, id)])
    }

    fn of_members(&self, rule: &ToolRestriction) -> Option<LintFinding> {
        let is_closed =
            admits_nobody(rule) && !rule.observe && (rule.when.is_none() || rule.require_approval);
        if is_closed && self.is_for_writer() {
            return Some(self.closed_by(rule));
        }
        if admits_nobody(rule) {
            // By itself that is how a tool is closed.
            let text =
                "nobody is ever asked for its approval: it admits no role; name some, or set `everyone`";
            return rule.require_approval.then(|| (Code::Unreachable, text.to_owned(), Vec::new()));
        }
        let roles = &rule.allowed_roles;
        if rule.everyone
            || self.anybody(roles, &[], |request| self.policy().may_ask(request, roles).is_ok())
            || can_be_obtained(self.state, self.tenant, roles)
        {
            return None;
        }
        let names: Vec<&str> = roles.iter().map(RoleId::as_str).collect();
        let text = format!("nobody can pass it: nobody who is enabled has role {}", names.join(" or "));
        Some((Code::Unreachable, text, self.of_people()))
    }

    /// Names what a pattern matches, for a writer who may know it.
    pub(super) fn matched_items(&self, tools: &Glob) -> Option<String> {
        (self.is_for_writer() && self.may_read("upstream")).then_some(())?;
        let items = self.known().items().take_while(|_| self.spend(1)).filter(|item| tools.restricts(item));
        Some(item_list(self.state, self.tenant, &items.collect())).filter(|text| !text.is_empty())
    }

    fn closed_by(&self, rule: &ToolRestriction) -> LintFinding {
        let named = self.matched_items(&rule.tools).filter(|_| rule.when.is_none());
        let text = format!(
            "it allows no role, so nobody can call {}{}. Allow everyone, or name the allowed roles",
            named.unwrap_or_else(|| "what it matches".to_owned()),
            if rule.require_approval { ", even with an approval" } else { "" }
        );
        (Code::Unreachable, text, Vec::new())
    }

    pub(super) fn of_approvers(&self, approvers: &Approvers) -> Option<LintFinding> {
        if approvers.names_nobody()
            || is_mapped(self.state, self.tenant, &approvers.roles)
            || self.anybody(&approvers.roles, &approvers.principals, |request| {
                self.policy().may_approve(request, approvers).is_ok()
            })
        {
            return None;
        }
        let text =
            "nobody can approve: it has no enabled approver. Name other approvers, or grant their role";
        Some((Code::Unreachable, text.to_owned(), self.of_people()))
    }

    /// Stands for the tenant's principals and grants, which no change names.
    fn of_people(&self) -> Vec<RecordName> {
        vec![self.name("principal", &"*")]
    }

    /// Whether the evaluator allows one of `named` or a holder of `roles` in some context, or the step limit is reached.
    fn anybody(&self, roles: &[RoleId], named: &[PrincipalId], may: impl Fn(&Request<'_>) -> bool) -> bool {
        self.state.is_active(self.tenant) != Some(true)
            || named.iter().chain(holders(self.state, self.tenant, roles)).any(|principal| {
                let call =
                    CallContext { unknown: UnspecifiedContext::ALL, lenient: true, ..CallContext::default() };
                let (now, zones) = (self.base.now, self.node.zones());
                !self.spend(STEPS_OF_DECISION)
                    || may(&Request {
                        tenant: self.tenant,
                        caller_tenant: self.tenant,
                        principal,
                        key: None,
                        action: Action::Administer(&Permission::RoleAssign),
                        context: Context {
                            now,
                            ip: None,
                            mfa: true,
                            project: None,
                            server: None,
                            zones,
                            call,
                        },
                    })
            })
    }
}

fn admits_nobody(rule: &ToolRestriction) -> bool {
    !rule.everyone && rule.allowed_roles.is_empty()
}

fn of_when(tools: &Glob, when: Option<&CallConditions>) -> Option<LintFinding> {
    let when = when?;
    let elsewhere =
        || excluded_upstream(tools, when).map(|upstream| format!("its tools belong to upstream {upstream}"));
    let why = conflict_of_calls(&[when]).or_else(elsewhere)?;
    Some((Code::Contradiction, format!("its `when` can never hold: {why}"), Vec::new()))
}
