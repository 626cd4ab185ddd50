//! Adds to the fixture what feature level 29 introduced: exemptions, new settings and detectors of inspection rules, the
//! refusal of a placeholder, and a call whose data subjects are not all known.

use only1mcp_consensus::Handle;
use only1mcp_domain::activity::{Batch, Completion, Record, Refusal};
use only1mcp_domain::audit;
use only1mcp_domain::command::{Command, Via};
use only1mcp_domain::data_access::{DataAccess, SubjectHash};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::ids::{AuditIndex, CallId, DecisionId, Digest, NodeId, RecordId, TenantId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::model::*;
use only1mcp_domain::time::TimestampMs;

use crate::fixture_compliance::{activity, put};
use crate::world::{START_MS, World};

const NODE: NodeId = NodeId(1);
const CENTURY_MS: u64 = 36_500 * 24 * 3_600_000;

fn rule() -> InspectionRule {
    InspectionRule {
        detectors: vec!["credentials".into()],
        action: InspectionAction::Mask,
        not_checked: Some(NotChecked::Refuse),
        allow_placeholders: true,
        ..InspectionRule::new(
            TenantId::system(),
            RecordId::new("passwords").unwrap(),
            Glob::new("wiki__*").unwrap(),
        )
    }
}

fn records() -> Vec<AnyRecord> {
    let rule = rule();
    let finding = InspectionExemption {
        tenant: TenantId::system(),
        id: RecordId::new("examples").unwrap(),
        rule: rule.id.clone(),
        tools: Glob::new("wiki__read").unwrap(),
        place: Some(Place::Results),
        kind: "assigned_secret".into(),
        pointer: "/structuredContent/example".into(),
        value: None,
        reason: "Sample data".into(),
        expires_at: None,
    };
    let value = InspectionExemption {
        id: RecordId::new("sample").unwrap(),
        pointer: String::new(),
        value: Some(ValueDigest::with_salt(&"5a".repeat(32), "sample")),
        expires_at: Some(TimestampMs(START_MS + CENTURY_MS)),
        ..finding.clone()
    };
    vec![rule.into(), finding.into(), value.into()]
}

fn access() -> DataAccess {
    DataAccess {
        classes: [(DataClass::Health, [SubjectHash([3; 16])].into())].into(),
        incomplete: [DataClass::Health].into(),
        ..DataAccess::default()
    }
}

fn unchecked() -> Finding {
    Finding::not_checked(rule().id, Place::Results, "too_large")
}

/// Gives a completion and one refusal of an earlier level the new values.
fn renew(record: Record) -> Option<Record> {
    match record {
        Record::Completion(old) => {
            let (call, findings, data) = (CallId([0x29; 16]), vec![unchecked()], Some(Box::new(access())));
            Some(Record::Completion(Completion { call, findings, data, ..old }))
        }
        Record::Refusal(old) if old.reason == Reason::TlsRequired => {
            let (decision, reason) = (DecisionId([0x29; 16]), Reason::PlaceholderNotAllowed);
            Some(Record::Refusal(Box::new(Refusal { decision, reason, ..*old })))
        }
        _ => None,
    }
}

pub async fn add(world: &mut World) {
    put(world, records()).await;
    let state = world.handle(1).state();
    let journal = &state.activity[&NODE];
    let batch = Batch {
        node: NODE,
        incarnation: journal.incarnation,
        sequence: journal.last_sequence + 1,
        digest: Digest([0x29; 32]),
        records: activity(&state).into_iter().filter_map(renew).collect(),
    };
    world.command(1, Command::Activity(batch), Via::Node(NODE)).await;
}

/// Checks that the node has what [`add`] stored.
pub fn assert_present(handle: &Handle) {
    for record in records() {
        assert_eq!(handle.state().record(&record.name()).unwrap().value, record);
    }
    let trail = handle.audit_events(AuditIndex(1), 1_000).unwrap();
    let events: Vec<_> = trail.iter().filter_map(|event| audit::decode(&event.bytes).ok()).collect();
    assert!(events.iter().any(|event| event.reason == Reason::PlaceholderNotAllowed.code()));
    assert!(events.iter().any(|event| DataAccess::of_details(&event.details) == Some(access())));
    assert!(events.iter().any(|event| Finding::of_details(&event.details).eq([unchecked()])));
}
