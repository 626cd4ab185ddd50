//! The stored forms of flow rules and of the pins of prompts, which feature level 23 adds.

use only1mcp_domain::activity::{Admission, ItemKind, ProviderToolAccess, Record, RulesMet};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::CallId;
use only1mcp_domain::model::{
    AnyRecord, Approval, CallConditions, CallFlow, DenyRule, ExposingCall, Exposure, FlowLabel, FlowLabels,
    Look, PinKind, ToolLabel, ToolObservation, ToolPin,
};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::state::Versioned;
use only1mcp_proto::codec::{
    decode_entry, decode_records, decode_row, encode_entry, encode_records, encode_row,
};
use only1mcp_test_support::golden::golden;

use crate::random::Gen;

const GROUP: u64 = 530;
const OUTWARD: FlowLabels = FlowLabels::NONE.with(FlowLabel::Outward);

fn generator() -> Gen {
    Gen::full().separate(GROUP)
}

fn exposing_call(g: &mut Gen) -> ExposingCall {
    ExposingCall {
        label: FlowLabel::Private,
        item: g.text(),
        call: CallId(g.raw()),
        called_at: g.time(),
        count: g.number(),
        expires_at: g.time(),
    }
}

#[track_caller]
pub fn assert_stored(name: &str, record: impl Into<AnyRecord>) {
    let row = RowValue::from(Versioned { revision: 7, value: record });
    let stored = golden(format!("row.{name}.v1.hex"), &encode_row(&row));
    assert_eq!(decode_row(row.key().table().unwrap(), &stored).unwrap(), row);
}

#[test]
fn labels_exposures_and_their_conditions_keep_their_bytes() {
    let g = &mut generator();
    let label = ToolLabel {
        tenant: g.tenant_id(),
        id: g.record_id(),
        tools: g.list(Gen::glob),
        except_tools: g.list(Gen::glob),
        labels: FlowLabels::SOURCES.union(OUTWARD),
        exposure_ms: g.number(),
        description: g.text(),
    };
    assert_stored("tool_label", label);
    let calls = g.list(exposing_call);
    assert_stored(
        "exposure",
        Exposure { tenant: g.tenant_id(), id: g.record_id(), principal: g.principal_id(), calls },
    );
    let when =
        CallConditions { labels: OUTWARD, exposed_to: FlowLabels::SOURCES, ..CallConditions::default() };
    assert_stored("flow_deny", DenyRule { when: when.shared(), ..g.deny() });
    let [.., RowValue::Record(last)] = Gen::full().policy_rows() else { panic!("the last row is no record") };
    let AnyRecord::Approval(approval) = last.value else {
        panic!("the last row of the policy is no approval");
    };
    assert_stored("flow_approval", Approval { exposed_by: g.list(exposing_call), ..approval });
}

#[test]
fn admissions_keep_the_exposure_that_they_were_decided_on() {
    let mut g = generator();
    let records = [None, Some(FlowLabels::NONE), Some(FlowLabels::SOURCES)].map(|decided_on| {
        let flow = CallFlow { labels: FlowLabels::SOURCES, exposure_ms: g.number(), decided_on };
        let rules = RulesMet { flow, ..RulesMet::default() };
        Record::Admission(Box::new(Admission { rules, ..g.admission() }))
    });
    let stored = golden("records.flow.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn model_admissions_keep_their_provider_tools() {
    let admission = generator().admission();
    let access = ProviderToolAccess {
        tool: "web_search".to_owned(),
        grant: admission.grant.clone(),
        role_path: admission.role_path.clone(),
    };
    let rules = RulesMet { provider_tools: vec![access], ..RulesMet::default() };
    let records = [Record::Admission(Box::new(Admission { kind: ItemKind::Model, rules, ..admission }))];
    let stored = golden("records.provider_tools.v1.hex", &encode_records(&records));
    assert_eq!(decode_records(&stored).unwrap(), records);
}

#[test]
fn pins_of_prompts_keep_their_bytes() {
    let mut g = generator();
    let (tenant, upstream, kind) = (g.tenant_id(), g.upstream_id(), PinKind::Prompt);
    let pin = ToolPin {
        tenant: tenant.clone(),
        id: kind.pin_id(&upstream, "greet"),
        upstream: upstream.clone(),
        kind,
        tool: "greet".to_owned(),
        approved: g.text(),
        seen: g.text(),
        marks: g.list(Gen::text),
        holds_marked: true,
    };
    assert_stored("prompt_pin", pin);
    let seen = ToolObservation { tenant, upstream, kind, look: Look::First, tools: Vec::new() };
    let entry = g.entry(Command::RecordTools(seen));
    let stored = golden("command.record_prompts.v1.hex", &encode_entry(&entry));
    assert_eq!(decode_entry(&stored).unwrap(), entry);
}
