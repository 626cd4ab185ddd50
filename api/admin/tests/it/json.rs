//! The admin services over HTTP/JSON.

use axum::body::{Body, to_bytes};
use axum::http::request::Builder;
use axum::http::{Request, Response};
use futures_util::StreamExt as _;
use only1mcp_admin::ports::ClientIdentity;
use only1mcp_domain::ids::{PrincipalId, TenantId};
use only1mcp_proto::admin as pb;
use prost::Message as _;
use serde_json::{Value, json};
use std::collections::BTreeSet;
use tonic::codegen::Service as _;
use tonic::service::Routes;

use crate::coverage::methods;
use crate::world::World;

const MIB: usize = 1 << 20;

pub struct JsonApi(Routes);

fn post(key: Option<&str>, method: &str, content_type: &str) -> Builder {
    let request = Request::post(format!("/only1mcp.admin.v1.{method}")).header("content-type", content_type);
    match key {
        Some(key) => request.header("authorization", format!("Bearer {key}")),
        None => request,
    }
}

async fn parse(response: Response<Body>) -> (u16, Value) {
    let status = response.status().as_u16();
    (status, serde_json::from_slice(&to_bytes(response.into_body(), 16 * MIB).await.unwrap()).unwrap())
}

impl JsonApi {
    pub fn new(world: &World) -> Self {
        Self(only1mcp_admin::routes(world.ports.clone()).unwrap())
    }

    async fn send(&self, head: Builder, body: impl Into<Body>) -> Response<Body> {
        let request: Request<Body> = head.body(body.into()).unwrap();
        self.0.clone().call(request).await.unwrap().map(Body::new)
    }

    pub async fn call(&self, key: Option<&str>, method: &str, body: impl Into<Body>) -> (u16, Value) {
        parse(self.send(post(key, method, "application/json"), body).await).await
    }

    /// The paths of the router, outside the admin services.
    pub fn other_paths(&self) -> BTreeSet<String> {
        let router = format!("{:?}", self.0);
        let paths = router.split("): \"").skip(1).filter_map(|rest| rest.split('"').next());
        let is_other =
            |path: &&str| !path.starts_with("/only1mcp.admin.v1.") && !path.contains("__private__");
        // The fallback is listed as `/`.
        paths.filter(is_other).filter(|path| *path != "/").map(str::to_owned).collect()
    }

    /// Returns the headers and the body of the answer to an empty message.
    pub async fn raw(&self, key: &str, method: &str, path: &str, content_type: &str) -> String {
        let head = Request::builder().method(method).uri(path).header("content-type", content_type);
        let response = self.send(head.header("authorization", format!("Bearer {key}")), "{}").await;
        let (head, body) = response.into_parts();
        format!("{:?} {}", head.headers, String::from_utf8_lossy(&to_bytes(body, 16 * MIB).await.unwrap()))
    }

    /// Returns the status and the stable code of a request that fails.
    async fn refusal(&self, head: Builder, body: impl Into<Body>) -> String {
        let (status, error) = parse(self.send(head, body).await).await;
        format!("{status} {}", error["reason"].as_str().unwrap_or_default())
    }
}

#[tokio::test]
async fn every_method_is_served_and_described() {
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), Some(world.root_key.as_str()));
    let get = || Request::get("/openapi.json");
    assert_eq!(http.refusal(get(), "").await, "401 NO_CREDENTIALS");
    let authorized = get().header("authorization", format!("Bearer {}", world.root_key));
    let (_, document) = parse(http.send(authorized, "").await).await;
    assert_eq!(document["paths"].as_object().unwrap().len(), methods().len());
    for method in methods() {
        let operation = &document["paths"][format!("/only1mcp.admin.v1.{method}")]["post"];
        assert!(operation["description"].as_str().unwrap().contains("Permission: "), "{method}");
        let response = http.send(post(key, &method, "application/json"), "{}").await;
        if response.status() == 200 {
            let content_type = response.headers()["content-type"].to_str().unwrap();
            assert!(operation["responses"]["200"]["content"].get(content_type).is_some(), "{method}");
        } else {
            let (status, error) = parse(response).await;
            assert!(status != 500 && error["reason"] != "UNKNOWN_METHOD", "{method}: {error}");
        }
    }
}

