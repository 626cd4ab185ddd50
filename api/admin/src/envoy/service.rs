//! `Authorization/Check`. Envoy has credentials of its own, and the request that it shows names another caller.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::Arc;

use only1mcp_domain::activity::{Caller, ItemKind, Refusal};
use only1mcp_domain::decide::{Action, Arguments, Hints, Reason};
use only1mcp_domain::ids::{DecisionId, PrincipalId, ProjectId, TenantId, UpstreamId};
use only1mcp_domain::standing::CallerId;
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{limits, secret};
use only1mcp_proto::envoy::authorization_server::Authorization;
use only1mcp_proto::envoy::{AttributeContext, CheckRequest, CheckResponse, HttpRequest, Peer};
use tonic::{Request, Response, Status};

use super::answer;
use super::message::{self, RequestedItem, header};
use crate::authority::{ENVOY_CHECK, OTHERS_RIGHTS, RequiredAuthority};
use crate::call::{AdminCall, Identity};
use crate::core::Core;
use crate::credential::check_key;
use crate::error::AdminError;
use crate::external::{
    ExternalAuthorizer, ExternalContext, ExternalDenial, ExternalQuery, Length, pinned_hints,
};
use crate::ports::View;
use crate::wire;

/// Headers and context extensions of one check. Envoy accepts 100 headers by default.
const ENTRIES_MAX: usize = 10_000;

pub(crate) struct EnvoyService(pub(crate) Arc<ExternalAuthorizer>);

#[tonic::async_trait]
impl Authorization for EnvoyService {
    async fn check(&self, request: Request<CheckRequest>) -> Result<Response<CheckResponse>, Status> {
        // An empty header takes 40 times its size when it is decoded, so it must not wait for the checks below.
        if request.get_ref().attributes.as_ref().map_or(0, count_entries) > ENTRIES_MAX {
            let problem = format!("the check has more than {ENTRIES_MAX} headers and context extensions");
            return Ok(Response::new(answer::misconfigured(&problem)));
        }
        let (metadata, extensions, message) = request.into_parts();
        let head = Request::from_parts(metadata, extensions, ());
        let (call, _) = self.0.core.open_encoded(ENVOY_CHECK, head, None, None).await?;
        let attributes = message.attributes.unwrap_or_default();
        let checking =
            self.0.answer(call, Length::Single, |core, call, view| check(core, call, view, attributes));
        Ok(Response::new(match checking.await {
            Ok(response) => response,
            Err(AdminError::Stale | AdminError::Unavailable) => answer::reject_early(Reason::Stale),
            Err(AdminError::Overloaded) => answer::reject_early(Reason::Overloaded),
            Err(fault @ AdminError::Invalid { .. }) => answer::misconfigured(&fault.to_string()),
            Err(error) => return Err(error.into()),
        }))
    }
}

fn count_entries(attributes: &AttributeContext) -> usize {
    let http = attributes.request.as_ref().and_then(|request| request.http.as_ref());
    let listed = http.and_then(|http| http.header_map.as_ref()).map_or(0, |map| map.headers.len());
    attributes.context_extensions.len() + http.map_or(0, |http| http.headers.len()) + listed
}

/// The route's settings from Envoy's configuration.
struct RouteSettings {
    tenant: TenantId,
    upstream: UpstreamId,
    /// If there is one, callers are named by the rest of their source principal, and not by keys.
    principal_prefix: Option<String>,
}

impl RouteSettings {
    fn read(call: &AdminCall, mut extensions: BTreeMap<String, String>) -> Result<Self, AdminError> {
        let tenant =
            wire::optional_id("context_extensions.tenant", &extensions.remove("tenant").unwrap_or_default())?;
        Ok(Self {
            tenant: tenant.unwrap_or_else(|| call.identity.tenant.clone()),
            upstream: wire::id(
                "context_extensions.upstream",
                &extensions.remove("upstream").unwrap_or_default(),
            )?,
            principal_prefix: extensions.remove("principal_prefix"),
        })
    }

    /// Authenticates the caller. Unauthenticated clients get no reason, and a key of another tenant is invalid.
    fn identify(
        &self,
        core: &Core,
        view: &View,
        request: &HttpRequest,
        source: &Peer,
    ) -> Result<Identity, Reason> {
        let Some(prefix) = &self.principal_prefix else {
            let authorization = header(request, "authorization").unwrap_or_default();
            let found = secret::bearer(&authorization).and_then(|key| check_key(view, key).ok());
            return found.filter(|found| found.tenant == self.tenant).ok_or(Reason::KeyUnknown);
        };
        let named = source.principal.strip_prefix(prefix).and_then(|id| PrincipalId::new(id).ok());
        let known = named.and_then(|id| {
            core.mail_index.authenticated(&*core.ports.personal, &view.state, &self.tenant, &id)
        });
        let principal = known.ok_or(Reason::PrincipalUnknown)?;
        Ok(Identity { tenant: self.tenant.clone(), principal, key: None, mfa: false, agent: None })
    }
}

