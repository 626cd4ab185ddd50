//! Runs calls through the pipeline, and writes the streams of the three APIs.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use only1mcp_domain::State;
use only1mcp_domain::activity::{CallOutcome, ItemKind};
use only1mcp_domain::decide::{ActiveRule, Hints, Reason};
use only1mcp_domain::hash::Sha3;
use only1mcp_domain::ids::RecordId;
use only1mcp_domain::model::{
    Checker, CheckerType, CustomDetector, Glob, InspectionAction, InspectionRule, Tags, Upstream,
};
use only1mcp_domain::price::{Amounts, Meter};
use only1mcp_domain::state::Versioned;
use only1mcp_inspection::Schema;
use only1mcp_models::content::{ContentError, EventFormat, WholeFormat, WholeMessage, protected_values};
use only1mcp_pipeline::held::Held;
use only1mcp_pipeline::ports::{Refused, ReportedUsage};
use only1mcp_pipeline::{
    Admitted, ArgumentChanges, Call, Failure, FindProtected, OpenStream, Pipeline, Protocol,
};
use only1mcp_pipeline_test_support::node::{ITEM, Node, caller, tenant, upstream};
use serde_json::{Value, json};

pub const MASKED: &str = "[masked:pattern.1]";

struct Model;

impl Protocol for Model {
    fn is_draining(&self) -> bool {
        false
    }

    async fn awaits_pin_approval(&self, _: &Arc<Upstream>) -> bool {
        false
    }

    async fn hints(&self, _: &Arc<Upstream>) -> Option<Hints> {
        None
    }

    async fn input_schema(&self, _: &Arc<Upstream>, _: bool) -> Result<Option<Arc<Schema>>, &'static str> {
        Ok(None)
    }

    fn inspected_uri(&self) -> Option<Box<str>> {
        None
    }

    fn protected_values(&self) -> Option<FindProtected> {
        Some(protected_values)
    }

    fn earlier_changes(&self) -> Option<&ArgumentChanges> {
        None
    }

    fn policy_version(&self) -> u64 {
        0
    }

    async fn abandoned(&self) -> Reason {
        std::future::pending().await
    }
}

pub fn with_rule(change: impl FnOnce(&mut InspectionRule)) -> Node {
    let mut rule = InspectionRule::new(tenant(), RecordId::new("r").unwrap(), Glob::new("*").unwrap());
    (rule.action, rule.patterns) = (InspectionAction::Mask, vec![r"SECRET( \d+)*|\d{7}".to_owned()]);
    change(&mut rule);
    Node { rules: vec![Arc::new(ActiveRule::new(rule, 1))], ..Node::default() }
}

pub fn masking() -> Node {
    // Unlike a pattern, a detector reads numbers too.
    let number =
        CustomDetector { name: "number".to_owned(), regex: r"^\d{7}$".to_owned(), keywords: Vec::new() };
    with_rule(|rule| rule.custom_detectors = vec![number])
}

/// Its webhook replaces `Ann` by `X`, and formats all JSON anew.
pub fn with_checker() -> Node {
    fn respond(request: &str) -> String {
        let request: Value = serde_json::from_str(&request.replace("Ann", "X")).unwrap();
        format!("{:#}", json!({"decision": "change", "content": request["content"]}))
    }
    let (mut state, id) = (State::default(), RecordId::new("c").unwrap());
    let value = Checker::new(tenant(), id.clone(), CheckerType::Webhook, "http://checker.example/");
    state.plain.checkers.insert((tenant(), id), Versioned { revision: 1, value });
    Node {
        state: Arc::new(state),
        checker: Some(respond),
        ..with_rule(|rule| (rule.checker, rule.patterns) = ("c".to_owned(), Vec::new()))
    }
}

pub fn used() -> ReportedUsage {
    ReportedUsage { amounts: Amounts::default().with(Meter::Call, 7), ..ReportedUsage::default() }
}

pub fn reason(failure: Failure<ContentError>) -> Reason {
    match failure {
        Failure::Error(error, _) => error.reason,
        Failure::Refused(refused) => refused.reason,
    }
}

