//! Tests of the Costs service: reports by every dimension add up to the same sum, exports are complete, and corrections
//! refund existing records.

use only1mcp_domain::activity::{AuditReadKind, ItemKind};
use only1mcp_domain::cost::{Cost, CostCharge, CostKind, CostPosition, CostRecord, PricedLine};
use only1mcp_domain::ids::{
    AuditIndex, CallId, NodeId, PriceId, PrincipalId, ProjectId, TenantId, UpstreamId,
};
use only1mcp_domain::ledger::AccountKey;
use only1mcp_domain::model::Measure;
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;
use only1mcp_proto::admin as pb;
use pb::CostDimension as By;
use pb::export_costs_response::Part;
use tonic::{Code, Status};

use crate::memory::NOW_MS;
use crate::world::{World, code};

pub const DAY_MS: u64 = 86_400_000;
/// The start of the reported period, a midnight.
pub const START: u64 = NOW_MS - NOW_MS % DAY_MS - 7 * DAY_MS;

fn tenant() -> TenantId {
    TenantId::new("acme").unwrap()
}

fn charge(limit: &str, measure: Measure, amount: i128) -> CostCharge {
    let account = AccountKey {
        tenant: tenant(),
        limit: limit.parse().unwrap(),
        subject: "".into(),
        start: TimestampMs(START),
    };
    CostCharge { account, measure: Some(measure), amount }
}

/// The cost record of a call, at audit index `index` and `hours` hours after `START`.
pub fn call(index: u64, hours: u64, principal: &str, tool: &str, pico: i128) -> CostRecord {
    let line = PricedLine {
        meter: Meter::Output,
        units: 10 * index,
        price: Some(PriceId::new("p").unwrap()),
        price_version: 4,
        exchange_version: 0,
        pico_usd: PicoUsd(pico),
        exchange: None,
    };
    let cost = Cost {
        caller_tenant: TenantId::new(if principal == "guest" { "other" } else { "acme" }).unwrap(),
        principal: PrincipalId::new(principal).unwrap(),
        project: (principal == "ann").then(|| ProjectId::new("apollo").unwrap()),
        cost_center: "4711".into(),
        team: if principal == "ann" { "search" } else { "" }.into(),
        kind: ItemKind::Tool,
        item: tool.into(),
        upstream: UpstreamId::new(tool.split("__").next().unwrap()).unwrap(),
        provider: "maker".into(),
        model: "big".into(),
        model_answered: String::new(),
        metering: None,
        lines: vec![line],
        discounts: Vec::new(),
        tags: (principal != "bob").then(|| ("team".into(), principal[..1].to_owned())).into_iter().collect(),
        held: PicoUsd(pico * 2),
        at_hold: false,
        estimated: false,
        delivered: false,
        composite: false,
        parts: Default::default(),
        budget_models: Vec::new(),
        runs: Vec::new(),
        groups: None,
        service: Default::default(),
        month: TimestampMs(START),
        agent: None,
        agent_session: String::new(),
        key: None,
    };
    CostRecord {
        tenant: tenant(),
        log_time: TimestampMs(START + hours * 3_600_000),
        audit_index: AuditIndex(index),
        part: 0,
        kind: CostKind::Call,
        node: NodeId(1),
        call: Some(CallId([index as u8; 16])),
        observed_at: TimestampMs(START),
        cost: Some(Box::new(cost)),
        charges: vec![charge("budget/b", Measure::Cost, pico), charge("budget/t", Measure::Tokens, 10)],
        corrects: None,
        adjustment: None,
    }
}

/// A world with the cost records of four calls, of a correction to one of them, and of a forced closing.
pub async fn world() -> World {
    let world = World::new().await;
    let calls = [
        call(1, 1, "ann", "files__read", 700),
        call(2, 2, "bob", "files__read", 200),
        call(3, 30, "ann", "web__get", 50),
        call(4, 31, "guest", "web__get", 9),
    ];
    let back = CostRecord {
        audit_index: AuditIndex(5),
        log_time: TimestampMs(START + 40 * 3_600_000),
        kind: CostKind::Correction,
        call: None,
        cost: None,
        charges: vec![charge("budget/b", Measure::Cost, -700)],
        corrects: Some(CostPosition::of(&calls[0])),
        ..calls[0].clone()
    };
    let lost = CostRecord {
        audit_index: AuditIndex(6),
        log_time: TimestampMs(START + 41 * 3_600_000),
        part: 1,
        kind: CostKind::ForceClosed,
        call: None,
        cost: None,
        charges: vec![charge("budget/b", Measure::Cost, 40), charge("budget/c", Measure::Cost, 60)],
        ..calls[0].clone()
    };
    // The state has not applied this record's event yet, so no report may include it.
    let newer = call(1_000_000, 42, "ann", "files__read", 1);
    for record in calls.into_iter().chain([back, lost, newer]) {
        world.memory.put_cost(record);
    }
    world
}

