//! Runs the steps of admission in the order of the pipeline.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use only1mcp_cluster::{CallFacts, CallerInfo, Identity, PersonalPort};
use only1mcp_domain::decide::{
    self, Action, CallContext, CompiledPolicy, Context, Decision, Evidence, Reason, Request,
    UnspecifiedContext, split_item,
};
use only1mcp_domain::ids::{PrincipalId, ProjectId, TenantId, UpstreamId};
use only1mcp_domain::model::{
    BudgetScope, CallPart, InspectionAction, InspectionRule, Quota, Upstream, VirtualServer,
};
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_domain::{State, limits};
use parking_lot::Mutex;

use super::any_caller::LimitedCaller;
use super::checkers::IsFailing;
use super::outlook::{Note, Obstacle, Outlook};
use crate::call::NotAdmitted;
use crate::judge::Evaluator;
use crate::routes::RouteKey;
use crate::view::View;

/// Previews calls on one state.
pub struct Preview {
    pub(super) state: Arc<State>,
    pub(super) policy: Arc<CompiledPolicy>,
    pub(super) now: TimestampMs,
    pub(super) personal: Arc<dyn PersonalPort>,
    pub(super) zones: Arc<dyn Zones>,
    pub(super) limited_callers: Mutex<BTreeMap<TenantId, Arc<[LimitedCaller]>>>,
    pub(super) is_failing: IsFailing,
    pub(super) rules_with_failing_checker: OnceLock<Vec<InspectionRule>>,
    view: OnceLock<View>,
}

/// A call that is previewed.
#[derive(Clone)]
pub(super) struct TrialCall<'a> {
    pub(super) facts: CallFacts<'static>,
    pub(super) upstream: &'a Upstream,
    pub(super) item: &'a str,
    pub(super) now: TimestampMs,
    /// Its cost center, team, key and group count as the caller's.
    pub(super) scope: BudgetScope,
}

impl Preview {
    /// `policy` was built from `state`.
    pub fn new(
        state: Arc<State>,
        policy: Arc<CompiledPolicy>,
        now: TimestampMs,
        personal: Arc<dyn PersonalPort>,
        zones: Arc<dyn Zones>,
    ) -> Self {
        Self {
            state,
            policy,
            now,
            personal,
            zones,
            limited_callers: Mutex::default(),
            is_failing: Box::new(|_| false),
            rules_with_failing_checker: OnceLock::new(),
            view: OnceLock::new(),
        }
    }

    /// Previews a principal's call, with all other circumstances left open.
    pub fn of_principal(
        &self,
        tenant: &TenantId,
        principal: &PrincipalId,
        project: Option<&ProjectId>,
        item: &str,
    ) -> Outlook {
        self.of_request(&self.open_request(tenant, principal, project, item))
    }

    pub fn of_request(&self, request: &Request<'_>) -> Outlook {
        self.with_arguments(request, None)
    }

    /// `arguments` is the text of the request's arguments, if they are known.
    pub fn with_arguments(&self, request: &Request<'_>, arguments: Option<&str>) -> Outlook {
        let mut outlook = Outlook::default();
        if let Err(why) =
            self.admit(&decide::with_pinned_hints(&self.state, request), arguments, &mut outlook)
        {
            outlook.refusal = Some(Obstacle::new(why, &outlook.limits));
        }
        outlook
    }

    fn admit(
        &self,
        request: &Request<'_>,
        arguments: Option<&str>,
        outlook: &mut Outlook,
    ) -> Result<(), NotAdmitted> {
        let evidence = self.check_policy(request, outlook)?;
        if !matches!(request.action, Action::Execute(_)) {
            return Ok(());
        }
        let call = self.trial_call(request, arguments)?;
        self.check_item(&call, outlook)?;
        for rule in &evidence.inspection_rules {
            describe_inspection(&rule.record, &call, outlook);
        }
        let mut hoped = *request;
        hoped.context.call.lenient = true;
        self.fit_with_input(&call, outlook, |call, outlook| {
            self.fit_any_path(call, &hoped, &evidence, outlook)
        })?;
        // Last, so that a temporary failure does not hide a lasting obstacle.
        evidence.inspection_rules.iter().try_for_each(|rule| self.check_checker(&rule.record))
    }

    fn check_policy(&self, request: &Request<'_>, outlook: &mut Outlook) -> Result<Evidence, NotAdmitted> {
        let (decision, approvals) = decide::best_case(&self.policy, request);
        let evidence = match decision {
            Decision::Allow(evidence) => evidence,
            Decision::Deny(denial) => return Err(denial.into()),
        };
        // Any call can expose the key, so flow rules remain conditions.
        let mut later = *request;
        later.context.call.exposure = None;
        let ability = decide::ability(&self.policy, &self.state, &later).ok_or(Reason::ProjectNotAllowed)?;
        outlook.conditions.extend(ability.conditions.into_iter().map(Note::new));
        outlook.approvals = approvals;
        Ok(evidence)
    }

