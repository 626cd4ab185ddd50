//! Tests of the Tools service, and of the health of upstreams on all nodes.

use only1mcp_proto::admin as pb;
use pb::tools_client::ToolsClient;
use tonic::Code;

use crate::samples::upstream;
use crate::world::{Api, World, code};

fn tools(world: &World, key: &str) -> ToolsClient<Api> {
    ToolsClient::new(world.api(Some(world.key(key))))
}

async fn with_upstreams(ids: &[&str]) -> World {
    let world = World::new().await;
    for id in ids {
        let request = pb::PutUpstreamRequest { options: None, upstream: Some(upstream("acme", id)) };
        world.upstreams(&world.root_key).put_upstream(request).await.unwrap();
    }
    world
}

#[tokio::test]
async fn tools_are_searched_and_paged_by_name() {
    let world = World::new().await;
    let list = async |query: &str, page_token: String| {
        let request =
            pb::ListToolsRequest { query: query.to_owned(), page_size: 2, page_token, ..Default::default() };
        let page = tools(&world, "acme/viewer").list_tools(request).await.unwrap().into_inner();
        let names: Vec<String> = page.tools.into_iter().map(|tool| tool.own_name).collect();
        (names.join(" "), page.total, page.next_page_token)
    };
    let (names, total, token) = list("", String::new()).await;
    assert_eq!((names.as_str(), total), ("list read", 3));
    assert_eq!(list("", token).await, ("write".to_owned(), 3, String::new()));
    assert_eq!(list("file READ", String::new()).await, ("read".to_owned(), 1, String::new()));
}

#[tokio::test]
async fn hidden_tools_are_for_those_who_may_change_the_upstream() {
    let world = with_upstreams(&["files"]).await;
    let request =
        pb::ListToolsRequest { upstream: "files".into(), include_hidden: true, ..Default::default() };
    tools(&world, "acme/admin").list_tools(request.clone()).await.unwrap();
    let refused = tools(&world, "acme/developer").list_tools(request).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
}

#[tokio::test]
async fn arguments_are_one_object_and_keep_their_bytes() {
    let world = World::new().await;
    let call = async |json: &str| {
        let request = pb::CallToolRequest {
            name: "files__read".into(),
            arguments_json: json.into(),
            ..Default::default()
        };
        tools(&world, "acme/developer").call_tool(request).await
    };
    let outcome = call(r#"{"n": 1.0}"#).await.unwrap().into_inner().outcome;
    let expected = r#"{"principal":"developer","name":"files__read","arguments":"{\"n\": 1.0}"}"#;
    assert_eq!(outcome, Some(pb::call_tool_response::Outcome::ResultJson(expected.to_owned())));
    for json in ["[]", "{", r#"{},"name":"other""#] {
        assert_eq!(code(&call(json).await.unwrap_err()), "INVALID", "{json}");
    }
}

#[tokio::test]
async fn tool_call_may_take_longer_than_other_requests() {
    let world = World::new().await;
    let name = "files__minutes_left".to_owned();
    let mut request = tonic::Request::new(pb::CallToolRequest { name, ..Default::default() });
    request.set_timeout(std::time::Duration::from_secs(3_600));
    let outcome = tools(&world, "acme/developer").call_tool(request).await.unwrap().into_inner().outcome;
    let Some(pb::call_tool_response::Outcome::ResultJson(minutes)) = outcome else { panic!("{outcome:?}") };
    assert!(minutes.parse::<u64>().unwrap() > 2, "{minutes}");
}

#[tokio::test]
async fn an_upstream_that_fails_on_any_node_needs_attention() {
    let world = with_upstreams(&["files", "mail"]).await;
    let request = pb::ListUpstreamsRequest { needing_attention: true, ..Default::default() };
    let records =
        world.upstreams(world.key("acme/admin")).list_upstreams(request).await.unwrap().into_inner().records;
    let [record] = records.as_slice() else { panic!("{records:?}") };
    let statuses: Vec<_> =
        record.nodes.iter().map(|node| node.health.as_ref().map(|health| health.status.as_str())).collect();
    assert_eq!(
        (record.upstream.as_ref().unwrap().id.as_str(), statuses),
        ("files", vec![Some("failing"), None])
    );
}
