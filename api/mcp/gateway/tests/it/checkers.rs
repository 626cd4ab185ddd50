//! Tests of external checkers over HTTP: their failures, their bounds, and the real Presidio.

use std::net::SocketAddr;
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use axum::response::Response;
use futures_util::future::{BoxFuture, join_all};
use only1mcp_domain::decide::ActiveRule;
use only1mcp_domain::ids::{RecordId, TenantId};
use only1mcp_domain::limits::{CHECKER_REQUESTS_PER_TENANT_MAX, CHECKER_TIMEOUT_MS_MAX};
use only1mcp_domain::model::{
    Checker, CheckerType, Glob, InspectionAction, InspectionRule, NotChecked, Place,
};
use only1mcp_domain::state::Versioned;
use only1mcp_test_support::peers::{peer, peer_file};
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, BufReader};
use tokio::process::Command;
use tokio::sync::watch;

use crate::scripted::{Scripted, always, json_body, status, text_result};
use crate::world::{World, hold_port, http, until};

const PASS: &str = r#"{"decision": "pass"}"#;

fn checker(r#type: CheckerType, url: &str) -> Checker {
    let (tenant, id) = (TenantId::new("acme").unwrap(), RecordId::new("guard").unwrap());
    Checker { timeout_ms: CHECKER_TIMEOUT_MS_MAX, ..Checker::new(tenant, id, r#type, url) }
}

/// Stores the checker, and a masking rule that uses it for all tools.
fn install(world: &World, checker: Checker, places: &[Place]) {
    let key = (checker.tenant.clone(), checker.id.clone());
    let rule = InspectionRule {
        checker: checker.id.to_string(),
        action: InspectionAction::Mask,
        places: places.to_vec(),
        ..InspectionRule::new(key.0.clone(), key.1.clone(), Glob::new("*").unwrap())
    };
    *world.fake.inspection_rules.lock() = vec![Arc::new(ActiveRule::new(rule, 1))];
    world.fake.state.lock().plain.checkers.insert(key, Versioned { revision: 1, value: checker });
}

/// Starts a webhook that gets the path of each request.
async fn webhook<F>(respond: F) -> SocketAddr
where
    F: Fn(&str) -> BoxFuture<'static, Response> + Clone + Send + Sync + 'static,
{
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    let app = axum::Router::new().fallback(move |uri: http::Uri, _body: String| respond(uri.path()));
    tokio::spawn(async move { axum::serve(listener, app).await });
    address
}

#[tokio::test]
async fn failures_withhold_the_answer_unless_the_checker_fails_open() {
    const RESPONSE_BYTES_MAX: usize = 4_096;
    let hook = webhook(|path| {
        let response = match path {
            "/largest" => json_body(format!("{PASS:RESPONSE_BYTES_MAX$}")),
            "/too-large" => json_body(format!("{PASS:RESPONSE_BYTES_MAX$} ")),
            "/moved" => Response::builder()
                .status(307)
                .header("location", "/largest")
                .body(Default::default())
                .unwrap(),
            "/invalid" => json_body("SECRET"),
            "/silent" => return Box::pin(std::future::pending()),
            _ => status(500),
        };
        Box::pin(async { response })
    })
    .await;
    let (_held, nobody) = hold_port();
    let upstream = always(text_result("done")).await;
    let world = World::with(1, vec![http("up", upstream.addr)], |config| {
        config.upstream_message_bytes_max = RESPONSE_BYTES_MAX;
    })
    .await;
    let client = world.ann().await;
    let at =
        |address: SocketAddr, path: &str| checker(CheckerType::Webhook, &format!("http://{address}/{path}"));

    install(&world, at(hook, "largest"), &[Place::Results]);
    assert_eq!(client.call(1, "up__t", json!({})).await["result"]["content"][0]["text"], "done");
    for (failing, cause) in [
        (at(hook, "too-large"), "sent an invalid response: it is truncated or too large"),
        (at(hook, "moved"), "responded with HTTP status 307"),
        (at(hook, "invalid"), "sent an invalid response"),
        (at(hook, "broken"), "responded with HTTP status 500"),
        (Checker { timeout_ms: 20, ..at(hook, "silent") }, "did not respond within 20 ms"),
        (at(nobody, ""), "cannot be reached"),
    ] {
        install(&world, failing.clone(), &[Place::Results]);
        let answer = client.call(2, "up__t", json!({})).await;
        assert_eq!(answer["error"]["data"]["code"], "inspection_failed", "{answer}");
        let text = answer.to_string();
        assert!(text.contains(&format!("checker guard {cause}")) && !text.contains("SECRET"), "{text}");

        install(&world, Checker { fail_open: true, ..failing }, &[Place::Results]);
        assert_eq!(client.call(3, "up__t", json!({})).await["result"]["content"][0]["text"], "done");
    }
    let checks = world.gateway.calls_by_name().tenants["acme"].checks.clone();
    assert_eq!(Vec::from_iter(checks), [("failed", 10), ("success", 1), ("timed_out", 2)]);
}

#[tokio::test]
async fn checker_requests_per_tenant_max() {
    const CALLS: usize = CHECKER_REQUESTS_PER_TENANT_MAX + 1;
    let (arrived, released) = (Arc::new(AtomicUsize::new(0)), watch::Sender::new(false));
    let (count, release) = (arrived.clone(), released.subscribe());
    let hook = webhook(move |_| {
        count.fetch_add(1, Ordering::SeqCst);
        let mut release = release.clone();
        Box::pin(async move {
            let _ = release.wait_for(|released| *released).await;
            json_body(PASS)
        })
    })
    .await;
    let upstream = always(text_result("done")).await;
    let mut up = http("up", upstream.addr);
    up.concurrency_max = CALLS as u32;
    let world = World::with(1, vec![up], |config| config.requests_per_session_max = CALLS).await;
    install(&world, checker(CheckerType::Webhook, &format!("http://{hook}/")), &[Place::Arguments]);
    let client = world.ann().await;

    let calls = join_all((1..=CALLS as u64).map(|id| client.call(id, "up__t", json!({}))));
    let observe = async {
        until("all calls", || world.gateway.metrics().requests_in_flight == CALLS as u64).await;
        until("the most requests", || arrived.load(Ordering::SeqCst) >= CHECKER_REQUESTS_PER_TENANT_MAX)
            .await;
        assert_eq!(arrived.load(Ordering::SeqCst), CHECKER_REQUESTS_PER_TENANT_MAX);
        released.send_replace(true);
    };
    let (answers, ()) = tokio::join!(calls, observe);
    assert!(answers.iter().all(|answer| answer["result"]["content"][0]["text"] == "done"));
    assert_eq!(arrived.load(Ordering::SeqCst), CALLS);
}

fn sent_arguments(upstream: &Scripted) -> serde_json::Value {
    let sent: serde_json::Value = serde_json::from_str(upstream.texts("tools/call").last().unwrap()).unwrap();
    sent["params"]["arguments"].clone()
}

#[tokio::test]
async fn extended_presidio_masks_arguments_and_results() {
    let package = env!("CARGO_MANIFEST_DIR");
    let mut presidio = Command::new(peer("presidio-python"))
        .arg(format!("{package}/tests/it/presidio.py"))
        .arg(peer_file("spacy/model"))
        .stdout(Stdio::piped())
        .kill_on_drop(true)
        .spawn()
        .expect("run `cargo xtask test --extended`, which installs Presidio");
    let port = BufReader::new(presidio.stdout.take().unwrap()).lines().next_line().await.unwrap().unwrap();
    let analyzer = Checker {
        entities: vec!["PERSON".into(), "EMAIL_ADDRESS".into()],
        ..checker(CheckerType::Presidio, &format!("http://127.0.0.1:{port}/analyze"))
    };

    // The emoji has another length in each of UTF-8, UTF-16 and code points.
    let note = "😀\nPlease write to John Smith at john.smith@example.com today.";
    let masked = "😀\nPlease write to [masked:presidio.PERSON] at [masked:presidio.EMAIL_ADDRESS] today.";
    let upstream = always(text_result(&json!({"note": note}).to_string())).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    install(&world, analyzer.clone(), &[]);
    let client = world.ann().await;
    let answer = client.call(1, "up__t", json!({"note": note, "limit": 7})).await;
    assert_eq!(sent_arguments(&upstream), json!({"note": masked, "limit": 7}));
    assert_eq!(answer["result"]["content"][0]["text"], json!({"note": masked}).to_string(), "{answer}");

    assert_eq!(world.gateway.checker_gap(analyzer.clone()).await, None);

    // The other entities are still masked, unless the rule refuses what is not checked.
    let mut partial = analyzer.clone();
    partial.entities.push("UK_NINO".into());
    assert!(world.gateway.checker_gap(partial.clone()).await.unwrap().contains("for UK_NINO in"));
    install(&world, partial, &[Place::Results]);
    assert_eq!(
        client.call(2, "up__t", json!({})).await["result"]["content"][0],
        answer["result"]["content"][0]
    );
    let rule = InspectionRule::clone(&world.fake.inspection_rules.lock()[0].record);
    let strict = InspectionRule { not_checked: Some(NotChecked::Refuse), ..rule };
    *world.fake.inspection_rules.lock() = vec![Arc::new(ActiveRule::new(strict, 2))];
    let assert_refused = async |cause: &str| {
        let answer = client.call(3, "up__t", json!({})).await;
        assert_eq!(answer["error"]["data"]["code"], "inspection_failed");
        assert!(answer.to_string().contains(cause), "{answer}");
    };
    assert_refused("no recognizer for UK_NINO").await;

    install(&world, Checker { entities: vec!["UNKNOWN".into()], ..analyzer.clone() }, &[Place::Results]);
    assert_refused("no recognizer for UNKNOWN").await;
    install(&world, Checker { language: "de".into(), ..analyzer }, &[Place::Results]);
    assert_refused("the language de").await;
}
