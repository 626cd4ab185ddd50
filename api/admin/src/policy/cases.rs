//! Decides the cases of a test, and says why one does not pass.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::sync::Arc;

use only1mcp_analysis::{Outcome, PartialDecision};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::{Action, Arguments, CallContext, Context, Decision, Hints, Reason, Request};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, RecordId, TenantId};
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_proto::admin as pb;
use pb::policy_case::{Action as WireAction, Annotations};
use pb::test_policy_response::Result as CaseResult;

use super::shared::{authorize, changed_view};
use crate::background::in_background;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::{permission_names, wire};

/// The cases of one request.
const CASES_MAX: usize = 10_000;
/// A misspelled name is refused for one of these, which must not pass for the refusal that a case expects.
const OF_UNKNOWN_NAMES: [Reason; 4] =
    [Reason::TenantUnknown, Reason::PrincipalUnknown, Reason::KeyUnknown, Reason::UpstreamUnknown];

pub(crate) async fn test(
    core: &Arc<Core>,
    call: &AdminCall,
    message: pb::TestPolicyRequest,
) -> Result<pb::TestPolicyResponse, AdminError> {
    let (core, call) = (core.clone(), call.clone());
    let pb::TestPolicyRequest { tenant, change, cases } = message;
    let view = core.view(&call, None).await?;
    let default = call.tenant(&tenant)?;
    if cases.len() > CASES_MAX {
        return Err(AdminError::invalid(
            "cases",
            format!("has more than {CASES_MAX} entries in one request"),
        ));
    }
    let tenant_of = |case: &pb::PolicyCase| match case.tenant.as_str() {
        "" => Ok(default.clone()),
        named => call.tenant(named),
    };
    let tenants: Vec<TenantId> = cases.iter().map(tenant_of).collect::<Result<_, _>>()?;
    let asked: BTreeSet<&TenantId> = tenants.iter().chain(cases.is_empty().then_some(&default)).collect();
    asked.into_iter().try_for_each(|tenant| authorize(&core, &call, &view, tenant))?;
    let changed = changed_view(&core, &call, &view, change).await?;
    let zones = core.ports.zones.clone();
    let results = in_background(&call, move |is_wanted| {
        let malformed = |error: AdminError| CaseResult { problem: error.to_string(), ..Default::default() };
        let run = |(case, tenant)| decide(&changed, &*zones, tenant, case).unwrap_or_else(malformed);
        let wanted = |one| is_wanted().then(|| run(one)).ok_or(AdminError::Overloaded);
        cases.iter().zip(&tenants).map(wanted).collect()
    });
    Ok(pb::TestPolicyResponse { read: core.read_info(&view), results: results.await? })
}

fn decide(
    view: &View,
    zones: &dyn Zones,
    tenant: &TenantId,
    case: &pb::PolicyCase,
) -> Result<CaseResult, AdminError> {
    let principal: PrincipalId = wire::id("principal", &case.principal)?;
    let key: Option<ApiKeyId> = wire::optional_id("key", &case.key)?;
    let project: Option<ProjectId> = wire::optional_id("project", &case.project)?;
    let server: Option<RecordId> = wire::optional_id("server", &case.server)?;
    let ip = (!case.ip.is_empty()).then(|| case.ip.parse::<IpAddr>()).transpose();
    let permission;
    let action = match &case.action {
        Some(WireAction::Tool(item)) => Action::Execute(item),
        Some(WireAction::View(item)) => Action::View(item),
        Some(WireAction::Permission(name)) => {
            permission = plain_permission(name)?;
            Action::Administer(&permission)
        }
        None => return Err(AdminError::invalid("case", "names no tool and no permission")),
    };
    if let Some(item) = action.item().filter(|item| !item.contains("__")) {
        let shown: String = item.chars().take(64).collect();
        return Err(AdminError::invalid(
            "tool",
            format!("{shown:?} lacks its upstream: write UPSTREAM__NAME"),
        ));
    }
    let arguments = Arguments::new(arguments(&case.arguments)?);
    let agent = (!case.agent.is_empty()).then(|| AgentId::new(&case.agent)).transpose();
    let agent = agent.map_err(|error| AdminError::invalid("agent", error))?;
    let call = CallContext {
        agent: agent.as_ref(),
        exposure: Some(wire::exposure("exposed_to", &case.exposed_to)?),
        arguments: matches!(action, Action::Execute(_)).then_some(&arguments),
        hints: case.annotations.map(hints).or_else(|| view.state.pinned_hints(tenant, action.item()?)),
        ..CallContext::default()
    };
    let context = Context {
        now: if case.at_ms == 0 { view.now } else { TimestampMs(case.at_ms) },
        ip: ip.map_err(|error| AdminError::invalid("ip", error))?,
        mfa: case.mfa,
        project: project.as_ref(),
        server: server.as_ref(),
        zones,
        call,
    };
    let request =
        Request { tenant, caller_tenant: tenant, principal: &principal, key: key.as_ref(), action, context };
    let decided = PartialDecision::of(&view.policy, &request);
    let problem = problem(case, expected(case)?, &decided);
    Ok(CaseResult {
        passed: problem.is_none(),
        decision: Some(decided.to_wire()),
        problem: problem.unwrap_or_default(),
    })
}