    /// Checks the region, the pin, the size of the input and the data declarations.
    pub(super) fn check_item(&self, call: &TrialCall<'_>, outlook: &mut Outlook) -> Result<(), NotAdmitted> {
        let (state, view, facts, upstream) = (&*self.state, self.view(), &call.facts, call.upstream);
        if let Err(reason) = self.personal.serves(state, &facts.caller.tenant) {
            outlook
                .conditions
                .push(Note::new(format!("not through the node that answered ({})", reason.code())));
        }
        let pin =
            split_item(call.item).and_then(|(_, name)| state.tool_pin(&upstream.tenant, &upstream.id, name));
        if let Some(pin) = pin.filter(|pin| !pin.seen.is_empty() && state.is_pinned(upstream)) {
            if upstream.is_personal() && !pin.approved.is_empty() {
                outlook
                    .conditions
                    .push(Note::new("only if the upstream gives the caller the approved definition"));
            } else if pin.changes_contract() {
                return Err(Reason::ToolChanged.into());
            }
        }
        if upstream.is_personal() {
            outlook.notes.push(Note::new("the upstream must accept the caller's own account"));
        }
        let route = view.route(RouteKey::new(&facts.caller, &upstream.id, call.item));
        let judge = Evaluator {
            view,
            facts,
            personal: &*self.personal,
            zones: &*self.zones,
            arguments: None,
            approved: Vec::new(),
            lenient: true,
            model: None,
        };
        judge.check_context_size()?;
        if let Some(Quota::AtMost(max)) =
            state.tenants.get(&facts.caller.tenant).map(|one| one.value.quotas.max_context_size)
        {
            outlook.notes.push(Note::new(format!("the input may have at most {max} tokens")));
        }
        let Some(data) = judge.declared(&route) else { return Ok(()) };
        if [CallPart::Arguments, CallPart::Result].into_iter().any(|part| data.finder(part).is_some()) {
            outlook.notes.push(Note::new("the number of patients or customers in one call is limited"));
        }
        match judge.check_declared(&data, &route) {
            Err(why) if why.reason == Reason::PurposeRequired => {
                let text = format!("only with a stated purpose: {}", why.detail.unwrap_or_default());
                outlook.conditions.push(Note { text, rule: why.denial.and_then(|denial| denial.rule) });
                Ok(())
            }
            other => other.map(drop),
        }
    }

    pub(super) fn view(&self) -> &View {
        self.view.get_or_init(|| {
            View::new(self.state.clone(), self.policy.clone(), self.state.last_applied, self.now)
        })
    }

    pub(super) fn open_request<'a>(
        &'a self,
        tenant: &'a TenantId,
        principal: &'a PrincipalId,
        project: Option<&'a ProjectId>,
        item: &'a str,
    ) -> Request<'a> {
        let unknown = UnspecifiedContext { project: project.is_none(), ..UnspecifiedContext::ALL };
        let call = CallContext { unknown, ..CallContext::default() };
        let context =
            Context { now: self.now, ip: None, mfa: false, project, server: None, zones: &*self.zones, call };
        Request {
            tenant,
            caller_tenant: tenant,
            principal,
            key: None,
            action: Action::Execute(item),
            context,
        }
    }

    pub(super) fn trial_call<'a>(
        &'a self,
        request: &Request<'a>,
        arguments: Option<&str>,
    ) -> Result<TrialCall<'a>, Reason> {
        let (item, context) = (request.action.item().unwrap_or_default(), &request.context);
        let id = split_item(item).and_then(|(id, _)| UpstreamId::new(id).ok());
        let upstream: &Upstream = id
            .and_then(|id| self.policy.upstream(request.tenant, &id))
            .ok_or(Reason::UpstreamUnknown)?
            .as_ref();
        let input_bytes = arguments.unwrap_or("{}").len() as u64;
        let counts_tokens = !upstream.is_model_provider() && self.state.counts_tokens(request.tenant);
        let identity = Identity {
            tenant: request.caller_tenant.clone(),
            principal: request.principal.clone(),
            key: request.key.cloned(),
            mfa: context.mfa,
            agent: context.call.agent.cloned(),
        };
        // Only its id is decided on, so it need not exist.
        let server = context.server.map(|id| VirtualServer::of_upstream(request.tenant.clone(), id.clone()));
        let caller = CallerInfo {
            tenant: request.tenant.clone(),
            project: context.project.cloned(),
            server: server.map(Arc::new),
            ip: context.ip,
            ..CallerInfo::new(identity)
        };
        let facts = CallFacts {
            input_bytes,
            argument_tokens: counts_tokens.then(|| input_bytes.div_ceil(limits::CONTEXT_BYTES_PER_TOKEN)),
            arguments: arguments.map(Into::into),
            hints: context.call.hints,
            ..CallFacts::owning(caller)
        };
        Ok(TrialCall {
            facts,
            upstream,
            item,
            now: context.now.max(self.state.log_time),
            scope: BudgetScope::default(),
        })
    }
}

/// No rule is run, because that could send content to a checker.
fn describe_inspection(rule: &InspectionRule, call: &TrialCall<'_>, outlook: &mut Outlook) {
    let note = |text: &str| Note { text: text.to_owned(), rule: Some(InspectionRule::rule_id(&rule.id)) };
    if rule.input_schema && !call.upstream.is_model_provider() {
        // Given arguments may not fit.
        let list = if call.facts.arguments.is_some() { &mut outlook.conditions } else { &mut outlook.notes };
        list.push(note("the arguments must fit the tool's input schema"));
    }
    if !rule.scans_values() {
        return;
    }
    outlook.conditions.extend(match rule.action {
        InspectionAction::Refuse => Some(note("only if the content passes inspection")),
        InspectionAction::RequireApproval => {
            Some(note("an approval if inspection finds something in the content"))
        }
        InspectionAction::Mask => Some(note("only if the content can be inspected; findings are masked")),
        InspectionAction::Observe => None,
    });
}
