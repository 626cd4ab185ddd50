//! The stored form of a call's cost center and team, which feature level 21 adds, and of its agent (31), session (33) and
//! key (36).

use only1mcp_domain::activity::{Admission, Completion, ModelReport, PromptSize, Record};
use only1mcp_domain::agent::AgentId;
use only1mcp_domain::cost::{Cost, CostOwner};
use only1mcp_domain::ids::{ApiKeyId, PromptId};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::codec::{decode_records, encode_records};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

#[test]
fn owner_of_a_call_keeps_its_bytes() {
    let mut g = Gen::full();
    let owner =
        Some(CostOwner { cost_center: "4711".into(), team: "search".into(), ..CostOwner::default() }.into());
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

#[test]
fn key_runs_and_prompt_size_of_a_call_keep_their_bytes() {
    assert_call_is_stored("record.key_and_prompt.v1.hex", Vec::new());
    assert_call_is_stored("record.runs.v1.hex", vec![ApiKeyId::new("k2").unwrap()]);
}

fn assert_call_is_stored(file: &str, runs: Vec<ApiKeyId>) {
    let (mut g, key) = (Gen::full(), ApiKeyId::new("k1").ok());
    let owner = Some(CostOwner { key: key.clone(), runs: runs.clone(), ..CostOwner::default() }.into());
    let cost = Some(Box::new(Cost { key, runs, ..g.cost() }));
    let prompt = Some(PromptSize { id: PromptId([7; 16]), tokens: 150_000, cached_until: TimestampMs(9) });
    let model = Some(Box::new(ModelReport { prompt, unknown_fields: vec!["turbo".into()] }));
    let records = [
        Record::Admission(Box::new(Admission { owner, ..g.admission() })),
        Record::Completion(Completion { cost, model, ..g.completion() }),
    ];
    let stored = golden(file, &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn groups_of_a_call_keep_their_bytes_and_none_differs_from_unrecorded() {
    let mut g = Gen::full();
    let owner = Some(CostOwner { groups: "payroll #1f".parse().ok(), ..CostOwner::default() }.into());
    let cost = Some(Box::new(Cost { groups: "".parse().ok(), ..g.cost() }));
    let records = [
        Record::Admission(Box::new(Admission { owner, ..g.admission() })),
        Record::Completion(Completion { cost, ..g.completion() }),
    ];
    let stored = golden("record.groups.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}
