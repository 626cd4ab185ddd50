//! Applies a call's masks to its answer: first the declared schema, then fields and rows, then the size of what is left.

use std::sync::Arc;

use only1mcp_content::pointer::Json;
use only1mcp_domain::model::{Mask, Upstream};
use only1mcp_inspection::{Cause, Schema, Verdict};
use only1mcp_mcp_protocol::json::{RawObject, RpcError, code};
use only1mcp_mcp_protocol::older::may_be_wrapped;
use only1mcp_mcp_protocol::{ListKind, Method, extensions};
use serde_json::json;
use tokio::sync::Semaphore;

use super::parts::AnswerParts;
use super::plan::Plan;
use crate::catalog::{Catalog, as_approved};
use crate::request::GatewayCall;

const TAKEN_OUT: &str = "only1mcp/taken_out";
/// Up to this size, masking takes less time than handing it to another thread.
const IN_PLACE_BYTES_MAX: usize = 8 << 10;
const UNREADABLE: &str = "it names a member twice, is nested too deeply, or has too many values";

/// Answers that are masked on other threads at one time. Each holds a tree of several times its size.
static PLACES: Semaphore = Semaphore::const_new(4);

pub(crate) struct Masked {
    /// The message for the client; `None` if it is the upstream's own.
    pub(crate) answer: Result<Option<RawObject>, RpcError>,
    pub(crate) taken_out: Vec<(String, u64)>,
    pub(crate) not_checked: Option<Cause>,
}

impl Masked {
    /// The error names its cause, but nothing of the answer.
    fn withheld(code: &str, why: &str, ask: &str) -> Self {
        let message = format!("the call has run, but its answer is withheld ({code}): {why}; {ask}");
        let error = RpcError::new(code::REFUSED, message)
            .with_data(json!({"code": code, "ask": ask, "retry": false}));
        Self { answer: Err(error), taken_out: vec![(code.to_owned(), 1)], not_checked: None }
    }

    fn not_checked(cause: Cause, why: &str) -> Self {
        Self {
            not_checked: Some(cause),
            ..Self::withheld("answer_not_checked", why, "tell the upstream's operator")
        }
    }

    fn or_not_checked(self, cause: Option<Cause>) -> Self {
        Self { not_checked: self.not_checked.or(cause), ..self }
    }

    /// The result of a task would be fetched past the masks.
    pub(crate) fn of_task() -> Self {
        let (why, ask) = ("it is the result of a task, and a mask applies", "call the tool without a task");
        Self { not_checked: Some(Cause::TaskResult), ..Self::withheld("answer_not_checked", why, ask) }
    }
}

/// `message` has a result that is an object, or an error.
pub(crate) async fn mask_answer(
    catalog: &Arc<Catalog>,
    call: &GatewayCall,
    upstream: &Arc<Upstream>,
    masks: &[Arc<Mask>],
    message: RawObject,
    is_success: bool,
) -> Masked {
    let (plan, method) = (Plan::of(masks), call.target.method);
    let mut unlisted = None;
    let schema = if plan.checks_schema && is_success && method == Method::CallTool {
        let Some(tool) = definition(catalog, call, upstream).await else {
            return Masked::not_checked(
                Cause::ToolNotListed,
                "the tool's output schema is not known, because its upstream did not list its tools",
            );
        };
        unlisted = tool.is_none().then_some(Cause::ToolNotListed);
        tool.and_then(|tool| tool.source("outputSchema").map(str::to_owned))
    } else {
        None
    };
    if schema.is_none() && (!plan.hides_data || message.size() <= IN_PLACE_BYTES_MAX) {
        return apply(plan, method, &message).or_not_checked(unlisted);
    }
    let place = PLACES.acquire().await;
    let work = move || {
        let _place = place;
        let result = message.source("result").unwrap_or_default();
        match schema.map_or(Ok(unlisted), |schema| check_schema(&schema, result)) {
            Ok(cause) => apply(plan, method, &message).or_not_checked(cause),
            Err(withheld) => *withheld,
        }
    };
    tokio::task::spawn_blocking(work)
        .await
        .unwrap_or_else(|_| Masked::not_checked(Cause::Interrupted, "masking failed"))
}

