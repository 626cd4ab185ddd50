//! Tests that the usage of a call is reported for charging, however the call ends.

use std::sync::atomic::Ordering;
use std::time::Duration;

use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::ids::{MeteringId, TenantId};
use only1mcp_domain::model::Glob;
use only1mcp_domain::price::{Amounts, Meter, Metering, UsageSource};
use only1mcp_gateway::ports::ReportedUsage;
use serde_json::{Value, json};

use crate::scripted::{Scripted, always, json_body, sse_body, status};
use crate::world::{World, http, until};

fn metering() -> Metering {
    Metering {
        id: MeteringId::new("m").unwrap(),
        tenant: TenantId::new("acme").unwrap(),
        tools: Glob::new("up__*").unwrap(),
        provider: "maker".to_owned(),
        model: "m1".to_owned(),
        other_models: Vec::new(),
        model_pointer: Some("/_meta/usage/model".to_owned()),
        tags: Default::default(),
        total_pointer: None,
        usage: vec![
            (Meter::Output, UsageSource::Pointer("/_meta/usage/out".to_owned())),
            (Meter::Call, UsageSource::Counted),
        ],
        bounds: Amounts::default().with(Meter::Output, 10),
    }
}

async fn world(upstream: &Scripted) -> World {
    let world = World::new(vec![http("up", upstream.addr)]).await;
    *world.fake.metering.lock() = Some(metering());
    world
}

fn answer(usage: &Value) -> Value {
    json!({"content": [{"type": "text", "text": "x"}], "_meta": {"usage": usage}})
}

async fn used_by_an_answer(result: Value) -> (CallOutcome, ReportedUsage) {
    let upstream = always(result).await;
    let world = world(&upstream).await;
    world.ann().await.call(1, "up__t", json!({})).await;
    let completed = world.fake.completed_once().await;
    world.shutdown().await;
    (completed.outcome, completed.used)
}

#[tokio::test]
async fn usage_is_read_from_the_answer() {
    let (outcome, used) = used_by_an_answer(answer(&json!({"out": 7, "model": "m1-2026"}))).await;
    assert_eq!(outcome, CallOutcome::Success);
    assert_eq!(used.amounts.get(Meter::Output), Some(7));
    assert_eq!(used.amounts.get(Meter::Call), Some(1));
    assert!(used.amounts.get(Meter::Byte).is_some_and(|bytes| bytes > 50));
    assert!(used.amounts.get(Meter::Second).is_some());
    assert_eq!(used.model.as_deref(), Some("m1-2026"));
    // Usage above the declared bound is reported in full. The enforcer handles the overrun.
    let (_, over) = used_by_an_answer(answer(&json!({"out": 4_000}))).await;
    assert_eq!((over.amounts.get(Meter::Output), over.model), (Some(4_000), None));
    // A failed tool has the same usage.
    let mut failed = answer(&json!({"out": 3}));
    failed["isError"] = json!(true);
    let (outcome, used) = used_by_an_answer(failed).await;
    assert_eq!((outcome, used.amounts.get(Meter::Output)), (CallOutcome::ToolError, Some(3)));
}

/// The enforcer limits the size and bandwidth of calls by these numbers.
#[tokio::test]
async fn bytes_of_a_call_are_reported_both_ways() {
    let result = answer(&json!({"out": 7}));
    let upstream = always(result.clone()).await;
    let world = world(&upstream).await;
    let arguments = json!({"text": "x".repeat(100)});
    world.ann().await.call(1, "up__t", arguments.clone()).await;
    world.fake.completed_once().await;
    let asked = world.fake.admitted.lock()[0].clone();
    assert_eq!(asked.input_bytes, arguments.to_string().len() as u64);
    crate::world::until("the answer", || world.fake.paced.lock().len() == 2).await;
    let paced = world.fake.paced.lock().clone();
    assert!(paced.iter().all(|(tenant, _)| *tenant == asked.caller.tenant));
    let (there, back) = (paced[0].1, paced[1].1);
    assert!(there > asked.input_bytes && there < asked.input_bytes + 200, "{there}");
    assert!(back > result.to_string().len() as u64, "{back}");
    world.shutdown().await;
}

#[tokio::test]
async fn invalid_usage_is_ignored() {
    for garbage in
        [json!({"out": -7}), json!({"out": "many"}), json!({"out": 1.5}), json!(null), json!([1, 2])]
    {
        let (outcome, used) = used_by_an_answer(answer(&garbage)).await;
        assert_eq!(outcome, CallOutcome::Success);
        assert_eq!(used.amounts.get(Meter::Output), None, "{garbage}");
        assert_eq!(used.amounts.get(Meter::Call), Some(1));
    }
}

