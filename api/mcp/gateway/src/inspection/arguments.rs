//! Inspects a call's arguments before it is admitted. The step refuses nothing itself: its report goes into the decision.

use std::sync::{Arc, Mutex};

use only1mcp_domain::decide::{ActiveRule, decoded_uri};
use only1mcp_domain::inspection::ArgumentReport;
use only1mcp_domain::model::{InspectionRule, Place, Upstream};
use only1mcp_inspection::{Scanner, Schema};
use serde_json::value::RawValue;

use super::checkers::CallCheckers;
use super::examine::{CallInspection, on_other_thread};
use crate::call::GatewayCall;
use crate::crypto::digest_of;
use crate::dispatch::Dispatcher;
use crate::json::{Line, RawObject, RpcError, raw, response, string, tool_text};
use crate::ports::Refused;
use crate::protocol::{ListKind, Method};

const REFUSAL: &str = "only1mcp/refusal";

/// `None` if the call is not inspected. The decision refuses such a call if an enforcing rule applies to it.
pub(crate) async fn inspect_arguments(
    dispatcher: &Arc<Dispatcher>,
    call: &GatewayCall,
    upstream: &Arc<Upstream>,
    rules: Vec<Arc<ActiveRule>>,
) -> Option<Arc<CallInspection>> {
    let (caller, target) = (&call.caller, &call.target);
    // Whoever may not call the tool causes no request to its upstream or to a checker.
    let reaches_out =
        |rule: &InspectionRule| !rule.checker.is_empty() || (rule.input_schema && rule.enforces());
    if rules.iter().any(|rule| reaches_out(&rule.record)) && !dispatcher.policy.may_call(caller, &target.item)
    {
        return None;
    }
    let scanners = compiled(dispatcher, call, &rules).await?;
    let validating = || scanners.iter().map(|scanner| &scanner.rule).filter(|rule| rule.input_schema);
    let schema = if target.method == Method::CallTool && validating().next().is_some() {
        let may_fetch = validating().any(InspectionRule::enforces);
        input_schema(dispatcher, call, upstream, may_fetch).await
    } else {
        Ok(None)
    };
    let mut inspection = CallInspection {
        tenant: caller.tenant.clone(),
        scanners: scanners.clone(),
        schema: schema.clone().unwrap_or_default(),
        checkers: CallCheckers::new(dispatcher, call, &scanners),
        report: Arc::default(),
        changed: None,
        answer_findings: Mutex::default(),
        metrics: dispatcher.metrics.clone(),
    };
    // The client's URI begins with the upstream's id, which would defeat anchored patterns.
    let names_resource = !matches!(target.method, Method::CallTool | Method::GetPrompt | Method::Complete);
    let own_uri = names_resource.then(|| spellings(&target.own_name));
    let json = own_uri.as_deref().map_or(&*target.arguments, RawValue::get);
    let mut examination = inspection.examine(Place::Arguments, json).await;
    if let Err(why) = schema {
        validating()
            .filter(|rule| rule.enforces())
            .for_each(|rule| examination.fail_at(rule, Place::Arguments, why));
    }
    // The upstream gets the URI of a resource from its name, so changing it here would have no effect.
    if names_resource && examination.changed.take().is_some() {
        let masking = inspection.rules().filter(|rule| rule.enforces() && rule.inspects(Place::Arguments));
        let masking: Vec<_> =
            masking.filter(|rule| examination.findings.iter().any(|found| found.rule == rule.id)).collect();
        masking.into_iter().for_each(|rule| examination.fail(rule, "the URI of a resource cannot be masked"));
    }
    let objections = examination.objections(&scanners);
    let rules = rules.iter().map(|rule| (rule.record.id.clone(), rule.revision)).collect();
    inspection.report = Arc::new(ArgumentReport { rules, findings: examination.findings, objections });
    inspection.changed = examination.changed.map(|json| {
        let digest = digest_of(json.as_bytes());
        (json.into(), digest)
    });
    Some(Arc::new(inspection))
}

/// Returns the URI as JSON. One with escapes is followed by its decoded form, so that no escape defeats a pattern.
fn spellings(uri: &str) -> Box<RawValue> {
    let decoded = decoded_uri(uri);
    if decoded == uri { string(uri) } else { raw(&serde_json::json!([uri, decoded])) }
}

/// The first call under a rule compiles it, on another thread.
async fn compiled(
    dispatcher: &Dispatcher,
    call: &GatewayCall,
    rules: &[Arc<ActiveRule>],
) -> Option<Arc<[Arc<Scanner>]>> {
    if rules.iter().all(|rule| rule.is_prepared() || !rule.record.scans_values()) {
        return prepare(rules, &[]);
    }
    let (rules, upstreams) = (rules.to_vec(), dispatcher.directory.upstreams(&call.caller.tenant));
    Box::pin(on_other_thread(move || prepare(&rules, &upstreams))).await.flatten()
}

fn prepare(rules: &[Arc<ActiveRule>], upstreams: &[Arc<Upstream>]) -> Option<Arc<[Arc<Scanner>]>> {
    rules
        .iter()
        .map(|rule| rule.prepared(|record| Arc::new(Scanner::new(record, upstreams))).cloned())
        .collect()
}

/// Returns the called tool's input schema; `None` if it declares none. A pinned tool is called only while its listed
/// schema is the approved one. `may_fetch`: the upstream may be asked for its list.
/// Errors: why the schema is not known.
async fn input_schema(
    dispatcher: &Arc<Dispatcher>,
    GatewayCall { caller, session, target, .. }: &GatewayCall,
    upstream: &Arc<Upstream>,
    may_fetch: bool,
) -> Result<Option<Arc<Schema>>, &'static str> {
    let is_pinned = dispatcher.cluster.state().is_pinned(upstream);
    let list = if may_fetch || is_pinned {
        Box::pin(dispatcher.catalogue.tools_for_call(caller, session.as_ref(), upstream, &target.item)).await
    } else {
        dispatcher.pool.last_list(upstream, session.as_ref(), ListKind::Tools)
    };
    if let Some(tool) = list.iter().flat_map(|list| &list.items).find(|tool| tool.own_name == target.own_name)
    {
        return Ok(tool.input_schema());
    }
    let state = dispatcher.cluster.state();
    let pin = state.tool_pin(&upstream.tenant, &upstream.id, &target.own_name).filter(|_| is_pinned);
    let approved = pin.and_then(|pin| RawObject::parse(pin.approved.as_str()).ok());
    match approved.as_ref().and_then(|approved| approved.source("inputSchema")) {
        Some(schema) => Ok(Some(Arc::new(Schema::new(schema)))),
        None if list.is_some() => {
            Err("the upstream does not list this tool, so its input schema is not known")
        }
        None => Err("the upstream gives no list of tools, so the input schema is not known"),
    }
}

/// Answers with a tool error, because clients show those to the model, and often hide protocol errors from it.
/// Source: MCP 2025-11-25, Tools, Error Handling.
pub(crate) fn invalid_arguments(call: &GatewayCall, refused: &Refused) -> Line {
    let mut result = RawObject::of(&tool_text(&refused.message, true)).unwrap_or_default();
    result.set_meta(REFUSAL, raw(&RpcError::refused(refused).data));
    if call.is_sessionless {
        crate::sessionless::complete(call.target.method.name(), &mut result);
    }
    response(&call.id.raw, result.to_raw()).into()
}
