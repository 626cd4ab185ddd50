//! Tests of the Upstreams service: secrets are never returned, tenants see shared upstreams, and only operators
//! register processes.

use only1mcp_domain::model::Transport;
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Code;

use crate::samples::upstream;
use crate::world::World;

fn put(upstream: m::Upstream) -> pb::PutUpstreamRequest {
    pb::PutUpstreamRequest { options: None, upstream: Some(upstream) }
}

#[tokio::test]
async fn header_secrets_are_stored_but_never_returned() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    let mut client = world.upstreams(&admin);
    client.put_upstream(put(upstream("acme", "files"))).await.unwrap();
    let request = pb::GetUpstreamRequest { upstream: "files".into(), ..Default::default() };
    let record = client.get_upstream(request).await.unwrap().into_inner().record.unwrap();
    let health = record.health.unwrap();
    assert_eq!((health.status.as_str(), health.tools), ("healthy", Some(3)));
    assert_eq!(health.left_out, ["a tool without a name"]);
    let mut shown = record.upstream.unwrap();
    assert_eq!((shown.headers[0].name.as_str(), &shown.headers[0].value), ("authorization", &None));
    // A returned record can be changed and put back without its secrets.
    shown.description = "files of acme".into();
    client.put_upstream(put(shown)).await.unwrap();
    let state = world.memory.state();
    let stored = state.upstreams.values().next().unwrap();
    assert_eq!(
        (stored.value.description.as_str(), stored.value.headers[0].value.as_str()),
        ("files of acme", "hidden")
    );
    // A new header needs a value.
    let mut incomplete = upstream("acme", "more");
    incomplete.headers[0].value = None;
    assert_eq!(client.put_upstream(put(incomplete)).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test]
async fn stored_secrets_do_not_follow_another_host_header() {
    let world = World::new().await;
    let mut client = world.upstreams(world.key("acme/admin"));
    let with_host = |host: Option<&str>, secret: Option<&str>| {
        let mut record = upstream("acme", "files");
        record.headers[0].value = secret.map(str::to_owned);
        record.headers.push(m::HeaderSecret { name: "host".into(), value: host.map(str::to_owned) });
        put(record)
    };
    client.put_upstream(put(upstream("acme", "files"))).await.unwrap();
    client.put_upstream(with_host(Some("files.example"), None)).await.unwrap_err();
    client.put_upstream(with_host(Some("files.example"), Some("hidden"))).await.unwrap();
    client.put_upstream(with_host(None, None)).await.unwrap();
    let refused = client.put_upstream(with_host(Some("other.example"), None)).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
}

#[tokio::test]
async fn tenants_see_shared_upstreams() {
    let world = World::new().await;
    world.upstreams(&world.root_key).put_upstream(put(upstream("system", "shared"))).await.unwrap();
    world.upstreams(world.key("acme/admin")).put_upstream(put(upstream("acme", "own"))).await.unwrap();
    let list = |key: &str| {
        let mut client = world.upstreams(key);
        async move {
            let answer =
                client.list_upstreams(pb::ListUpstreamsRequest::default()).await.unwrap().into_inner();
            answer.records.into_iter().map(|record| record.upstream.unwrap().id).collect::<Vec<_>>()
        }
    };
    assert_eq!(list(world.key("acme/viewer")).await, ["own", "shared"]);
    assert_eq!(list(world.key("other/viewer")).await, ["shared"]);
}

#[tokio::test]
async fn only_operators_register_processes() {
    let world = World::new().await;
    let stdio = m::StdioTransport { command: "/bin/true".into(), args: Vec::new(), env: Vec::new() };
    let mut process = upstream("acme", "process");
    process.transport = Some(m::Transport { kind: Some(m::transport::Kind::Stdio(stdio)) });
    let admin = world.key("acme/admin").to_owned();
    let refused = world.upstreams(&admin).put_upstream(put(process.clone())).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
    world.upstreams(&world.root_key).put_upstream(put(process)).await.unwrap();
    let state = world.memory.state();
    assert!(matches!(state.upstreams.values().next().unwrap().value.transport, Transport::Stdio { .. }));
}

