//! Answers questions about one principal and one action: the bare verdict, or with its explanation.

use only1mcp_domain::decide::{self, Decision, Request, SmallestGrant};
use only1mcp_domain::state::State;
use only1mcp_proto::admin as pb;
use pb::outlook::Status;

use super::admission::Admission;
use super::question::AccessQuery;
use crate::error::AdminError;
use crate::ports::View;
use crate::wire;

pub(super) fn check(view: &View, asked: &AccessQuery, admission: Option<&Admission>) -> pb::Verdict {
    let outlook = admission.and_then(|admission| admission.of_question(view, asked, false));
    pb::Verdict { outlook, ..asked.put(view, |request| verdict(view, &request)) }
}

/// The policy of each moment is compiled once.
pub(super) fn check_all(
    present: &View,
    all: &[(AccessQuery, Option<Admission>)],
    is_wanted: &dyn Fn() -> bool,
) -> Result<Vec<pb::Verdict>, AdminError> {
    let moment = |(asked, _): &(AccessQuery, Option<Admission>)| {
        (asked.as_of, asked.tenant.clone(), asked.principal_tenant.clone())
    };
    let mut verdicts = vec![pb::Verdict::default(); all.len()];
    let mut places: Vec<_> = all.iter().zip(&mut verdicts).collect();
    places.sort_by_cached_key(|(asked, _)| moment(asked));
    for alike in places.chunk_by_mut(|(one, _), (other, _)| moment(one) == moment(other)) {
        if !is_wanted() {
            return Err(AdminError::invalid(
                "questions",
                "name too many different times to evaluate before the deadline: send fewer",
            ));
        }
        let Some((first, _)) = alike.first() else { continue };
        let view = first.0.moment(present)?;
        for (asked, verdict) in alike {
            **verdict = check(&view, &asked.0, asked.1.as_ref());
        }
    }
    Ok(verdicts)
}

pub(super) fn explain(view: &View, asked: &AccessQuery, admission: &Admission) -> pb::ExplainResponse {
    asked.put(view, |given| {
        let request = decide::with_pinned_hints(&view.state, &given);
        let explanation = decide::explain(&view.policy, &view.state, &request);
        let paths = explanation.paths.iter().map(|report| pb::explain_response::Path {
            path: Some(path_to_wire(&report.path)),
            permission: report.permission.clone().unwrap_or_default(),
            failed: report.failed.iter().map(|reason| reason.code().to_owned()).collect(),
        });
        let verdict =
            pb::Verdict { outlook: admission.of_question(view, asked, true), ..verdict(view, &given) };
        let mut remedies = explanation.remedies;
        let summary = match verdict.outlook.as_ref().map(|outlook| (outlook.status(), outlook)) {
            Some((Status::Refused, outlook)) if outlook.reason != verdict.reason => {
                remedies.insert(0, outlook.ask.clone());
                format!(
                    "the call would be refused: {}. By access policy alone, {}",
                    outlook.reason, explanation.summary
                )
            }
            _ => explanation.summary,
        };
        // Nothing can be granted in the past, and nothing should be for want of knowing the arguments.
        let is_settled = asked.as_of.is_none() && verdict.depends_on.is_empty();
        let grant = is_settled.then(|| decide::smallest_grant(&view.policy, &view.state, &request)).flatten();
        pb::ExplainResponse {
            read: None,
            verdict: Some(verdict),
            summary,
            question: None,
            paths: paths.collect(),
            remedies,
            smallest_grant: grant.map(|grant| grant_to_wire(&request, &grant)),
        }
    })
}

pub(super) fn path_to_wire(path: &decide::RolePath) -> pb::RolePath {
    pb::RolePath {
        grant: path.grant.to_string(),
        roles: path.roles.iter().map(ToString::to_string).collect(),
    }
}

pub(super) fn annotations_from(state: &State, given: &Request<'_>) -> &'static str {
    match given.action.item() {
        None => "",
        Some(_) if given.context.call.hints.is_some() => "given",
        // Callers learn nothing about the pins of a tenant that they cannot reach.
        Some(_) if given.tenant != given.caller_tenant && !given.caller_tenant.is_system() => "unknown",
        Some(item) if state.pinned_hints(given.tenant, item).is_some() => "pin",
        Some(_) => "unknown",
    }
}

fn verdict(view: &View, given: &Request<'_>) -> pb::Verdict {
    let request = decide::with_pinned_hints(&view.state, given);
    let annotations_from = annotations_from(&view.state, given).to_owned();
    match view.policy.decide(&request) {
        Decision::Allow(evidence) => pb::Verdict {
            allowed: true,
            policy_revision: evidence.revision.0,
            path: Some(path_to_wire(&evidence.path)),
            permission: evidence.permission.text(),
            mfa_waived: evidence.mfa_waived,
            seal_mode: wire::seal_mode(evidence.seal_mode),
            would_refuse: evidence.observed.iter().map(ToString::to_string).collect(),
            annotations_from,
            ..pb::Verdict::default()
        },
        Decision::Deny(denial) => pb::Verdict {
            allowed: false,
            reason: denial.reason.code().to_owned(),
            ask: denial.ask().to_owned(),
            policy_revision: denial.revision.0,
            path: denial.path.as_deref().map(path_to_wire),
            rule: denial.rule.as_ref().map(ToString::to_string).unwrap_or_default(),
            clause: decide::failed_clause(&view.policy, &view.state, &request, &denial).unwrap_or_default(),
            depends_on: decide::depends_on(&view.policy, &request).into_iter().map(Into::into).collect(),
            annotations_from,
            ..pb::Verdict::default()
        },
    }
}

fn grant_to_wire(request: &Request<'_>, grant: &SmallestGrant) -> pb::SmallestGrant {
    // Ids hold nothing that a shell would read.
    let (tenant, principal) = (request.caller_tenant, request.principal);
    let (new_role, new_permission) = grant
        .new_role
        .as_ref()
        .map(|(id, permission)| (id.to_string(), permission.text()))
        .unwrap_or_default();
    let quoted = new_permission.replace('\'', r"'\''");
    let create = format!("only1mcp ctl role put {new_role} --tenant {tenant} --permission '{quoted}'");
    let give =
        |role| format!("only1mcp ctl grant create --tenant {tenant} --principal {principal} --role {role}");
    pb::SmallestGrant {
        commands: grant
            .new_role
            .is_some()
            .then_some(create)
            .into_iter()
            .chain(grant.roles.iter().map(give))
            .collect(),
        roles: grant.roles.iter().map(ToString::to_string).collect(),
        needs_approval: grant.needs_approval,
        new_role,
        new_permission,
    }
}
