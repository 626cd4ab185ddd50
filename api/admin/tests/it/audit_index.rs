//! Tests that indexes change which segments a query reads, and never what it returns.

use std::sync::atomic::Ordering;
use std::time::Duration;

use only1mcp_domain::activity::{CallOutcome, Record};
use only1mcp_domain::ids::{CallId, TenantId};
use only1mcp_proto::admin as pb;
use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::select;
use tokio::time::timeout;

use crate::audit_calls::{Journal, admitted, ended};
use crate::memory::NOW_MS;
use crate::memory_indexes::SEGMENT_EVENTS;
use crate::world::World;

const PEOPLE: [&str; 3] = ["admin", "developer", "viewer"];
const ITEMS: [&str; 3] = ["files__read", "files__write", "mail__send"];

/// Queries all pages as the operator. Returns the indexes of the events, and the number of pages.
async fn query(
    world: &World,
    filter: &pb::AuditFilter,
    oldest_first: bool,
    page_size: u32,
) -> (Vec<u64>, usize) {
    let (mut found, mut pages, mut page_token) = (Vec::new(), 0, String::new());
    loop {
        let filter = Some(filter.clone());
        let request =
            pb::QueryAuditRequest { filter, oldest_first, page_size, page_token, ..Default::default() };
        let page = world.audit(&world.root_key).query_audit(request).await.unwrap().into_inner();
        found.extend(page.records.iter().map(|record| record.sealed.as_ref().unwrap().index));
        (pages, page_token) = (pages + 1, page.next_page_token);
        if page_token.is_empty() {
            return (found, pages);
        }
    }
}

fn in_acme() -> pb::AuditFilter {
    pb::AuditFilter { tenant: "acme".into(), ..Default::default() }
}

fn in_tenant(tenant: &str, mut record: Record) -> Record {
    let tenant = TenantId::new(tenant).unwrap();
    match &mut record {
        Record::Admission(call) => (call.tenant, call.caller.tenant) = (tenant.clone(), tenant),
        Record::Completion(call) => call.tenant = tenant,
        _ => {}
    }
    record
}

fn any_filter() -> impl Strategy<Value = pb::AuditFilter> {
    let call = (0..60u8).prop_map(|call| vec![("call", CallId([call; 16]).to_string())]);
    let fixed = select(vec![("actor", "viewer|admin"), ("kind", "!AccessGranted"), ("item", "mail__send")]);
    let fields = prop_oneof![3 => Just(Vec::new()), 1 => call, 1 => fixed.prop_map(|(name, value)| vec![(name, value.to_owned())])];
    let period = prop_oneof![2 => Just((0, 0)), 1 => (0..60u64, 1..30u64).prop_map(|(at, ms)| (NOW_MS + at, NOW_MS + at + ms))];
    let texts = [
        vec!["acme", "other", "*"],
        vec!["", "developer", "viewer"],
        vec!["", "", "files__read", "files__*"],
        vec!["", "", "DataAccess", "AccessGranted"],
        vec!["", "", "failure", "success"],
    ];
    (texts.map(select), fields, period).prop_map(|(texts, fields, (from_ms, to_ms))| {
        let [tenant, principal, item, kind, outcome] = texts.map(str::to_owned);
        let fields = fields.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        pb::AuditFilter {
            tenant,
            principal,
            item,
            kind,
            outcome,
            fields,
            from_ms,
            to_ms,
            ..Default::default()
        }
    })
}

/// Each call is a choice of tenant, person, item and outcome, the number of later calls that it outlasts, and the
/// number of unrelated events before it.
async fn world_with(calls: &[(usize, usize, usize)]) -> World {
    let world = World::new().await;
    let (mut journal, mut open) = (Journal::open(&world), Vec::new());
    for (number, &(choice, lasts, unrelated)) in calls.iter().enumerate() {
        let (call, tenant) = (number as u8, ["acme", "acme", "other"][choice % 3]);
        let outcome = [CallOutcome::Success, CallOutcome::ToolError][choice / 27];
        journal.now_ms += 1;
        journal.post_unrelated(unrelated);
        open.push((number + lasts, in_tenant(tenant, ended(call, outcome))));
        let mut records =
            vec![in_tenant(tenant, admitted(call, PEOPLE[choice / 3 % 3], ITEMS[choice / 9 % 3]))];
        records.extend(open.extract_if(.., |(at, _)| *at == number).map(|(_, record)| record));
        journal.post(records);
    }
    world
}

#[test]
fn indexed_and_unindexed_queries_return_the_same() {
    check_random_trails(1);
}

#[test]
fn extended_indexed_and_unindexed_queries_return_the_same() {
    check_random_trails(4);
}

fn check_random_trails(cases: u32) {
    let config = ProptestConfig { cases, max_shrink_iters: 20, ..ProptestConfig::default() };
    let calls = vec((0..54usize, prop_oneof![0..3usize, 0..40usize], 0..6usize), 60);
    let queries = vec((any_filter(), any::<bool>(), select(vec![3, 100])), 25);
    proptest!(config, |(calls in calls, queries in queries)| check_trail(&calls, &queries));
}