#[tokio::test]
async fn usage_of_an_unanswered_call_is_unknown() {
    let dying = Scripted::new(|_| Box::pin(async { status(500) })).await;
    let world_of_dying = world(&dying).await;
    world_of_dying.ann().await.call(1, "up__t", json!({})).await;
    let completed = world_of_dying.fake.completed_once().await;
    assert_eq!((completed.outcome, completed.used), (CallOutcome::UpstreamFailed, ReportedUsage::default()));
    world_of_dying.shutdown().await;

    let silent = Scripted::new(|_| Box::pin(std::future::pending())).await;
    let mut hanging = http("up", silent.addr);
    hanging.call_timeout_ms = 300;
    let world_of_silent = World::new(vec![hanging]).await;
    *world_of_silent.fake.metering.lock() = Some(metering());
    world_of_silent.ann().await.call(1, "up__t", json!({})).await;
    let completed = world_of_silent.fake.completed_once().await;
    assert_eq!((completed.outcome, completed.used), (CallOutcome::TimedOut, ReportedUsage::default()));
    world_of_silent.shutdown().await;
}

/// Returns the output tokens and calls that are reported if the upstream responds with this status and these members,
/// optionally after progress.
async fn used_by(code: u16, members: Value, has_progress: bool) -> (Option<u64>, Option<u64>) {
    let upstream = Scripted::new(move |message| {
        let mut response = if members.is_null() {
            status(code)
        } else if let Some(text) = members.as_str() {
            status(code).map(|_| text.to_owned().into())
        } else {
            let mut answer = members.clone();
            answer["jsonrpc"] = json!("2.0");
            answer["id"] = message["id"].clone();
            let params = json!({"progressToken": message["id"], "progress": 1});
            let progress = json!({"jsonrpc": "2.0", "method": "notifications/progress", "params": params});
            if has_progress {
                sse_body(format!("data: {progress}\n\ndata: {answer}\n\n").into())
            } else {
                json_body(answer.to_string())
            }
        };
        *response.status_mut() = code.try_into().unwrap();
        Box::pin(async { response })
    })
    .await;
    let world = world(&upstream).await;
    world.ann().await.call(1, "up__t", json!({})).await;
    let used = world.fake.completed_once().await.used.amounts;
    world.shutdown().await;
    (used.get(Meter::Output), used.get(Meter::Call))
}

const NOTHING: (Option<u64>, Option<u64>) = (Some(0), Some(0));
const UNKNOWN: (Option<u64>, Option<u64>) = (None, Some(1));

#[tokio::test]
async fn rejecting_statuses_have_no_usage() {
    for code in [302, 400, 401, 403, 404, 413, 429, 503] {
        assert_eq!(used_by(code, Value::Null, false).await, NOTHING, "{code}");
    }
    for (reason, expected) in
        [("remote connection failure", NOTHING), ("connection termination", (None, None))]
    {
        assert_eq!(used_by(503, json!(format!("reset reason: {reason}")), false).await, expected, "{reason}");
    }
    for code in [408, 502, 504] {
        assert_eq!(used_by(code, Value::Null, false).await, (None, None), "{code}");
    }
}

#[tokio::test]
async fn errors_are_rejections_only_without_evidence_of_work() {
    let (usage, reported) = (json!({"usage": {"out": 4}}), (Some(4), Some(1)));
    for (code, error, has_progress, expected) in [
        (200, json!({"code": -32602, "message": "no"}), false, NOTHING),
        (200, json!({"code": -32601, "message": "no"}), false, NOTHING),
        (429, json!({"code": -32000, "message": "no"}), false, NOTHING),
        (200, json!({"code": -32603, "message": "no"}), false, UNKNOWN),
        (200, json!({"code": -32602, "message": "no"}), true, UNKNOWN),
        (200, json!({"code": -32602, "message": "Output validation error: no"}), false, UNKNOWN),
        (200, json!({"code": -32602, "message": "no", "data": usage}), false, reported),
        (500, json!({"code": -32603, "message": "no", "data": {"_meta": usage}}), false, reported),
    ] {
        assert_eq!(used_by(code, json!({"error": error}), has_progress).await, expected, "{error}");
    }
}