fn check(
    core: &Core,
    call: &AdminCall,
    view: &View,
    attributes: AttributeContext,
) -> Result<CheckResponse, AdminError> {
    core.authorize_need(call, view, &call.identity.tenant, &RequiredAuthority::Authenticated)?;
    let route = RouteSettings::read(call, attributes.context_extensions)?;
    core.authorize_need(call, view, &route.tenant, &OTHERS_RIGHTS)?;
    let request = attributes.request.and_then(|request| request.http).unwrap_or_default();
    let source = attributes.source.unwrap_or_default();
    let address = source.address.as_ref().and_then(|address| address.socket_address.as_ref());
    let ip = address.and_then(|socket| socket.address.parse::<IpAddr>().ok()).map(|ip| ip.to_canonical());
    let caller = match route.identify(core, view, &request, &source) {
        Ok(caller) => caller,
        Err(reason) => {
            core.ports.host.unauthenticated(ip);
            let authorization = header(&request, "authorization").unwrap_or_default();
            if let Some(presented) = secret::bearer(&authorization) {
                core.ports.host.key_refused(presented, ip);
            }
            return Ok(answer::reject_early(reason));
        }
    };
    caller.key.iter().for_each(|key| core.ports.host.key_used(key));
    let Ok(project) = header(&request, "x-only1mcp-project").map(ProjectId::new).transpose() else {
        return Ok(answer::unreadable("X-Only1MCP-Project is not a project id"));
    };
    let message = match message::read(&request) {
        Ok(message) => message,
        Err(why) => return Ok(answer::unreadable(why)),
    };
    let used = message.used.as_ref();
    let shown = ProxiedRequest {
        item: format!("{}__{}", route.upstream, used.map_or("", |used| &used.name)),
        circumstances: ExternalContext { ip, project, ..ExternalContext::default() },
        upstream: route.upstream,
        caller,
        used,
    };
    let Err(no) = shown.decide(core, view) else { return Ok(answer::pass(&shown.caller.principal)) };
    let refusal = shown.refusal(core, call, view, &request, &no);
    let (item, revision) = (refusal.item.clone(), refusal.revision);
    // INVARIANT: P3
    let decision = core.ports.host.record_refused_call(refusal);
    Ok(answer::refused(message.id, &item, &no, decision, revision))
}

/// The request that Envoy shows, with its caller.
struct ProxiedRequest<'a> {
    caller: Identity,
    upstream: UpstreamId,
    used: Option<&'a RequestedItem<'a>>,
    /// The name that rules use; the upstream's prefix alone if no item is used.
    item: String,
    circumstances: ExternalContext,
}

impl ProxiedRequest<'_> {
    fn decide(&self, core: &Core, view: &View) -> Result<(), ExternalDenial> {
        let Identity { tenant, principal, key, .. } = &self.caller;
        core.ports.personal.serves(&view.state, tenant)?;
        if view.policy.upstream(tenant, &self.upstream).is_some_and(|upstream| upstream.is_model_provider()) {
            return Err(Reason::UpstreamUnknown.into());
        }
        let Some(used) = self.used else {
            view.policy.check_caller(CallerId { tenant, principal, key: key.as_ref() }, view.now)?;
            return Ok(view.policy.check_item(tenant, &self.item)?);
        };
        let is_tool = used.kind == ItemKind::Tool;
        let arguments = Arguments::new(used.arguments);
        let question = ExternalQuery {
            tenant,
            principal_tenant: tenant,
            principal,
            key: key.as_ref(),
            action: Action::Execute(&self.item),
            arguments: Some(&arguments),
            hints: if is_tool { pinned_hints(view, tenant, &self.item) } else { Some(Hints::READING) },
            circumstances: &self.circumstances,
        };
        question.ask(core, view)?;
        // Envoy cannot hand out the approved description either, so any change that waits holds the tool back.
        let upstream =
            view.policy.upstream(tenant, &self.upstream).filter(|upstream| view.state.is_pinned(upstream));
        let pin =
            upstream.and_then(|upstream| view.state.tool_pin(&upstream.tenant, &upstream.id, &used.name));
        if is_tool && pin.is_some_and(|pin| !pin.seen.is_empty()) {
            return Err(Reason::ToolChanged.into());
        }
        Ok(())
    }

    /// The record names who has asked, because the caller is known by its word alone.
    fn refusal(
        &self,
        core: &Core,
        call: &AdminCall,
        view: &View,
        request: &HttpRequest,
        denial: &ExternalDenial,
    ) -> Refusal {
        let Identity { tenant, principal, key, .. } = self.caller.clone();
        let at = TimestampMs(core.ports.host.now_ms());
        let caller = Caller {
            tenant: tenant.clone(),
            principal,
            key,
            project: self.circumstances.project.clone(),
            ip: self.circumstances.ip,
            user_agent: format!("ext_authz of {}/{}", call.identity.tenant, call.identity.principal),
            request_id: request.id.chars().take(limits::EVENT_TEXT_BYTES_MAX / 4).collect(),
            agent: None,
            ..call.caller()
        };
        Refusal {
            decision: DecisionId(core.random()),
            caller,
            tenant,
            kind: self.used.map_or(ItemKind::Tool, |used| used.kind),
            item: if self.used.is_some() { self.item.clone() } else { self.upstream.to_string() },
            reason: denial.reason,
            limit: None,
            revision: view.policy.revision(),
            count: 1,
            first_at: at,
            last_at: at,
            findings: denial.findings.clone(),
        }
    }
}
