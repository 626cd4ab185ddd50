//! Evaluates a request on one view: whether it is allowed, and by which role path. It never waits and changes nothing.
//! INVARIANT: P4

use only1mcp_cluster::{CallFacts, ModelDemand, PersonalPort};
use only1mcp_domain::decide::{
    Action, Arguments, CallContext, Context, Decision, Denial, Evidence, Reason, Request, ResolvedRequest,
};
use only1mcp_domain::ids::RuleId;
use only1mcp_domain::limits;
use only1mcp_domain::model::{FlowLabels, Quota};
use only1mcp_domain::time::Zones;

use crate::call::NotAdmitted;
use crate::view::View;

pub(crate) struct Evaluator<'a> {
    pub(crate) view: &'a View,
    pub(crate) facts: &'a CallFacts<'a>,
    pub(crate) personal: &'a dyn PersonalPort,
    pub(crate) zones: &'a dyn Zones,
    pub(crate) arguments: Option<Arguments<'a>>,
    /// The restrictions under which this very call is approved.
    pub(crate) approved: Vec<RuleId>,
    /// This evaluation admits nothing, so unknown facts are assumed to pass.
    pub(crate) lenient: bool,
    pub(crate) model: Option<&'a ModelDemand>,
}

impl<'a> Evaluator<'a> {
    /// Decides by policy, after checking that this node may serve the tenant.
    pub(crate) fn decide(&self, action: Action<'a>, found: Option<&ResolvedRequest>) -> Decision {
        if let Err(reason) = self.personal.serves(&self.view.state, &self.facts.caller.tenant) {
            let revision = self.view.policy.revision();
            return Decision::Deny(Denial { reason, revision, rule: None, path: None, clause: None });
        }
        let (policy, request) = (&self.view.policy, self.request(action));
        found.map_or_else(|| policy.decide(&request), |found| policy.decide_with(found, &request))
    }

    /// Returns the other role paths that allow what `decided` allows.
    pub(crate) fn alternatives(&self, action: Action<'a>, decided: &Evidence) -> Vec<Evidence> {
        self.view.policy.alternatives(&self.request(action), decided)
    }

    /// Returns the role path by which the caller may execute `item` with input of this size.
    pub(crate) fn may_execute(
        &self,
        item: &'a str,
        found: &ResolvedRequest,
    ) -> Result<Evidence, NotAdmitted> {
        let evidence = match self.decide_call(item, Some(found)) {
            Decision::Allow(evidence) => evidence,
            Decision::Deny(denial) => return Err(denial.into()),
        };
        self.check_context_size()?;
        Ok(evidence)
    }

    /// Checks the input against the tenant's bound on tokens. They are estimated without a tokenizer: the input's bytes
    /// divided by `CONTEXT_BYTES_PER_TOKEN`.
    pub(crate) fn check_context_size(&self) -> Result<(), NotAdmitted> {
        let tenant = self.view.state.tenants.get(&self.facts.caller.tenant);
        let Some(Quota::AtMost(max)) = tenant.map(|tenant| tenant.value.quotas.max_context_size) else {
            return Ok(());
        };
        let tokens = self.facts.input_bytes.div_ceil(limits::CONTEXT_BYTES_PER_TOKEN);
        let tokens = self.model.map_or(tokens, |demand| demand.input_tokens_estimate);
        if tokens <= max {
            return Ok(());
        }
        let detail = format!("about {tokens} tokens of input, and at most {max} are allowed");
        Err(NotAdmitted { detail: Some(detail), ..Reason::ContextExceeded.into() })
    }

    /// It is left unknown for lists, and for a caller without a key, whose calls no exposure records.
    fn exposure(&self) -> Option<FlowLabels> {
        let key = self.facts.caller.identity.key.as_ref().filter(|_| !self.lenient)?;
        Some(self.view.state.exposure_of(&self.facts.caller.identity.tenant, key))
    }

    pub(crate) fn request(&self, action: Action<'a>) -> Request<'_> {
        let (caller, who) = (&*self.facts.caller, &self.facts.caller.identity);
        let context = Context {
            now: self.view.now(),
            ip: caller.ip,
            mfa: who.mfa,
            project: caller.project.as_ref(),
            server: caller.server.as_ref().map(|server| &server.id),
            zones: self.zones,
            call: CallContext {
                arguments: self.arguments.as_ref(),
                hints: self.facts.hints,
                agent: who.agent.as_ref(),
                exposure: self.exposure(),
                approved: &self.approved,
                lenient: self.lenient,
                provider_tools: self.model.map(|demand| demand.provider_tools.as_slice()).unwrap_or_default(),
                ..CallContext::default()
            },
        };
        Request {
            tenant: &caller.tenant,
            caller_tenant: &who.tenant,
            principal: &who.principal,
            key: who.key.as_ref(),
            action,
            context,
        }
    }
}
