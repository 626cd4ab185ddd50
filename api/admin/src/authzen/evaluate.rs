//! AuthZEN's evaluations, one or many. Searches ask by the same function.

use std::cell::RefCell;

use only1mcp_domain::decide::{Arguments, Hints, Reason};
use only1mcp_domain::ids::{PrincipalId, TenantId};
use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::request::{
    EvaluationContext, ParsedEvaluation, Resource, ResourceKind, SubjectKind, needed, object,
};
use crate::authority::{OTHERS_RIGHTS, RequiredAuthority};
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::external::{ExternalDenial, ExternalQuery, pinned_hints};
use crate::ports::View;
use crate::wire;

const EVALUATIONS_MAX: usize = 1_000;

/// A request whose caller is valid by the state that answers it.
pub(super) struct Evaluator<'a> {
    pub(super) core: &'a Core,
    pub(super) call: &'a AdminCall,
    pub(super) view: &'a View,
    /// The tool that was last asked about, with its pinned annotations: a search for subjects asks about one alone.
    last_tool: RefCell<Option<(TenantId, String, Option<Hints>)>>,
}

/// One whole question.
#[derive(Clone, Copy)]
pub(super) struct Case<'a> {
    pub(super) subject: (SubjectKind, &'a PrincipalId),
    pub(super) action: &'a str,
    pub(super) arguments: Option<&'a Arguments<'a>>,
    pub(super) resource: (&'a Resource, &'a str),
    pub(super) setting: &'a EvaluationContext,
}

#[derive(Deserialize)]
struct Batch<'a> {
    #[serde(borrow)]
    evaluations: Option<Vec<&'a RawValue>>,
    options: Option<Options>,
}

#[derive(Deserialize)]
struct Options {
    evaluations_semantic: Option<Semantic>,
}

#[derive(Deserialize, Clone, Copy)]
#[serde(rename_all = "snake_case")]
enum Semantic {
    ExecuteAll,
    DenyOnFirstDeny,
    PermitOnFirstPermit,
}

impl<'a> Evaluator<'a> {
    pub(super) fn new(core: &'a Core, call: &'a AdminCall, view: &'a View) -> Result<Self, AdminError> {
        core.authorize_need(call, view, &call.identity.tenant, &RequiredAuthority::Authenticated)?;
        Ok(Self { core, call, view, last_tool: RefCell::default() })
    }

    pub(super) fn evaluation(&self, body: &str) -> Result<Value, AdminError> {
        Ok(self.decision(self.evaluate(&ParsedEvaluation::read(body)?, &ParsedEvaluation::default())?))
    }

    /// An invalid query is denied with its error. A query that the caller is not authorized for fails the whole
    /// request.
    pub(super) fn evaluations(&self, body: &str) -> Result<Value, AdminError> {
        let Batch { evaluations, options } = object("body", body)?;
        let Some(evaluations) = evaluations.filter(|all| !all.is_empty()) else {
            return self.evaluation(body);
        };
        if evaluations.len() > EVALUATIONS_MAX {
            return Err(AdminError::invalid("evaluations", format!("at most {EVALUATIONS_MAX}")));
        }
        let last = match options.and_then(|options| options.evaluations_semantic) {
            None | Some(Semantic::ExecuteAll) => None,
            Some(Semantic::DenyOnFirstDeny) => Some(false),
            Some(Semantic::PermitOnFirstPermit) => Some(true),
        };
        let (defaults, mut answers) = (ParsedEvaluation::read(body)?, Vec::new());
        for text in evaluations {
            let (allowed, answer) =
                match ParsedEvaluation::read(text.get()).and_then(|own| self.evaluate(&own, &defaults)) {
                    Ok(decided) => (decided.is_ok(), self.decision(decided)),
                    Err(fault @ AdminError::Invalid { .. }) => {
                        let error = json!({"status": 400, "message": fault.to_string()});
                        (false, json!({"decision": false, "context": {"error": error}}))
                    }
                    Err(error) => return Err(error),
                };
            answers.push(answer);
            if last == Some(allowed) {
                break;
            }
        }
        Ok(json!({"evaluations": answers}))
    }

