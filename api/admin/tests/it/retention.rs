//! Tests of retention through the API: its settings and permissions, and how events with a dropped payload are shown.

use only1mcp_apply::statement;
use only1mcp_domain::audit::{DropRule, RetentionClass, stays};
use only1mcp_domain::command::{Actor, Command, Entry, Signed, Via};
use only1mcp_domain::ids::{AuditIndex, Digest, NodeId, PrincipalId};
use only1mcp_domain::limits::RETENTION_DAYS_MIN;
use only1mcp_domain::model::{ClusterSettings, JobId, PayloadDrop};
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use only1mcp_proto::admin::backups_client::BackupsClient;
use pb::export_audit_response::Part;
use tonic::Code;

use crate::budgets::by_node;
use crate::world::{World, code};

fn apply(world: &World, command: Command) {
    world.memory.apply(&by_node(command)).outcome.unwrap();
}

pub fn drop_payloads(world: &World, fence: u64, drop: PayloadDrop) {
    let (mut entry, node) = (by_node(Command::DropPayloads { fence, drop: Box::new(drop) }), NodeId(1));
    let content =
        statement(&world.memory.state(), &entry, node, || Digest([0; 32])).unwrap().proposed.digest();
    entry.signature = Some(Signed { node, content, signature: [7; 64] });
    world.memory.apply(&entry).outcome.unwrap();
}

pub fn set_level(world: &World, feature_level: u32) {
    let settings = world.memory.state().cluster.as_ref().unwrap().settings.value.clone();
    let settings = ClusterSettings { feature_level, ..settings };
    let entry = by_node(Command::SetSettings { settings, if_revision: None });
    let principal = PrincipalId::new("root").unwrap();
    let actor = Actor { principal, via: Via::ClientCertificate, ..entry.actor };
    world.memory.apply(&Entry { actor, ..entry }).outcome.unwrap();
}

fn days(name: &str, days: u32) -> pb::SetRetentionRequest {
    pb::SetRetentionRequest {
        options: None,
        days: [(name.to_owned(), days)].into(),
        allow_shorter_retention: true,
    }
}

#[tokio::test]
async fn retention_days_are_set_by_class_and_shown() {
    let world = World::new().await;
    let (root, admin) = (world.root_key.clone(), world.key("acme/admin").to_owned());
    let show = pb::GetRetentionRequest::default();
    let shown = world.audit(&admin).get_retention(show).await.unwrap().into_inner();
    let days_by_class: Vec<(&str, u32)> = shown.classes.iter().map(|c| (c.name.as_str(), c.days)).collect();
    let listed = [
        ("default", 2_555),
        ("authentication", 365),
        ("data_access", 2_555),
        ("configuration", 1_095),
        ("security", 2_555),
        ("compliance", 3_650),
    ];
    assert_eq!((days_by_class, shown.revision), (listed.to_vec(), 0));
    for class in ["security", "costs"] {
        let unconfirmed = pb::SetRetentionRequest { allow_shorter_retention: false, ..days(class, 400) };
        let refused = world.audit(&root).set_retention(unconfirmed).await.unwrap_err();
        assert_eq!(code(&refused), "RETENTION_SHORTENED");
    }
    world.audit(&root).set_retention(days("security", RETENTION_DAYS_MIN)).await.unwrap();
    let shown = world.audit(&root).get_retention(show).await.unwrap().into_inner();
    assert_eq!((shown.classes[4].days, shown.classes[3].days), (RETENTION_DAYS_MIN, 1_095));
    assert!(shown.revision > 0 && !shown.wanted);
    for bad in [days("security", RETENTION_DAYS_MIN - 1), days("nothing", 400)] {
        let refused = world.audit(&root).set_retention(bad).await.unwrap_err();
        assert_eq!((refused.code(), code(&refused).as_str()), (Code::InvalidArgument, "INVALID"));
    }
    let mut stale = days("security", 400);
    stale.options = Some(pb::WriteOptions { if_revision: Some(1), ..Default::default() });
    assert_eq!(code(&world.audit(&root).set_retention(stale).await.unwrap_err()), "REVISION_MISMATCH");
    let refused = world.audit(&admin).set_retention(days("security", 400)).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
    let refused = world.audit(&admin).run_retention(pb::RunRetentionRequest::default()).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied);
    world.audit(&root).run_retention(pb::RunRetentionRequest::default()).await.unwrap();
    assert!(world.audit(&root).get_retention(show).await.unwrap().into_inner().wanted);
    let plan = pb::PlanRetentionRequest::default();
    let plan = world.audit(&root).plan_retention(plan).await.unwrap().into_inner();
    assert_eq!((plan.segments.len(), plan.next_index), (0, 0), "nothing is sealed here");
}

/// Returns the records of an export of all events.
pub async fn exported(world: &World, key: &str, tenant: &str) -> Vec<pb::AuditRecord> {
    exported_range(world, key, tenant, (0, 0)).await.unwrap()
}

