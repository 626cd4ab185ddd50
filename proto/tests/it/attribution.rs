//! The stored form of a call's cost center and team, which feature level 21 adds, and of its agent (31) and session (33).

use only1mcp_domain::activity::{Admission, Completion, Record};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::cost::{Cost, CostOwner};
use only1mcp_proto::codec::{decode_records, encode_records};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

#[test]
fn owner_of_a_call_keeps_its_bytes() {
    let mut g = Gen::full();
    let owner = Some(CostOwner { cost_center: "4711".into(), team: "search".into() }.into());
    let cost = Some(Box::new(Cost { team: "search".into(), ..g.cost() }));
    let records = [
        Record::Admission(Box::new(Admission { owner, ..g.admission() })),
        Record::Completion(Completion { cost, ..g.completion() }),
    ];
    let stored = golden("record.cost_owner.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn agent_of_a_call_keeps_its_bytes() {
    let (mut g, agent) = (Gen::full(), Some(AgentId::named("travel-agent")));
    let mut admission = g.admission();
    admission.caller.agent.clone_from(&agent);
    let cost = Some(Box::new(Cost { agent, ..g.cost() }));
    let records =
        [Record::Admission(Box::new(admission)), Record::Completion(Completion { cost, ..g.completion() })];
    let stored = golden("record.agent.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn agent_session_of_a_call_keeps_its_bytes() {
    let mut g = Gen::full();
    let mut admission = g.admission();
    admission.caller.agent_session = "run-1".into();
    let cost = Some(Box::new(Cost { agent_session: "run-1".into(), ..g.cost() }));
    let records =
        [Record::Admission(Box::new(admission)), Record::Completion(Completion { cost, ..g.completion() })];
    let stored = golden("record.agent_session.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}