pub fn week(by: By) -> pb::ReportCostsRequest {
    pb::ReportCostsRequest { from_ms: START, to_ms: NOW_MS, by: by.into(), ..Default::default() }
}

pub async fn report(
    world: &World,
    request: pb::ReportCostsRequest,
) -> Result<pb::ReportCostsResponse, Status> {
    let key = world.key("acme/developer");
    world.costs(key).report_costs(request).await.map(tonic::Response::into_inner)
}

/// The costs of a report's groups by key. Units: pico-USD.
pub fn costs(report: &pb::ReportCostsResponse) -> Vec<(&str, i128)> {
    let groups = report.groups.iter();
    groups.map(|group| (group.key.as_str(), PicoUsd::parse(&group.cost).unwrap().0)).collect()
}

#[tokio::test]
async fn reports_by_every_dimension_have_the_same_total() {
    let world = world().await;
    let first = START.to_string();
    let second = (START + DAY_MS).to_string();
    for (by, expected) in [
        (By::Unspecified, &[("", 319)][..]),
        (By::Principal, &[("bob", 200), ("", 60), ("ann", 50), ("other/guest", 9)]),
        (By::Project, &[("", 269), ("apollo", 50)]),
        (By::Tool, &[("files__read", 200), ("", 60), ("web__get", 59)]),
        (By::Upstream, &[("files", 200), ("", 60), ("web", 59)]),
        (By::Model, &[("maker/big", 259), ("", 60)]),
        (By::Provider, &[("maker", 259), ("", 60)]),
        (By::CostCenter, &[("4711", 259), ("", 60)]),
        (By::Kind, &[("call", 959), ("force_closed", 60), ("correction", -700)]),
        (By::Day, &[(first.as_str(), 900), (second.as_str(), -581)]),
    ] {
        let result = report(&world, week(by)).await.unwrap();
        assert_eq!(costs(&result), expected, "{by:?}");
        let total = result.total.unwrap();
        assert_eq!((total.cost.as_str(), total.records), ("0.000000000319", 6), "{by:?}");
        assert_eq!(total.corrected, "-0.0000000007");
        assert_eq!((total.units[0].meter.as_str(), total.units[0].units), ("output", 100));
    }
}

#[tokio::test]
async fn costs_are_reported_by_tag_and_request_type() {
    let world = world().await;
    let by = |tag: &str| pb::ReportCostsRequest { tag: tag.into(), ..week(By::Tag) };
    assert_eq!(costs(&report(&world, by("team")).await.unwrap()), [("", 260), ("a", 50), ("g", 9)]);
    assert_eq!(costs(&report(&world, by("none")).await.unwrap()), [("", 319)]);
    let types = report(&world, week(By::RequestType)).await.unwrap();
    assert_eq!(costs(&types), [("tool", 259), ("", 60)]);
    for bad in [by(""), by("a b"), pb::ReportCostsRequest { tag: "team".into(), ..week(By::Tool) }] {
        assert!(report(&world, bad).await.unwrap_err().message().starts_with("tag"));
    }
}

