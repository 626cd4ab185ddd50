//! Shared by the external authorization APIs (AuthZEN, Envoy): a fresh state, bounded concurrency, and the query to the
//! evaluator.

use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::{
    Action, Arguments, CallContext, Context, Decision, Hints, ItemClass, Reason, Request, UnspecifiedContext,
    split_item,
};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, RecordId, RuleId, TenantId};
use only1mcp_domain::inspection::{Finding, Objection};
use only1mcp_domain::limits;
use only1mcp_domain::model::FlowLabels;
use only1mcp_inspection::Placeholders;
use only1mcp_proto::admin as pb;
use tokio::sync::Semaphore;
use tokio::time::{Instant, sleep, timeout_at};

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;

const SINGLE_QUESTIONS_MAX: usize = 16;
const LONG_QUESTIONS_MAX: usize = 2;
const STALE_PAUSE: Duration = Duration::from_millis(50);

/// How much a request asks. Long ones have threads of their own, so that single questions never wait for them.
#[derive(Clone, Copy)]
pub(crate) enum Length {
    Single,
    Long,
}

pub(crate) struct ExternalAuthorizer {
    pub(crate) core: Arc<Core>,
    single: Arc<Semaphore>,
    long: Arc<Semaphore>,
}

impl ExternalAuthorizer {
    pub(crate) fn new(core: Arc<Core>) -> Self {
        let threads = |count| Arc::new(Semaphore::new(count));
        Self { core, single: threads(SINGLE_QUESTIONS_MAX), long: threads(LONG_QUESTIONS_MAX) }
    }

    /// Runs `work` on a fresh state, off the threads that serve calls. `work` must authorize the request.
    /// Errors: `Stale`, `Overloaded`, and those of `work`.
    pub(crate) async fn answer<T: Send + 'static>(
        &self,
        call: AdminCall,
        length: Length,
        work: impl FnOnce(&Core, &AdminCall, &View) -> Result<T, AdminError> + Send + 'static,
    ) -> Result<T, AdminError> {
        let threads = match length {
            Length::Single => self.single.clone(),
            Length::Long => self.long.clone(),
        };
        // The first look waits out a failover without holding a thread. The second is the one that counts.
        self.fresh_view(&call).await?;
        let thread = timeout_at(call.deadline, threads.acquire_owned()).await;
        let thread = thread.ok().and_then(Result::ok).ok_or(AdminError::Overloaded)?;
        let (core, view) = (self.core.clone(), self.fresh_view(&call).await?);
        let working = tokio::task::spawn_blocking(move || {
            let _thread = thread;
            work(&core, &call, &view)
        });
        working.await.map_err(|_| AdminError::Stopped)?
    }

    /// Returns a state within the staleness bound, and waits for one as long as a call does. INVARIANT: P4
    async fn fresh_view(&self, call: &AdminCall) -> Result<View, AdminError> {
        let local = pb::Consistency { level: pb::consistency::Level::Local.into(), ..Default::default() };
        let state = self.core.ports.cluster.view().state;
        let wait_ms = state.cluster.as_ref().map_or(0, |cluster| cluster.settings.value.stale_wait_ms_max);
        let wait = Duration::from_millis(wait_ms.min(limits::STALE_WAIT_MS_MAX));
        let until = call.deadline.min(Instant::now() + wait);
        loop {
            match self.core.view(call, Some(local)).await {
                Err(AdminError::Stale) if Instant::now() + STALE_PAUSE < until => sleep(STALE_PAUSE).await,
                found => return found,
            }
        }
    }
}

/// The request context that an external system supplies, apart from subject and action.
#[derive(Clone, Default, Debug)]
pub(crate) struct ExternalContext {
    pub(crate) ip: Option<IpAddr>,
    pub(crate) mfa: bool,
    pub(crate) project: Option<ProjectId>,
    pub(crate) server: Option<RecordId>,
    /// Whether the call goes through the gateway, which alone masks answers.
    pub(crate) through_gateway: bool,
    pub(crate) agent: Option<AgentId>,
    pub(crate) is_agent_unknown: bool,
}

