//! The Tools service: hands an authenticated caller to the gateway, which decides everything else.

use std::collections::BTreeMap;

use only1mcp_domain::activity::Caller;
use only1mcp_domain::audit::ChainedEvent;
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::decide::{Hints, split_item};
use only1mcp_domain::ids::{CallId, TenantId, UpstreamId};
use only1mcp_domain::model::Permission;
use only1mcp_domain::time::TimestampMs;
use only1mcp_index::{Probe, Selector, Span};
use only1mcp_proto::admin as pb;
use only1mcp_tables::Completion;
use pb::call_tool_response::Outcome;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use serde_json::value::RawValue;
use serde_json::{Value, json};
use tokio::time::{Duration, Instant, timeout_at};

use crate::audit::scan_matching;
use crate::audit_event::decode_event;
use crate::authority::RequiredAuthority::InTenant;
use crate::call::AdminCall;
use crate::core::Core;
use crate::error::AdminError;
use crate::page::{Cursor, filter_digest, page_size};
use crate::ports::View;
use crate::search::Search;
use crate::upstream_record::unchanged_put;
use crate::upstreams::visible_upstreams;
use crate::wire;

/// How long a call's response waits for its completion to be applied, which brings its cost.
const COST_TIMEOUT: Duration = Duration::from_secs(3);

/// A JSON-RPC response of the gateway.
#[derive(Deserialize)]
struct Response<T> {
    result: Option<T>,
    error: Option<Box<RawValue>>,
}

#[derive(Deserialize)]
pub(crate) struct Inventory {
    pub(crate) tools: Vec<InventoryEntry>,
    unavailable: Vec<Value>,
}

impl Inventory {
    /// Asks the gateway, which does not authorize `include_hidden`.
    pub(crate) async fn fetch(
        core: &Core,
        caller: Caller,
        tenant: TenantId,
        upstream: Option<UpstreamId>,
        include_hidden: bool,
    ) -> Result<Self, AdminError> {
        let response = core.ports.gateway.list_tools(caller, tenant, upstream, include_hidden).await;
        let Response { result, error } = parse::<Self>(&response)?;
        result.ok_or_else(|| AdminError::ToolsUnavailable {
            detail: error.as_deref().map(tool_error).unwrap_or_default().message,
        })
    }

    pub(crate) fn unavailable(&self) -> Vec<pb::UnavailableUpstream> {
        let to_wire = |one: &Value| pb::UnavailableUpstream {
            upstream: text(one, "/upstream"),
            error: text(one, "/error"),
            login_required: one.get("login_required") == Some(&Value::Bool(true)),
        };
        self.unavailable.iter().map(to_wire).collect()
    }
}

#[derive(Deserialize)]
pub(crate) struct InventoryEntry {
    name: String,
    /// Only the definitions on the requested page are parsed in full.
    definition: Box<RawValue>,
    callable: bool,
    hidden: bool,
}

/// A definition without its schemas, which are most of it.
#[derive(Deserialize, Default)]
#[serde(default)]
struct Summary {
    title: Value,
    description: Value,
    annotations: Value,
}

impl InventoryEntry {
    /// Returns the tool without its input schema, and its hints.
    pub(crate) fn summary(&self) -> (pb::ListedTool, Hints) {
        let Summary { title, description, annotations } =
            serde_json::from_str(self.definition.get()).unwrap_or_default();
        let hint = |name: &str| annotations.get(name)?.as_bool();
        let (upstream, own_name) = split_item(&self.name).unwrap_or_default();
        let titles = [text(&title, ""), text(&annotations, "/title")];
        let listed = pb::ListedTool {
            name: self.name.clone(),
            upstream: upstream.to_owned(),
            own_name: own_name.to_owned(),
            title: titles.into_iter().find(|title| !title.is_empty()).unwrap_or_default(),
            description: text(&description, ""),
            input_schema_json: String::new(),
            read_only: hint("readOnlyHint"),
            destructive: hint("destructiveHint"),
            idempotent: hint("idempotentHint"),
            open_world: hint("openWorldHint"),
            callable: self.callable,
            hidden: self.hidden,
        };
        (listed, Hints::of_definition(&json!({"annotations": annotations}).to_string()))
    }

