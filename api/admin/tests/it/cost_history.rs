//! Tests of stored cost totals, unavailable cost records, and the retention of cost records.

use std::sync::atomic::Ordering;
use std::time::Duration;

use only1mcp_admin::ports::AuditReadError;
use only1mcp_domain::command::{Command, Entry};
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::limits::COST_RETENTION_DAYS_MIN;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::CostDimension as By;
use pb::export_costs_response::Part;
use tonic::{Code, Status};

use crate::budgets::by_node;
use crate::costs::{DAY_MS, START, costs, report, week, world};
use crate::world::{World, code};

fn fail_reads(world: &World, failure: Option<AuditReadError>) {
    *world.memory.cost_failure.lock() = failure;
}

fn fetching() -> Option<AuditReadError> {
    Some(AuditReadError::Fetching { code: "AUDIT_SEGMENT_LACKING", detail: "not here yet".into() })
}

/// A report of the two days that have records.
fn two_days() -> pb::ReportCostsRequest {
    pb::ReportCostsRequest { to_ms: START + 2 * DAY_MS, ..week(By::Tool) }
}

async fn set_days(world: &World, name: &str, days: u32) -> Result<(), Status> {
    let request = pb::SetRetentionRequest {
        options: None,
        days: [(name.to_owned(), days)].into(),
        allow_shorter_retention: true,
    };
    world.audit(&world.root_key).set_retention(request).await.map(drop)
}

/// Sets a retention, and returns the entry with which the records of the first day expire.
async fn expiring_entry(world: &World) -> Entry {
    world.confirm_clock();
    set_days(world, "costs", COST_RETENTION_DAYS_MIN).await.unwrap();
    let observed_at = TimestampMs(START + (u64::from(COST_RETENTION_DAYS_MIN) + 1) * DAY_MS);
    Entry { observed_at, ..by_node(Command::Tick { node: NodeId(1) }) }
}

async fn expire_first_day(world: &World) {
    let entry = expiring_entry(world).await;
    world.memory.apply(&entry).outcome.unwrap();
}

#[tokio::test]
async fn report_fails_if_records_expire_while_it_runs() {
    let world = world().await;
    let entry = expiring_entry(&world).await;
    *world.memory.during_cost_scan.lock() = Some(entry);
    let refused = report(&world, two_days()).await.unwrap_err();
    assert_eq!((refused.code(), code(&refused).as_str()), (Code::Aborted, "COSTS_EXPIRED"));
    assert_eq!(report(&world, two_days()).await.unwrap().total.unwrap().records, 4);
}

#[tokio::test]
async fn report_needs_either_records_or_totals() {
    let world = world().await;
    for (failure, expected) in [
        (fetching(), (Code::Unavailable, "AUDIT_SEGMENT_LACKING")),
        (Some(AuditReadError::Unreadable("I/O error".into())), (Code::Internal, "COSTS_UNREADABLE")),
    ] {
        fail_reads(&world, failure);
        let refused = report(&world, two_days()).await.unwrap_err();
        assert_eq!((refused.code(), code(&refused).as_str()), expected);
    }
    fail_reads(&world, None);
    world.memory.totals.broken.store(true, Ordering::SeqCst);
    let from_records = report(&world, two_days()).await.unwrap();
    world.memory.totals.broken.store(false, Ordering::SeqCst);
    report(&world, two_days()).await.unwrap();
    fail_reads(&world, fetching());
    assert_eq!(report(&world, two_days()).await.unwrap(), from_records);
}

#[tokio::test]
async fn report_past_its_deadline_asks_for_a_retry() {
    let world = world().await;
    let mut request = tonic::Request::new(two_days());
    // All of it is reserved for sending the answer.
    request.set_timeout(Duration::from_millis(50));
    let refused = world.costs(world.key("acme/admin")).report_costs(request).await.unwrap_err();
    // On a busy machine the transport may give up first.
    assert!(refused.code() == Code::Cancelled || code(&refused) == "PERIOD_TOO_LONG", "{refused}");
}

