//! When schedules run on an accelerated clock: after downtime, through failures and on takeover. The node's tests cover
//! the reports themselves, which need the admin services.

use std::sync::Arc;
use std::sync::atomic::Ordering;

use only1mcp_cluster::{
    FileReceiver, Period, ReportAnswer, ReportFailure, ReportFile, ReportPort, SinksPort as _,
};
use only1mcp_domain::command::Command;
use only1mcp_domain::ids::{NodeId, RecordId, SubjectKeyId, TenantId};
use only1mcp_domain::model::{
    Delivery, Frequency, ReportKind, RunRequest, Schedule, Sink, SinkType, TenantKey,
};

use crate::memory::{Memory, NOW_MS, Node, eventually};
use crate::node::{HOUR_MS, sink};
use crate::receiver::{Answer, Receiver};

const DAY_MS: u64 = 24 * HOUR_MS;
/// The start of 2027-01-15, on which the tests begin at 08:00.
const TODAY_MS: u64 = NOW_MS - 8 * HOUR_MS;

/// A report of one file, which can never be produced for the schedule `broken` and the first day.
pub struct Reports;

impl ReportPort for Reports {
    fn run<'a>(
        &'a self,
        schedule: &'a Schedule,
        period: Period,
        files: &'a mut dyn FileReceiver,
    ) -> ReportAnswer<'a, String> {
        Box::pin(async move {
            if schedule.title == "broken" && period.from_ms == TODAY_MS {
                return Err(ReportFailure::permanent("never\nworks"));
            }
            files
                .receive(ReportFile { name: "a b.csv".into(), media_type: "text/csv", content: b"x".into() })
                .await?;
            Ok("<!channel>".to_owned())
        })
    }
}

pub fn schedule(sinks: &[&str]) -> Schedule {
    let new = Schedule::new(
        TenantId::system(),
        RecordId::new("daily").unwrap(),
        ReportKind::CostReport,
        Frequency::Daily,
    );
    Schedule { sinks: sinks.iter().map(ToString::to_string).collect(), run_as: "root".into(), ..new }
}

pub fn cluster() -> (Arc<Memory>, [Arc<Node>; 2]) {
    let memory = Memory::new();
    let nodes = [memory.node(1), memory.node(2)];
    (memory, nodes)
}

pub async fn chat(memory: &Memory, id: &str) -> Arc<Receiver> {
    let receiver = Receiver::start(&[]).await;
    memory.keep(Sink {
        id: RecordId::new(id).unwrap(),
        secret: receiver.url.clone(),
        ..sink(SinkType::Slack)
    });
    receiver
}

fn titles(receiver: &Receiver) -> Vec<String> {
    let title = |text: &str| text.lines().next().unwrap().rsplit(' ').next().unwrap().to_owned();
    receiver.received().iter().map(|request| title(request.json()["text"].as_str().unwrap())).collect()
}

pub fn delivery(memory: &Memory, position: usize) -> Delivery {
    memory.state().plain.schedule_states.values().next().unwrap().value.deliveries[position].clone()
}

pub async fn reaches(memory: &Memory, position: usize, days: u64) {
    eventually("the runs are complete", || delivery(memory, position).until_ms == TODAY_MS + days * DAY_MS)
        .await;
}

#[tokio::test]
async fn missed_runs_are_caught_up_in_order_and_the_next_holder_repeats_none() {
    let (memory, [first, _]) = cluster();
    let receiver = chat(&memory, "chat").await;
    memory.keep(schedule(&["chat"]));
    // No node holds the job for three days.
    memory.advance_clock(3 * DAY_MS);
    memory.assign_job(schedule(&[]).job(), 1);
    reaches(&memory, 0, 3).await;
    first.fresh.store(false, Ordering::SeqCst);
    memory.advance_clock(DAY_MS);
    memory.assign_job(schedule(&[]).job(), 2);
    reaches(&memory, 0, 4).await;
    assert_eq!(titles(&receiver), ["2027-01-15", "2027-01-16", "2027-01-17", "2027-01-18"]);
    assert!(receiver.received()[0].json()["text"].as_str().unwrap().contains("&lt;!channel&gt;"));
    let runs = memory.events_of("daily").into_iter().filter(|event| event.action == "schedule.run");
    assert_eq!(runs.map(|event| event.node.0).collect::<Vec<_>>(), [1, 1, 1, 2]);
}

