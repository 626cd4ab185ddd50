//! Tests of who may use a session, and when it ends.

use std::sync::atomic::Ordering;

use http::Method;
use only1mcp_domain::activity::CallOutcome;
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_domain::model::{HeaderSecret, SessionMode, Upstream};
use only1mcp_domain::outcome::Effect;
use only1mcp_domain::secret_reference::Template;
use serde_json::{Value, json};

use crate::client::{Client, request};
use crate::real::serve;
use crate::scripted::{Scripted, always, json_body, text_result};
use crate::world::{World, http, until};

#[tokio::test]
async fn missing_and_unknown_keys_are_challenged() {
    let world = World::new(Vec::new()).await;
    for key in ["nope", ""] {
        let answer = world.client(key).post(&request(1, "ping", json!({}))).await;
        assert_eq!(answer.status, 401);
        assert!(answer.headers["www-authenticate"].to_str().unwrap().starts_with("Bearer"));
    }
    let mut client = world.client("");
    client.set("authorization", "");
    assert_eq!(client.get().await.status, 401);
    client.set("x-api-key", "key-ann");
    assert_eq!(client.initialize("2025-11-25").await["protocolVersion"], "2025-11-25");
    assert_eq!(world.gateway.metrics().unauthenticated, 3);
}

#[tokio::test]
async fn token_is_checked_by_the_tenant_that_the_request_names() {
    let world = World::new(Vec::new()).await;
    let mut ann = world.client("eyJ.of.ann");
    let refusal = async |client: &Client| {
        let answer = client.post(&request(1, "ping", json!({}))).await;
        assert_eq!(answer.status, 401);
        answer.value().await["error"]["message"].as_str().unwrap().to_owned()
    };
    assert!(refusal(&ann).await.contains("/t/TENANT/mcp"));
    ann.path = "/t/globex/mcp".into();
    assert!(refusal(&ann).await.contains("it has expired"));
    ann.path = "/t/acme/mcp".into();
    ann.initialize("2025-11-25").await;
    // The session is the key's, however that is proven.
    ann.set("authorization", "Bearer key-ann");
    assert_eq!(ann.ask(1, "ping", json!({})).await["result"], json!({}));
    assert_eq!(world.gateway.metrics().unauthenticated, 2);
}

/// Source: RFC 9728, 3.1 and 5.1.
#[tokio::test]
async fn clients_learn_where_their_people_log_in() {
    let world = World::new(Vec::new()).await;
    let mut client = world.client("nope");
    let challenge = async |client: &Client| {
        let answer = client.post(&request(1, "ping", json!({}))).await;
        assert_eq!(answer.status, 401);
        answer.headers["www-authenticate"].to_str().unwrap().to_owned()
    };
    for path in ["/mcp", "/t/acme/mcp", "/t/Not%20One/mcp"] {
        client.path = path.into();
        assert!(!challenge(&client).await.contains("resource_metadata"), "{path}");
    }
    let known = "/.well-known/oauth-protected-resource/t/globex/mcp";
    client.path = "/t/globex/mcp/".into();
    let received = challenge(&client).await;
    assert!(
        received.ends_with(&format!("resource_metadata=\"https://{}{known}\"", world.addr)),
        "{received}"
    );
    client.set("authorization", "");
    client.path = known.into();
    let answer = client.get().await;
    assert_eq!((answer.status, &answer.headers["access-control-allow-origin"]), (200, &"*".parse().unwrap()));
    let received = answer.value().await;
    assert_eq!(received["resource"], format!("https://{}/t/globex/mcp", world.addr));
    assert_eq!(received["authorization_servers"], json!(["https://sso.globex.example"]));
    client.path = "/.well-known/oauth-protected-resource/t/acme/mcp".into();
    assert_eq!(client.get().await.status, 404);
    client.set("origin", "https://client.example");
    for path in [known, "/register"] {
        client.path = path.into();
        let answer = client.send(http::Method::OPTIONS, "").await;
        assert_eq!(answer.status, 204, "{path}");
        assert_eq!(answer.headers["access-control-allow-origin"], "*");
        assert!(
            answer.headers["access-control-allow-headers"].to_str().unwrap().contains("mcp-protocol-version")
        );
    }
}

