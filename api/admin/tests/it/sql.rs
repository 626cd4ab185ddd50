//! What a node supplies to the SQL engine, and the limits that it enforces on a query.

use std::sync::atomic::Ordering;

use only1mcp_domain::activity::{AuditReadKind, CallOutcome, Record};
use only1mcp_domain::ids::{CallId, RecordId};
use only1mcp_domain::inspection::Finding;
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{InspectionAction, Place};
use only1mcp_proto::admin as pb;
use only1mcp_proto::model as m;
use pb::run_query_response::{Footer, Part};
use tonic::Status;

use crate::audit_calls::{Journal, admitted, ended};
use crate::memory::NOW_MS;
use crate::memory_indexes::SEGMENT_EVENTS;
use crate::world::{World, code};

fn request(query: &str) -> pb::RunQueryRequest {
    pb::RunQueryRequest { query: query.into(), ..Default::default() }
}

/// Runs a command of the scripted engine, and passes each row on.
pub async fn stream(
    world: &World,
    key: &str,
    request: pb::RunQueryRequest,
    mut take: impl FnMut(pb::SqlRow),
) -> Result<Footer, Status> {
    let mut parts = world.sql(key).run_query(request).await?.into_inner();
    loop {
        match parts.message().await?.unwrap().part.unwrap() {
            Part::Header(_) => {}
            Part::Rows(rows) => rows.rows.into_iter().for_each(&mut take),
            Part::Footer(footer) => return Ok(footer),
        }
    }
}

/// Returns each row as its values separated by spaces.
pub async fn run(world: &World, key: &str, query: &str) -> Result<Vec<String>, Status> {
    let mut lines = Vec::new();
    let line = |row: pb::SqlRow| {
        row.values.into_iter().map(|value| value.text.unwrap_or("-".into())).collect::<Vec<_>>()
    };
    stream(world, key, request(query), |row| lines.push(line(row).join(" "))).await?;
    Ok(lines)
}

/// Returns the code with which a request of acme's administrator ends; empty for success.
async fn outcome(world: &World, request: pb::RunQueryRequest) -> String {
    stream(world, world.key("acme/admin"), request, drop)
        .await
        .err()
        .map(|status| code(&status))
        .unwrap_or_default()
}

#[tokio::test]
async fn tables_hold_only_the_tenant() {
    let world = crate::costs::world().await;
    world.make_principal("acme", "only-here").await;
    Journal::open(&world).post(vec![admitted(1, "developer", "files__read"), ended(1, CallOutcome::Success)]);
    let (acme, other) = (world.key("acme/admin"), world.key("other/admin"));
    for table in ["cost_records", "calls", "audit_log"] {
        let query = format!("scan {table} tenant_id 0 end");
        let (own, foreign) =
            (run(&world, acme, &query).await.unwrap(), run(&world, other, &query).await.unwrap());
        assert!(!own.is_empty() && own.iter().all(|tenant| tenant == "acme"), "{table}: {own:?}");
        assert!(foreign.iter().all(|tenant| tenant == "other"), "{table}: {foreign:?}");
    }
    let principals = "scan principals user_id 0 end";
    assert_eq!(run(&world, acme, principals).await.unwrap(), ["admin", "developer", "only-here", "viewer"]);
    assert_eq!(run(&world, other, principals).await.unwrap(), ["admin", "developer", "viewer"]);
    assert_eq!(run(&world, other, "scan grants role 0 end").await.unwrap().len(), 3);
}

#[tokio::test]
async fn findings_in_answers_name_the_caller_of_their_call() {
    let world = World::new().await;
    let found = |place| {
        let (rule, kind, pointer) = (RecordId::new("cards").unwrap(), "iban".into(), "/note".into());
        vec![Finding { rule, action: InspectionAction::Mask, place, kind, pointer, count: 2 }]
    };
    let Record::Admission(mut admission) = admitted(1, "developer", "files__read") else { unreachable!() };
    let Record::Completion(mut completion) = ended(1, CallOutcome::Success) else { unreachable!() };
    (admission.rules.findings, completion.findings) = (found(Place::Arguments), found(Place::Results));
    let plain = admitted(2, "admin", "files__write");
    Journal::open(&world).post(vec![Record::Admission(admission), plain, Record::Completion(completion)]);
    let query = "scan findings user_id,tool_name,rule_id,place,matches 0 end";
    assert_eq!(
        run(&world, world.key("acme/admin"), query).await.unwrap(),
        ["developer files__read cards arguments 2", "developer files__read cards results 2"]
    );
    assert!(run(&world, world.key("other/admin"), query).await.unwrap().is_empty());
    assert_eq!(code(&run(&world, world.key("acme/developer"), query).await.unwrap_err()), "NO_PERMISSION");
}