#[derive(Clone, Copy)]
pub(crate) struct ExternalQuery<'a> {
    pub(crate) tenant: &'a TenantId,
    pub(crate) principal_tenant: &'a TenantId,
    pub(crate) principal: &'a PrincipalId,
    pub(crate) key: Option<&'a ApiKeyId>,
    pub(crate) action: Action<'a>,
    pub(crate) arguments: Option<&'a Arguments<'a>>,
    pub(crate) hints: Option<Hints>,
    pub(crate) circumstances: &'a ExternalContext,
}

/// Returns the approved annotations of a tool, if a rule asks for them.
pub(crate) fn pinned_hints(view: &View, tenant: &TenantId, tool: &str) -> Option<Hints> {
    view.policy.asks_for_hints(tenant).then(|| view.state.pinned_hints(tenant, tool)).flatten()
}

/// Why the answer to a question is no.
pub(crate) struct ExternalDenial {
    pub(crate) reason: Reason,
    pub(crate) rule: Option<RuleId>,
    pub(crate) clause: Option<String>,
    pub(crate) findings: Vec<Finding>,
}

impl From<Reason> for ExternalDenial {
    fn from(reason: Reason) -> Self {
        Self { reason, rule: None, clause: None, findings: Vec::new() }
    }
}

impl ExternalQuery<'_> {
    /// Asks the evaluator. What is not said counts against the principal, and so does a mask that nobody would apply.
    pub(crate) fn ask(self, core: &Core, view: &View) -> Result<(), ExternalDenial> {
        let ExternalContext { ip, mfa, project, server, through_gateway, agent, is_agent_unknown } =
            self.circumstances;
        let request = Request {
            tenant: self.tenant,
            caller_tenant: self.principal_tenant,
            principal: self.principal,
            key: self.key,
            action: self.action,
            context: Context {
                now: view.now,
                ip: *ip,
                mfa: *mfa,
                project: project.as_ref(),
                server: server.as_ref(),
                zones: &*core.ports.zones,
                call: CallContext {
                    arguments: self.arguments,
                    hints: self.hints,
                    agent: agent.as_ref(),
                    unknown: UnspecifiedContext { agent: *is_agent_unknown, ..Default::default() },
                    // Only the gateway knows what a caller has read, and it applies flow rules itself.
                    exposure: through_gateway.then_some(FlowLabels::NONE),
                    ..CallContext::default()
                },
            },
        };
        let evidence = match view.policy.decide(&request) {
            Decision::Allow(evidence) => evidence,
            Decision::Deny(denial) => {
                return Err(ExternalDenial {
                    reason: denial.reason,
                    rule: denial.rule,
                    clause: denial.clause,
                    findings: Vec::new(),
                });
            }
        };
        // The gateway refuses such a name before it asks.
        let is_mcp = |item: &str| {
            split_item(item).is_some() && ItemClass::of(&view.state, self.tenant, item) == ItemClass::Mcp
        };
        if !self.action.item().is_none_or(is_mcp) {
            return Err(Reason::UpstreamUnknown.into());
        }
        let is_declared = self.action.item().is_some_and(|item| view.state.declares_data(self.tenant, item));
        let needs_gateway =
            is_declared || !evidence.masks.is_empty() || !evidence.inspection_rules.is_empty();
        if matches!(self.action, Action::Execute(_)) && needs_gateway && !through_gateway {
            return Err(Reason::MaskRequired.into());
        }
        // The gateway refuses placeholders itself, in a form that the model sees.
        if !through_gateway && let Some(denial) = self.placeholder_denial(view, &request) {
            return Err(denial);
        }
        Ok(())
    }

    fn placeholder_denial(self, view: &View, request: &Request<'_>) -> Option<ExternalDenial> {
        let Action::Execute(item) = self.action else { return None };
        let json = self.arguments?.as_json();
        let found = Placeholders::of(&view.state, self.tenant).find(json, None)?;
        let rules =
            view.policy.inspection_rules(&view.policy.find(request.caller(), self.tenant, item), request);
        let Objection { rule, reason, detail } =
            found.objection.filter(|_| !rules.iter().any(|rule| rule.record.allow_placeholders))?;
        Some(ExternalDenial { reason, rule: Some(rule), clause: Some(detail), findings: found.findings })
    }
}