async fn exported_range(
    world: &World,
    key: &str,
    tenant: &str,
    (from_index, to_index): (u64, u64),
) -> Result<Vec<pb::AuditRecord>, tonic::Status> {
    let request =
        pb::ExportAuditRequest { tenant: tenant.into(), from_index, to_index, ..Default::default() };
    let mut parts = world.audit(key).export_audit(request).await?.into_inner();
    let mut records = Vec::new();
    while let Some(part) = parts.message().await.unwrap() {
        records.extend(match part.part.unwrap() {
            Part::Record(record) => Some(record),
            Part::Header(_) | Part::Signature(_) => None,
        });
    }
    Ok(records)
}

async fn first_exported(world: &World, key: &str, tenant: &str, from_index: u64) -> u64 {
    let records = exported_range(world, key, tenant, (from_index, 0)).await.unwrap();
    records[0].sealed.as_ref().unwrap().index
}

#[tokio::test]
async fn dropped_payloads_are_hidden_and_the_chain_verifies() {
    let world = World::new().await;
    let (root, admin) = (world.root_key.clone(), world.key("acme/admin").to_owned());
    apply(&world, Command::AssignJob { job: JobId::Retention, node: NodeId(1), after: 0 });
    let before = world.memory.events();
    let last = world.memory.state().chain.index;
    let fence = world.memory.state().singleton_jobs[&JobId::Retention].assigned_at;
    let drop = PayloadDrop {
        first: AuditIndex(1),
        last,
        number: 1,
        from: Digest([1; 32]),
        address: Digest([2; 32]),
        bytes: 1,
        rule: DropRule { classes: vec![RetentionClass::Default], ..DropRule::default() },
        // The proposer names this drop. Each node checks it against its own events.
        newest: TimestampMs(0),
        dropped: 1,
        digest: Digest([3; 32]),
        costs: None,
    };
    drop_payloads(&world, fence, drop);
    let record = world.memory.state().chain.index.0;
    let read =
        |event: &only1mcp_domain::audit::ChainedEvent| only1mcp_domain::audit::decode(&event.bytes).unwrap();
    let dropped: Vec<u64> = before
        .iter()
        .filter(|event| {
            RetentionClass::of(read(event).kind) == RetentionClass::Default && !stays(&read(event))
        })
        .map(|event| event.index.0)
        .collect();
    assert!(dropped.len() > 2);
    let all = exported(&world, &root, "*").await;
    for event in &all {
        let sealed = event.sealed.as_ref().unwrap();
        let is_dropped = dropped.contains(&sealed.index);
        assert_eq!(sealed.canonical.is_empty(), is_dropped, "{}", sealed.index);
        let expired = event.expired.as_ref().map(|expired| (expired.record, expired.class.as_str()));
        assert_eq!(expired, is_dropped.then_some((record, "default")));
    }
    // A tenant gets only the places of dropped events, as of other tenants' events.
    let own = exported(&world, &admin, "acme").await;
    assert!(own.iter().all(|event| event.expired.is_none()));
    // An export of all tenants must hold whole segments and the event that records the drop. Otherwise it cannot be
    // verified.
    assert_eq!(first_exported(&world, &root, "*", 3).await, 1);
    assert_eq!(first_exported(&world, &root, "*", last.0 + 1).await, last.0 + 1);
    assert_eq!(first_exported(&world, &admin, "acme", 3).await, 3);
    for (from, to) in [(1, last.0), (3, 3), (last.0, record - 1)] {
        let refused = exported_range(&world, &root, "*", (from, to)).await.unwrap_err();
        assert_eq!((refused.code(), code(&refused).as_str()), (Code::FailedPrecondition, "RECORD_OUTSIDE"));
        assert!(refused.message().contains(&format!("up to {record} ")), "{}", refused.message());
        assert!(exported_range(&world, &admin, "acme", (from, to)).await.is_ok());
    }
    assert!(exported_range(&world, &root, "*", (last.0, record)).await.is_ok());
    // A backup asks for the segment as it was before the drop.
    let before = pb::ReadSegmentRequest { first: 1, address: vec![9; 32].into(), ..Default::default() };
    let mut backups = BackupsClient::new(world.api(Some(&root)));
    let mut parts = backups.read_segment(before).await.unwrap().into_inner();
    let replaced = parts.message().await.unwrap_err();
    assert_eq!((replaced.code(), code(&replaced).as_str()), (Code::Aborted, "SEGMENT_REPLACED"));
    let filter = pb::AuditFilter { tenant: "*".into(), ..Default::default() };
    let query = pb::QueryAuditRequest { filter: Some(filter), page_size: 1_000, ..Default::default() };
    let found = world.audit(&root).query_audit(query).await.unwrap().into_inner().records;
    assert!(found.iter().all(|event| !dropped.contains(&event.sealed.as_ref().unwrap().index)));
    let verify = pb::VerifyAuditRequest::default();
    let valid = world.audit(&root).verify_audit(verify).await.unwrap().into_inner();
    assert!(valid.valid, "{}", valid.fault);
    let show = pb::GetRetentionRequest::default();
    let shown = world.audit(&root).get_retention(show).await.unwrap().into_inner();
    assert_eq!((shown.dropped, shown.records, shown.node), (1, 1, 1));
}