#[tokio::test]
async fn each_table_and_column_needs_its_permission() {
    let world = World::new().await;
    let role = m::Role {
        tenant: "acme".into(),
        id: "reader".into(),
        name: "reader".into(),
        permissions: vec!["AuditView".into()],
        ..Default::default()
    };
    world
        .roles(&world.root_key)
        .put_role(pb::PutRoleRequest { role: Some(role), ..Default::default() })
        .await
        .unwrap();
    world.make_principal("acme", "reader").await;
    world.grant("acme", "reader", "reader").await;
    let (reader, developer) = (world.make_key("acme", "reader").await, world.key("acme/developer"));
    for (key, scan, missing) in [
        (developer, "cost_records total_cost", None),
        (developer, "upstreams owner", None),
        (developer, "audit_log id", Some("AuditView")),
        (developer, "calls role", Some("AuditView")),
        (developer, "principals email", Some("GlobalRead")),
        (developer, "grants role", Some("GlobalRead")),
        (reader.as_str(), "audit_log id", None),
        (reader.as_str(), "audit_log id,ip_address", Some("AuditExport")),
        (reader.as_str(), "audit_log user_agent", Some("AuditExport")),
        (reader.as_str(), "cost_records id", Some("CostView")),
        (reader.as_str(), "upstreams owner", Some("ServerView")),
    ] {
        let result = run(&world, key, &format!("scan {scan} 0 end")).await;
        let recorded = world.memory.refusals.lock().pop().map(|refusal| refusal.permission.text());
        assert_eq!((result.is_ok(), recorded.as_deref()), (missing.is_none(), missing), "{scan}: {result:?}");
    }
}

#[tokio::test]
async fn cost_view_own_opens_only_the_callers_cost_records() {
    let world = crate::costs::world().await;
    let role = m::Role {
        tenant: "acme".into(),
        id: "own".into(),
        name: "own".into(),
        permissions: vec!["CostViewOwn".into()],
        ..Default::default()
    };
    let put = pb::PutRoleRequest { role: Some(role), ..Default::default() };
    world.roles(&world.root_key).put_role(put).await.unwrap();
    let mut keys = Vec::new();
    // The costs also have a call by a `guest` of another tenant.
    for principal in ["ann", "guest"] {
        world.make_principal("acme", principal).await;
        world.grant("acme", principal, "own").await;
        keys.push(world.make_key("acme", principal).await);
    }
    let costs = "scan cost_records team,total_cost 0 end";
    assert_eq!(run(&world, &keys[0], costs).await.unwrap(), ["search 700", "search 50", "search -700"]);
    assert!(run(&world, &keys[1], costs).await.unwrap().is_empty());
    for scan in ["scan calls role 0 end", "scan audit_log id 0 end", "scan principals email 0 end"] {
        assert_eq!(code(&run(&world, &keys[0], scan).await.unwrap_err()), "NO_PERMISSION", "{scan}");
    }
    for (key, query, expected) in [
        (keys[0].as_str(), costs, true),
        (keys[0].as_str(), "SELECT 1", false),
        (world.key("acme/admin"), costs, false),
    ] {
        let footer = stream(&world, key, request(query), drop).await.unwrap();
        assert_eq!(footer.own_costs_only, expected, "{query}");
    }

    world.grant("acme", "ann", "developer").await;
    assert_eq!(run(&world, &keys[0], costs).await.unwrap().len(), 6, "CostView opens all rows");
}

#[tokio::test]
async fn every_query_is_audited_before_it_reads() {
    let world = World::new().await;
    let key = world.key("acme/admin");
    for (query, kind) in [
        ("scan cost_records id 0 end", AuditReadKind::CostExport),
        ("open 2", AuditReadKind::Export),
        ("SELECT 1", AuditReadKind::Query),
    ] {
        run(&world, key, query).await.unwrap();
        let reads = std::mem::take(&mut *world.memory.audit_reads.lock());
        let reads: Vec<_> = reads.into_iter().map(|read| (read.kind, read.asked)).collect();
        assert_eq!(reads, [(kind, format!("sql: {query}"))]);
    }
    world.memory.records_full.store(true, Ordering::SeqCst);
    assert_eq!(outcome(&world, request("scan grants role 0 end")).await, "OVERLOADED");
}