#[tokio::test]
async fn only_operators_may_name_another_tenant() {
    let world = World::new(Vec::new()).await;
    let mut ann = world.client("key-ann");
    ann.path = "/t/acme/mcp".into();
    ann.initialize("2025-11-25").await;
    for path in ["/t/globex/mcp", "/t/Not%20One/mcp"] {
        ann.path = path.into();
        assert_eq!(ann.post(&request(1, "ping", json!({}))).await.status, 403, "{path}");
    }
    ann.path = "/mcp".into();
    ann.set("host", "mcp.globex.example");
    assert_eq!(ann.post(&request(1, "ping", json!({}))).await.status, 403);
    let mut ops = world.client("key-ops");
    ops.path = "/t/globex/mcp".into();
    ops.initialize("2025-11-25").await;
    assert_eq!(ops.ask(1, "ping", json!({})).await["result"], json!({}));
    ops.path = "/mcp".into();
    assert_eq!(ops.post(&request(1, "ping", json!({}))).await.status, 404, "the session is globex's");
}

#[tokio::test]
async fn temporary_refusal_asks_for_another_try_and_keeps_the_session() {
    let world = World::new(Vec::new()).await;
    let ann = world.ann().await;
    for reason in [Reason::Stale, Reason::TenantKeyLocked, Reason::DiskLow] {
        *world.fake.sessions_refused.lock() = Some(reason);
        let answer = ann.post(&request(1, "ping", json!({}))).await;
        assert_eq!(answer.status, 503, "{reason:?}");
        assert!(answer.headers.contains_key("retry-after"), "{reason:?}");
        let data = serde_json::from_str::<Value>(&answer.text().await).unwrap()["error"]["data"].clone();
        assert_eq!((&data["code"], &data["retry"]), (&json!(reason.code()), &json!(true)));
        *world.fake.sessions_refused.lock() = None;
        assert_eq!(ann.ask(2, "ping", json!({})).await["result"], json!({}));
    }
    *world.fake.sessions_refused.lock() = Some(Reason::KeyRevoked);
    assert_eq!(ann.post(&request(3, "ping", json!({}))).await.status, 403);
}

#[tokio::test]
async fn foreign_unknown_and_expired_sessions_are_not_found() {
    let world = World::new(Vec::new()).await;
    let ann = world.ann().await;
    for key in ["key-bob", "key-ann-2", "key-eve"] {
        let mut other = world.client(key);
        other.session = ann.session.clone();
        assert_eq!(other.post(&request(1, "ping", json!({}))).await.status, 404, "{key}");
        assert_eq!(other.get().await.status, 404, "{key}");
        assert_eq!(other.send(Method::DELETE, "").await.status, 404, "{key}");
    }
    let mut forged = ann.clone();
    forged.session = Some("AAAA".into());
    assert_eq!(forged.post(&request(1, "ping", json!({}))).await.status, 404);
    forged.session = None;
    assert_eq!(forged.post(&request(1, "ping", json!({}))).await.status, 400);
    assert_eq!(ann.ask(1, "ping", json!({})).await["result"], json!({}));
    world.fake.now_ms.fetch_add(24 * 3_600 * 1_000, Ordering::SeqCst);
    assert_eq!(ann.post(&request(1, "ping", json!({}))).await.status, 404);
    until("the reaper", || world.gateway.metrics().sessions_open == 0).await;
}

#[tokio::test]
async fn delete_ends_the_session_here_and_upstream() {
    let upstream = always(text_result("ok")).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    client.call(1, "up__t", json!({})).await;
    let mut stream = client.get().await;
    assert_eq!(client.send(Method::DELETE, "").await.status, 204);
    assert_eq!(client.post(&request(2, "ping", json!({}))).await.status, 404);
    while stream.event().await.is_some() {}
    assert_eq!(world.fake.closed.lock().len(), 1);
    until("the upstream's DELETE", || *upstream.deleted.lock() == 1).await;
    assert_eq!(world.gateway.metrics().sessions_open, 0);
}

