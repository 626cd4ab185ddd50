//! Tests of reports by several dimensions, comparisons, forecasts, and the permission to see one's own costs.

use only1mcp_domain::limits::{REPORT_DIMENSIONS_MAX, REPORT_GROUPS_MAX};
use only1mcp_domain::money::PicoUsd;
use only1mcp_proto::admin as pb;
use pb::CostDimension as By;
use pb::export_costs_response::Part;
use tonic::{Code, Status};

use crate::costs::{DAY_MS, START, call, costs, report, week, world};
use crate::records::Nothing;
use crate::world::World;

fn grouping(by: By) -> pb::CostGrouping {
    pb::CostGrouping { by: by.into(), tag: String::new() }
}

fn only(by: By, value: &str) -> Vec<pb::CostCondition> {
    vec![pb::CostCondition { dimension: Some(grouping(by)), value: value.into() }]
}

fn pico(amount: &str) -> i128 {
    PicoUsd::parse(amount).unwrap().0
}

fn rows(report: &pb::ReportCostsResponse) -> Vec<String> {
    let row =
        |group: &pb::CostGroup| format!("{}|{} {}", group.key, group.then_keys.join("|"), pico(&group.cost));
    report.groups.iter().map(row).collect()
}

#[tokio::test]
async fn report_groups_by_combinations_and_filters() {
    let world = world().await;
    let request = pb::ReportCostsRequest {
        then_by: vec![grouping(By::Team), grouping(By::Tool)],
        ..week(By::CostCenter)
    };
    let all = [
        "4711||files__read 200",
        "|| 60",
        "4711|search|web__get 50",
        "4711||web__get 9",
        "4711|search|files__read 0",
    ];
    assert_eq!(rows(&report(&world, request.clone()).await.unwrap()), all);
    let search = pb::ReportCostsRequest { filter: only(By::Team, "search"), ..request };
    assert_eq!(rows(&report(&world, search).await.unwrap()), [all[2], all[4]]);
    let read = world.memory.audit_reads.lock().pop().unwrap();
    assert!(read.asked.ends_with("by=cost_center,team,tool where=team"), "{}", read.asked);
}

#[tokio::test]
async fn comparison_shows_new_and_vanished_groups_and_adds_up() {
    let world = world().await;
    let compare_with = Some(pb::CostPeriod { from_ms: START, to_ms: START + DAY_MS });
    let request = pb::ReportCostsRequest { from_ms: START + DAY_MS, compare_with, ..week(By::Principal) };
    let both = |group: &pb::CostGroup| (pico(&group.cost), pico(&group.previous_cost));
    let all = report(&world, request.clone()).await.unwrap();
    let groups: Vec<_> = all.groups.iter().map(|group| (group.key.as_str(), both(group))).collect();
    assert_eq!(groups, [("", (60, 0)), ("other/guest", (9, 0)), ("bob", (0, 200)), ("ann", (-650, 700))]);
    let few = report(&world, pb::ReportCostsRequest { groups_max: 3, ..request }).await.unwrap();
    assert_eq!([&few.rest.unwrap(), &few.total.unwrap()].map(both), [(-650, 700), (-581, 900)]);
}

#[tokio::test]
async fn invalid_breakdowns_are_refused() {
    let world = world().await;
    let by =
        |count| pb::ReportCostsRequest { then_by: vec![grouping(By::Team); count - 1], ..week(By::Tool) };
    let filtered =
        |count| pb::ReportCostsRequest { filter: vec![only(By::Team, ""); count].concat(), ..week(By::Tool) };
    let compared = |by, to_ms| pb::ReportCostsRequest {
        compare_with: Some(pb::CostPeriod { from_ms: 5, to_ms }),
        ..week(by)
    };
    for valid in [by(REPORT_DIMENSIONS_MAX), filtered(REPORT_DIMENSIONS_MAX), compared(By::Tool, 6)] {
        report(&world, valid).await.unwrap();
    }
    for (field, request) in [
        ("by", by(REPORT_DIMENSIONS_MAX + 1)),
        ("filter", filtered(REPORT_DIMENSIONS_MAX + 1)),
        ("filter", pb::ReportCostsRequest { filter: only(By::Day, "1"), ..week(By::Tool) }),
        ("filter", pb::ReportCostsRequest { filter: vec![Default::default()], ..week(By::Tool) }),
        ("compare_with", compared(By::Tool, 5)),
        ("compare_with", compared(By::Day, 6)),
    ] {
        let refused = report(&world, request).await.unwrap_err();
        assert!(refused.code() == Code::InvalidArgument && refused.message().starts_with(field), "{refused}");
    }
}

