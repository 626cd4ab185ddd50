//! Adds to the fixture what feature level 31 introduced: an upstream with replicas, TLS settings, personal keys and a
//! secret reference; a reset installation; a rotated archive key; and a call by an agent.

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{Batch, Record};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::command::{Command, RecordCommand, Secret32, Via};
use only1mcp_domain::ids::{AuditIndex, CallId, Digest, NodeId, TenantId, UpstreamId};
use only1mcp_domain::model::{Flow, Handling, HeaderSecret, OAuth, PersonalKey, Upstream, UpstreamTls};
use only1mcp_domain::secret_reference::Template;

use crate::fixture_compliance::activity;
use crate::world::World;

const NODE: NodeId = NodeId(1);
const REFERENCE: &str = "Bearer ${vault:secret/system/ledger#token}";

fn id(name: &str) -> UpstreamId {
    UpstreamId::new(name).unwrap()
}

fn upstream(handle: &Handle, name: &str) -> Upstream {
    handle.state().upstreams[&(TenantId::system(), id(name))].value.clone()
}

fn handling() -> Handling {
    let key =
        PersonalKey { header: "X-Key".into(), prefix: "Token".into(), instructions: "Sample data".into() };
    let oauth = OAuth { address: "https://mcp.example.com".into(), key, ..OAuth::new(Flow::PersonalKey) };
    Handling {
        replicas: vec!["https://second.example.com/mcp".into()],
        tls: Some(Box::new(UpstreamTls { pins: vec!["31".repeat(32)], ..UpstreamTls::default() })),
        oauth: Some(Box::new(oauth)),
        ..Handling::default()
    }
}

pub async fn add(world: &mut World) {
    let handle = world.handle(1);
    let value = Template::parse(REFERENCE).unwrap().to_stored();
    let headers = vec![HeaderSecret { name: "Authorization".into(), value }];
    let remote = Upstream { id: id("ledger"), headers, handling: handling(), ..upstream(&handle, "browser") };
    for upstream in [remote, Upstream { id: id("reset"), ..upstream(&handle, "notes") }] {
        let put = RecordCommand::PutUpstream { upstream: Box::new(upstream), if_revision: None };
        world.command(1, Command::Record(put), Via::ApiKey).await;
    }
    let reset = Command::ResetUpstream { tenant: TenantId::system(), upstream: id("reset") };
    world.command(1, reset, Via::ApiKey).await;
    world
        .command(1, Command::RotateArchiveKey { number: 2, key: Secret32([0x31; 32]) }, Via::Node(NODE))
        .await;

    let state = handle.state();
    let by_agent = |record| {
        let Record::Admission(mut admission) = record else { return None };
        (admission.call, admission.rules.data) = (CallId([0x32; 16]), None);
        admission.caller.agent = Some(AgentId::named("travel-agent"));
        Some(Record::Admission(admission))
    };
    let journal = &state.activity[&NODE];
    let batch = Batch {
        node: NODE,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x31; 32]),
        records: activity(&state).into_iter().filter_map(by_agent).collect(),
    };
    world.command(1, Command::Activity(batch), Via::Node(NODE)).await;
}

/// Checks that the node has what [`add`] stored.
pub fn assert_present(handle: &Handle) {
    let (remote, state) = (upstream(handle, "ledger"), handle.state());
    assert_eq!(remote.handling, handling());
    assert_eq!(Template::from_stored(&remote.headers[0].value).unwrap().displayable(), Some(REFERENCE));
    assert!(upstream(handle, "reset").handling.sandbox.unwrap().reset_at_ms > 0);
    assert_eq!(state.cluster.as_ref().unwrap().rotated_archive_key(state.chain.index).unwrap().0, [0x31; 32]);
    let trail = handle.audit_events(AuditIndex(1), 1_000).unwrap();
    let mut events = trail.iter().filter_map(|event| only1mcp_domain::audit::decode(&event.bytes).ok());
    assert!(events.any(|event| event.field("agent") == "travel-agent"));
}
