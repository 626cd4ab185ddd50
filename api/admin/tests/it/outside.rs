//! AuthZEN and Envoy's check on a node whose state is too old, which a test on a shared cluster cannot bring about.

use std::sync::atomic::Ordering;
use std::time::Duration;

use only1mcp_proto::envoy::authorization_client::AuthorizationClient;
use only1mcp_proto::envoy::check_response::HttpResponse;
use only1mcp_proto::envoy::{self, AttributeContext, CheckRequest, HttpRequest};
use tonic::Code;
use tonic::codegen::{Service as _, http};

use crate::raw::call;
use crate::samples::sample;
use crate::world::World;

async fn evaluation(world: &World) -> u16 {
    let body = r#"{"subject":{"type":"user","id":"admin"},"action":{"name":"GlobalRead"},
                   "resource":{"type":"tenant","id":"acme"}}"#;
    let request = http::Request::post("/access/v1/evaluation").header("content-type", "application/json");
    let request = request.body(tonic::body::Body::new(body.to_owned())).unwrap();
    let mut api = world.api(Some(world.key("acme/admin")));
    std::future::poll_fn(|context| api.poll_ready(context)).await.unwrap();
    api.call(request).await.unwrap().status().as_u16()
}

/// Shows a request for the event stream. Returns the status with which Envoy is to refuse it.
async fn check(world: &World, asker: Option<&str>, upstream: &str) -> Result<Option<i32>, Code> {
    let authorization = format!("Bearer {}", world.key("acme/developer"));
    let headers = [("authorization".to_owned(), authorization.into())].into();
    let http = Some(HttpRequest { method: "GET".to_owned(), headers, ..HttpRequest::default() });
    let extensions = [("tenant", "acme"), ("upstream", upstream)];
    let attributes = Some(AttributeContext {
        source: None,
        request: Some(envoy::Request { http }),
        context_extensions: extensions.map(|(name, value)| (name.to_owned(), value.to_owned())).into(),
    });
    let answer = AuthorizationClient::new(world.api(asker)).check(CheckRequest { attributes }).await;
    Ok(match answer.map_err(|status| status.code())?.into_inner().http_response.unwrap() {
        HttpResponse::OkResponse(_) => None,
        HttpResponse::DeniedResponse(denied) => Some(denied.status.unwrap().code),
    })
}

async fn with_upstream() -> (World, String) {
    let world = World::new().await;
    let put = sample("Upstreams/PutUpstream", "acme");
    call(&world, Some(&world.root_key), "/only1mcp.admin.v1.Upstreams/PutUpstream", put).await.unwrap();
    let upstream = world.memory.state().upstreams.keys().next().unwrap().1.to_string();
    (world, upstream)
}

#[tokio::test]
async fn envoy_needs_credentials_and_global_read_in_the_tenant() {
    let (world, upstream) = with_upstream().await;
    assert_eq!(check(&world, None, &upstream).await, Err(Code::Unauthenticated));
    for asker in ["acme/developer", "other/admin"] {
        assert_eq!(check(&world, Some(world.key(asker)), &upstream).await, Err(Code::PermissionDenied));
    }
    assert_eq!(check(&world, Some(world.key("acme/admin")), &upstream).await, Ok(None));
}

#[tokio::test]
async fn envoy_passes_nothing_to_a_model_provider() {
    let world = crate::model_providers::with_provider().await;
    assert_eq!(check(&world, Some(world.key("acme/admin")), "llm").await, Ok(Some(403)));
}

// INVARIANT: P4
#[tokio::test]
async fn stale_node_answers_no_question() {
    let (world, upstream) = with_upstream().await;
    let ask = async || tokio::join!(evaluation(&world), check(&world, Some(&world.root_key), &upstream));
    assert_eq!(ask().await, (200, Ok(None)));
    world.memory.stale.store(true, Ordering::SeqCst);
    // Time is hurried on, because the node first waits for a fresh state.
    let looks = || world.memory.consistencies.lock().len();
    let before = looks();
    let hurry = async {
        while looks() < before + 6 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        tokio::time::pause();
        tokio::time::advance(Duration::from_secs(6)).await;
        tokio::time::resume();
    };
    assert_eq!(tokio::join!(ask(), hurry).0, (503, Ok(Some(503))));
}
