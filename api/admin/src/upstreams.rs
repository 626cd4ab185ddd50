//! The Upstreams service: registers, lists, enables and tries MCP servers.

use std::sync::Arc;

use only1mcp_domain::apply::{AnyRecord, header_values};
use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::limits;
use only1mcp_domain::model::Upstream;
use only1mcp_domain::state::{State, Versioned};
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::upstreams_server::Upstreams;
use only1mcp_proto::model as m;
use tonic::{Request, Response, Status};

use crate::call::Call;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::Listing;
use crate::ports::{Trial, TrialFailure};
use crate::upstream_record::{RecordBuilder, unchanged_put};
use crate::wire;

/// Concurrent calls per node, if the request names no number.
const CONCURRENCY_DEFAULT: u32 = 64;
/// Timeout of a call, if the request names none.
const CALL_TIMEOUT_MS_DEFAULT: u64 = 60_000;
/// The same for an upstream that limits silence.
const LIVELY_CALL_TIMEOUT_MS_DEFAULT: u64 = 3_600_000;

pub(crate) struct UpstreamsService(pub(crate) Arc<Core>);

type Records = imbl::OrdMap<(TenantId, UpstreamId), Versioned<Upstream>>;

/// Returns a tenant's own upstreams together with the shared ones that it may use.
fn visible_upstreams(state: &State, tenant: &TenantId) -> Result<Records, AdminError> {
    let mut records = state.upstreams.clone();
    if tenant.is_system() {
        return Ok(records);
    }
    let chosen = state.tenants.get(tenant).and_then(|record| record.value.shared_upstreams.as_ref());
    let start = wire::start(&TenantId::system(), None)?;
    let shared = state.upstreams.range((start, std::ops::Bound::Unbounded));
    for ((_, id), record) in shared.take_while(|((owner, _), _)| owner.is_system()) {
        let hidden = chosen.is_some_and(|chosen| !chosen.contains(id));
        let own = state.upstreams.contains_key(&(tenant.clone(), id.clone()));
        if !hidden && !own {
            records.insert((tenant.clone(), id.clone()), record.clone());
        }
    }
    Ok(records)
}

/// Fills in the defaults of an upstream for fields that the request leaves empty.
pub(crate) fn with_defaults(call: &Call, mut upstream: m::Upstream) -> m::Upstream {
    // The proposing node seals the secrets.
    upstream.secrets = None;
    if upstream.tenant.is_empty() {
        upstream.tenant = call.identity.tenant.to_string();
    }
    if upstream.session_mode == m::SessionMode::Unspecified as i32 {
        upstream.session_mode = m::SessionMode::PerSession.into();
    }
    if upstream.concurrency_max == 0 {
        upstream.concurrency_max = CONCURRENCY_DEFAULT;
    }
    if upstream.call_timeout_ms == 0 {
        upstream.call_timeout_ms = match upstream.silence_timeout_ms {
            0 => CALL_TIMEOUT_MS_DEFAULT,
            silence => silence.max(LIVELY_CALL_TIMEOUT_MS_DEFAULT),
        };
    }
    upstream
}

impl UpstreamsService {
    async fn put(
        &self,
        call: &Call,
        message: pb::PutUpstreamRequest,
    ) -> Result<pb::PutUpstreamResponse, AdminError> {
        let requested =
            message.upstream.clone().ok_or_else(|| AdminError::invalid("upstream", "is missing"))?;
        let mut requested = with_defaults(call, requested);
        let key = (
            wire::id::<TenantId>("upstream.tenant", &requested.tenant)?,
            wire::id("upstream.id", &requested.id)?,
        );
        let write = self.0.write(call, &message, key.0.clone(), |draft, view| {
            let stored = view.state.upstreams.get(&key).map(|record| &record.value);
            if let Some(readable) = stored.and_then(|s| self.0.ports.personal.upstream(&view.state, s)) {
                requested.fill_secrets_from(&readable);
            }
            let mut upstream: Upstream = wire::record("upstream", Some(requested))?;
            wire::check_level("upstream", AnyRecord::from(upstream.clone()).since_level(), view)?;
            // Checked here, because `apply` cannot read sealed headers.
            header_values(&upstream).map_err(AdminError::Rejected)?;
            (upstream.created_at, upstream.updated_at) =
                (stored.map_or(draft.now, |s| s.created_at), draft.now);
            Ok(Command::Record(RecordCommand::PutUpstream {
                upstream: Box::new(upstream),
                if_revision: draft.if_revision,
            }))
        });
        Ok(pb::PutUpstreamResponse { result: write.await? })
    }
}

impl Upstreams for UpstreamsService {
    async fn put_upstream(
        &self,
        request: Request<pb::PutUpstreamRequest>,
    ) -> Result<Response<pb::PutUpstreamResponse>, Status> {
        let (call, message) = self.0.open("Upstreams/PutUpstream", request).await?;
        Ok(Response::new(self.put(&call, message).await?))
    }

    async fn get_upstream(
        &self,
        request: Request<pb::GetUpstreamRequest>,
    ) -> Result<Response<pb::GetUpstreamResponse>, Status> {
        let (call, message) = self.0.open("Upstreams/GetUpstream", request).await?;
        let key = (call.tenant(&message.tenant)?, wire::id("upstream", &message.upstream)?);
        let view = self.0.read(&call, message.consistency, &key.0).await?;
        let records = visible_upstreams(&view.state, &key.0)?;
        let record =
            records.get(&key).ok_or_else(|| AdminError::not_found_in("upstream", (&key.0, &key.1)))?;
        let read = self.0.read_info(&view);
        let record = RecordBuilder { core: &self.0, call: &call, view: &view }.build(record);
        Ok(Response::new(pb::GetUpstreamResponse { read, record: Some(record) }))
    }