#[tokio::test]
async fn revoked_callers_lose_sessions_streams_and_calls() {
    let (addr, _) = serve().await;
    let world = World::new(vec![http("up", addr)]).await;
    let client = world.ann().await;
    let mut bob = world.client("key-bob");
    bob.initialize("2025-11-25").await;
    let mut stream = client.get().await;
    let call = tokio::spawn({
        let client = client.clone();
        async move { client.post(&request(1, "tools/call", json!({"name": "up__slow"}))).await.text().await }
    });
    until("the admission", || !world.fake.admitted.lock().is_empty()).await;
    world.fake.barred.lock().insert(PrincipalId::new("ann").unwrap());
    let tenant = Some(TenantId::new("acme").unwrap());
    world.fake.effects.send(Effect::PolicyChanged { tenant }).unwrap();
    let text = call.await.unwrap();
    // The reason depends on which part notices the revocation first: the call, its session, or the waiting request.
    let reasons = ["session_closed", "revoked_in_flight", "principal_disabled"];
    assert!(reasons.iter().any(|reason| text.contains(reason)), "{text}");
    while stream.event().await.is_some() {}
    assert_eq!(world.fake.completed_once().await.outcome, CallOutcome::Withheld);
    assert_eq!(client.post(&request(2, "ping", json!({}))).await.status, 403);
    assert_eq!(bob.ask(1, "ping", json!({})).await["result"], json!({}));
    assert_eq!(world.gateway.metrics().sessions_open, 1);
    world.shutdown().await;
}

/// The call has ended and is recorded, but its answer still waits for bandwidth. INVARIANT: P4
#[tokio::test]
async fn revocation_withholds_an_answer_waiting_for_bandwidth() {
    let upstream = always(text_result(&"secret ".repeat(1_000))).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    world.fake.held_back_from.store(5_000, Ordering::SeqCst);
    let client = world.ann().await;
    let call = tokio::spawn({
        let client = client.clone();
        async move { client.post(&request(1, "tools/call", json!({"name": "up__t"}))).await.text().await }
    });
    until("the answer's turn", || world.fake.paced.lock().len() == 2).await;
    assert_eq!(world.fake.completed_once().await.outcome, CallOutcome::Success);
    world.fake.barred.lock().insert(PrincipalId::new("ann").unwrap());
    let tenant = Some(TenantId::new("acme").unwrap());
    world.fake.effects.send(Effect::PolicyChanged { tenant }).unwrap();
    let text = call.await.unwrap();
    assert!(!text.contains("secret"), "{text}");
    world.shutdown().await;
}

#[tokio::test]
async fn changed_upstreams_close_connections_and_announce_new_lists() {
    let upstream = always(text_result("ok")).await;
    let world = World::new(vec![http("up", upstream.addr)]).await;
    let client = world.ann().await;
    client.call(1, "up__t", json!({})).await;
    let mut stream = client.get().await;
    world.fake.upstreams.lock().clear();
    let tenant = TenantId::new("acme").unwrap();
    world.fake.effects.send(Effect::UpstreamsChanged { tenant }).unwrap();
    let mut methods = Vec::new();
    for _ in 0..3 {
        methods.push(stream.message().await["method"].as_str().unwrap().to_owned());
    }
    assert_eq!(
        methods,
        ["tools", "prompts", "resources"].map(|kind| format!("notifications/{kind}/list_changed"))
    );
    until("the upstream's DELETE", || *upstream.deleted.lock() == 1).await;
    assert_eq!(client.call(2, "up__t", json!({})).await["error"]["data"]["code"], "upstream_unknown");
    assert!(world.gateway.upstream_health().is_empty());
}

#[tokio::test]
async fn extended_running_call_survives_a_rotated_secret_but_not_a_revoked_one() {
    let unresolved = Template::parse("${aws:acme/a}").unwrap().to_stored();
    for (session_mode, values, survives) in [
        (SessionMode::PerSession, vec!["second", "third"], true),
        (SessionMode::PerSession, vec![unresolved.as_str()], false),
        (SessionMode::PerSession, vec!["second", unresolved.as_str()], false),
        (SessionMode::SharedStateless, vec!["second", unresolved.as_str()], false),
    ] {
        let (release, released) = tokio::sync::watch::channel(false);
        let server = Scripted::new(move |message: Value| {
            let mut released = released.clone();
            Box::pin(async move {
                let _ =
                    released.wait_for(|is_released| *is_released || message["method"] != "tools/call").await;
                json_body(
                    json!({"jsonrpc": "2.0", "id": message["id"], "result": {"content": []}}).to_string(),
                )
            })
        })
        .await;
        let with = |value: &str| Upstream {
            headers: vec![HeaderSecret { name: "x-secret".into(), value: value.into() }],
            session_mode,
            ..http("up", server.addr)
        };
        let world = World::new(vec![with("first")]).await;
        let client = world.ann().await;
        let mut stream = client.get().await;
        let rotate = async {
            until("the call", || server.seen.lock().iter().any(|(seen, _)| seen["method"] == "tools/call"))
                .await;
            for next in values {
                *world.fake.upstreams.lock() = vec![with(next).into()];
                world
                    .fake
                    .effects
                    .send(Effect::UpstreamsChanged { tenant: TenantId::new("acme").unwrap() })
                    .unwrap();
                while stream.message().await["method"] != "notifications/tools/list_changed" {}
            }
            release.send_replace(survives);
        };
        let (answer, ()) = tokio::join!(client.call(1, "up__t", json!({})), rotate);
        assert_eq!(answer["result"]["content"] == json!([]), survives, "{answer}");
        assert_eq!(answer.to_string().contains("one of its secrets"), !survives, "{answer}");
        until("the old connection's end", || *server.deleted.lock() > 0).await;
    }
}