fn plain_permission(name: &str) -> Result<Permission, AdminError> {
    Permission::PLAIN.into_iter().find(|permission| permission.name() == name).ok_or_else(|| {
        let problem = format!("is not an administrative permission{}", permission_names::nearest(name));
        AdminError::invalid("permission", problem)
    })
}

fn arguments(text: &str) -> Result<&str, AdminError> {
    if text.is_empty() {
        return Ok("{}");
    }
    let is_json = serde_json::from_str::<&serde_json::value::RawValue>(text).is_ok();
    let is_object = is_json && text.trim_start().starts_with('{');
    if is_object { Ok(text) } else { Err(AdminError::invalid("arguments", "must be a JSON object")) }
}

/// Reads them as those of a tool's definition, so that the same defaults apply.
fn hints(Annotations { read_only, destructive, open_world }: Annotations) -> Hints {
    let stated = serde_json::json!({"readOnlyHint": read_only, "destructiveHint": destructive, "openWorldHint": open_world});
    Hints::of_definition(&serde_json::json!({"annotations": stated}).to_string())
}

fn expected(case: &pb::PolicyCase) -> Result<Outcome, AdminError> {
    let outcome = match case.expect() {
        pb::PolicyOutcome::Allow => Outcome::Allow,
        pb::PolicyOutcome::Approval => Outcome::Approval,
        pb::PolicyOutcome::Deny => Outcome::Deny,
        pb::PolicyOutcome::Unspecified => return Err(AdminError::invalid("expect", "is missing")),
    };
    if outcome == Outcome::Allow && !(case.reason.is_empty() && case.rule.is_empty()) {
        return Err(AdminError::invalid("expect", "is allow, which has no reason and no rule"));
    }
    if !case.reason.is_empty() && !Reason::ALL.iter().any(|reason| reason.code() == case.reason) {
        return Err(AdminError::invalid(
            "reason",
            "is not a refusal code, such as no_permission or explicit_deny",
        ));
    }
    Ok(outcome)
}

/// Returns why the case does not pass; `None` if it does.
fn problem(case: &pb::PolicyCase, expected: Outcome, decided: &PartialDecision) -> Option<String> {
    let fits = |decision: &Decision| match decision {
        Decision::Allow(_) => expected == Outcome::Allow,
        Decision::Deny(denial) => {
            Outcome::of(decision) == expected
                && (case.reason.is_empty() || case.reason == denial.reason.code())
                && (case.rule.is_empty()
                    || denial.rule.as_ref().is_some_and(|rule| rule.as_str() == case.rule))
        }
    };
    if let Decision::Deny(denial) = &decided.best
        && OF_UNKNOWN_NAMES.contains(&denial.reason)
        && case.reason != denial.reason.code()
    {
        let code = denial.reason.code();
        return Some(format!("refused as {code}: fix the name, or expect this with `reason: {code}`"));
    }
    match (fits(&decided.worst), fits(&decided.best)) {
        (true, true) => None,
        (false, false) if decided.range().start() == decided.range().end() => {
            let wanted = described(expected, [&case.reason, &rule_text(&case.rule), ""]);
            Some(format!("expected {wanted}, got {}", text(&decided.worst)))
        }
        _ => Some("that depends on the tool's annotations, and it has no pin: give `annotations`".to_owned()),
    }
}

fn text(decision: &Decision) -> String {
    match decision {
        Decision::Allow(evidence) => {
            let roles: Vec<&str> = evidence.path.roles.iter().map(|role| role.as_str()).collect();
            format!("allow (role {})", roles.join(" > "))
        }
        Decision::Deny(denial) => {
            let rule = rule_text(denial.rule.as_ref().map_or("", |rule| rule.as_str()));
            let clause = denial.clause.as_deref().unwrap_or_default();
            described(Outcome::of(decision), [denial.reason.code(), &rule, clause])
        }
    }
}

fn rule_text(rule: &str) -> String {
    if rule.is_empty() { String::new() } else { format!("rule {rule}") }
}

fn described(outcome: Outcome, details: [&str; 3]) -> String {
    let details: Vec<&str> = details.into_iter().filter(|detail| !detail.is_empty()).collect();
    if details.is_empty() {
        outcome.name().to_owned()
    } else {
        format!("{} ({})", outcome.name(), details.join(", "))
    }
}