#[tokio::test]
async fn argument_errors_of_the_sdks_have_no_usage() {
    for (text, expected) in [
        ("MCP error -32602: Input validation error: Invalid arguments for tool t: x", NOTHING),
        ("MCP error -32602: Tool t not found", NOTHING),
        ("Error executing tool t: 2 validation errors for tArguments\nx", NOTHING),
        ("1 validation error for call[t]\nx", NOTHING),
        ("Unknown tool: t", NOTHING),
        ("Unknown tool: 't'", NOTHING),
        ("Input validation error: 'x' is a required property", NOTHING),
        ("validating \"arguments\": validating root: x", NOTHING),
        ("failed to deserialize parameters: missing field `x`", (Some(0), Some(1))),
        ("search: failed to deserialize parameters: x", UNKNOWN),
        ("validating tool output: x", UNKNOWN),
        ("Unknown tool: search", UNKNOWN),
        ("MCP error -32602: Input validation error: Invalid arguments for tool search: x", UNKNOWN),
        ("MCP error -32602: Output validation error: x", UNKNOWN),
        ("Error executing tool t: 1 validation error for tOutput\nx", UNKNOWN),
        ("Error executing tool t: Input validation error: x", UNKNOWN),
    ] {
        let result = json!({"isError": true, "content": [{"type": "text", "text": text}]});
        assert_eq!(used_by(200, json!({"result": result}), false).await, expected, "{text}");
    }
}

#[tokio::test]
async fn usage_of_a_cancelled_call_is_unknown() {
    let silent = Scripted::new(|_| Box::pin(std::future::pending())).await;
    let world = world(&silent).await;
    let client = world.ann().await;
    let cancelling = async {
        until("the call is sent", || !silent.texts("tools/call").is_empty()).await;
        let cancelled =
            json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": {"requestId": 1}});
        client.post(&cancelled).await;
    };
    tokio::join!(client.call(1, "up__t", json!({})), cancelling);
    let completed = world.fake.completed_once().await;
    assert_eq!((completed.outcome, completed.used), (CallOutcome::Cancelled, ReportedUsage::default()));
    world.shutdown().await;
}

/// A client that disconnects has not cancelled. Its call is answered and charged by its usage.
#[tokio::test]
async fn disconnected_client_is_charged_for_its_call() {
    let upstream = Scripted::new(|message| {
        let text = json!({"jsonrpc": "2.0", "id": message["id"], "result": answer(&json!({"out": 5}))});
        Box::pin(async move {
            tokio::time::sleep(Duration::from_millis(100)).await;
            json_body(text.to_string())
        })
    })
    .await;
    let world = world(&upstream).await;
    let client = world.ann().await;
    tokio::select! {
        _ = client.call(1, "up__t", json!({})) => panic!("the call ended before the client disconnected"),
        () = until("the call is sent", || !upstream.texts("tools/call").is_empty()) => {}
    }
    let completed = world.fake.completed_once().await;
    assert_eq!(
        (completed.outcome, completed.used.amounts.get(Meter::Output)),
        (CallOutcome::Success, Some(5))
    );
    world.shutdown().await;
}

#[tokio::test]
async fn unsent_call_has_no_usage() {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let nowhere = listener.local_addr().unwrap();
    drop(listener);
    let world = World::new(vec![http("up", nowhere)]).await;
    *world.fake.metering.lock() = Some(metering());
    world.ann().await.call(1, "up__t", json!({})).await;
    let completed = world.fake.completed_once().await;
    assert_eq!(completed.outcome, CallOutcome::UpstreamFailed);
    assert_eq!(completed.used.amounts.get(Meter::Output), Some(0));
    assert_eq!(completed.used.amounts.get(Meter::Call), Some(0));
    world.shutdown().await;
}

#[tokio::test]
async fn call_cancelled_while_it_waits_for_bandwidth_has_no_usage() {
    let upstream = Scripted::new(|_| Box::pin(std::future::pending())).await;
    let world = world(&upstream).await;
    let client = world.ann().await;
    world.fake.held_back_from.store(0, Ordering::SeqCst);
    let cancelled = async {
        until("the call waits", || !world.fake.paced.lock().is_empty()).await;
        let params = json!({"requestId": 1});
        client.post(&json!({"jsonrpc": "2.0", "method": "notifications/cancelled", "params": params})).await;
        world.fake.completed_once().await
    };
    let (completed, answer) = tokio::join!(cancelled, client.call(1, "up__t", json!({})));
    assert!(answer.is_null(), "{answer}");
    assert_eq!(completed.outcome, CallOutcome::Cancelled);
    assert_eq!(completed.used.amounts.get(Meter::Output), Some(0));
    let sent = ["tools/call", "notifications/cancelled"].map(|method| upstream.texts(method).len());
    assert_eq!(sent, [0, 0], "the upstream never saw the call");
    world.shutdown().await;
}