#[tokio::test]
async fn writes_and_errors_behave_as_over_grpc() {
    let world = World::new().await;
    let (http, admin) = (JsonApi::new(&world), Some(world.key("acme/admin")));
    let role = json!({"id": "support", "name": "Support", "constraints": {"costLimitDailyUsd": "12.50"}});
    let put = json!({"options": {"commandId": "ab".repeat(16), "ifRevision": 0}, "role": role}).to_string();
    let (status, first) = http.call(admin, "Roles/PutRole", put.clone()).await;
    assert_eq!(status, 200, "{first}");
    assert_eq!(http.call(admin, "Roles/PutRole", put.clone()).await.1, first, "a retry takes effect once");
    let (_, read) = http.call(admin, "Roles/GetRole", r#"{"role": "support"}"#).await;
    assert_eq!(read["record"]["role"]["constraints"]["costLimitDailyUsd"], "12.5");

    let (status, error) = http.call(admin, "Roles/PutRole", put.replace("abab", "cdcd")).await;
    assert_eq!((status, &error["reason"]), (409, &json!("REVISION_MISMATCH")));
    assert_eq!(error["metadata"]["found_revision"], first["result"]["logIndex"]);
    let (status, error) = http.call(Some(world.key("acme/viewer")), "Roles/ListRoles", "").await;
    let recorded = world.memory.refusals.lock().pop().unwrap();
    assert_eq!((status, &error["metadata"]["decision"]), (403, &json!(recorded.decision.to_string())));

    world.memory.cut_off.store(true, std::sync::atomic::Ordering::SeqCst);
    let response = http.send(post(admin, "Roles/ListRoles", "application/json"), "").await;
    assert_eq!((response.status().as_u16(), response.headers()["retry-after"].as_bytes()), (503, &b"1"[..]));
}

#[tokio::test]
async fn bad_requests_are_explained_only_after_authentication() {
    let world = World::new().await;
    let (http, json) = (JsonApi::new(&world), "application/json");
    for key in [Some(world.root_key.as_str()), None] {
        let list = || post(key, "Roles/ListRoles", json);
        let cases = [
            (list(), "{", "400 INVALID_JSON"),
            (list(), r#"{"tenants": "acme"}"#, "400 INVALID"),
            (list().header("connect-timeout-ms", "soon"), "", "400 INVALID"),
            (list().method("GET"), "", "405 WRONG_HTTP_METHOD"),
            (list().header("content-encoding", "br"), "", "415 UNSUPPORTED_CONTENT"),
            (list().header("content-encoding", "gzip"), "{}", "400 INVALID"),
            (
                post(key, "Roles/ListRoles", "application/x-www-form-urlencoded"),
                "",
                "415 UNSUPPORTED_CONTENT",
            ),
            (post(key, "Roles/ListRoles", "application/proto"), "\x7f", "400 INVALID"),
            (post(key, "Audit/WatchAudit", "application/proto"), "", "415 UNSUPPORTED_CONTENT"),
            (post(key, "Roles/ListRolez", json), "", "404 UNKNOWN_METHOD"),
            (post(key, "Rolez/ListRoles", json), "", "404 UNKNOWN_METHOD"),
        ];
        for (head, body, expected) in cases {
            assert_eq!(http.refusal(head, body).await, key.map_or("401 NO_CREDENTIALS", |_| expected));
        }
    }
    assert_eq!(http.refusal(Request::get("/nothing"), "").await, "404 UNKNOWN_METHOD");
}

#[tokio::test]
async fn gzip_requests_are_limited_by_their_uncompressed_size() {
    use std::io::Write as _;
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), Some(world.root_key.as_str()));
    let head = || post(key, "Roles/ListRoles", "application/json").header("content-encoding", "gzip");
    let gzip = |text: &str| {
        let mut encoder = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
        encoder.write_all(text.as_bytes()).unwrap();
        encoder.finish().unwrap()
    };
    let request = r#"{"tenant": "acme"}"#;
    let (status, roles) = parse(http.send(head(), gzip(request)).await).await;
    assert_eq!((status, roles), (200, http.call(key, "Roles/ListRoles", request).await.1));
    assert_eq!(http.refusal(head(), gzip(&" ".repeat(MIB)).repeat(100)).await, "413 REQUEST_TOO_LARGE");
}