#[tokio::test]
async fn reading_costs_is_recorded_first() {
    let world = world().await;
    report(&world, pb::ReportCostsRequest { tag: "team".into(), ..week(By::Tag) }).await.unwrap();
    let export = pb::ExportCostsRequest { from_ms: 5, to_ms: START, ..Default::default() };
    world.costs(world.key("acme/admin")).export_costs(export.clone()).await.unwrap();
    let reads = std::mem::take(&mut *world.memory.audit_reads.lock());
    let recorded = reads.iter().map(|read| {
        let reader = read.caller.principal.to_string();
        (read.kind, reader, read.tenant.to_string(), read.everyone, read.asked.clone(), read.events)
    });
    let text = str::to_owned;
    let reported = format!("from_ms={START} to_ms={NOW_MS} by=tag tag=team");
    let expected = [
        (AuditReadKind::CostReport, text("developer"), text("acme"), false, reported, 6),
        (
            AuditReadKind::CostExport,
            text("admin"),
            text("acme"),
            false,
            format!("from_ms=5 to_ms={START}"),
            0,
        ),
    ];
    assert_eq!(recorded.collect::<Vec<_>>(), expected);
    // Nothing is read if the reading cannot be recorded.
    world.memory.records_full.store(true, std::sync::atomic::Ordering::SeqCst);
    assert_eq!(report(&world, week(By::Tool)).await.unwrap_err().code(), Code::ResourceExhausted);
    let refused = world.costs(world.key("acme/admin")).export_costs(export).await.unwrap_err();
    assert_eq!(refused.code(), Code::ResourceExhausted);
}

#[tokio::test]
async fn report_is_filtered_by_limit_period_and_tenant() {
    let world = world().await;
    let of = |limit: &str| pb::ReportCostsRequest { limit: limit.into(), ..week(By::Tool) };
    let result = report(&world, of("budget/b")).await.unwrap();
    assert_eq!(costs(&result), [("files__read", 200), ("web__get", 59), ("", 40)]);
    assert_eq!(
        result.total.unwrap().cost,
        "0.000000000299",
        "the sum is what was posted on the limit's account"
    );
    // A limit on tokens has no costs in USD.
    assert!(report(&world, of("budget/t")).await.unwrap().groups.is_empty());
    let few = pb::ReportCostsRequest { groups_max: 1, ..week(By::Principal) };
    let result = report(&world, few).await.unwrap();
    assert_eq!(costs(&result), [("bob", 200)]);
    assert_eq!((result.rest_groups, result.rest.unwrap().cost.as_str()), (3, "0.000000000119"));
    assert!(!result.too_many_groups);
    // The end of the period is exclusive.
    let hours = |from: u64, to: u64| pb::ReportCostsRequest {
        from_ms: START + from * 3_600_000,
        to_ms: START + to * 3_600_000,
        ..week(By::Tool)
    };
    assert_eq!(costs(&report(&world, hours(1, 2)).await.unwrap()), [("files__read", 700)]);
    assert!(report(&world, hours(3, 4)).await.unwrap().groups.is_empty());
    // Another tenant does not see these records.
    let admin = world.key("other/admin");
    let others = world.costs(admin).report_costs(week(By::Tool)).await.unwrap().into_inner();
    assert!(others.groups.is_empty());
}

#[tokio::test]
async fn invalid_report_request_names_its_field() {
    let world = world().await;
    for (field, request) in [
        ("to_ms", pb::ReportCostsRequest { to_ms: START, ..week(By::Tool) }),
        ("period", pb::ReportCostsRequest { period: "2024".into(), ..week(By::Tool) }),
        ("period", pb::ReportCostsRequest { period: "2024-Q5".into(), ..Default::default() }),
        ("by", pb::ReportCostsRequest { by: 77, ..week(By::Tool) }),
        ("zone", pb::ReportCostsRequest { zone: "Europe/Atlantis".into(), ..week(By::Day) }),
        ("groups_max", pb::ReportCostsRequest { groups_max: 1_001, ..week(By::Tool) }),
        ("limit", pb::ReportCostsRequest { limit: "salary/x".into(), ..week(By::Tool) }),
    ] {
        let refused = report(&world, request).await.unwrap_err();
        assert_eq!((refused.code(), code(&refused).as_str()), (Code::InvalidArgument, "INVALID"), "{field}");
        assert!(refused.message().starts_with(field), "{field}: {refused}");
    }
    let named = report(&world, pb::ReportCostsRequest { period: "2024-Q1".into(), ..Default::default() })
        .await
        .unwrap();
    assert_eq!([named.first_day, named.last_day, named.zone], ["2024-01-01", "2024-03-31", "UTC"]);
    report(&world, pb::ReportCostsRequest { groups_max: 1_000, ..week(By::Tool) }).await.unwrap();
    world.memory.cut_off.store(true, std::sync::atomic::Ordering::SeqCst);
    assert_eq!(report(&world, week(By::Tool)).await.unwrap_err().code(), Code::Unavailable);
}

