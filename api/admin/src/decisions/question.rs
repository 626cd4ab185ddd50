//! A question as it comes: checks its fields, who may ask it, and finds the policy of the moment that it is about.

use std::net::IpAddr;
use std::sync::Arc;

use only1mcp_domain::agent::AgentId;
use only1mcp_domain::decide::{Action, Arguments, CallContext, Context, Hints, Request, UnspecifiedContext};
use only1mcp_domain::ids::{ApiKeyId, PrincipalId, ProjectId, RecordId, TenantId};
use only1mcp_domain::limits;
use only1mcp_domain::model::{FlowLabels, HistoryUnavailable, Permission, Rewind};
use only1mcp_domain::time::{TimestampMs, Zones};
use only1mcp_files::values::time_text;
use only1mcp_proto::admin as pb;
use pb::question::Action as WireAction;

use crate::authority::OTHERS_RIGHTS;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::ports::View;
use crate::{permission_names, wire};

const ARGUMENTS_BYTES_MAX: usize = 1 << 20;
/// More than the longest name of an upstream and address of a resource together.
const ITEM_BYTES_MAX: usize = 2 * limits::RESOURCE_URI_BYTES_MAX;
/// The maximum by which the caller's clock may be ahead of log time.
const CLOCKS_DIFFER_MS_MAX: u64 = 60_000;

/// A question whose names are all checked.
pub(super) struct AccessQuery {
    pub(super) tenant: TenantId,
    pub(super) principal_tenant: TenantId,
    pub(super) principal: PrincipalId,
    key: Option<ApiKeyId>,
    agent: Option<AgentId>,
    action: Option<OwnedAction>,
    project: Option<ProjectId>,
    server: Option<RecordId>,
    ip: Option<IpAddr>,
    mfa: bool,
    at: Option<TimestampMs>,
    pub(super) as_of: Option<TimestampMs>,
    pub(super) arguments: Option<String>,
    hints: Option<Hints>,
    exposed_to: FlowLabels,
    /// The conditions that a survey does not evaluate, because the query omits them.
    pub(super) open: UnspecifiedContext,
    zones: Arc<dyn Zones>,
}

enum OwnedAction {
    Execute(String),
    View(String),
    Administer(Permission),
}

impl AccessQuery {
    pub(super) fn parse(core: &Core, call: &AdminCall, question: pb::Question) -> Result<Self, AdminError> {
        let tenant = call.tenant(&question.tenant)?;
        let own = question.principal.is_empty();
        let principal =
            if own { call.identity.principal.clone() } else { wire::id("principal", &question.principal)? };
        let principal_tenant = match (question.principal_tenant.as_str(), own) {
            ("", true) => call.identity.tenant.clone(),
            ("", false) => tenant.clone(),
            (named, _) => wire::id("principal_tenant", named)?,
        };
        let ip = match question.ip.as_str() {
            "" if own => call.ip,
            "" => None,
            text => Some(text.parse().map_err(|error| AdminError::invalid("question.ip", error))?),
        };
        if question.as_of_ms != 0 && !question.key_id.is_empty() {
            return Err(AdminError::invalid("question.key_id", "keys have no history: omit the key"));
        }
        let agent = match question.agent.as_str() {
            "" => call.identity.agent.clone().filter(|_| own && question.key_id.is_empty()),
            name => Some(AgentId::new(name).map_err(|error| AdminError::invalid("question.agent", error))?),
        };
        let time = |ms| (ms != 0).then_some(TimestampMs(ms));
        Ok(Self {
            tenant,
            principal_tenant,
            principal,
            key: wire::optional_id("question.key_id", &question.key_id)?,
            project: wire::optional_id("question.project", &question.project)?,
            server: wire::optional_id("question.server", &question.server)?,
            ip,
            mfa: question.mfa,
            agent,
            at: time(question.at_ms),
            as_of: time(question.as_of_ms),
            open: UnspecifiedContext {
                ip: question.ip.is_empty(),
                mfa: !question.mfa,
                project: question.project.is_empty(),
                server: question.server.is_empty(),
                hour: question.at_ms == 0,
                agent: question.agent.is_empty(),
            },
            action: question.action.map(action).transpose()?,
            arguments: arguments(question.arguments_json)?,
            hints: question.annotations.map(hints),
            exposed_to: wire::exposure("question.exposed_to", &question.exposed_to)?,
            zones: core.ports.zones.clone(),
        })
    }

    pub(super) fn with_action(self) -> Result<Self, AdminError> {
        match self.action {
            Some(_) => Ok(self),
            None => Err(AdminError::invalid("question.action", "is missing")),
        }
    }

    /// Everybody may ask about themselves.
    pub(super) fn authorize(&self, core: &Core, call: &AdminCall, view: &View) -> Result<(), AdminError> {
        if self.principal != call.identity.principal || self.principal_tenant != call.identity.tenant {
            self.authorize_for_others(core, call, view)?;
        }
        // The answer would reveal the scope of a key that belongs to another principal.
        let foreign = |id: &ApiKeyId| {
            view.state.api_keys.get(id).is_none_or(|key| {
                key.value.tenant != self.principal_tenant || key.value.principal != self.principal
            })
        };
        match self.key.as_ref().filter(|id| foreign(id)) {
            Some(id) => Err(AdminError::not_found_in("api_key", (&self.principal_tenant, id))),
            None => Ok(()),
        }
    }

    pub(super) fn authorize_for_others(
        &self,
        core: &Core,
        call: &AdminCall,
        view: &View,
    ) -> Result<(), AdminError> {
        // These are two tenants if the question is about an operator's rights in another tenant.
        core.authorize_need(call, view, &self.principal_tenant, &OTHERS_RIGHTS)?;
        core.authorize_need(call, view, &self.tenant, &OTHERS_RIGHTS)
    }