pub async fn admit<T>(
    node: &Node,
    body: &str,
    then: impl AsyncFnOnce(&Call<'_, '_>, Admitted<'_>) -> T,
) -> T {
    admit_to(&node.pipeline(), node, body, then).await
}

pub async fn admit_to<T>(
    pipeline: &Pipeline,
    node: &Node,
    body: &str,
    then: impl AsyncFnOnce(&Call<'_, '_>, Admitted<'_>) -> T,
) -> T {
    let (caller, upstream, arguments, tags) = (caller(), upstream(), body.into(), Tags::default());
    let call = Call {
        caller: &caller,
        // The double has no provider, and the formats do not depend on the kind.
        kind: ItemKind::Prompt,
        item: ITEM,
        upstream: Some(&upstream.id),
        arguments: &arguments,
        argument_digest: Sha3::digest(body),
        tags: &tags,
        purpose: "",
        model: None,
    };
    let admitted = pipeline.admit(node, &Model, &call).await.unwrap().admitted;
    then(&call, admitted).await
}

/// Returns what the provider would get.
pub async fn prompt(node: &Node, body: &str) -> Result<String, Reason> {
    admit(node, body, async |call, admitted| {
        let inspection = admitted.handle().inspection();
        match inspection.unwrap().report().objections.first() {
            Some(objection) => Err(objection.reason),
            None => Ok(call.arguments_after(inspection).0.to_string()),
        }
    })
    .await
}

pub async fn whole(node: &Node, body: &str) -> Result<String, Reason> {
    let held = Held::new(WholeMessage { body: body.to_owned().into(), is_error: false });
    let released = admit(node, "{}", async move |_, call| {
        call.release_metered(&WholeFormat, held, Duration::ZERO, used()).await
    })
    .await;
    released.map(|released| text(released.answer.into_bytes())).map_err(reason)
}

pub async fn open(node: &Node) -> Result<OpenStream<EventFormat>, Refused> {
    admit(node, "{}", async |_, call| call.open_stream(EventFormat::default(), async { used() }).await).await
}

pub async fn pass(stream: &mut OpenStream<EventFormat>, chunk: impl AsRef<[u8]>) -> Result<String, Reason> {
    stream.pass(Held::new(Bytes::copy_from_slice(chunk.as_ref()))).await.map(text).map_err(reason)
}

/// Returns what the client gets, and why it gets no more.
pub async fn stream(node: &Node, events: &str, chunk_bytes: usize) -> (String, Option<Reason>) {
    let (mut stream, mut results) = (open(node).await.unwrap(), Vec::new());
    for chunk in events.as_bytes().chunks(chunk_bytes) {
        results.push(pass(&mut stream, chunk).await);
    }
    results.push(stream.end(CallOutcome::Success, used()).await.map(text).map_err(reason));
    (results.iter().flatten().cloned().collect(), results.into_iter().find_map(Result::err))
}

fn text(bytes: Bytes) -> String {
    String::from_utf8(bytes.to_vec()).unwrap()
}

pub fn sse(event: Value) -> String {
    let name = event["type"].as_str().map(|name| format!("event: {name}\n")).unwrap_or_default();
    format!("{name}data: {event}\n\n")
}

pub fn values_at(events: &str, pointer: &str) -> Vec<Value> {
    let parsed =
        events.lines().filter_map(|line| serde_json::from_str::<Value>(line.strip_prefix("data:")?).ok());
    parsed.filter_map(|event| event.pointer(pointer).cloned()).collect()
}

pub fn text_at(events: &str, pointer: &str) -> String {
    values_at(events, pointer).iter().filter_map(Value::as_str).collect()
}

pub fn chat(delta: Value) -> String {
    sse(
        json!({"id": "c1234567", "created": 1_234_567, "choices": [{"index": 0, "delta": delta, "finish_reason": null}]}),
    )
}

pub fn block(delta: Value) -> String {
    sse(json!({"type": "content_block_delta", "index": 0, "delta": delta}))
}

pub const CONTENT: &str = "/choices/0/delta/content";
pub const ARGUMENTS: &str = "/choices/0/delta/tool_calls/0/function/arguments";
pub const DONE: &str = "data: [DONE]\n\n";
/// Where events have their pieces.
pub const POINTERS: [&str; 7] = [
    CONTENT,
    ARGUMENTS,
    "/choices/0/delta/reasoning_content",
    "/delta/text",
    "/delta/thinking",
    "/delta/partial_json",
    "/delta",
];

/// Returns a complete stream of `text`, in pieces of these sizes.
pub fn events(pointer: &str, text: &str, sizes: &[usize]) -> String {
    let (mut all, mut rest, mut sizes) = (String::new(), text, sizes.iter().cycle());
    let (name, is_chat) = (pointer.rsplit('/').next().unwrap(), pointer.starts_with("/choices"));
    while !rest.is_empty() {
        let piece;
        (piece, rest) = rest.split_at(rest.ceil_char_boundary(*sizes.next().unwrap()));
        all += &match name {
            "arguments" => chat(json!({"tool_calls": [{"index": 0, "function": {name: piece}}]})),
            "delta" => sse(json!({"type": "response.output_text.delta", "output_index": 0, name: piece})),
            _ if is_chat => chat(json!({name: piece})),
            _ => block(json!({"type": "some_delta", name: piece})),
        };
    }
    all + &match name {
        "delta" => {
            sse(json!({"type": "response.output_text.done", "output_index": 0, "text": text}))
                + &sse(json!({"type": "response.completed"}))
        }
        _ if is_chat => sse(json!({"choices": [{"index": 0, "delta": {}, "finish_reason": "stop"}]})) + DONE,
        _ => sse(json!({"type": "content_block_stop", "index": 0})) + &sse(json!({"type": "message_stop"})),
    }
}

/// Returns base64 of data that is not text.
pub fn noise(bytes: usize) -> String {
    let alphabet = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let random = (0u32..).flat_map(|at| Sha3::digest(at.to_be_bytes()).0);
    random.take(bytes).map(|byte| char::from(alphabet[usize::from(byte % 64)])).collect()
}
