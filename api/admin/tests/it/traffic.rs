//! Tests that call summaries agree with the audit trail, are rebuilt when lost, and end with retention.

use std::time::Duration;

use only1mcp_domain::activity::{CallOutcome, ItemKind, Record, Refusal};
use only1mcp_domain::decide::Reason;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::traffic_client::TrafficClient;
use tonic::Status;

use crate::audit_calls::{Journal, admitted, ended};
use crate::memory::NOW_MS;
use crate::world::{World, code};

const HOUR_MS: u64 = 3_600_000;
const DAY_MS: u64 = 24 * HOUR_MS;

async fn ask(
    world: &World,
    tenant: &str,
    days: u32,
    top_max: u32,
) -> Result<pb::SummarizeCallsResponse, Status> {
    let request =
        pb::SummarizeCallsRequest { tenant: tenant.to_owned(), days, top_max, ..Default::default() };
    Ok(TrafficClient::new(world.api(Some(&world.root_key))).summarize_calls(request).await?.into_inner())
}

async fn complete(world: &World, tenant: &str, days: u32) -> pb::SummarizeCallsResponse {
    loop {
        let summary = ask(world, tenant, days, 0).await.unwrap();
        if summary.missing_hours == 0 {
            return summary;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
}

/// Calls, refusals and errors.
fn counts(figures: Option<pb::CallFigures>) -> (u64, u64, u64) {
    let counts = figures.unwrap().counts.unwrap();
    (counts.calls, counts.refusals, counts.errors)
}

fn rows(rows: &[pb::NamedCallCounts]) -> Vec<String> {
    let text = |row: &pb::NamedCallCounts| {
        let pb::CallCounts { calls, refusals, errors } = row.counts.unwrap();
        format!("{} {calls}/{refusals}/{errors}", row.name)
    };
    rows.iter().map(text).collect()
}

fn refused(kind: ItemKind, count: u32) -> Record {
    let Record::Admission(admission) = admitted(0, "viewer", "files__write") else { unreachable!() };
    Record::Refusal(Box::new(Refusal {
        decision: admission.decision,
        caller: admission.caller,
        tenant: admission.tenant,
        kind,
        item: admission.item,
        reason: Reason::NoPermission,
        limit: None,
        revision: admission.revision,
        count,
        first_at: TimestampMs(NOW_MS),
        last_at: TimestampMs(NOW_MS),
        findings: Vec::new(),
    }))
}

fn post_at(journal: &mut Journal<'_>, after_ms: u64, records: Vec<Record>) {
    journal.now_ms = NOW_MS + after_ms;
    journal.post(records);
}

/// Posts activity on three days. The last is at 08:30 UTC on the third.
fn three_days(journal: &mut Journal<'_>) {
    let success = |call, item| vec![admitted(call, "developer", item), ended(call, CallOutcome::Success)];
    post_at(journal, 0, success(1, "files__read"));
    // On the second day, just within and just beyond the time of day at which the test ends.
    post_at(journal, DAY_MS + HOUR_MS / 2, success(2, "files__read"));
    post_at(journal, DAY_MS + HOUR_MS / 2 + 60_000, success(3, "files__read"));
    // This call fails in the next day and another segment.
    post_at(journal, DAY_MS + 16 * HOUR_MS - 1, vec![admitted(4, "admin", "files__write")]);
    journal.post_unrelated(100);
    post_at(journal, DAY_MS + 16 * HOUR_MS, vec![ended(4, CallOutcome::TimedOut)]);
    post_at(journal, 2 * DAY_MS, vec![refused(ItemKind::Tool, 12), refused(ItemKind::Administration, 1)]);
    post_at(journal, 2 * DAY_MS + HOUR_MS / 2, success(5, "files__read"));
}

#[tokio::test]
async fn summaries_count_each_event_once_and_are_rebuilt_when_lost() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    three_days(&mut journal);
    tokio::spawn(only1mcp_admin::maintain_call_summaries(world.ports.clone()));

    let day = complete(&world, "acme", 1).await;
    assert_eq!((counts(day.period), counts(day.previous), day.steps.len()), ((2, 12, 1), (1, 0, 0), 24));
    assert_eq!(rows(&day.tools), ["files__write 1/0/1", "files__read 1/0/0"]);
    assert_eq!(rows(&day.principals), ["admin 1/0/1", "developer 1/0/0", "viewer 0/12/0"]);
    assert_eq!(rows(&day.reasons), ["no_permission 0/12/0", "timed_out 0/0/1"]);
    let week = complete(&world, "acme", 7).await;
    assert_eq!((counts(week.period), rows(&week.upstreams)), ((5, 12, 1), vec!["files 5/0/1".to_owned()]));
    assert_eq!(week.steps.iter().map(|step| counts(Some(*step)).0).sum::<u64>(), 5);
    assert_eq!(week.period.unwrap().latency_p95_ms, Some(1));
    // INVARIANT: P7
    assert_eq!(counts(complete(&world, "other", 7).await.period), (0, 0, 0));

    // Every second file is lost, and then all. Each request has another period, because a node keeps recent sums.
    let mut is_kept = false;
    world.memory.totals.stored.lock().retain(|_, _| {
        is_kept = !is_kept;
        is_kept
    });
    assert_eq!(complete(&world, "acme", 6).await.principals, week.principals);
    world.memory.totals.stored.lock().clear();
    assert!(ask(&world, "acme", 5, 0).await.unwrap().missing_hours > 0);
    assert_eq!(complete(&world, "acme", 5).await.principals, week.principals);

    // The hour that was counted in memory is stored when it ends.
    post_at(&mut journal, 2 * DAY_MS + HOUR_MS, vec![admitted(6, "admin", "files__read")]);
    assert_eq!(counts(complete(&world, "acme", 7).await.period), (6, 12, 1));
}

#[tokio::test]
async fn summaries_end_with_the_retention_of_their_events() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    three_days(&mut journal);
    tokio::spawn(only1mcp_admin::maintain_call_summaries(world.ports.clone()));
    assert!(complete(&world, "acme", 30).await.previous.is_some());

    world.confirm_clock();
    let request = pb::SetRetentionRequest {
        options: None,
        days: [("default".to_owned(), 30)].into(),
        allow_shorter_retention: true,
    };
    world.audit(&world.root_key).set_retention(request).await.unwrap();
    post_at(&mut journal, 31 * DAY_MS, vec![admitted(6, "admin", "files__read")]);
    let month = complete(&world, "acme", 30).await;
    assert_eq!((counts(month.period), month.previous), ((2, 12, 1), None));
    let stored = world.memory.totals.stored.lock();
    let oldest_day = stored.keys().map(|key| u32::from_be_bytes(*key.first_chunk().unwrap())).min();
    assert_eq!(oldest_day.map(u64::from), Some(NOW_MS / DAY_MS + 2));
}

#[tokio::test]
async fn days_and_top_max_are_bounded() {
    let world = World::new().await;
    tokio::spawn(only1mcp_admin::maintain_call_summaries(world.ports.clone()));
    assert!(ask(&world, "acme", 30, 1_000).await.is_ok());
    for (days, top_max) in [(31, 0), (1, 1_001)] {
        assert_eq!(code(&ask(&world, "acme", days, top_max).await.unwrap_err()), "INVALID");
    }
    assert_eq!(world.memory.audit_reads.lock().len(), 1, "a summary is a reading of the trail");
}