    /// Whether it says what the caller has read, or names a key of which that is known.
    pub(super) fn has_exposure(&self) -> bool {
        self.key.is_some() || !self.exposed_to.is_empty()
    }

    /// Whether deciding it takes microseconds.
    pub(super) fn is_quick(&self) -> bool {
        self.as_of.is_none() && self.arguments.is_none()
    }

    /// Returns state, policy and time of the moment that the question is about. It is slow for a past one.
    /// Errors: `PastNotKept`; the moment is still to come.
    pub(super) fn moment(&self, present: &View) -> Result<View, AdminError> {
        let Some(now) = self.as_of else { return Ok(present.clone()) };
        check_past("question.as_of_ms", now, present)?;
        let mut rewind = self.rewind(present, now, now)?;
        rewind.finish();
        let policy = present.policy.rebuild(rewind.state(), Some(rewind.tenants()));
        Ok(View { state: Arc::new(rewind.state().clone()), policy: Arc::new(policy), now })
    }

    pub(super) fn rewind(
        &self,
        present: &View,
        from: TimestampMs,
        to: TimestampMs,
    ) -> Result<Rewind, AdminError> {
        // Only operators may query another tenant. An error about its history would leak information about it.
        let reached = if self.principal_tenant.is_system() { &self.tenant } else { &self.principal_tenant };
        present.state.rewind(&[reached], from, to).map_err(not_kept)
    }

    /// Hands `decide` the request for the evaluator. Without an action, that of a survey has to be put in.
    pub(super) fn put<T>(&self, view: &View, decide: impl FnOnce(Request<'_>) -> T) -> T {
        let arguments = self.arguments.as_deref().map(Arguments::new);
        let action = match &self.action {
            Some(OwnedAction::Execute(item)) => Action::Execute(item),
            Some(OwnedAction::View(item)) => Action::View(item),
            Some(OwnedAction::Administer(permission)) => Action::Administer(permission),
            None => Action::Execute(""),
        };
        let of_key = self.key.as_ref().map(|key| view.state.exposure_of(&self.principal_tenant, key));
        decide(Request {
            tenant: &self.tenant,
            caller_tenant: &self.principal_tenant,
            principal: &self.principal,
            key: self.key.as_ref(),
            action,
            context: Context {
                now: self.at.unwrap_or(view.now),
                ip: self.ip,
                mfa: self.mfa,
                project: self.project.as_ref(),
                server: self.server.as_ref(),
                zones: &*self.zones,
                call: CallContext {
                    arguments: arguments.as_ref(),
                    hints: self.hints,
                    agent: self.agent.as_ref(),
                    exposure: Some(of_key.unwrap_or_default().union(self.exposed_to)),
                    ..CallContext::default()
                },
            },
        })
    }
}

/// Refuses a moment that is still to come.
pub(super) fn check_past(field: &str, moment: TimestampMs, present: &View) -> Result<(), AdminError> {
    if moment > present.now.plus_ms(CLOCKS_DIFFER_MS_MAX) {
        return Err(AdminError::invalid(field, "is in the future: use --at for a future time"));
    }
    Ok(())
}

fn not_kept(why: HistoryUnavailable) -> AdminError {
    let detail = match why {
        HistoryUnavailable::NotBegun => "no earlier policy is kept yet".to_owned(),
        HistoryUnavailable::Before(since) => {
            format!("it is known from {} on; the audit trail has the changes before that", time_text(since.0))
        }
        HistoryUnavailable::Gap { from, to } => format!(
            "the cluster was restored or recovered, and changes between {} and {} may be lost; ask about a time \
             before or after",
            time_text(from.0),
            time_text(to.0)
        ),
    };
    AdminError::PastNotKept { detail }
}

fn action(action: WireAction) -> Result<OwnedAction, AdminError> {
    let bounded = |field, item: String| match item.len() {
        0..=ITEM_BYTES_MAX => Ok(item),
        _ => Err(AdminError::invalid(field, format!("at most {ITEM_BYTES_MAX} bytes"))),
    };
    match action {
        WireAction::Execute(item) => bounded("question.execute", item).map(OwnedAction::Execute),
        WireAction::View(item) => bounded("question.view", item).map(OwnedAction::View),
        WireAction::Administer(name) => {
            let plain = Permission::PLAIN.into_iter().find(|permission| permission.name() == name);
            plain.map(OwnedAction::Administer).ok_or_else(|| {
                let names = Permission::PLAIN.map(|permission| permission.name()).join(", ");
                let nearest = permission_names::nearest(&name);
                AdminError::invalid("question.administer", format!("{name:?} is not one of {names}{nearest}"))
            })
        }
    }
}

fn arguments(json: String) -> Result<Option<String>, AdminError> {
    const FIELD: &str = "question.arguments_json";
    if json.is_empty() {
        return Ok(None);
    }
    if json.len() > ARGUMENTS_BYTES_MAX {
        return Err(AdminError::invalid(FIELD, format!("at most {ARGUMENTS_BYTES_MAX} bytes")));
    }
    // The error is not passed on, because it may quote the arguments.
    match serde_json::from_str::<serde_json::Map<_, _>>(&json) {
        Ok(_) => Ok(Some(json)),
        Err(_) => Err(AdminError::invalid(FIELD, "is not a JSON object")),
    }
}

fn hints(given: pb::ToolHints) -> Hints {
    let annotations = serde_json::json!({
        "readOnlyHint": given.read_only, "destructiveHint": given.destructive, "openWorldHint": given.open_world,
    });
    Hints::of_definition(&format!(r#"{{"annotations":{annotations}}}"#))
}
