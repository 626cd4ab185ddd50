//! Supplies the URI and the input schema for the inspection of arguments, and answers invalid ones.

use std::sync::Arc;

use only1mcp_domain::decide::{Reason, decoded_uri};
use only1mcp_domain::model::Upstream;
use only1mcp_inspection::Schema;
use only1mcp_mcp_protocol::json::{Line, RawObject, RpcError, raw, response, string, tool_text};
use only1mcp_mcp_protocol::modern::complete;
use only1mcp_mcp_protocol::{ListKind, Method, Target};
use serde_json::value::RawValue;

use crate::catalog::Catalog;
use crate::ports::Refused;
use crate::request::GatewayCall;

const REFUSAL: &str = "only1mcp/refusal";

/// The client's URI begins with the upstream's id, which would defeat anchored patterns. So rules see the upstream's own.
pub(crate) fn inspected_uri(target: &Target) -> Option<Box<str>> {
    let names_resource = !matches!(target.method, Method::CallTool | Method::GetPrompt | Method::Complete);
    names_resource.then(|| spellings(&target.own_name).into())
}

/// Returns the URI as JSON. One with escapes is followed by its decoded form, so that no escape defeats a pattern.
fn spellings(uri: &str) -> Box<RawValue> {
    let decoded = decoded_uri(uri);
    if decoded == uri { string(uri) } else { raw(&serde_json::json!([uri, decoded])) }
}

/// Returns the called tool's input schema; `None` if it declares none. A pinned tool is called only while its listed
/// schema is the approved one. `may_fetch`: the upstream may be asked for its list.
/// Errors: why the schema is not known.
pub(crate) async fn input_schema(
    catalog: &Arc<Catalog>,
    GatewayCall { caller, session, target, .. }: &GatewayCall,
    upstream: &Arc<Upstream>,
    may_fetch: bool,
) -> Result<Option<Arc<Schema>>, &'static str> {
    let is_pinned = catalog.cluster.state().is_pinned(upstream);
    let list = if may_fetch || is_pinned {
        Box::pin(catalog.tools_for_call(caller, session.as_ref(), upstream, &target.item)).await
    } else {
        catalog.pool.last_list(upstream, session.as_ref(), ListKind::Tools)
    };
    if let Some(tool) = list.iter().flat_map(|list| &list.items).find(|tool| tool.own_name == target.own_name)
    {
        return Ok(tool.input_schema());
    }
    let state = catalog.cluster.state();
    let pin = state.tool_pin(&upstream.tenant, &upstream.id, &target.own_name).filter(|_| is_pinned);
    let approved = pin.and_then(|pin| RawObject::parse(pin.approved.as_str()).ok());
    match approved.as_ref().and_then(|approved| approved.source("inputSchema")) {
        Some(schema) => Ok(Some(Arc::new(Schema::new(schema)))),
        None if list.is_some() => {
            Err("the upstream does not list this tool, so its input schema is not known")
        }
        None => Err("the upstream did not list its tools, so the input schema is not known"),
    }
}

/// Answers with a tool error, because clients show those to the model, and often hide protocol errors from it.
/// Source: MCP 2025-11-25, Tools, Error Handling.
pub(crate) fn correctable_refusal(call: &GatewayCall, refused: &Refused) -> Line {
    // A client that asked for a task of 2025-11-25 accepts no other result.
    let expects_task = refused.reason == Reason::PlaceholderNotAllowed
        && !call.is_sessionless
        && call.target.params.source("task").is_some();
    if call.target.method != Method::CallTool || expects_task {
        return RpcError::refused(refused).to_response(Some(&call.id.raw)).into();
    }
    let mut result = tool_refusal(refused);
    if call.is_sessionless {
        complete(call.target.method.name(), &mut result);
    }
    response(&call.id.raw, result.to_raw()).into()
}

pub(crate) fn tool_refusal(refused: &Refused) -> RawObject {
    let mut result = RawObject::of(&tool_text(&refused.message, true)).unwrap_or_default();
    result.set_meta(REFUSAL, raw(&RpcError::refused(refused).data));
    result
}
