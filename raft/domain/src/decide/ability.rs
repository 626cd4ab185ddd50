//! Decides whether a principal can do something when parts of the context are unspecified. The evaluator runs twice,
//! assuming the best and the worst case for the caller. Where the results differ, the conditions are listed.

use std::sync::Arc;

use crate::decide::calls::{Applies, Calls};
use crate::decide::clauses::{unmet, when_text};
use crate::decide::evaluate::IdentifiedCaller;
use crate::decide::guard::Facts;
use crate::decide::permissions::HashedAction;
use crate::decide::{Action, CompiledPolicy, Decision, Denial, Hints, Reason, Request, RolePath};
use crate::ids::RuleId;
use crate::model::ToolRestriction;
use crate::state::State;

/// Maximum number of alternatives listed for one requirement.
const ALTERNATIVES_MAX: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// Regardless of the unspecified context.
    Yes,
    Conditional,
    /// And under the conditions, if there are any.
    WithApproval,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Ability {
    pub answer: Answer,
    /// One path that allows it.
    pub path: Arc<RolePath>,
    /// Human-readable conditions, all of which must hold.
    pub conditions: Vec<String>,
    /// The restrictions that ask for an approval in any case, ascending.
    pub approvals: Vec<RuleId>,
}

/// Returns the request with the annotations of the tool's pin, unless it has some.
pub fn with_pinned_hints<'r>(state: &State, request: &Request<'r>) -> Request<'r> {
    let mut request = *request;
    let pinned = || state.pinned_hints(request.tenant, request.action.item()?);
    request.context.call.hints = request.context.call.hints.or_else(pinned);
    request
}

pub(super) fn leaning<'r>(request: &Request<'r>, lenient: bool) -> Request<'r> {
    let mut request = *request;
    request.context.call.lenient = lenient;
    request
}

/// Decides as if every required approval were granted. Also returns those approvals.
pub(super) fn if_approved(policy: &CompiledPolicy, request: &Request<'_>) -> (Decision, Vec<RuleId>) {
    let mut approvals = Vec::new();
    loop {
        let mut request = *request;
        request.context.call.approved = &approvals;
        match policy.decide(&request) {
            Decision::Deny(Denial { reason: Reason::ApprovalRequired, rule: Some(rule), .. })
                if !approvals.contains(&rule) =>
            {
                approvals.push(rule);
            }
            decision => return (decision, approvals),
        }
    }
}

/// Decides as if all unknown facts passed and every required approval were granted. Also returns those approvals.
pub fn best_case(policy: &CompiledPolicy, request: &Request<'_>) -> (Decision, Vec<RuleId>) {
    if_approved(policy, &leaning(request, true))
}

/// Returns how the caller can do it in some context that the request allows; `None` if in none.
pub fn ability(policy: &CompiledPolicy, state: &State, request: &Request<'_>) -> Option<Ability> {
    let (Decision::Allow(hoped), approvals) = best_case(policy, request) else {
        return None;
    };
    let mut strict = leaning(request, false);
    strict.context.call.approved = &approvals;
    let (path, conditions) = match policy.decide(&strict) {
        Decision::Allow(evidence) => (evidence.path, Vec::new()),
        Decision::Deny(_) if !has_a_project_for_it(policy, request) => return None,
        Decision::Deny(denial) => {
            let named = conditions(policy, state, &strict).filter(|named| !named.is_empty());
            (hoped.path, named.unwrap_or_else(|| vec![denial.reason.ask().to_owned()]))
        }
    };
    let answer = match (approvals.is_empty(), conditions.is_empty()) {
        (true, true) => Answer::Yes,
        (true, false) => Answer::Conditional,
        (false, _) => Answer::WithApproval,
    };
    Some(Ability { answer, path, conditions, approvals })
}

/// An unspecified project means one of the principal's projects, or none.
fn has_a_project_for_it(policy: &CompiledPolicy, request: &Request<'_>) -> bool {
    let own = policy.named_by(request).principal.into_iter().flat_map(|principal| &principal.projects);
    !request.context.call.unknown.project
        || own.map(Some).chain([None]).any(|project| {
            let mut request = leaning(request, true);
            (request.context.project, request.context.call.unknown.project) = (project, false);
            if_approved(policy, &request).0.is_allow()
        })
}

/// A request that is allowed only in the best case for the caller.
struct ConditionalAllow<'o> {
    state: &'o State,
    request: &'o Request<'o>,
    caller: IdentifiedCaller<'o>,
    hoped: Facts<'o>,
    feared: Facts<'o>,
}

