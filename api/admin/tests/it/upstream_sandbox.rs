//! Which stdio upstreams get a sandbox without asking for one.

use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use tonic::Status;

use crate::records::Nothing;
use crate::world::World;

/// Applies a file with one stdio upstream. Returns whether that changed anything.
async fn apply(world: &World, id: &str, more: &str) -> Result<bool, Status> {
    let text = format!("upstreams: [{{id: {id}, transport: {{stdio: {{command: npx}}}}{more}}}]");
    let request = only1mcp_files::read("f.yaml", &text, "acme", &Nothing).unwrap().request();
    Ok(!world.records(&world.root_key).apply(request).await?.into_inner().differences.is_empty())
}

async fn get(world: &World, id: &str) -> (Option<m::SandboxMode>, pb::SandboxSupport) {
    let request = pb::GetUpstreamRequest { tenant: "acme".into(), upstream: id.into(), ..Default::default() };
    let answer = world.upstreams(&world.root_key).get_upstream(request).await.unwrap().into_inner();
    let record = answer.record.unwrap();
    (record.upstream.unwrap().sandbox.map(|sandbox| sandbox.mode()), record.sandbox_support.unwrap())
}

/// Takes from the only upstream what an old release did not store.
fn as_in_old_release(world: &World, change: fn(&mut only1mcp_domain::model::Upstream)) {
    world.memory.change(|state, _| {
        let key = state.upstreams.keys().next().unwrap().clone();
        change(&mut state.upstreams.get_mut(&key).unwrap().value);
    });
}

#[tokio::test]
async fn reset_needs_a_sandbox_and_survives_changes() {
    let world = World::new().await;
    let reset = async || {
        let request = pb::ResetUpstreamRequest { tenant: "acme".into(), upstream: "a".into(), options: None };
        world.upstreams(&world.root_key).reset_upstream(request).await
    };
    let reset_at_ms = async || {
        let request =
            pb::GetUpstreamRequest { tenant: "acme".into(), upstream: "a".into(), ..Default::default() };
        let answer = world.upstreams(&world.root_key).get_upstream(request).await.unwrap().into_inner();
        answer.record.unwrap().upstream.unwrap().sandbox.unwrap().reset_at_ms
    };
    apply(&world, "a", "").await.unwrap();

    reset().await.unwrap();
    let first = reset_at_ms().await;
    assert!(!apply(&world, "a", "").await.unwrap());
    assert!(apply(&world, "a", ", sandbox: {write: [/srv]}").await.unwrap());
    assert!(first > 0 && reset_at_ms().await == first);
    reset().await.unwrap();
    assert!(reset_at_ms().await > first);

    apply(&world, "a", ", sandbox: {mode: disabled}").await.unwrap();
    assert!(reset().await.unwrap_err().message().contains("no home directory"));
}

#[tokio::test]
async fn only_new_upstreams_are_sandboxed_by_default() {
    let world = World::new().await;
    assert!(apply(&world, "old", "").await.unwrap());
    as_in_old_release(&world, |upstream| upstream.handling.sandbox = None);

    assert!(!apply(&world, "old", "").await.unwrap());
    assert!(apply(&world, "old", ", warm: true").await.unwrap());
    let (mode, support) = get(&world, "old").await;
    assert!(mode.is_none() && support.enforced.is_empty() && support.landlock_abi == 6, "{support:?}");

    for (id, more) in [("new", ""), ("old", ", sandbox: {write: [/srv], connect_ports: [5432]}")] {
        assert!(apply(&world, id, more).await.unwrap());
        assert!(!apply(&world, id, more).await.unwrap());
        let (mode, support) = get(&world, id).await;
        assert_eq!(mode, Some(m::SandboxMode::Required));
        assert_eq!(support.not_enforced, ["unix_sockets", "udp_ports"]);
    }

    // A file that no longer mentions the sandbox restores the default one.
    assert!(apply(&world, "old", ", sandbox: {mode: disabled}").await.unwrap());
    assert!(apply(&world, "old", "").await.unwrap());
    assert_eq!(get(&world, "old").await.0, Some(m::SandboxMode::Required));
}

#[tokio::test]
async fn only_new_upstreams_get_private_homes_by_default() {
    let world = World::new().await;
    let home = async |id: &str| {
        let request =
            pb::GetUpstreamRequest { tenant: "acme".into(), upstream: id.into(), ..Default::default() };
        let answer = world.upstreams(&world.root_key).get_upstream(request).await.unwrap().into_inner();
        answer.record.unwrap().upstream.unwrap().sandbox.unwrap().home()
    };
    apply(&world, "old", "").await.unwrap();
    as_in_old_release(&world, |upstream| upstream.handling.sandbox.as_mut().unwrap().home = None);

    assert!(!apply(&world, "old", "").await.unwrap());
    for (id, more, expected) in [
        ("old", ", sandbox: {write: [/srv]}", m::HomeMode::Unspecified),
        ("new", "", m::HomeMode::Private),
        ("new", ", sandbox: {home: shared}", m::HomeMode::Shared),
        ("new", ", sandbox: {write: [/srv]}", m::HomeMode::Shared),
        ("one", ", session_mode: shared_stateless", m::HomeMode::PerNode),
    ] {
        assert!(apply(&world, id, more).await.unwrap());
        assert_eq!(home(id).await, expected, "{id}{more}");
    }
    apply(&world, "private", "").await.unwrap();
    let refused = apply(&world, "private", ", session_mode: shared_stateless").await.unwrap_err();
    assert!(refused.message().contains("cannot be private"), "{refused}");
}