    fn into_listed(self) -> pb::ListedTool {
        let definition: Value = serde_json::from_str(self.definition.get()).unwrap_or_default();
        let input_schema_json = definition.get("inputSchema").map(Value::to_string).unwrap_or_default();
        pb::ListedTool { input_schema_json, ..self.summary().0 }
    }

    fn matches(&self, search: &Search) -> bool {
        search.is_empty() || {
            let (tool, _) = self.summary();
            search.matches(&[&tool.name, &tool.title, &tool.description])
        }
    }
}

fn parse<T: DeserializeOwned>(response: &[u8]) -> Result<Response<T>, AdminError> {
    let unreadable =
        |error| AdminError::ToolsUnavailable { detail: format!("its response is not valid: {error}") };
    serde_json::from_slice(response).map_err(unreadable)
}

fn text(value: &Value, pointer: &str) -> String {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned()
}

/// Checks that the caller may act in `tenant` at all, and returns it as the gateway needs it.
pub(crate) async fn caller(
    core: &Core,
    call: &AdminCall,
    tenant: &TenantId,
    project: &str,
) -> Result<(Caller, View), AdminError> {
    let view = core.read(call, None, tenant).await?;
    // INVARIANT: P7
    if *tenant != call.identity.tenant {
        core.authorize_need(call, &view, tenant, &InTenant(Permission::ServerView))?;
    }
    if call.identity.key.is_none() {
        return Err(AdminError::invalid(
            "authorization",
            "tools need an API key or a login, not only a certificate",
        ));
    }
    Ok((Caller { project: wire::optional_id("project", project)?, ..call.caller() }, view))
}

pub(crate) async fn list(
    core: &Core,
    call: &AdminCall,
    message: pb::ListToolsRequest,
) -> Result<pb::ListToolsResponse, AdminError> {
    let (tenant, size) = (call.tenant(&message.tenant)?, page_size(message.page_size)?);
    let (caller, view) = caller(core, call, &tenant, &message.project).await?;
    let search = Search::parse(&message.query)?;
    let of_name = split_item(&message.name).map_or("", |(upstream, _)| upstream);
    let upstream: Option<UpstreamId> =
        wire::optional_id("upstream", if message.upstream.is_empty() { of_name } else { &message.upstream })?;
    if message.include_hidden {
        core.authorize_need(call, &view, &tenant, &InTenant(Permission::ServerModify))?;
        let id =
            upstream.clone().ok_or_else(|| AdminError::invalid("include_hidden", "needs an upstream"))?;
        let record = visible_upstreams(&view.state, &tenant)?.remove(&(tenant.clone(), id.clone()));
        let record = record.ok_or_else(|| AdminError::not_found_in("upstream", (&tenant, &id)))?;
        core.authorize_command(call, &view, &unchanged_put(&record.value))?;
    }
    let filter = filter_digest(call, &[tenant.as_str(), &message.upstream, &message.name, &message.query]);
    let after = match message.page_token.as_str() {
        "" => String::new(),
        token => Cursor::open(token, &view, filter)?.after,
    };
    let inventory = Inventory::fetch(core, caller, tenant, upstream, message.include_hidden).await?;
    let (unavailable, tools) = (inventory.unavailable(), inventory.tools);

    let matches = |tool: &InventoryEntry| {
        (message.name.is_empty() || tool.name == message.name) && tool.matches(&search)
    };
    let by_name: BTreeMap<_, _> =
        tools.into_iter().filter(matches).map(|tool| (tool.name.clone(), tool)).collect();
    let total = u32::try_from(by_name.len()).unwrap_or(u32::MAX);
    let mut rest = by_name.into_values().skip_while(|tool| tool.name <= after);
    let tools: Vec<_> = rest.by_ref().take(size).map(InventoryEntry::into_listed).collect();
    let cursor = rest.next().and(tools.last()).map(|last| Cursor { log_index: 0, after: last.name.clone() });
    Ok(pb::ListToolsResponse {
        next_page_token: cursor.and_then(|cursor| cursor.seal(&view, filter)).unwrap_or_default(),
        tools,
        total,
        unavailable,
    })
}