fn check_trail(calls: &[(usize, usize, usize)], queries: &[(pb::AuditFilter, bool, u32)]) {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap().block_on(async {
        let world = world_with(calls).await;
        for (filter, oldest_first, page_size) in queries {
            let mut results = Vec::new();
            let indexed: [fn(u64) -> bool; 3] = [|_| false, |_| true, |position| position % 2 == 0];
            for exists in indexed {
                *world.memory.indexes.exists.lock() = exists;
                results.push(query(&world, filter, *oldest_first, *page_size).await.0);
            }
            assert!(results.iter().all(|found| *found == results[0]), "{filter:?}: {results:?}");
        }
    });
}

/// A call by `viewer` that fails 30 segments after its admission, among 90 segments of other events. Returns the
/// indexes of its two events. The last segment is full.
async fn world_with_one_call() -> (World, [u64; 2]) {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    let indexes = [admitted(1, "viewer", "files__read"), ended(1, CallOutcome::ToolError)].map(|record| {
        journal.post_unrelated(30 * SEGMENT_EVENTS as usize);
        journal.now_ms += 1_000;
        journal.post(vec![record]);
        journal.now_ms += 1_000;
        world.memory.state().chain.index.0
    });
    journal.post_unrelated((31 * SEGMENT_EVENTS - indexes[1] % SEGMENT_EVENTS) as usize);
    (world, indexes)
}

/// Returns the positions of the segments that were read since the last call.
fn take_segments_read(world: &World) -> Vec<u64> {
    std::mem::take(&mut *world.memory.indexes.segments_read.lock()).into_iter().collect()
}

fn position(index: u64) -> u64 {
    (index - 1) / SEGMENT_EVENTS
}

#[tokio::test]
async fn queries_read_only_segments_that_may_match() {
    let (world, [admission, completion]) = world_with_one_call().await;
    let (both, by_viewer) =
        (vec![admission, completion], pb::AuditFilter { principal: "viewer".into(), ..in_acme() });
    let call = [("call".to_owned(), CallId([1; 16]).to_string())].into();
    let period =
        pb::AuditFilter { tenant: "*".into(), from_ms: NOW_MS + 1_000, to_ms: NOW_MS + 2_000, ..in_acme() };
    for (filter, expected, read) in [
        (by_viewer.clone(), vec![admission], vec![admission]),
        (pb::AuditFilter { item: "files__read".into(), ..in_acme() }, vec![admission], vec![admission]),
        (pb::AuditFilter { kind: "DataAccess".into(), ..in_acme() }, vec![completion], vec![completion]),
        (pb::AuditFilter { fields: call, ..in_acme() }, both.clone(), both.clone()),
        (pb::AuditFilter { outcome: "failure".into(), ..by_viewer.clone() }, vec![completion], both),
        (period, vec![admission], vec![admission]),
        (pb::AuditFilter { tenant: "other".into(), ..by_viewer }, vec![], vec![]),
    ] {
        for oldest_first in [true, false] {
            take_segments_read(&world);
            let (mut found, pages) = query(&world, &filter, oldest_first, 50).await;
            found.sort_unstable();
            assert_eq!((&found, pages), (&expected, 1), "{filter:?}");
            assert_eq!(
                take_segments_read(&world),
                Vec::from_iter(read.iter().copied().map(position)),
                "{filter:?}"
            );
        }
    }
}

#[tokio::test]
async fn a_page_skips_a_bounded_number_of_segments() {
    /// A page's budget of 20,000 events, at 8 for each segment, rounded up to whole steps of 32 segments.
    const SKIPPED_MAX: u64 = 2_528;
    let world = World::new().await;
    world.memory.indexes.segment_events.store(1, Ordering::SeqCst);
    Journal::open(&world).post_unrelated(SKIPPED_MAX as usize);
    for (to_index, pages) in [(SKIPPED_MAX, 1), (SKIPPED_MAX + 1, 2)] {
        let filter = pb::AuditFilter { item: "nothing".into(), to_index, ..in_acme() };
        assert_eq!(query(&world, &filter, false, 50).await, (vec![], pages));
    }
}

#[tokio::test]
async fn a_watch_skips_the_past_and_continues_with_new_events() {
    let (world, [admission, _]) = world_with_one_call().await;
    let filter = Some(pb::AuditFilter { principal: "viewer".into(), ..Default::default() });
    let request = pb::WatchAuditRequest { filter, from_index: 1, ..Default::default() };
    let mut events = world.audit(world.key("acme/admin")).watch_audit(request).await.unwrap().into_inner();
    let mut next = async || {
        let response = timeout(Duration::from_secs(30), events.message()).await.unwrap().unwrap().unwrap();
        response.record.unwrap().sealed.unwrap().index
    };
    assert_eq!(next().await, admission);
    Journal::open(&world).post(vec![admitted(2, "viewer", "files__read")]);
    let head = world.memory.state().chain.index.0;
    assert_eq!(next().await, head);
    assert_eq!(take_segments_read(&world), [admission, head].map(position));
}

#[tokio::test]
async fn an_export_has_the_place_of_every_event() {
    let (world, _) = world_with_one_call().await;
    let records = crate::retention::exported(&world, world.key("acme/admin"), "acme").await;
    let indexes = records.iter().map(|record| record.sealed.as_ref().unwrap().index);
    assert!(indexes.eq(1..=world.memory.state().chain.index.0));
}
