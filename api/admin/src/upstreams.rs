//! The Upstreams service: registers, lists, enables and tries MCP servers.

use std::sync::Arc;

use only1mcp_domain::command::{Command, RecordCommand};
use only1mcp_domain::decide::upstream_in;
use only1mcp_domain::ids::{TenantId, UpstreamId};
use only1mcp_domain::model::{AnyRecord, ModelPreset, RecordName, ToolPin, Transport, Upstream};
use only1mcp_domain::secret_reference::HasSecrets as _;
use only1mcp_domain::state::{State, Versioned};
use only1mcp_domain::time::TimestampMs;
use only1mcp_domain::{limits, redact};
use only1mcp_proto::admin as pb;
use only1mcp_proto::codec::write_plain;
use only1mcp_proto::model as m;

use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::model_info::PriceMatcher;
use crate::outlook::known_items;
use crate::page::Listing;
use crate::ports::{UpstreamTest, UpstreamTestFailure, View};
use crate::records::delete_handler;
use crate::upstream_record::{RecordBuilder, unchanged_put};
use crate::{unsaved, wire};

type UpstreamTable = imbl::OrdMap<(TenantId, UpstreamId), Versioned<Upstream>>;

/// Returns a tenant's own upstreams together with the shared ones that it may use.
pub(crate) fn visible_upstreams(state: &State, tenant: &TenantId) -> Result<UpstreamTable, AdminError> {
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
pub(crate) fn with_defaults(call: &AdminCall, mut upstream: m::Upstream) -> m::Upstream {
    // The proposing node seals the secrets.
    upstream.secrets = None;
    if upstream.tenant.is_empty() {
        upstream.tenant = call.identity.tenant.to_string();
    }
    if upstream.session_mode == m::SessionMode::Unspecified as i32 {
        upstream.session_mode = m::SessionMode::PerSession.into();
    }
    fill_provider_url(&mut upstream);
    if let Some(sandbox) = &mut upstream.sandbox
        && sandbox.mode == m::SandboxMode::Unspecified as i32
    {
        sandbox.mode = m::SandboxMode::Required.into();
    }
    upstream
}

/// Gives a model provider without a URL that of its preset, if there is one.
fn fill_provider_url(upstream: &mut m::Upstream) {
    use m::transport::Kind;
    let Some(provider) = &upstream.models else { return };
    let kind = &mut upstream.transport.get_or_insert_default().kind;
    if let Kind::Http(http) = kind.get_or_insert_with(|| Kind::Http(m::HttpTransport::default()))
        && http.url.is_empty()
        && let Some(url) = provider.preset.parse().ok().and_then(ModelPreset::default_url)
    {
        http.url = url.to_owned();
    }
}

pub(crate) fn key_of(upstream: &m::Upstream) -> Result<(TenantId, UpstreamId), AdminError> {
    Ok((wire::id("upstream.tenant", &upstream.tenant)?, wire::id("upstream.id", &upstream.id)?))
}

pub(crate) async fn put(
    core: &Core,
    call: &AdminCall,
    message: pb::PutUpstreamRequest,
) -> Result<pb::PutUpstreamResponse, AdminError> {
    let requested = message.upstream.clone().ok_or_else(|| AdminError::invalid("upstream", "is missing"))?;
    let (tenant, id) = key_of(&with_defaults(call, requested.clone()))?;
    let name = RecordName { kind: "upstream".to_owned(), tenant, name: id.to_string() };
    let mut has_reference = false;
    let write = core.replace_record(call, &message, (name, Some(requested)), |context, given, draft| {
        let upstream = Box::new(context.upstream(with_defaults(call, given.unwrap_or_default()))?);
        has_reference = upstream.ensure_resolved().is_err();
        Ok(RecordCommand::PutUpstream { upstream, if_revision: draft.if_revision })
    });
    let result = write.await?;
    if has_reference {
        core.ports.secrets.settle().await;
    }
    Ok(pb::PutUpstreamResponse { result })
}

pub(crate) async fn get_upstream(
    core: &Core,
    call: &AdminCall,
    message: pb::GetUpstreamRequest,
) -> Result<pb::GetUpstreamResponse, AdminError> {
    let key = (call.tenant(&message.tenant)?, wire::id("upstream", &message.upstream)?);
    let view = core.read(call, message.consistency, &key.0).await?;
    let records = visible_upstreams(&view.state, &key.0)?;
    let record = records.get(&key).ok_or_else(|| AdminError::not_found_in("upstream", (&key.0, &key.1)))?;
    let read = core.read_info(&view);
    let nodes = if message.all_nodes { core.ports.gateway.health_by_node(&key.0).await } else { Vec::new() };
    let builder = RecordBuilder { core, call, view: &view };
    let pins = if message.with_tool_changes { builder.tool_changes(&record.value) } else { Vec::new() };
    let tool_changes = pins.into_iter().filter_map(pin_to_wire).collect();
    let prices = PriceMatcher::new(core, call, &view, &key.0, &record.value);
    let models = prices.map(PriceMatcher::declared).unwrap_or_default();
    let mut shown = builder.build(record, &nodes);
    if shown.may_change {
        shown.homes = crate::upstream_homes::count_by_node(&view.state, &record.value);
    }
    Ok(pb::GetUpstreamResponse { read, record: Some(shown), tool_changes, models })
}

fn pin_to_wire(pin: &ToolPin) -> Option<m::ToolPin> {
    match write_plain(&AnyRecord::ToolPin(pin.clone()))?.kind? {
        m::plain_record::Kind::ToolPin(pin) => Some(pin),
        _ => None,
    }
}

pub(crate) async fn list_upstreams(
    core: &Core,
    call: &AdminCall,
    message: pb::ListUpstreamsRequest,
) -> Result<pb::ListUpstreamsResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let view = core.read(call, message.consistency, &tenant).await?;
    let asks_nodes = message.all_nodes || message.needing_attention;
    let nodes = if asks_nodes { core.ports.gateway.health_by_node(&tenant).await } else { Vec::new() };
    let search = message.search.to_lowercase();
    let mut filters = vec![tenant.as_str()];
    // Nodes of 0.36 must compute the same digest.
    if !search.is_empty() || message.needing_attention {
        filters.extend([search.as_str(), if message.needing_attention { "attention" } else { "" }]);
    }
    filters.extend(message.model_providers_only.then_some("models"));
    // Later pages come from an older state, but the newest one decides what the caller may see.
    let newest = view.clone();
    let list = Listing::start(&core.pins, call, view, message.page_size, &message.page_token, &filters)?;
    let start = wire::start(&tenant, list.after.as_deref())?;
    let upstreams = visible_upstreams(&list.view.state, &tenant)?;
    let builder = RecordBuilder { core, call, view: &newest };
    let matches = |record: &Versioned<Upstream>| {
        let upstream = &record.value;
        [upstream.id.as_str(), &upstream.description].iter().any(|text| text.to_lowercase().contains(&search))
            && (!message.model_providers_only || upstream.is_model_provider())
            && (!message.needing_attention || builder.needs_attention(upstream, &nodes))
    };
    let (rows, next_page_token) =
        list.take(&core.pins, &upstreams, start, |(t, _)| *t == tenant, matches, |(_, id)| id.to_string());
    let records = rows.into_iter().map(|record| builder.build(record, &nodes)).collect();
    let read = core.read_info(&list.view);
    Ok(pb::ListUpstreamsResponse { read, records, next_page_token })
}