async fn apply(world: &World, text: &str) {
    let request = only1mcp_files::read("f.yaml", text, "acme", &Nothing).unwrap().request();
    world.records(world.key("acme/admin")).apply(request).await.unwrap();
}

pub async fn export(world: &World, key: &str, own: bool) -> Result<Vec<i128>, Status> {
    let request = pb::ExportCostsRequest { own, ..Default::default() };
    let (mut parts, mut costs) = (world.costs(key).export_costs(request).await?.into_inner(), Vec::new());
    while let Some(part) = parts.message().await? {
        if let Some(Part::Record(record)) = part.part {
            costs.push(pico(&record.cost));
        }
    }
    Ok(costs)
}

#[tokio::test]
async fn own_costs_are_all_that_the_permission_opens() {
    let world = world().await;
    apply(&world, "roles: [{id: own, permissions: [CostViewOwn]}]").await;
    world.make_principal("acme", "ann").await;
    world.grant("acme", "ann", "own").await;
    let ann = world.make_key("acme", "ann").await;
    let ask = async |key: &str, request| {
        world.costs(key).report_costs(request).await.map(tonic::Response::into_inner)
    };
    let own = pb::ReportCostsRequest { own: true, ..week(By::Principal) };
    let mine = ask(&ann, own.clone()).await.unwrap();
    assert_eq!((rows(&mine), pico(&mine.total.unwrap().cost)), (vec!["ann| 50".to_owned()], 50));
    let of_bob = pb::ReportCostsRequest { filter: only(By::Principal, "bob"), ..own.clone() };
    assert!(ask(&ann, of_bob).await.unwrap().groups.is_empty());
    assert_eq!(export(&world, &ann, true).await.unwrap(), [700, 50, -700], "with the correction of her call");
    let forecast = |own| pb::ForecastCostsRequest { own, ..Default::default() };
    assert_eq!(
        pico(&world.forecasts(&ann).forecast_costs(forecast(true)).await.unwrap().get_ref().spent),
        50
    );
    for refused in [
        ask(&ann, week(By::Principal)).await.unwrap_err(),
        ask(&ann, pb::ReportCostsRequest { tenant: "other".into(), ..own.clone() }).await.unwrap_err(),
        ask(world.key("acme/viewer"), own.clone()).await.unwrap_err(),
        export(&world, &ann, false).await.unwrap_err(),
        world.forecasts(&ann).forecast_costs(forecast(false)).await.unwrap_err(),
        world.forecasts(&ann).forecast_budgets(pb::ForecastBudgetsRequest::default()).await.unwrap_err(),
    ] {
        assert_eq!(refused.code(), Code::PermissionDenied, "{refused}");
    }
    assert!(
        ask(world.key("acme/developer"), own).await.unwrap().groups.is_empty(),
        "CostView includes one's own"
    );
}

#[tokio::test]
async fn pages_hold_the_records_behind_a_report() {
    let world = world().await;
    let mut unpriced = call(7, 43, "ann", "web__get", 0);
    unpriced.cost.as_mut().unwrap().lines[0].price = None;
    world.memory.put_cost(unpriced);
    let mut client = world.costs(world.key("acme/developer"));
    let (from_ms, to_ms, filter) = (START, START + 7 * DAY_MS, only(By::Principal, "ann"));
    let first = pb::ListCostRecordsRequest { from_ms, to_ms, filter, page_size: 3, ..Default::default() };
    let mut list = async |request: pb::ListCostRecordsRequest| {
        let page = client.list_cost_records(request).await?.into_inner();
        let records = page.records.iter().map(|record| (pico(&record.cost), record.unpriced));
        Ok::<_, Status>((records.collect::<Vec<_>>(), page.next_page_token))
    };
    let (records, page_token) = list(first.clone()).await.unwrap();
    assert_eq!(records, [(700, false), (50, false), (-700, false)]);
    let next_at_ms = START + 43 * 3_600_000;
    assert!(
        !page_token.contains(&next_at_ms.to_string()) && !page_token.contains(&format!("{next_at_ms:x}"))
    );
    let altered = format!("{page_token}00");
    let last = (vec![(0, true)], String::new());
    assert_eq!(list(pb::ListCostRecordsRequest { page_token, ..first.clone() }).await.unwrap(), last);
    assert_eq!(
        list(pb::ListCostRecordsRequest { unpriced_only: true, ..first.clone() }).await.unwrap(),
        last
    );
    for page_token in ["x".to_owned(), format!("{next_at_ms}-7"), altered] {
        let refused = list(pb::ListCostRecordsRequest { page_token, ..first.clone() }).await.unwrap_err();
        assert_eq!(refused.code(), Code::InvalidArgument);
    }
    let total = report(&world, week(By::Tool)).await.unwrap().total.unwrap();
    assert_eq!(total.unpriced_calls, 1);
    assert_eq!(total.shares.iter().map(|share| pico(&share.cost)).sum::<i128>(), pico(&total.cost));
    let with_basis = |basis| pb::ReportCostsRequest { filter: only(By::Basis, basis), ..week(By::Basis) };
    let groups = report(&world, with_basis("unpriced")).await.unwrap().groups;
    assert_eq!(groups[0].shares, [pb::CostShare { basis: "unpriced".into(), calls: 1, cost: "0".into() }]);
    assert_eq!(report(&world, with_basis("held")).await.unwrap_err().code(), Code::InvalidArgument);
}