#[tokio::test]
async fn failing_sink_delays_only_itself() {
    let (memory, _nodes) = cluster();
    let (down, up) = (chat(&memory, "down").await, chat(&memory, "up").await);
    down.set_default_answer(Answer::Status(503));
    memory.keep(schedule(&["down", "up"]));
    memory.advance_clock(2 * DAY_MS);
    memory.assign_job(schedule(&[]).job(), 1);
    reaches(&memory, 1, 2).await;
    eventually("the failure is recorded", || delivery(&memory, 0).attempts > 0).await;
    let Delivery { attempts, last_error, until_ms, .. } = delivery(&memory, 0);
    assert_eq!((attempts, last_error.as_str(), until_ms), (1, "answered HTTP 503", 0));
    down.set_default_answer(Answer::Status(200));
    memory.advance_clock(HOUR_MS);
    reaches(&memory, 0, 2).await;
    assert_eq!(titles(&down), ["2027-01-15", "2027-01-15", "2027-01-16"]);
    assert_eq!(titles(&up), ["2027-01-15", "2027-01-16"]);
}

#[tokio::test]
async fn unknown_outcome_of_the_proposal_does_not_repeat_the_delivery() {
    let (memory, [first, _]) = cluster();
    let receiver = chat(&memory, "chat").await;
    memory.keep(schedule(&["chat"]));
    memory.advance_clock(DAY_MS);
    first.cut_off.store(true, Ordering::SeqCst);
    memory.assign_job(schedule(&[]).job(), 1);
    receiver.wait(1).await;
    eventually("a proposal has failed", || first.proposals_failed.load(Ordering::SeqCst) > 0).await;
    first.cut_off.store(false, Ordering::SeqCst);
    reaches(&memory, 0, 1).await;
    assert_eq!(titles(&receiver), ["2027-01-15"]);
}

#[tokio::test]
async fn run_that_can_never_succeed_is_skipped_with_an_event() {
    let (memory, _nodes) = cluster();
    let receiver = chat(&memory, "chat").await;
    memory.keep(Schedule { title: "broken".into(), ..schedule(&["chat"]) });
    memory.advance_clock(2 * DAY_MS);
    memory.assign_job(schedule(&[]).job(), 1);
    reaches(&memory, 0, 2).await;
    assert_eq!(titles(&receiver), ["2027-01-16"]);
    let failure = memory.events_of("daily").into_iter().find(|event| event.reason == "abandoned").unwrap();
    assert_eq!(failure.field("details.error"), "never works");
}

#[tokio::test]
async fn disabled_schedule_runs_only_on_request_and_a_bucket_gets_no_events() {
    let (memory, _nodes) = cluster();
    let store =
        Receiver::with(|request| Answer::Status(if request.route.starts_with("PUT") { 200 } else { 404 }))
            .await;
    let (url, form) = ("s3://bucket".into(), Sink::REPORTS.into());
    let bucket =
        Sink { url, form, endpoint: store.origin.clone(), node_identity: true, ..sink(SinkType::S3) };
    memory.keep(bucket.clone());
    memory.keep(Schedule { enabled: false, ..schedule(&["s"]) });
    memory.advance_clock(2 * DAY_MS);
    memory.assign_job(schedule(&[]).job(), 1);
    let Schedule { tenant, id, .. } = schedule(&[]);
    memory.by_root(Command::RequestRun(RunRequest {
        tenant,
        schedule: id,
        from_ms: TODAY_MS,
        to_ms: TODAY_MS + DAY_MS,
    }));
    eventually("the manual run is complete", || delivery(&memory, 0).request > 0).await;
    assert_eq!(memory.runner(0).lag(&bucket).await.unwrap().events, 0, "no event waits for the bucket");
    let written = store
        .received()
        .into_iter()
        .filter_map(|request| Some(request.route.strip_prefix("PUT ")?.to_owned()));
    let expected =
        ["a_b.csv", "_manifest.json"].map(|name| format!("/bucket/reports/system/s/daily/2027-01-15/{name}"));
    assert_eq!((written.collect::<Vec<_>>(), delivery(&memory, 0).until_ms), (expected.to_vec(), 0));
}

#[tokio::test]
async fn schedule_runs_in_the_data_region_of_its_tenant_while_a_node_there_is_alive() {
    let memory = Memory::new();
    memory.keep(Schedule { enabled: false, ..schedule(&[]) });
    let (mut state, job) = ((*memory.state()).clone(), schedule(&[]).job());
    let tenant = &mut state.tenants.get_mut(&TenantId::system()).unwrap().value;
    tenant.data_region = "eu".into();
    tenant.key = Some(TenantKey { id: SubjectKeyId([1; 16]), by: "key".into(), bytes: Vec::new() });
    state.nodes.get_mut(&NodeId(2)).unwrap().value.region = "eu".into();
    for (holder, alive, expected) in [
        (None, vec![1, 2], Some(2)),
        (Some(2), vec![1, 2], None),
        (Some(2), vec![1], Some(1)),
        (Some(1), vec![1], None),
        (Some(1), vec![1, 2], Some(2)),
    ] {
        state.singleton_jobs.get_mut(&job).unwrap().node = holder.map(NodeId);
        let planned = only1mcp_sinks::plan(&state, &alive.into_iter().map(NodeId).collect());
        assert_eq!(planned.iter().find(|one| one.job == job).map(|one| one.node.0), expected, "{holder:?}");
    }
}