/// Segments of other events lie between each admission and its completion, so the indexes have something to skip.
#[tokio::test]
async fn completions_are_joined_across_segments_and_the_bounds_of_a_period() {
    let world = World::new().await;
    let mut journal = Journal::open(&world);
    let minute = |minute: u64| NOW_MS + minute * 60_000;
    for (at, records) in [
        (1, vec![admitted(1, "admin", "early")]),
        (
            2,
            vec![
                admitted(2, "developer", "late"),
                admitted(3, "admin", "running"),
                admitted(4, "admin", "quick"),
            ],
        ),
        (2, vec![ended(1, CallOutcome::Success), ended(4, CallOutcome::ToolError)]),
        (3, vec![admitted(5, "admin", "after"), ended(2, CallOutcome::TimedOut)]),
    ] {
        journal.now_ms = minute(at);
        journal.post(records);
        journal.post_unrelated(3 * SEGMENT_EVENTS as usize);
    }
    let (key, period) = (world.key("acme/admin"), format!("{} {}", minute(2), minute(3)));
    let scan = async |query: String| run(&world, key, &query).await.unwrap();
    let calls = "scan calls user_id,tool_name,reason";
    assert_eq!(
        scan(format!("{calls} {period}")).await,
        ["admin quick tool_error", "developer late timed_out", "admin running -"]
    );
    assert_eq!(scan(format!("{calls} 0 end user_id=developer")).await, ["developer late timed_out"]);
    assert_eq!(scan(format!("{calls} 0 end call_id={}", CallId([1; 16]))).await, ["admin early success"]);
    let events = "scan audit_log action,actor_id,resource_type,resource_id";
    let mut within = scan(format!("{events} {period}")).await;
    within.sort();
    assert_eq!(within[3..], ["DataAccess admin tool early", "DataAccess admin tool quick"]);
    let own = scan(format!("{events} 0 end actor_id=developer action=DataAccess")).await;
    assert!(own.contains(&"DataAccess developer tool late".to_owned()), "{own:?}");
}

#[tokio::test]
async fn sql_query_bytes_max_sql_time_ms_max_and_sql_scans_max() {
    let world = World::new().await;
    for (over, expected) in [(0, ["", "", ""]), (1, ["SQL_TOO_LARGE", "INVALID", "SQL_TOO_LARGE"])] {
        let parameters = [("p".to_owned(), "x".repeat(SQL_QUERY_BYTES_MAX - 2 + over))].into();
        let outcomes = [
            outcome(&world, pb::RunQueryRequest { parameters, ..request("q") }).await,
            outcome(
                &world,
                pb::RunQueryRequest { time_limit_ms: SQL_TIME_MS_MAX + over as u64, ..request("q") },
            )
            .await,
            outcome(&world, request(&format!("open {}", SQL_SCANS_MAX + over))).await,
        ];
        assert_eq!(outcomes, expected);
    }
}

#[tokio::test]
async fn extended_sql_result_rows_max_and_sql_result_bytes_max() {
    let world = World::new().await;
    for (count, bytes) in [(SQL_RESULT_ROWS_MAX, 0), (SQL_RESULT_BYTES_MAX >> 20, 1 << 20)] {
        assert_eq!(outcome(&world, request(&format!("rows {count} {bytes}"))).await, "");
        assert_eq!(outcome(&world, request(&format!("rows {} {bytes}", count + 1))).await, "SQL_TOO_LARGE");
    }
}

#[tokio::test]
async fn extended_sql_open_calls_max() {
    let world = World::new().await;
    world.memory.indexes.segment_events.store(16_384, Ordering::SeqCst);
    let mut journal = Journal::open(&world);
    let admission = |number: usize| {
        let mut record = admitted(0, "admin", "files__read");
        if let Record::Admission(admission) = &mut record {
            admission.call = CallId((number as u128).to_be_bytes());
        }
        record
    };
    for first in (0..SQL_OPEN_CALLS_MAX).step_by(1_000) {
        journal.post((first..first + 1_000).map(admission).collect());
    }
    assert_eq!(outcome(&world, request("scan calls role 0 end")).await, "");
    journal.post(vec![admission(SQL_OPEN_CALLS_MAX)]);
    assert_eq!(outcome(&world, request("scan calls role 0 end")).await, "SQL_TOO_LARGE");
}

#[tokio::test]
async fn process_that_is_killed_before_it_responds_is_replaced_once() {
    let world = World::new().await;
    assert_eq!(outcome(&world, request("killed 1")).await, "");
    assert_eq!(outcome(&world, request("killed 3")).await, "SQL_MEMORY");
}
