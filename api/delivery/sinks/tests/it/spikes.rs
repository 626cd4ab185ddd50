//! Spike alerts, from cost records to notifications. The tests move log time, and the runtime's clock stands still.

use std::sync::Arc;

use only1mcp_domain::activity::ItemKind;
use only1mcp_domain::cost::{Cost, CostKind, CostRecord, PricedLine};
use only1mcp_domain::ids::{AuditIndex, NodeId, PrincipalId, RecordId, UpstreamId};
use only1mcp_domain::model::{Alert, AlertSource};
use only1mcp_domain::money::PicoUsd;
use only1mcp_domain::price::Meter;
use only1mcp_domain::time::TimestampMs;
use tokio::time::{Duration, sleep};

use crate::memory::{Memory, NOW_MS, tenant};
use crate::node::HOUR_MS;

const DAY_MS: u64 = 24 * HOUR_MS;

fn spend(memory: &Memory, days_ago: u64, [team, principal, tool]: [&str; 3], usd: &str) {
    let line = PricedLine {
        meter: Meter::Call,
        units: 1,
        price: None,
        price_version: 0,
        exchange_version: 0,
        pico_usd: PicoUsd::parse(usd).unwrap(),
        exchange: None,
    };
    let cost = Cost {
        caller_tenant: tenant(),
        principal: PrincipalId::new(principal).unwrap(),
        project: None,
        cost_center: String::new(),
        team: team.to_owned(),
        kind: ItemKind::Tool,
        item: tool.to_owned(),
        upstream: UpstreamId::new("demo").unwrap(),
        provider: String::new(),
        model: String::new(),
        model_answered: String::new(),
        metering: None,
        lines: vec![line],
        discounts: Vec::new(),
        held: PicoUsd::ZERO,
        at_hold: false,
        estimated: false,
        delivered: false,
        composite: false,
        parts: Default::default(),
        budget_models: Vec::new(),
        runs: Vec::new(),
        groups: None,
        service: Default::default(),
        month: TimestampMs(0),
        tags: Default::default(),
        agent: None,
        agent_session: String::new(),
        key: None,
    };
    let mut records = memory.cost_records.lock();
    let at = TimestampMs(NOW_MS - days_ago * DAY_MS + records.len() as u64);
    records.push(CostRecord {
        tenant: tenant(),
        log_time: at,
        audit_index: AuditIndex(1),
        part: 0,
        kind: CostKind::Call,
        node: NodeId(1),
        call: None,
        observed_at: at,
        cost: Some(Box::new(cost)),
        charges: Vec::new(),
        corrects: None,
        adjustment: None,
    });
}

/// Ann has spent 5 USD on each of the last nine days.
fn watched(alert: &Alert) -> Arc<Memory> {
    let memory = Memory::with_two_nodes();
    (0..=9).rev().for_each(|days_ago| spend(&memory, days_ago, ["search", "ann", "demo__read"], "5"));
    memory.keep(alert.clone());
    memory.assign_job(alert.job(), 1);
    memory
}

fn alert(watch: AlertSource) -> Alert {
    Alert::new(tenant(), RecordId::new("a").unwrap(), watch)
}

/// Returns all notifications after this time, as their step and one field.
async fn notices(memory: &Memory, ms: u64, field: &str) -> Vec<String> {
    memory.advance_clock(ms);
    sleep(Duration::from_secs(61)).await;
    let events = memory.events_of("a").split_off(1);
    events.iter().map(|event| format!("{} {}", event.action, event.field(field))).collect()
}

#[tokio::test(start_paused = true)]
async fn spike_names_its_cause_once_and_resolves_with_the_day() {
    let filter = [("team".to_owned(), "!lab".to_owned())].into();
    let alert = Alert { group_by: vec!["team".into()], filter, ..alert(AlertSource::Spike) };
    let memory = watched(&alert);
    spend(&memory, 0, ["search", "bob", "demo__render"], "9.99");
    spend(&memory, 0, ["lab", "max", "demo__train"], "500");
    assert_eq!(notices(&memory, 1_000, "details.title").await, [""; 0], "the increase is below 10 USD");
    spend(&memory, 0, ["search", "eve", "demo__render"], "0.01");
    let raised = "alert.raise Cost spike in acme search, led by bob and demo__render";
    assert_eq!(notices(&memory, 1_000, "details.title").await, [raised]);
    memory.assign_job(alert.job(), 2);
    let [text] = &notices(&memory, 1_000, "after_state").await[..] else {
        panic!("a takeover notifies again")
    };
    for part in [
        "had cost 15.00 USD; a usual day costs 5.00 USD",
        "By caller: bob +9.99 USD, eve +0.01 USD. By tool: demo__render +10.00 USD.",
        "about 15 USD",
    ] {
        assert!(text.contains(part), "{text}");
    }
    assert_eq!(
        notices(&memory, DAY_MS, "details.title").await,
        [raised, &raised.replace("raise", "resolve")]
    );
}

#[tokio::test(start_paused = true)]
async fn rule_of_the_specification_fires_above_twice_the_average() {
    let memory = watched(&Alert { title: "{spent} for {usual}".into(), ..alert(AlertSource::AverageSpike) });
    spend(&memory, 0, ["", "bob", "demo__read"], "5");
    assert_eq!(notices(&memory, 1_000, "details.title").await, [""; 0]);
    spend(&memory, 0, ["", "bob", "demo__read"], "0.01");
    assert_eq!(notices(&memory, 1_000, "details.title").await, ["alert.raise 10.01 for 5.00"]);
}