delete_handler! { delete_upstream(DeleteUpstreamRequest) -> DeleteUpstreamResponse, DeleteUpstream { upstream } }

pub(crate) async fn set_upstream_enabled(
    core: &Core,
    call: &AdminCall,
    message: pb::SetUpstreamEnabledRequest,
) -> Result<pb::SetUpstreamEnabledResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let upstream = wire::id("upstream", &message.upstream)?;
    let write = core.write(call, &message, tenant.clone(), |_, _| {
        Ok(Command::SetUpstreamEnabled { tenant, upstream, enabled: message.enabled })
    });
    Ok(pb::SetUpstreamEnabledResponse { result: write.await? })
}

pub(crate) async fn set_tool_enabled(
    core: &Core,
    call: &AdminCall,
    message: pb::SetToolEnabledRequest,
) -> Result<pb::SetToolEnabledResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let upstream = wire::id("upstream", &message.upstream)?;
    let mut warning = None;
    let write = core.write(call, &message, tenant.clone(), |_, view| {
        let (tool, enabled) = (message.tool.clone(), message.enabled);
        let known =
            upstream_in(&view.state, &tenant, &upstream).and_then(|found| known_items(core, view, found));
        if !enabled && known.is_some_and(|items| !items.contains(&format!("{upstream}__{tool}"))) {
            warning =
                Some(format!("{upstream} does not list {tool} at present: check the name with `ctl tools`"));
        }
        Ok(Command::SetToolEnabled { tenant, upstream, tool, enabled })
    });
    let mut result = write.await?;
    result.iter_mut().for_each(|result| result.warnings.extend(warning.take()));
    Ok(pb::SetToolEnabledResponse { result })
}

pub(crate) async fn reset_upstream(
    core: &Core,
    call: &AdminCall,
    message: pb::ResetUpstreamRequest,
) -> Result<pb::ResetUpstreamResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let upstream = wire::id("upstream", &message.upstream)?;
    let write =
        core.write(call, &message, tenant.clone(), |_, _| Ok(Command::ResetUpstream { tenant, upstream }));
    Ok(pb::ResetUpstreamResponse { result: write.await? })
}

