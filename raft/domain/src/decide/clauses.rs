//! Describes conditions in text, each with the record that sets it. The evaluator's guards determine which ones fail.

use std::sync::Arc;

use crate::decide::calls::Calls;
use crate::decide::guard::{Facts, Failures, Guard, normalised, sorted};
use crate::decide::remedy::{grant_of, list, needed_permission, sources, window_text};
use crate::decide::scan::of_tenant;
use crate::decide::{CompiledPolicy, Denial, Reason, Request, RolePath};
use crate::model::{ArgumentCondition, CallConditions, Constraints, DenySubject};
use crate::state::State;

/// A condition that does not hold, and the reason that it gives.
pub(super) type Clause = (Reason, String);

/// Describes the condition or rule behind a denial of `request`; `None` if the reason is self-explanatory.
pub fn failed_clause(
    policy: &CompiledPolicy,
    state: &State,
    request: &Request<'_>,
    denial: &Denial,
) -> Option<String> {
    let named = match denial.reason {
        Reason::NoPermission => {
            Some(format!("no grant leads to a role with {}", needed_permission(state, request)))
        }
        _ if denial.rule.is_some() => rule_text(state, request, denial),
        // Nothing is disclosed about a tenant that the caller cannot reach.
        Reason::CrossTenant | Reason::TenantUnknown | Reason::TenantSuspended => None,
        reason => {
            let facts = policy.named_by(request).facts(request);
            let all = unmet(state, request, &facts, denial.path.as_ref()).into_iter();
            let texts: Vec<String> = all.filter(|(own, _)| *own == reason).map(|(_, text)| text).collect();
            (!texts.is_empty()).then(|| format!("needed: {}", texts.join("; ")))
        }
    };
    let is_unreadable = denial.reason == Reason::ArgumentMissing && request.context.call.arguments.is_some();
    match (named, &denial.clause) {
        (Some(named), Some(why)) if is_unreadable => Some(format!("{named}; {why}")),
        (named, why) => named.or_else(|| why.clone()),
    }
}

fn rule_text(state: &State, request: &Request<'_>, denial: &Denial) -> Option<String> {
    let (id, item) = (denial.rule.as_ref()?, request.action.item()?);
    let when = |when: Option<&CallConditions>| when.map(|when| format!(" when {}", when_text(when, item)));
    let key = (request.tenant.clone(), id.clone());
    let deny = state.denies.get(&key).map(|rule| &rule.value).filter(|rule| rule.tools.restricts(item));
    let is_restricted = matches!(denial.reason, Reason::ToolRestricted | Reason::ApprovalRequired);
    if let Some(deny) = deny.filter(|_| !is_restricted) {
        let whom = match &deny.subject {
            DenySubject::Everyone => "everyone".to_owned(),
            DenySubject::Principal(id) => id.to_string(),
            DenySubject::Role(id) => format!("members of {id}"),
        };
        let when = when(deny.when.as_deref()).unwrap_or_default();
        return Some(format!("deny {id} forbids {} to {whom}{when}", deny.tools));
    }
    let (_, rule) = of_tenant(&state.restrictions, request.tenant).find(|(own, _)| *own == id)?;
    let (tools, when) = (&rule.tools, when(rule.when.as_deref()).unwrap_or_default());
    Some(if denial.reason == Reason::ApprovalRequired || rule.everyone {
        let what = if rule.require_approval { "asks for an approval of" } else { "concerns" };
        format!("restriction {id} {what} {tools}{when}")
    } else if rule.allowed_roles.is_empty() {
        format!("restriction {id} leaves {tools} to nobody{when}")
    } else {
        format!("restriction {id} leaves {tools} to members of {}{when}", list(&rule.allowed_roles))
    })
}

/// Returns the conditions of the tenants, and of the grant and the roles on `path`, that do not hold.
pub(super) fn unmet(
    state: &State,
    request: &Request<'_>,
    facts: &Facts<'_>,
    path: Option<&Arc<RolePath>>,
) -> Vec<Clause> {
    let grant = path.and_then(|path| grant_of(state, request, path));
    let mut found = Vec::new();
    let mut add = |source: &str, (reason, text): Clause| found.push((reason, format!("{text} ({source})")));
    for (source, constraints) in sources(state, request, path) {
        of_constraints(constraints, facts).into_iter().for_each(|clause| add(&source, clause));
    }
    let is_bound = request.tenant != request.caller_tenant && facts.target.is_some();
    for id in [Some(request.caller_tenant), is_bound.then_some(request.tenant)].into_iter().flatten() {
        let networks = state.tenants.get(id).map(|tenant| &*tenant.value.network_config.ip_allowlist);
        if let Some(networks) = networks.filter(|all| !all.is_empty() && !facts.is_within(&normalised(all))) {
            add(&format!("tenant {id}"), (Reason::IpNotAllowed, format!("from {}", either(networks))));
        }
    }
    for role in path.iter().flat_map(|path| &path.roles) {
        if !facts.mfa && state.policy_asks_second_factor(request.caller_tenant, role) {
            add(&format!("login policy, for role {role}"), second_factor());
        }
    }
    if let Some(grant) = grant {
        let source = format!("grant {}", grant.id);
        if !grant.projects.is_empty() && !facts.is_for(&sorted(&grant.projects)) {
            add(&source, (Reason::ProjectNotAllowed, format!("for project {}", either(&grant.projects))));
        }
        if !facts.now.is_between(grant.starts_at, None) {
            add(&source, (Reason::GrantNotStarted, "a time after its start".to_owned()));
        }
        if facts.expired(grant.expires_at) {
            add(&source, (Reason::GrantExpired, "a time before its end".to_owned()));
        }
    }
    found.retain(|(reason, _)| *reason != Reason::MfaRequired || !grant.is_some_and(|grant| grant.waive_mfa));
    found
}