    async fn list_upstreams(
        &self,
        request: Request<pb::ListUpstreamsRequest>,
    ) -> Result<Response<pb::ListUpstreamsResponse>, Status> {
        let core = &self.0;
        let (call, message) = core.open("Upstreams/ListUpstreams", request).await?;
        let tenant = call.tenant(&message.tenant)?;
        let view = core.read(&call, message.consistency, &tenant).await?;
        let filters = [tenant.as_str()];
        // Later pages come from an older state, but the newest one decides what the caller may see.
        let newest = view.clone();
        let list = Listing::start(&core.pins, &call, view, message.page_size, &message.page_token, &filters)?;
        let start = wire::start(&tenant, list.after.as_deref())?;
        let upstreams = visible_upstreams(&list.view.state, &tenant)?;
        let (rows, next_page_token) = list.take(
            &core.pins,
            &upstreams,
            start,
            |(t, _)| *t == tenant,
            |_| true,
            |(_, id)| id.to_string(),
        );
        let builder = RecordBuilder { core, call: &call, view: &newest };
        let records = rows.into_iter().map(|record| builder.build(record)).collect();
        let read = core.read_info(&list.view);
        Ok(Response::new(pb::ListUpstreamsResponse { read, records, next_page_token }))
    }

    async fn delete_upstream(
        &self,
        request: Request<pb::DeleteUpstreamRequest>,
    ) -> Result<Response<pb::DeleteUpstreamResponse>, Status> {
        let (call, message) = self.0.open("Upstreams/DeleteUpstream", request).await?;
        let tenant = call.tenant(&message.tenant)?;
        let upstream = wire::id("upstream", &message.upstream)?;
        let write = self.0.write(&call, &message, tenant.clone(), |_, _| {
            Ok(Command::Record(RecordCommand::DeleteUpstream { tenant, upstream }))
        });
        Ok(Response::new(pb::DeleteUpstreamResponse { result: write.await? }))
    }

    async fn set_upstream_enabled(
        &self,
        request: Request<pb::SetUpstreamEnabledRequest>,
    ) -> Result<Response<pb::SetUpstreamEnabledResponse>, Status> {
        let (call, message) = self.0.open("Upstreams/SetUpstreamEnabled", request).await?;
        let tenant = call.tenant(&message.tenant)?;
        let upstream = wire::id("upstream", &message.upstream)?;
        let write = self.0.write(&call, &message, tenant.clone(), |_, _| {
            Ok(Command::SetUpstreamEnabled { tenant, upstream, enabled: message.enabled })
        });
        Ok(Response::new(pb::SetUpstreamEnabledResponse { result: write.await? }))
    }

    async fn set_tool_enabled(
        &self,
        request: Request<pb::SetToolEnabledRequest>,
    ) -> Result<Response<pb::SetToolEnabledResponse>, Status> {
        let (call, message) = self.0.open("Upstreams/SetToolEnabled", request).await?;
        let tenant = call.tenant(&message.tenant)?;
        let upstream = wire::id("upstream", &message.upstream)?;
        let write = self.0.write(&call, &message, tenant.clone(), |_, _| {
            let (tool, enabled) = (message.tool.clone(), message.enabled);
            Ok(Command::SetToolEnabled { tenant, upstream, tool, enabled })
        });
        Ok(Response::new(pb::SetToolEnabledResponse { result: write.await? }))
    }

    async fn try_upstream(
        &self,
        request: Request<pb::TryUpstreamRequest>,
    ) -> Result<Response<pb::TryUpstreamResponse>, Status> {
        let core = &self.0;
        let (call, message) = core.open("Upstreams/TryUpstream", request).await?;
        let key = (call.tenant(&message.tenant)?, wire::id("upstream", &message.upstream)?);
        let view = core.read(&call, None, &key.0).await?;
        let records = visible_upstreams(&view.state, &key.0)?;
        let record =
            records.get(&key).ok_or_else(|| AdminError::not_found_in("upstream", (&key.0, &key.1)))?;
        core.authorize_command(&call, &view, &unchanged_put(&record.value))?;
        // A trial starts the upstream's process. INVARIANT: P7
        let place = view.state.places().remove(&key.0).filter(|_| !key.0.is_system());
        if let Some(place) = place.filter(|place| !place.includes(core.ports.cluster.node())) {
            return Ok(Response::new(pb::TryUpstreamResponse {
                error: "cannot be tried here: the tenant's calls run elsewhere".to_owned(),
                advice: format!("ask {place}"),
                ..Default::default()
            }));
        }
        let Some(upstream) = core.ports.personal.upstream(&view.state, &record.value) else {
            return Ok(Response::new(pb::TryUpstreamResponse {
                error: "cannot be tried here: its secrets do not open on this node".to_owned(),
                advice: "ask a node in the tenant's region".to_owned(),
                ..Default::default()
            }));
        };
        let Trial { tools, left_out } = core.ports.host.try_upstream(upstream, call.deadline).await;
        Ok(Response::new(match tools {
            Ok(names) => pb::TryUpstreamResponse {
                works: true,
                tools: u32::try_from(names.len()).unwrap_or(u32::MAX),
                tool_names: names.into_iter().take(limits::LIST_MAX).collect(),
                left_out,
                ..Default::default()
            },
            Err(TrialFailure { error, advice }) => {
                pb::TryUpstreamResponse { left_out, error, advice, ..Default::default() }
            }
        }))
    }
}