#[tokio::test]
async fn forecast_says_what_it_rests_on() {
    let world = World::new().await;
    apply(&world, "budgets: [{id: b, measure: cost, period: month, amount: 5}]").await;
    // 2,400 pico-USD on each of the last seven days, and now it is 08:00 on the month's 14th day.
    (0..7).for_each(|day| world.memory.put_cost(call(day + 1, day * 24, "ann", "files__read", 2_400)));
    let mut client = world.forecasts(world.key("acme/developer"));
    let forecast = client.forecast_costs(pb::ForecastCostsRequest::default()).await.unwrap().into_inner();
    assert_eq!((forecast.method.as_str(), forecast.history_days), ("daily_average", 6));
    assert_eq!(pico(&forecast.projection.unwrap().expected), 7 * 2_400 + 1_600 + 16 * 2_400);
    let nobody = pb::ForecastCostsRequest { filter: only(By::Team, "none"), ..Default::default() };
    let empty = client.forecast_costs(nobody).await.unwrap().into_inner();
    assert_eq!((empty.method.as_str(), empty.projection, empty.spent.as_str()), ("none", None, "0"));
    let of = |budget: &str| pb::ForecastBudgetsRequest { budget: budget.into(), ..Default::default() };
    let budget = client.forecast_budgets(of("b")).await.unwrap().into_inner().accounts.remove(0);
    assert_eq!(
        (budget.method.as_str(), budget.amount.as_str(), budget.runs_out_at_ms),
        ("daily_average", "5", None)
    );
    let of_people = |count| pb::ForecastBudgetsRequest { subjects: vec!["ann".into(); count], ..of("b") };
    assert!(
        client.forecast_budgets(of_people(REPORT_GROUPS_MAX)).await.unwrap().get_ref().accounts.is_empty()
    );
    let refused = client.forecast_budgets(of_people(REPORT_GROUPS_MAX + 1)).await.unwrap_err();
    assert_eq!(refused.code(), Code::InvalidArgument);
    assert_eq!(client.forecast_budgets(of("none")).await.unwrap_err().code(), Code::NotFound);
}

#[tokio::test]
async fn costs_from_before_groups_were_recorded_are_reported_as_such() {
    let world = world().await;
    for (index, groups, pico) in [(7, "ml ops", 5), (8, "ml #1f", 3), (9, "#1f", 1)] {
        let mut record = call(index, 41, "ann", "web__get", pico);
        record.cost.as_mut().unwrap().groups = groups.parse().ok();
        world.memory.put_cost(record);
    }
    let by_group = report(&world, week(By::Group)).await.unwrap();
    assert_eq!(costs(&by_group), [("?", 259), ("", 61), ("ml", 8), ("ops", 5)]);
    assert_eq!(pico(&by_group.total.unwrap().cost), 328);
    for (group, own, unrecorded) in
        [("ml", 8, Some(259)), ("m", 0, Some(259)), ("ml ops", 0, Some(259)), ("?", 259, None)]
    {
        let request = pb::ReportCostsRequest { filter: only(By::Group, group), ..week(By::Principal) };
        let report = report(&world, request).await.unwrap();
        let found = (pico(&report.total.unwrap().cost), report.groups_unrecorded.map(|all| pico(&all.cost)));
        assert_eq!(found, (own, unrecorded), "{group}");
    }
}