fn stdio(tenant: &str, id: &str) -> m::Upstream {
    let args = vec!["-y".to_owned(), "--token=ARGKEY".to_owned()];
    let stdio = m::StdioTransport { command: "npx".into(), args, env: Vec::new() };
    m::Upstream {
        transport: Some(m::Transport { kind: Some(m::transport::Kind::Stdio(stdio)) }),
        ..upstream(tenant, id)
    }
}

/// Returns everything that the caller with `key` sees of upstreams, encoded.
async fn visible_records(world: &World, key: &str) -> Vec<u8> {
    let mut client = world.upstreams(key);
    let list = client.list_upstreams(pb::ListUpstreamsRequest::default()).await.unwrap().into_inner();
    let mut records = Vec::new();
    for record in list.records {
        let upstream = record.upstream.as_ref().unwrap().id.clone();
        let request = pb::GetUpstreamRequest { upstream, ..Default::default() };
        let shown = client.get_upstream(request).await.unwrap().into_inner().record.unwrap();
        assert_eq!(prost::Message::encode_to_vec(&shown), prost::Message::encode_to_vec(&record));
        records.extend(prost::Message::encode_to_vec(&shown));
    }
    records
}

#[tokio::test]
async fn addresses_and_arguments_are_redacted_without_permission() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    let mut hosted = upstream("acme", "files");
    let url = "https://h.example/s/PATHKEY/mcp?key=QUERYKEY".to_owned();
    hosted.transport =
        Some(m::Transport { kind: Some(m::transport::Kind::Http(m::HttpTransport { url: url.clone() })) });
    let mut shared = hosted.clone();
    (shared.tenant, shared.id) = ("system".into(), "shared".into());
    world.upstreams(&admin).put_upstream(put(hosted)).await.unwrap();
    world.upstreams(&world.root_key).put_upstream(put(shared)).await.unwrap();
    world.upstreams(&world.root_key).put_upstream(put(stdio("acme", "program"))).await.unwrap();
    let count =
        |records: &[u8], text: &str| records.windows(text.len()).filter(|w| *w == text.as_bytes()).count();
    let viewer = visible_records(&world, world.key("acme/viewer")).await;
    for secret in ["PATHKEY", "QUERYKEY", "ARGKEY"] {
        assert_eq!(count(&viewer, secret), 0, "{secret}");
    }
    assert_eq!((count(&viewer, "h.example"), count(&viewer, "npx")), (2, 1));
    // A tenant's administrator sees the address of its own upstream. The shared one's address and the arguments of a
    // process are for operators only.
    let admins = visible_records(&world, &admin).await;
    assert_eq!((count(&admins, &url), count(&admins, "ARGKEY")), (1, 0));
    let request = pb::ListUpstreamsRequest { tenant: "acme".into(), ..Default::default() };
    let all = world.upstreams(&world.root_key).list_upstreams(request).await.unwrap().into_inner();
    let all: Vec<u8> = all.records.iter().flat_map(prost::Message::encode_to_vec).collect();
    assert_eq!((count(&all, &url), count(&all, "ARGKEY")), (2, 1));
}

#[tokio::test]
async fn upstream_trial_needs_permission_to_change_it() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    for id in ["files", "off"] {
        world.upstreams(&admin).put_upstream(put(upstream("acme", id))).await.unwrap();
    }
    world.upstreams(&world.root_key).put_upstream(put(stdio("acme", "program"))).await.unwrap();
    let attempt = async |key: &str, id: &str| {
        let request = pb::TryUpstreamRequest { tenant: "acme".into(), upstream: id.into(), definition: None };
        world.upstreams(key).try_upstream(request).await.map(tonic::Response::into_inner)
    };
    let works = attempt(&admin, "files").await.unwrap();
    assert_eq!((works.works, works.tools, works.tool_names), (true, 1, vec!["read".to_owned()]));
    let fails = attempt(&admin, "off").await.unwrap();
    assert_eq!(
        (fails.works, fails.error.as_str(), fails.advice.as_str()),
        (false, "cannot be reached", "start it")
    );
    assert_eq!(attempt(&admin, "absent").await.unwrap_err().code(), Code::NotFound);
    assert_eq!(attempt(world.key("acme/viewer"), "files").await.unwrap_err().code(), Code::PermissionDenied);
    assert_eq!(attempt(&admin, "program").await.unwrap_err().code(), Code::PermissionDenied);
    assert!(attempt(&world.root_key, "program").await.is_ok());
}