#[tokio::test]
async fn idle_sessions_give_back_their_connections_until_the_next_call() {
    let upstream = always(text_result("ok")).await;
    let world = World::with(1, vec![http("up", upstream.addr)], |config| config.session_idle_ms = 200).await;
    let (idle, reading) = (world.ann().await, world.ann().await);
    idle.call(1, "up__t", json!({})).await;
    let stream = reading.get().await;
    until("the reaper", || world.gateway.metrics().sessions_open == 1).await;
    until("the upstream's DELETE", || *upstream.deleted.lock() == 1).await;
    assert_eq!(idle.call(3, "up__t", json!({})).await["result"]["content"][0]["text"], "ok");
    drop(stream);
    until("the reaper", || world.gateway.metrics().sessions_open == 0).await;
}

#[tokio::test]
async fn sessions_of_one_principal_are_bounded() {
    let world = World::with(1, Vec::new(), |config| config.sessions_per_principal_max = 2).await;
    world.ann().await;
    world.ann().await;
    let params = json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "t", "version": "1"}});
    let third = world.client("key-ann").post(&request(1, "initialize", params)).await;
    assert_eq!(third.status, 503);
    assert_eq!(third.value().await["error"]["data"]["code"], "overloaded");
    world.client("key-bob").initialize("2025-11-25").await;
}

/// A permit is returned in every way in which a session can end.
#[tokio::test]
async fn session_holds_its_permit_until_it_ends() {
    let world = World::with(1, Vec::new(), |config| config.session_idle_ms = 3_600_000).await;
    let all = world.fake.permits.available_permits();
    let left = || world.fake.permits.available_permits();
    world.fake.permits.forget_permits(all - 2);
    let (ann, mut bob) = (world.ann().await, world.client("key-bob"));
    bob.initialize("2025-11-25").await;
    assert_eq!(left(), 0);
    let params = json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "t", "version": "1"}});
    let third = world.client("key-bob").post(&request(7, "initialize", params)).await;
    assert_eq!(third.status, 503);
    let refusal = third.value().await;
    assert_eq!(
        (&refusal["id"], &refusal["error"]["data"]["code"]),
        (&json!(7), &json!("connections_exceeded"))
    );
    assert_eq!(refusal["error"]["data"]["retry"], true);
    assert_eq!(world.fake.opened.lock().len(), 2, "a refused session was opened");
    // Closed by its client.
    assert_eq!(ann.send(Method::DELETE, "").await.status, 204);
    assert_eq!(left(), 1);
    world.ann().await;
    assert_eq!(left(), 0);
    let tenant = Some(TenantId::new("acme").unwrap());
    // Revoked.
    world.fake.barred.lock().insert(PrincipalId::new("ann").unwrap());
    world.fake.effects.send(Effect::PolicyChanged { tenant }).unwrap();
    until("the revoked one's permit", || left() == 1).await;
    // Expired.
    world.fake.now_ms.fetch_add(24 * 3_600 * 1_000, Ordering::SeqCst);
    until("the expired one's permit", || left() == 2).await;
    // Refused by the node's own bound on sessions.
    let full = World::with(1, Vec::new(), |config| config.sessions_max = 0).await;
    let params = json!({"protocolVersion": "2025-11-25", "capabilities": {}, "clientInfo": {"name": "t", "version": "1"}});
    let none = full.client("key-ann").post(&request(1, "initialize", params)).await;
    assert_eq!(none.value().await["error"]["data"]["code"], "overloaded");
    assert_eq!(full.fake.permits.available_permits(), all);
    // At shutdown.
    let last = World::new(Vec::new()).await;
    last.ann().await;
    assert_eq!(last.fake.permits.available_permits(), all - 1);
    last.shutdown().await;
    assert_eq!(last.fake.permits.available_permits(), all);
}