pub(crate) async fn call(
    core: &Core,
    call: &AdminCall,
    message: pb::CallToolRequest,
) -> Result<pb::CallToolResponse, AdminError> {
    let tenant = call.tenant(&message.tenant)?;
    let (caller, view) = caller(core, call, &tenant, &message.project).await?;
    let arguments = Some(message.arguments_json.trim()).filter(|text| !text.is_empty()).unwrap_or("{}");
    let arguments = RawValue::from_string(arguments.to_owned())
        .map_err(|error| AdminError::invalid("arguments_json", format!("is not JSON: {error}")))?;
    if !arguments.get().starts_with('{') {
        return Err(AdminError::invalid("arguments_json", "must be a JSON object"));
    }
    let began = Instant::now();
    let (gateway, name, purpose) = (&core.ports.gateway, message.name, message.purpose);
    let response =
        gateway.call_tool(caller, tenant.clone(), name, arguments, purpose, call.tool_deadline).await;
    let duration_ms = u64::try_from(began.elapsed().as_millis()).unwrap_or(u64::MAX);
    let Response { result, error } = parse::<Box<RawValue>>(&response)?;
    let Some(result) = result else {
        let outcome = Some(Outcome::Error(error.as_deref().map(tool_error).unwrap_or_default()));
        return Ok(pb::CallToolResponse { outcome, duration_ms, ..Default::default() });
    };
    let receipt = receipt(&result);
    let sees_cost = [Permission::CostView, Permission::CostViewOwn]
        .map(|permission| core.may(call, &view, &tenant, &InTenant(permission)));
    let mut cost = None;
    if let Some(id) = receipt
        .as_ref()
        .and_then(|receipt| CallId::parse_hex(&receipt.call))
        .filter(|_| sees_cost.contains(&true))
    {
        let until = call.tool_deadline.min(Instant::now() + COST_TIMEOUT);
        cost = timeout_at(until, wait_for_cost(core, &tenant, view.state.chain.index.0 + 1, id))
            .await
            .ok()
            .flatten();
    }
    let outcome = Some(Outcome::ResultJson(result.get().to_owned()));
    Ok(pb::CallToolResponse { outcome, receipt, duration_ms, cost: cost.unwrap_or_default() })
}

fn tool_error(error: &RawValue) -> pb::ToolCallError {
    let error: Value = serde_json::from_str(error.get()).unwrap_or_default();
    pb::ToolCallError {
        code: error.get("code").and_then(Value::as_i64).unwrap_or_default(),
        message: text(&error, "/message"),
        reason: text(&error, "/data/code"),
        data_json: error.get("data").map(Value::to_string).unwrap_or_default(),
    }
}

fn receipt(result: &RawValue) -> Option<pb::ToolCallReceipt> {
    let members: BTreeMap<String, &RawValue> = serde_json::from_str(result.get()).ok()?;
    let meta: Value = serde_json::from_str(members.get("_meta")?.get()).ok()?;
    let receipt = meta.get("only1mcp/receipt")?;
    let number = |name: &str| receipt.get(name).and_then(Value::as_u64).unwrap_or_default();
    Some(pb::ToolCallReceipt {
        call: text(receipt, "/call"),
        audit_index: number("audit_index"),
        event_hash: text(receipt, "/event_hash"),
        policy_revision: number("revision"),
        node: number("node"),
    })
}

/// Follows the trail from the event `from` until the call's completion is applied. Returns `None` if it has no cost record.
async fn wait_for_cost(core: &Core, tenant: &TenantId, mut from: u64, call: CallId) -> Option<String> {
    let probe = Probe::from(Selector::tenants([tenant]).field("call", &call.to_string()));
    let completion = |chained: &ChainedEvent| {
        let event =
            decode_event(chained).filter(|event| event.call == Some(call) && Completion::is_one(event))?;
        Some(CostPosition { at: event.log_time, index: chained.index, part: 0 })
    };
    let mut applied = core.ports.cluster.applied();
    let position = loop {
        let head = core.ports.cluster.view().state.chain.index.0;
        let mut left = Span { from, to: head };
        if left.is_empty() {
            applied.changed().await.ok()?;
            continue;
        }
        let events = scan_matching(core, &probe, &mut left, false).await.ok()?.events;
        if let Some(position) = events.iter().find_map(completion) {
            break position;
        }
        let skipped_to = if left.is_empty() { head + 1 } else { left.from };
        from = events.last().map_or(skipped_to, |last| last.index.0 + 1);
    };
    let records = core.ports.cluster.cost_scan(tenant, position, TimestampMs(u64::MAX), 1).await.ok()?;
    let record = records.first().filter(|record| record.call == Some(call))?;
    record.amount().ok().map(|amount| amount.to_string())
}