fn second_factor() -> Clause {
    (Reason::MfaRequired, "a second factor".to_owned())
}

fn of_constraints(constraints: &Constraints, facts: &Facts<'_>) -> Vec<Clause> {
    let Constraints { time_window, ip_allowlist, allowed_projects, allowed_servers, calls, .. } = constraints;
    let failed = Guard::new(&Constraints { calls: None, ..constraints.clone() }).failures(facts);
    let of = |bit, reason, text: Option<String>| text.filter(|_| failed.has(bit)).map(|text| (reason, text));
    let plain = [
        failed.has(Failures::MFA).then(second_factor),
        of(Failures::WINDOW, Reason::OutsideTimeWindow, time_window.as_ref().map(window_text)),
        of(
            Failures::IP,
            Reason::IpNotAllowed,
            ip_allowlist.as_ref().map(|all| format!("from {}", either(all))),
        ),
        of(
            Failures::PROJECT,
            Reason::ProjectNotAllowed,
            allowed_projects.as_ref().map(|all| format!("for project {}", either(all))),
        ),
        of(
            Failures::SERVER,
            Reason::ServerNotAllowed,
            allowed_servers.as_ref().map(|all| format!("the virtual server is {}", either(all))),
        ),
    ];
    let parts = calls.iter().flat_map(|calls| parts(calls));
    let calls =
        parts.filter_map(|(part, text)| Some((Calls::new(Arc::new(part)).failures(facts).hardest()?, text)));
    plain.into_iter().flatten().chain(calls).collect()
}

/// Splits call conditions into single ones, each with its description.
fn parts(all: &CallConditions) -> Vec<(CallConditions, String)> {
    let none = CallConditions::default;
    let CallConditions {
        upstreams,
        servers,
        environments,
        read_only,
        destructive,
        open_world,
        arguments,
        labels,
        exposed_to,
        agents,
        except_agents,
    } = all.clone();
    let hint = |name, value: Option<bool>| format!("{name} is {}", value.unwrap_or_default());
    let names = environments.iter().map(|one| one.name());
    let plain = [
        (format!("the upstream is {}", either(&upstreams)), CallConditions { upstreams, ..none() }),
        (format!("the virtual server is {}", either(&servers)), CallConditions { servers, ..none() }),
        (format!("the environment is {}", either(names)), CallConditions { environments, ..none() }),
        (format!("the agent is {}", either(&agents)), CallConditions { agents, ..none() }),
        (format!("the agent is not {}", either(&except_agents)), CallConditions { except_agents, ..none() }),
        (hint("readOnlyHint", read_only), CallConditions { read_only, ..none() }),
        (hint("destructiveHint", destructive), CallConditions { destructive, ..none() }),
        (hint("openWorldHint", open_world), CallConditions { open_world, ..none() }),
        (format!("the tool is labeled {}", either(labels.names())), CallConditions { labels, ..none() }),
        (
            format!("the caller has read {} content", exposed_to.names().join(" and ")),
            CallConditions { exposed_to, ..none() },
        ),
    ];
    let argument =
        |one: ArgumentCondition| (one.to_string(), CallConditions { arguments: vec![one], ..none() });
    let all = plain.into_iter().chain(arguments.into_iter().map(argument));
    all.filter(|(_, part)| *part != none()).map(|(text, part)| (part, text)).collect()
}

/// Says which calls of `item` a rule concerns.
pub(super) fn when_text(when: &CallConditions, item: &str) -> String {
    let concerns = |part: &CallConditions| tools_of(part).is_none_or(|tools| tools.restricts(item));
    let texts = parts(when).into_iter().filter(|(part, _)| concerns(part)).map(|(_, text)| text);
    let text = texts.collect::<Vec<_>>().join(" and ");
    if text.is_empty() { "it is called".to_owned() } else { text }
}

/// Returns all conditions on calls that concern `path`, whatever the tool.
pub(super) fn on_calls(state: &State, request: &Request<'_>, path: &Arc<RolePath>) -> Vec<String> {
    let mut found = Vec::new();
    for (source, constraints) in sources(state, request, Some(path)) {
        for (part, text) in constraints.calls.iter().flat_map(|calls| parts(calls)) {
            let tools = tools_of(&part).map(|tools| format!("for {tools}, ")).unwrap_or_default();
            found.push(format!("{tools}{text} ({source})"));
        }
    }
    found
}

fn tools_of(part: &CallConditions) -> Option<&crate::model::Glob> {
    part.arguments.first()?.tools.as_ref()
}

fn either<T: std::fmt::Display>(items: impl IntoIterator<Item = T>) -> String {
    let text = items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(" or ");
    if text.is_empty() { "none at all".to_owned() } else { text }
}