/// Returns the upstream that the request names or defines, if the caller may write it, and a state that has it.
async fn upstream_to_test(
    core: &Arc<Core>,
    call: &AdminCall,
    view: &View,
    message: pb::TryUpstreamRequest,
) -> Result<(Upstream, Arc<State>), AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let Some(mut definition) = message.definition else {
        let key = (tenant, wire::id("upstream", &message.upstream)?);
        let records = visible_upstreams(&view.state, &key.0)?;
        let record =
            records.get(&key).ok_or_else(|| AdminError::not_found_in("upstream", (&key.0, &key.1)))?;
        core.authorize_command(call, view, &unchanged_put(&record.value))?;
        return Ok((record.value.clone(), view.state.clone()));
    };
    if !message.upstream.is_empty() || !["", tenant.as_str()].contains(&definition.tenant.as_str()) {
        return Err(unsaved::mismatch());
    }
    definition.tenant = tenant.to_string();
    let name = RecordName { kind: "upstream".to_owned(), tenant, name: definition.id.clone() };
    match unsaved::check(core, call, view, &name, pb::record::Kind::Upstream(definition)).await? {
        (AnyRecord::Upstream(upstream), after) => Ok((upstream, after)),
        _ => Err(unsaved::mismatch()),
    }
}

async fn try_unsaved(
    core: &Core,
    call: &AdminCall,
    mut upstream: Upstream,
) -> Result<UpstreamTest, AdminError> {
    let _permit = core.sink_checks.try_acquire().map_err(|_| AdminError::Overloaded)?;
    // These select the home directory and cached tokens, which a stored upstream of this id must not share.
    let unique = TimestampMs(u32::from_be_bytes(core.random()).into());
    (upstream.created_at, upstream.updated_at) = (unique, unique);
    let (Transport::Http { url: first } | Transport::Stdio { command: first, .. }) =
        upstream.transport.redacted();
    let servers = upstream.handling.oauth.iter().flat_map(|oauth| [&oauth.issuer, &oauth.token_url]);
    let others = servers.chain(&upstream.handling.replicas).filter(|url| !url.is_empty());
    let target = others.fold(first, |all, url| format!("{all} {}", redact::address(url)));
    let AnyRecord::Upstream(upstream) = unsaved::begin(core, call, upstream.into(), &target).await? else {
        return Err(unsaved::mismatch());
    };
    let secrets = redact::Secrets::all(&upstream);
    let mut test = core.ports.host.try_unsaved_upstream(upstream, unsaved::deadline(call)).await;
    if let Err(failure) = &mut test.tools {
        failure.error = secrets.redact(&failure.error);
    }
    Ok(test)
}

pub(crate) async fn try_upstream(
    core: &Arc<Core>,
    call: &AdminCall,
    message: pb::TryUpstreamRequest,
) -> Result<pb::TryUpstreamResponse, AdminError> {
    let (tenant, is_unsaved) = (call.tenant(&message.tenant)?, message.definition.is_some());
    let view = core.read(call, None, &tenant).await?;
    let (record, state) = Box::pin(upstream_to_test(core, call, &view, message)).await?;
    // A trial starts the upstream's process. INVARIANT: P7
    let place = view.state.places().remove(&tenant).filter(|_| !tenant.is_system());
    if let Some(place) = place.filter(|place| !place.includes(core.ports.cluster.node())) {
        return Ok(pb::TryUpstreamResponse {
            error: "cannot be tested here: the tenant's calls run elsewhere".to_owned(),
            advice: format!("ask {place}"),
            ..Default::default()
        });
    }
    core.ports.secrets.settle().await;
    let readable = match is_unsaved {
        true => core.ports.personal.upstream(&state, &record),
        false => core.upstream_with_values(&state, &record),
    };
    let Some(upstream) = readable else {
        return Ok(pb::TryUpstreamResponse {
            error: "cannot be tested here: its secrets cannot be decrypted on this node".to_owned(),
            advice: "ask a node in the tenant's region".to_owned(),
            ..Default::default()
        });
    };
    let UpstreamTest { tools, models, left_out } = match is_unsaved {
        true => Box::pin(try_unsaved(core, call, upstream)).await?,
        false => core.ports.host.try_upstream(upstream, call.deadline).await,
    };
    let prices = PriceMatcher::new(core, call, &view, &tenant, &record);
    Ok(match tools {
        Ok(names) => pb::TryUpstreamResponse {
            works: true,
            models: prices.map(|prices| prices.listed(models)).unwrap_or_default(),
            tools: u32::try_from(names.len()).unwrap_or(u32::MAX),
            tool_names: names.into_iter().take(limits::LIST_MAX).collect(),
            left_out,
            ..Default::default()
        },
        Err(UpstreamTestFailure { error, advice }) => {
            pb::TryUpstreamResponse { left_out, error, advice, ..Default::default() }
        }
    })
}