#[tokio::test]
async fn background_task_retries_builds_and_deletes_totals() {
    let world = world().await;
    let let_it_run = async || {
        tokio::time::pause();
        tokio::time::sleep(Duration::from_mins(3)).await;
        tokio::time::resume();
    };
    let days = || {
        let stored = world.memory.totals.stored.lock();
        let days =
            stored.keys().map(|key| u64::from(u32::from_be_bytes(*key.first_chunk().unwrap())) * DAY_MS);
        days.filter(|day| *day < u64::from(u32::MAX) * DAY_MS).collect::<Vec<_>>()
    };
    tokio::spawn(only1mcp_admin::maintain_cost_totals(world.ports.clone()));
    world.memory.totals.broken.store(true, Ordering::SeqCst);
    let_it_run().await;
    world.memory.totals.broken.store(false, Ordering::SeqCst);
    let_it_run().await;
    assert_eq!(days(), [[START; 3], [START + DAY_MS; 3]].concat(), "three layers of each day");
    fail_reads(&world, fetching());
    assert_eq!(report(&world, two_days()).await.unwrap().total.unwrap().records, 6);
    expire_first_day(&world).await;
    let_it_run().await;
    assert_eq!(days(), [START + DAY_MS; 3]);
}

#[tokio::test]
async fn background_task_builds_columns_once_it_can_read_the_records() {
    let world = world().await;
    tokio::spawn(only1mcp_admin::maintain_cost_columns(world.ports.clone()));
    let unreadable = Some(AuditReadError::Unreadable("I/O error".to_owned()));
    for (failure, days, is_failing) in [(fetching(), 0, false), (unreadable, 0, true), (None, 2, false)] {
        fail_reads(&world, failure);
        tokio::time::pause();
        tokio::time::sleep(Duration::from_mins(10)).await;
        tokio::time::resume();
        let status = world.ports.derived.status().kinds.remove(0);
        let counts = status.counts.unwrap();
        assert_eq!(
            (counts.done, counts.pending > 0, status.failure.is_some()),
            (days, days == 0, is_failing)
        );
    }
    fail_reads(&world, fetching());
    let scan = format!("scan cost_records total_cost {START} {}", START + 2 * DAY_MS);
    assert_eq!(crate::sql::run(&world, world.key("acme/admin"), &scan).await.unwrap().len(), 6);
}

#[tokio::test]
async fn cost_retention_survives_other_changes() {
    let world = world().await;
    assert_eq!(code(&set_days(&world, "costs", COST_RETENTION_DAYS_MIN - 1).await.unwrap_err()), "INVALID");
    set_days(&world, "costs", 400).await.unwrap();
    set_days(&world, "security", 500).await.unwrap();
    let mut audit = world.audit(&world.root_key);
    let shown = audit.get_retention(pb::GetRetentionRequest::default()).await.unwrap().into_inner();
    assert_eq!((shown.cost_days, shown.costs_expired_before_ms), (400, 0));
    let plan = audit.plan_retention(pb::PlanRetentionRequest::default()).await.unwrap().into_inner();
    assert_eq!(plan.costs_due_before_ms, START + 7 * DAY_MS - 400 * DAY_MS);
}

/// The node still stores the expired records and their totals.
#[tokio::test]
async fn expired_records_are_left_out_and_the_response_says_so() {
    let world = world().await;
    assert_eq!(report(&world, two_days()).await.unwrap().expired_before_ms, 0);
    expire_first_day(&world).await;
    let watermark = START + DAY_MS;
    let result = report(&world, two_days()).await.unwrap();
    assert_eq!((costs(&result), result.expired_before_ms), (vec![("web__get", 59), ("", -640)], watermark));
    let later = pb::ReportCostsRequest { from_ms: watermark, ..two_days() };
    assert_eq!(report(&world, later).await.unwrap().expired_before_ms, 0);

    let mut client = world.costs(world.key("acme/admin"));
    let mut parts = client.export_costs(pb::ExportCostsRequest::default()).await.unwrap().into_inner();
    let mut seen = Vec::new();
    while let Some(message) = parts.message().await.unwrap() {
        seen.push(match message.part.unwrap() {
            Part::Header(header) => header.expired_before_ms,
            Part::Record(record) => record.audit_index,
            Part::Footer(footer) => footer.records,
        });
    }
    assert_eq!(seen, [watermark, 3, 4, 5, 6, 4]);

    let correction = pb::CorrectCostRequest {
        record: format!("{}-2", START + 2 * 3_600_000),
        refund: Some(pb::correct_cost_request::Refund::Full(true)),
        reason: "refunded".into(),
        ..Default::default()
    };
    let refused = client.correct_cost(correction).await.unwrap_err();
    assert!(code(&refused) == "INVALID" && refused.message().contains("has expired"), "{refused}");
}