#[tokio::test]
async fn unsaved_trial_needs_what_a_write_needs_and_is_recorded() {
    let world = World::new().await;
    let admin = world.key("acme/admin");
    let attempt = async |key: &str, definition: m::Upstream| {
        let request = pb::TryUpstreamRequest {
            tenant: "acme".into(),
            upstream: String::new(),
            definition: Some(definition),
        };
        let result = world.upstreams(key).try_upstream(request).await;
        result.map(|response| response.into_inner().tool_names).map_err(|status| status.code())
    };
    let files = || upstream("acme", "files");
    assert_eq!(attempt(world.key("acme/viewer"), files()).await, Err(Code::PermissionDenied));
    assert_eq!(attempt(admin, stdio("acme", "files")).await, Err(Code::PermissionDenied));
    assert_eq!(attempt(admin, upstream("system", "files")).await, Err(Code::InvalidArgument));
    assert!(world.memory.audit_reads.lock().is_empty());

    assert_eq!(attempt(admin, files()).await.unwrap(), ["read"]);
    assert!(attempt(&world.root_key, stdio("acme", "files")).await.is_ok());
    assert!(world.memory.state().upstreams.is_empty());
    let asked = world.memory.audit_reads.lock()[0].asked.clone();
    assert!(asked.starts_with("test of unsaved upstream files: http"), "{asked}");

    // A stored secret goes only to its own URL.
    world.upstreams(admin).put_upstream(put(files())).await.unwrap();
    let mut edited = files();
    edited.headers[0].value = None;
    assert!(attempt(admin, edited.clone()).await.is_ok());
    let elsewhere = m::transport::Kind::Http(m::HttpTransport { url: "https://other.test/mcp".into() });
    edited.transport = Some(m::Transport { kind: Some(elsewhere) });
    assert_eq!(attempt(admin, edited).await, Err(Code::InvalidArgument));

    world.memory.records_full.store(true, std::sync::atomic::Ordering::SeqCst);
    assert!(attempt(admin, files()).await.is_err());
}

#[tokio::test]
async fn key_in_an_address_is_hidden_from_administrators_and_survives_an_edit() {
    let world = World::new().await;
    let admin = world.key("acme/admin").to_owned();
    let with_url = |url: &str| m::Upstream {
        transport: Some(m::Transport {
            kind: Some(m::transport::Kind::Http(m::HttpTransport { url: url.into() })),
        }),
        ..upstream("acme", "files")
    };
    let whole = "https://h.example/mcp?team=red&key=q7Lm2xVb9Rt4Zk8W";
    let shown = "https://h.example/mcp?team=red&key=[redacted]";
    world.upstreams(&admin).put_upstream(put(with_url(whole))).await.unwrap();
    let records = String::from_utf8_lossy(&visible_records(&world, &admin).await).into_owned();
    assert!(records.contains(shown) && !records.contains("q7Lm"), "{records}");

    let edited = m::Upstream { description: "edited".into(), ..with_url(shown) };
    world.upstreams(&admin).put_upstream(put(edited)).await.unwrap();
    assert!(world.memory.state().upstreams.values().any(|stored| stored.value.urls().eq([whole])));
    let mut other_host = with_url(shown);
    other_host.headers.push(Default::default());
    let header = other_host.headers.last_mut().unwrap();
    (header.name, header.value) = ("Host".into(), Some("other.example".into()));
    for moved in [with_url(&shown.replace("h.example", "other.example")), other_host] {
        let refused = world.upstreams(&admin).put_upstream(put(moved)).await.unwrap_err();
        assert!(refused.message().contains("[redacted]"), "{refused}");
    }
}