    fn evaluate(
        &self,
        own: &ParsedEvaluation<'_>,
        defaults: &ParsedEvaluation<'_>,
    ) -> Result<Result<(), ExternalDenial>, AdminError> {
        let subject = needed("subject", own.subject.as_ref().or(defaults.subject.as_ref()))?;
        let (action, arguments) = match (&own.action, &defaults.action) {
            (Some(action), _) => (&action.name, action.arguments.as_ref()),
            (None, Some(action)) => (&action.name, action.arguments.as_ref()),
            (None, None) => return Err(AdminError::invalid("action", "is missing")),
        };
        let resource = needed("resource", own.resource.as_ref().or(defaults.resource.as_ref()))?;
        self.decide(Case {
            subject: (subject.kind, &subject.id()?),
            action,
            arguments,
            resource: (resource, resource.id()?),
            setting: own
                .context
                .as_ref()
                .or(defaults.context.as_ref())
                .unwrap_or(&EvaluationContext::default()),
        })
    }

    /// Checks that the caller may ask about `principal` of `tenant`; with `None`, about all of them.
    pub(super) fn authorize(
        &self,
        tenant: &TenantId,
        principal: Option<&PrincipalId>,
    ) -> Result<(), AdminError> {
        let own = &self.call.identity;
        if *tenant == own.tenant && principal == Some(&own.principal) {
            return Ok(());
        }
        self.core.authorize_need(self.call, self.view, tenant, &OTHERS_RIGHTS)
    }

    /// Errors: a faulty question, one that the caller may not ask, or a deadline that has passed, which is never a no.
    pub(super) fn decide(&self, case: Case<'_>) -> Result<Result<(), ExternalDenial>, AdminError> {
        if Instant::now() >= self.call.deadline {
            return Err(AdminError::Overloaded);
        }
        let Case { subject: (kind, principal), resource: (resource, id), arguments, setting, .. } = case;
        let action = resource.kind.action(case.action, id)?;
        let home = setting.tenant(self.call);
        let state = &self.view.state;
        let by_address = match state.principals.contains_key(&(home.clone(), principal.clone())) {
            true => Vec::new(),
            false => self.core.mail_index.find(&*self.core.ports.personal, state, home, principal.as_str()),
        };
        let principal = if let [only] = &*by_address { only } else { principal };
        self.authorize(home, Some(principal))?;
        let tenant =
            if resource.kind == ResourceKind::Tenant { wire::id("resource.id", id)? } else { home.clone() };
        // Only operators have rights in other tenants. Other callers learn nothing about those tenants.
        if tenant != *home && home.is_system() {
            self.authorize(&tenant, None)?;
        }
        let record = self.view.state.principals.get(&(home.clone(), principal.clone()));
        if record.is_some_and(|record| !kind.includes(record.value.kind)) {
            let clause =
                Some("this id has a different subject.type; `principal` matches all types".to_owned());
            return Ok(Err(ExternalDenial { clause, ..Reason::PrincipalUnknown.into() }));
        }
        let hints = match resource.kind {
            ResourceKind::Tool => self.pinned_hints(&tenant, id).or(resource.hints),
            ResourceKind::Prompt | ResourceKind::Resource => Some(Hints::READING),
            ResourceKind::Tenant => None,
        };
        let question = ExternalQuery {
            tenant: &tenant,
            principal_tenant: home,
            principal,
            key: None,
            action,
            arguments,
            hints,
            circumstances: &setting.circumstances,
        };
        Ok(question.ask(self.core, self.view))
    }

    fn pinned_hints(&self, tenant: &TenantId, tool: &str) -> Option<Hints> {
        let mut last = self.last_tool.borrow_mut();
        last.take_if(|(of, name, _)| of != tenant || name != tool);
        last.get_or_insert_with(|| (tenant.clone(), tool.to_owned(), pinned_hints(self.view, tenant, tool))).2
    }

    fn decision(&self, decided: Result<(), ExternalDenial>) -> Value {
        let mut context = vec![("policy_revision", json!(self.view.policy.revision().0))];
        if let Err(ExternalDenial { reason, rule, clause, .. }) = &decided {
            context.extend([("reason", json!(reason.code())), ("ask", json!(reason.ask()))]);
            context.extend(rule.iter().map(|rule| ("rule", json!(rule.as_str()))));
            context.extend(clause.iter().map(|clause| ("clause", json!(clause))));
        }
        json!({"decision": decided.is_ok(), "context": context.into_iter().collect::<Value>()})
    }
}