#[tokio::test]
async fn request_size_is_limited_as_over_grpc() {
    let world = World::new().await;
    let (http, key) = (JsonApi::new(&world), Some(world.root_key.as_str()));
    // The parser stops at the first byte.
    for (method, limit) in [("Tenants/GetTenant", 4 * MIB), ("Records/Apply", 16 * MIB)] {
        let head = || post(key, method, "application/json");
        assert_eq!(http.refusal(head(), vec![b'x'; limit]).await, "400 INVALID_JSON");
        assert_eq!(http.refusal(head(), vec![b'x'; limit + 1]).await, "413 REQUEST_TOO_LARGE");
    }
}

#[tokio::test]
async fn entries_are_limited_as_over_grpc() {
    let world = World::new().await;
    let one = pb::ApplyRequest { records: vec![Default::default()], ..Default::default() }.encode_to_vec();
    let head = post(Some(world.root_key.as_str()), "Records/Apply", "application/proto");
    let (status, error) = parse(JsonApi::new(&world).send(head, one.repeat(8 * MIB / one.len())).await).await;
    assert!(status == 400 && error["message"].as_str().unwrap().contains("entries"), "{error}");
}

#[tokio::test]
async fn a_web_page_cannot_use_a_client_certificate() {
    let world = World::new().await;
    let http = JsonApi::new(&world);
    let identity = ClientIdentity {
        tenant: TenantId::system(),
        principal: PrincipalId::new("root").unwrap(),
        second_factor: false,
    };
    let head = |content_type| post(None, "Cluster/CreateJoinToken", content_type).extension(identity.clone());
    let before = world.memory.state();
    // A page may send these types without a preflight. The body is an empty gRPC message.
    for content_type in ["text/plain", "text/plain; application/json", "multipart/form-data", ""] {
        assert_eq!(http.refusal(head(content_type), vec![0; 5]).await, "415 UNSUPPORTED_CONTENT");
    }
    let from_page = head("application/json").header("origin", "https://evil.example");
    assert_eq!(http.refusal(from_page, "{}").await, "403 CROSS_ORIGIN");
    assert_eq!(before, world.memory.state());
    assert_eq!(http.send(head("application/json"), "{}").await.status(), 200);
}

#[tokio::test]
async fn connect_clients_can_send_protobuf() {
    let world = World::new().await;
    let head = post(Some(world.key("acme/admin")), "Tenants/GetTenant", "application/proto");
    let response = JsonApi::new(&world).send(head.header("connect-timeout-ms", "9999999999"), "").await;
    let response = pb::GetTenantResponse::decode(to_bytes(response.into_body(), MIB).await.unwrap()).unwrap();
    assert_eq!(response.record.unwrap().tenant.unwrap().id, "acme");
}

#[tokio::test]
async fn a_watch_streams_changes_and_ends_with_its_error() {
    let world = World::new().await;
    let (http, admin) = (JsonApi::new(&world), Some(world.key("acme/admin")));
    let watch =
        http.send(post(admin, "Records/WatchRecords", "application/json"), r#"{"kinds": ["role"]}"#).await;
    let mut events =
        watch.into_body().into_data_stream().map(|chunk| String::from_utf8(chunk.unwrap().to_vec()).unwrap());
    assert!(events.next().await.unwrap().starts_with("data: {\"logIndex\":"));
    let put = r#"{"role": {"id": "support", "name": "Support"}}"#;
    assert_eq!(http.call(admin, "Roles/PutRole", put).await.0, 200);
    assert!(events.next().await.unwrap().contains("\"name\":\"support\""));
    let suspend = r#"{"tenant": "acme", "status": "TENANT_STATUS_SUSPENDED"}"#;
    assert_eq!(http.call(Some(world.root_key.as_str()), "Tenants/SetTenantStatus", suspend).await.0, 200);
    let last = events.next().await.unwrap();
    assert!(last.starts_with("event: error\ndata: {") && last.contains("TENANT_SUSPENDED"), "{last}");
    assert_eq!(events.next().await, None);
}
