//! Explains a decision, and what would have to be granted to change it.

use std::sync::Arc;

use crate::decide::evaluate::{IdentifiedCaller, PathOutcome};
use crate::decide::guard::Facts;
use crate::decide::permissions::HashedAction;
use crate::decide::remedy::remedies;
use crate::decide::{Action, CompiledPolicy, Decision, Denial, Evidence, Reason, Request, RolePath};
use crate::ids::RoleId;
use crate::limits;
use crate::state::State;

/// One role path that was considered.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PathReport {
    pub path: RolePath,
    /// The permission on the path that covers the action, if any does.
    pub permission: Option<String>,
    /// Constraints that failed; empty when the path allows.
    pub failed: Vec<Reason>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Explanation {
    pub decision: Decision,
    /// In words, one sentence.
    pub summary: String,
    /// At most `limits::EXPLAIN_PATHS_MAX` role paths: those that cover the action first, the nearest to an allow
    /// first. Empty if the caller's identity is not valid.
    pub paths: Vec<PathReport>,
    /// What would have to be granted or changed; empty on an allow.
    pub remedies: Vec<String>,
}

/// Decides `request` and explains the decision. `policy` was built from `state`.
pub fn explain(policy: &CompiledPolicy, state: &State, request: &Request<'_>) -> Explanation {
    let decision = policy.decide(request);
    let named = policy.named_by(request);
    let facts = named.facts(request);
    let caller = named.identify(request, &facts).ok();
    let wanted = HashedAction::new(request.action, named.offered.class);
    let paths = caller.map(|caller| reports(&caller, wanted, &facts)).unwrap_or_default();
    Explanation {
        summary: summary(request, &decision),
        remedies: match &decision {
            Decision::Allow(_) => Vec::new(),
            Decision::Deny(denial) => remedies(state, request, &facts, denial),
        },
        paths,
        decision,
    }
}

fn reports(caller: &IdentifiedCaller<'_>, wanted: HashedAction<'_>, facts: &Facts<'_>) -> Vec<PathReport> {
    let demanded = caller.demanded_factor(wanted, facts);
    let mut considered: Vec<PathOutcome<'_>> = Vec::new();
    for grant in caller.grants() {
        for path in &grant.reach.paths {
            let permission = caller.covering(grant, path, wanted);
            considered.push(caller.assess(grant, path, permission, facts, demanded));
        }
    }
    considered.sort_by_key(|path| (path.permission.is_none(), path.failures.rank()));
    considered.truncate(limits::EXPLAIN_PATHS_MAX);
    let report = |considered: &PathOutcome<'_>| PathReport {
        path: Arc::unwrap_or_clone(considered.proof()),
        permission: considered.permission.as_ref().map(|permission| permission.text()),
        failed: considered.failures.reasons().collect(),
    };
    considered.iter().map(report).collect()
}

fn summary(request: &Request<'_>, decision: &Decision) -> String {
    let who = format!("{} of {}", request.principal, request.caller_tenant);
    let what = describe_action(request.action);
    let place = request.tenant;
    match decision {
        Decision::Allow(Evidence { path, permission, mfa_waived, .. }) => {
            let waiver = if *mfa_waived { "; a grant waives the second factor" } else { "" };
            let (grant, roles) = (&path.grant, chain(path));
            format!(
                "{who} may {what} in {place}: grant {grant} gives {} by {roles}{waiver}",
                permission.text()
            )
        }
        Decision::Deny(denial @ Denial { reason, rule, path, .. }) => {
            let because = match (rule, path) {
                _ if *reason == Reason::KeyScope => format!(": {}", denial.ask()),
                (Some(rule), _) => format!(" by rule {rule}"),
                (None, Some(path)) => {
                    format!(" on the nearest path, grant {} by {}", path.grant, chain(path))
                }
                (None, None) => String::new(),
            };
            format!("{who} may not {what} in {place}: {}{because}", reason.code())
        }
    }
}

pub(super) fn describe_action(action: Action<'_>) -> String {
    match action {
        Action::Execute(item) => format!("execute {item}"),
        Action::View(item) => format!("see {item}"),
        Action::Administer(permission) => format!("do what needs {}", permission.text()),
    }
}

pub(super) fn chain(path: &Arc<RolePath>) -> String {
    path.roles.iter().map(RoleId::as_str).collect::<Vec<_>>().join(" > ")
}

#[cfg(test)]
mod tests;
