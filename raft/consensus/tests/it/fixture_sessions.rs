//! Adds to the fixture what feature level 33 introduced: a priced call in an agent session.

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{Batch, Record};
use only1mcp_domain::agent_session::AGENT_SESSION_DETAIL;
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::ids::{AuditIndex, CallId, Digest, NodeId, TenantId};
use only1mcp_domain::time::TimestampMs;

use crate::spender::read_costs;
use crate::world::World;

const NODE: NodeId = NodeId(1);
const CALL: CallId = CallId([0x34; 16]);
const SESSION: &str = "7f3b2c1a-9d4e-4f60-8a11-0c5e6d7b8a90";

pub async fn add(world: &mut World) {
    let state = world.handle(1).state();
    let mut records = crate::fixture_models::call(&state);
    let [Record::Admission(admission), Record::Completion(completion)] = records.as_mut_slice() else {
        panic!("not one call");
    };
    (admission.call, completion.call) = (CALL, CALL);
    admission.caller.agent_session = SESSION.into();
    completion.cost.as_mut().unwrap().agent_session = SESSION.into();
    let journal = &state.activity[&NODE];
    let batch = Batch {
        node: NODE,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x33; 32]),
        records,
    };
    world.command(1, Command::Activity(batch), Via::Node(NODE)).await;
}

/// Checks that the node has what [`add`] stored.
pub async fn assert_present(handle: &Handle) {
    let costs = read_costs(handle, &TenantId::system(), TimestampMs(0), TimestampMs(u64::MAX)).await.unwrap();
    let record = costs.into_iter().find(|record| record.call == Some(CALL)).unwrap();
    assert_eq!(record.cost.unwrap().agent_session, SESSION);
    let trail = handle.audit_events(AuditIndex(1), 1_000).unwrap();
    let mut events = trail.iter().filter_map(|event| only1mcp_domain::audit::decode(&event.bytes).ok());
    assert!(events.any(|event| event.detail(AGENT_SESSION_DETAIL) == Some(SESSION)));
}