#[tokio::test]
async fn export_is_complete_and_ends_with_the_sum() {
    let world = world().await;
    let request = pb::ExportCostsRequest { from_ms: START, ..Default::default() };
    let mut parts =
        world.costs(world.key("acme/developer")).export_costs(request).await.unwrap().into_inner();
    let mut all = Vec::new();
    while let Some(part) = parts.message().await.unwrap() {
        all.push(part.part.unwrap());
    }
    let Part::Header(header) = &all[0] else { panic!("no header: {all:?}") };
    assert_eq!((header.tenant.as_str(), header.to_ms, header.provisional), ("acme", u64::MAX, true));
    let Some(Part::Footer(footer)) = all.last() else { panic!("no footer: {all:?}") };
    assert_eq!((footer.records, footer.cost.as_str()), (6, "0.000000000319"));
    let records: Vec<_> = all
        .iter()
        .filter_map(|part| if let Part::Record(record) = part { Some(record) } else { None })
        .collect();
    let ids: Vec<_> = records.iter().map(|record| record.id.clone()).collect();
    let id = |hours: u64, rest: &str| format!("{}-{rest}", START + hours * 3_600_000);
    let expected = [id(1, "1"), id(2, "2"), id(30, "3"), id(31, "4"), id(40, "5"), id(41, "6-1")];
    assert_eq!(ids, expected);
    let first = records[0];
    assert_eq!(
        (first.tool.as_str(), first.principal.as_str(), first.project.as_str()),
        ("files__read", "ann", "apollo")
    );
    assert_eq!((first.cost.as_str(), first.held.as_str()), ("0.0000000007", "0.0000000014"));
    assert_eq!((first.token_cost.as_str(), first.compute_cost.as_str()), ("0.0000000007", "0"));
    assert_eq!((first.lines[0].price.as_str(), first.lines[0].price_version), ("p", 4));
    let charges: Vec<_> = first.charges.iter().map(|c| (c.measure.as_str(), c.amount.as_str())).collect();
    assert_eq!(charges, [("cost", "0.0000000007"), ("tokens", "10")]);
    assert_eq!((records[4].corrects.as_str(), records[4].cost.as_str()), (ids[0].as_str(), "-0.0000000007"));
}

#[tokio::test]
async fn only_existing_records_are_corrected_and_only_once() {
    let world = world().await;
    let admin = world.key("acme/admin").to_owned();
    let record = format!("{}-2", START + 2 * 3_600_000);
    let full = |record: &str| pb::CorrectCostRequest {
        record: record.into(),
        refund: Some(pb::correct_cost_request::Refund::Full(true)),
        reason: "refunded".into(),
        ..Default::default()
    };
    for (wrong, expected) in [
        ("nonsense", "INVALID"),
        ("1-1", "NOT_FOUND"),
        (&format!("{}-5", START + 40 * 3_600_000), "INVALID"),
        (&format!("{record}-1"), "NOT_FOUND"),
    ] {
        let refused = world.costs(&admin).correct_cost(full(wrong)).await.unwrap_err();
        assert_eq!(code(&refused), expected, "{wrong}: {refused}");
    }
    let without = pb::CorrectCostRequest { reason: String::new(), ..full(&record) };
    let refused = world.costs(&admin).correct_cost(without).await.unwrap_err();
    assert!(refused.message().starts_with("reason"), "{refused}");
    let refused = world.costs(world.key("acme/developer")).correct_cost(full(&record)).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied, "a cost viewer cannot correct costs");
    world.costs(&admin).correct_cost(full(&record)).await.unwrap();
    let again = world.costs(&admin).correct_cost(full(&record)).await.unwrap_err();
    assert!(again.message().contains("corrected before"), "{again}");
    // Two records of the same event are corrected separately.
    let first = format!("{}-6-1", START + 41 * 3_600_000);
    let beside =
        CostRecord { part: 2, kind: CostKind::ForceClosed, cost: None, ..call(6, 41, "ann", "x__y", 5) };
    world.memory.put_cost(beside);
    let second = format!("{}-6-2", START + 41 * 3_600_000);
    for record in [&first, &second] {
        world.costs(&admin).correct_cost(full(record)).await.unwrap();
        let again = world.costs(&admin).correct_cost(full(record)).await.unwrap_err();
        assert!(again.message().contains("corrected before"), "{record}: {again}");
    }
}