/// Returns what was approved of the called tool, or else what is listed. `Some(None)` for a tool that is in no list.
pub(super) async fn definition(
    catalog: &Arc<Catalog>,
    call: &GatewayCall,
    upstream: &Arc<Upstream>,
) -> Option<Option<RawObject>> {
    let (state, name) = (catalog.cluster.state(), &call.target.own_name);
    let is_pinned = state.is_pinned(upstream);
    let pin = state.tool_pin(&upstream.tenant, &upstream.id, name).filter(|_| is_pinned);
    let approved = pin.and_then(|pin| RawObject::parse(pin.approved.as_str()).ok());
    // Of a long definition only a digest is pinned.
    let whole = approved.as_ref().filter(|approved| approved.source("digest").is_none());
    // A pin does not say whether the upstream wraps its results on this connection.
    if whole.is_some_and(|whole| !may_be_wrapped(whole)) {
        return Some(approved);
    }
    let Ok(list) = catalog.pool.items(upstream, call.session.as_ref(), ListKind::Tools).await else {
        return whole.cloned().map(Some);
    };
    match list.items.iter().find(|tool| tool.own_name == *name) {
        Some(tool) if is_pinned => RawObject::of(&as_approved(&state, upstream, tool)?).map(Some),
        Some(tool) => RawObject::of(&tool.raw).map(Some),
        None => (approved.is_none() || whole.is_some()).then(|| whole.cloned()),
    }
}

fn apply(mut plan: Plan, method: Method, message: &RawObject) -> Masked {
    let masked = apply_as_planned(&plan, method, message);
    let result = message.source("result").filter(|_| masked.answer.is_ok());
    if result.is_some_and(|result| plan.widen(&masked.taken_out, result)) {
        return apply_as_planned(&plan, method, message);
    }
    masked
}

fn apply_as_planned(plan: &Plan, method: Method, message: &RawObject) -> Masked {
    let member = if message.source("result").is_some() { "result" } else { "error" };
    let body = message.source(member).unwrap_or_default();
    if !plan.hides_data {
        let bytes = body.len() + extensions(message).map_or(0, |unknown| unknown.len());
        return check_size(plan, bytes).unwrap_or(Masked {
            answer: Ok(None),
            taken_out: Vec::new(),
            not_checked: None,
        });
    }
    let Some(tree) = Json::parse(body) else { return Masked::not_checked(Cause::Unreadable, UNREADABLE) };
    let mut parts = AnswerParts::new(plan);
    let (kept, holder) =
        if member == "result" { (parts.result(method, tree), "_meta") } else { (parts.error(tree), "data") };
    let (kept, tally) = (kept.to_text(), parts.into_tally());
    if let Some(withheld) = check_size(plan, kept.len()) {
        return withheld;
    }
    let members = kept.strip_suffix('}').unwrap_or_default();
    let mask_report = match (tally.is_empty(), members) {
        (true, _) => String::new(),
        (false, "{") => format!(r#""{holder}":{}"#, json!({TAKEN_OUT: tally})),
        (false, _) => format!(r#","{holder}":{}"#, json!({TAKEN_OUT: tally})),
    };
    let Ok(answer) = RawObject::parse(format!(r#"{{"jsonrpc":"2.0","{member}":{members}{mask_report}}}}}"#))
    else {
        return Masked::not_checked(Cause::Unreadable, UNREADABLE);
    };
    let taken_out = tally.into_iter().map(|(what, times)| (what.to_owned(), times)).collect();
    Masked { answer: Ok(Some(answer)), taken_out, not_checked: None }
}

/// Returns why a result that passes was not fully checked. Errors: it is withheld.
fn check_schema(schema: &str, result: &str) -> Result<Option<Cause>, Box<Masked>> {
    let broken =
        |why: &str| Box::new(Masked::withheld("answer_breaks_schema", why, "tell the upstream's operator"));
    let Some(mut result) = Json::parse(result) else {
        return Err(Box::new(Masked::not_checked(Cause::Unreadable, UNREADABLE)));
    };
    let Some(structured) = result.take("structuredContent").map(|value| value.to_text()) else {
        return Err(broken("the tool declares an output schema, and has sent no structured content"));
    };
    drop(result);
    match Schema::new(schema).check(&structured) {
        Verdict::Valid => Ok(None),
        Verdict::Incomplete(why) => Ok(Some(why.cause())),
        Verdict::Breaks(broken_at) => {
            Err(broken(&format!("it does not meet {} of the tool's output schema", broken_at.at)))
        }
        Verdict::Unknown(why) => Err(Box::new(Masked::not_checked(why.cause(), &why.describe("output")))),
    }
}

/// Half of a text or of a JSON value would mislead, so nothing is cut to size.
fn check_size(plan: &Plan, bytes: usize) -> Option<Masked> {
    let bytes_max = plan.bytes_max.filter(|bytes_max| bytes > *bytes_max)?;
    let why = format!("it is larger than the {bytes_max} bytes that a mask allows");
    Some(Masked::withheld("answer_too_large", &why, "ask the tool for less"))
}