fn conditions(policy: &CompiledPolicy, state: &State, strict: &Request<'_>) -> Option<Vec<String>> {
    let (named, lenient) = (policy.named_by(strict), leaning(strict, true));
    let (hoped, feared) = (named.facts(&lenient), named.facts(strict));
    let open = ConditionalAllow {
        state,
        request: strict,
        caller: named.identify(&lenient, &hoped).ok()?,
        hoped,
        feared,
    };
    let wanted = HashedAction::new(strict.action, named.offered.class);
    let paths = open.caller.paths(wanted, &open.hoped);
    let paths = paths.filter(|path| path.permission.is_some() && path.failures.is_empty());
    let mut found = one_of(paths.map(|path| open.unmet(&path.proof())).collect());
    let Some(item) = wanted.item() else { return Some(found) };
    let key = |id: &RuleId| (strict.tenant.clone(), id.clone());
    let (denies, restrictions) = open.caller.objecting(strict, item, &open.feared);
    for id in &denies {
        let when = state.denies.get(&key(id))?.value.when.as_deref()?;
        found.push(format!("not when {} (deny {id})", when_text(when, item.text)));
    }
    for id in &restrictions {
        let more = open.of_restriction(&state.restrictions.get(&key(id))?.value, item.text, &found);
        found.extend(more);
    }
    Some(found)
}

impl ConditionalAllow<'_> {
    fn unmet(&self, path: &Arc<RolePath>) -> Vec<String> {
        unmet(self.state, self.request, &self.feared, Some(path)).into_iter().map(|(_, text)| text).collect()
    }

    /// `named` are the conditions that must hold anyway.
    fn of_restriction(&self, rule: &ToolRestriction, item: &str, named: &[String]) -> Vec<String> {
        let id = &rule.id;
        let when = rule
            .when
            .as_ref()
            .filter(|when| Calls::new(Arc::clone(when)).applies(&self.hoped) == Applies::No);
        let when = when.map(|when| when_text(when, item));
        let mut alternatives: Vec<Vec<String>> = Vec::new();
        for grant in self.caller.grants() {
            for path in &grant.reach.paths {
                let failures = || grant.failures(&self.hoped).with(path.failures(&self.hoped));
                let is_named =
                    self.caller.role_by(grant, path).is_some_and(|role| rule.allowed_roles.contains(role));
                if is_named && grant.waive(failures()).0.is_empty() {
                    let unmet = self.unmet(&grant.proof(path));
                    alternatives.push(unmet.into_iter().filter(|text| !named.contains(text)).collect());
                }
            }
        }
        let can_pass = rule.everyone || !alternatives.is_empty();
        alternatives.extend(when.iter().map(|when| vec![format!("not when {when} (restriction {id})")]));
        let mut found = if rule.everyone { Vec::new() } else { one_of(alternatives) };
        if can_pass && rule.require_approval && !self.request.context.call.approved.contains(id) {
            found.push(match when {
                Some(when) => format!("an approval when {when} (restriction {id})"),
                None => format!("an approval outside the conditions of the standing one (restriction {id})"),
            });
        }
        found
    }
}

/// Combines alternatives, one of which suffices, into conditions that must all hold.
fn one_of(mut alternatives: Vec<Vec<String>>) -> Vec<String> {
    let Some(first) = alternatives.first() else { return Vec::new() };
    let mut common: Vec<String> = first
        .iter()
        .filter(|text| alternatives.iter().all(|alternative| alternative.contains(text)))
        .cloned()
        .collect();
    alternatives.iter_mut().for_each(|alternative| alternative.retain(|text| !common.contains(text)));
    if alternatives.iter().all(|alternative| !alternative.is_empty()) {
        alternatives.sort_by(|one, other| (one.len(), one).cmp(&(other.len(), other)));
        alternatives.dedup();
        let more = if alternatives.len() > ALTERNATIVES_MAX { ", or in other ways" } else { "" };
        let texts: Vec<String> =
            alternatives.iter().take(ALTERNATIVES_MAX).map(|alternative| alternative.join(" and ")).collect();
        common.push(format!("either {}{more}", texts.join(", or ")));
    }
    common
}

/// Names what is not known of a refused call, and could change the result: `arguments`, `annotations`.
pub fn depends_on(policy: &CompiledPolicy, request: &Request<'_>) -> Vec<&'static str> {
    // `None` for a refusal, otherwise whether an approval is needed.
    let outcome = |hints: Option<Hints>, lenient| {
        let mut request = leaning(request, lenient);
        request.context.call.hints = hints;
        let (decision, approvals) = if_approved(policy, &request);
        decision.is_allow().then_some(!approvals.is_empty())
    };
    let call = request.context.call;
    if outcome(call.hints, true) == outcome(call.hints, false) {
        return Vec::new();
    }
    let any =
        |bits: u8| Hints { read_only: bits & 1 != 0, destructive: bits & 2 != 0, open_world: bits & 4 != 0 };
    let both_ways = |bits| [true, false].map(|lenient| outcome(call.hints.or(Some(any(bits))), lenient));
    let outcomes: Vec<[Option<bool>; 2]> = (0..8).map(both_ways).collect();
    let is_called = matches!(request.action, Action::Execute(_));
    let arguments = is_called && outcomes.iter().any(|[lenient, strict]| lenient != strict);
    let differ = outcomes.iter().any(|one| Some(one) != outcomes.first());
    let annotations = call.hints.is_none() && (differ || !arguments);
    [arguments.then_some("arguments"), annotations.then_some("annotations")].into_iter().flatten().collect()
}
