//! What the lines of a statement say about unpriced usage, and their bounds.

use futures_util::FutureExt as _;
use only1mcp_chargeback::{ChargebackError, Statement, usage_by_model};
use only1mcp_domain::limits::{EVENT_STATE_BYTES_MAX, STATEMENTS_PER_MONTH_MAX};
use only1mcp_domain::price::{FREE_CALLS, Meter};
use only1mcp_domain::time::TimestampMs;
use only1mcp_totals::CostHistory;

use crate::world::*;

#[test]
fn usage_without_a_price_is_told_apart_from_free_usage() {
    let mut world = World::new();
    let initial = || line(Meter::Call, 1, Some(FREE_CALLS), 0);
    for (center, lines) in [
        ("free", vec![line(Meter::Call, 1, Some("on-the-house"), 0)]),
        ("initial price", vec![initial()]),
        ("none", vec![line(Meter::Output, 7, None, 0), initial()]),
        (
            "partly",
            vec![line(Meter::CacheRead, 3, None, 0), line(Meter::Output, 7, Some("big"), 9), initial()],
        ),
        (
            "priced",
            vec![line(Meter::CacheRead, 0, None, 0), line(Meter::Output, 7, Some("big"), 9), initial()],
        ),
    ] {
        world.call(NOVEMBER, center, "", 0).lines = lines;
    }
    let (_, statements) = world.close("2026-11");
    let unpriced = |one: &Statement| format!("{} {:?}", one.is_unpriced(), one.lines[0].usage.unpriced);
    let expected = [
        "false {}",
        r#"true {"call": 1}"#,
        r#"true {"call": 1, "output": 7}"#,
        r#"false {"cache_read": 3}"#,
        "false {}",
    ];
    assert_eq!(statements.iter().map(unpriced).collect::<Vec<_>>(), expected);
}

#[test]
fn smallest_lines_are_summed_up_when_an_event_is_full() {
    let mut world = World::new();
    world.call(NOVEMBER, "a\u{85}", "unpriced", 0).lines = vec![line(Meter::Output, 7, None, 0)];
    for number in 1..=500 {
        world.call(NOVEMBER, "a\u{85}", &format!("project-{number}"), usd("1.001") * number);
    }
    let text = world.closing("2026-11").unwrap().statements.remove(0).content;
    assert!((EVENT_STATE_BYTES_MAX * 9 / 10..=EVENT_STATE_BYTES_MAX).contains(&text.len()), "{}", text.len());
    assert!(!text.contains(char::is_control) && !text.contains("person-ann"));
    let statement = Statement::parse(&text).unwrap();
    let (rest, own) = statement.lines.split_last().unwrap();
    assert!(rest.item.is_rest && own.iter().any(|line| line.item.project == "project-500"));
    assert_eq!((rest.usage.calls as usize + own.len(), rest.usage.unpriced["output"]), (501, 7));
    assert_eq!(statement.lines.iter().map(|line| usd(&line.amount)).sum::<i128>(), usd("125375.25"));
}

#[test]
fn extended_cost_centers_of_a_month_are_bounded() {
    let mut world = World::new();
    for number in 0..STATEMENTS_PER_MONTH_MAX {
        world.call(NOVEMBER, &number.to_string(), "", 1);
    }
    assert_eq!(world.closing("2026-11").unwrap().statements.len(), STATEMENTS_PER_MONTH_MAX);
    world.call(NOVEMBER, "one more", "", 1);
    assert_eq!(world.closing("2026-11").err(), Some(ChargebackError::TooManyCostCenters.into()));
}

#[test]
fn provider_usage_has_corrections_and_answered_names() {
    let mut world = World::new();
    world.call(NOVEMBER, "a", "", 9).model_answered = "big-0806".to_owned();
    world.call(NOVEMBER, "b", "", 5).at_hold = true;
    world.call(NOVEMBER, "b", "", 1).model.clear();
    world.correct(NOVEMBER, 0, 2);
    let (tenant, period) = (acme(), (TimestampMs(NOVEMBER), TimestampMs(DECEMBER)));
    let history = CostHistory::new(&world, &world.state, &tenant);
    let models = usage_by_model(&history, period, &|_| ()).now_or_never().unwrap().unwrap();
    let big = &models[&("maker".to_owned(), "big".to_owned())];
    assert_eq!((big.cost.0, big.usage.calls, big.usage.estimated_calls), (12, 2, 1));
    assert!(big.answered_models.contains("big-0806"));
    assert_eq!(models[&("llm".to_owned(), "llm__ask".to_owned())].cost.0, 1);
}

#[test]
fn statement_lists_its_twenty_costliest_groups_and_counts_each_call_once() {
    let mut world = World::new();
    let many = (0..19).map(|number| format!("g{number:02}")).collect::<Vec<_>>().join(" ");
    world.call(NOVEMBER, "a", "", usd("2")).groups = format!("{many} ml").parse().ok();
    world.call(NOVEMBER, "a", "", usd("4")).groups = "ml".parse().ok();
    world.call(NOVEMBER, "a", "", usd("1")).groups = "small".parse().ok();
    world.call(NOVEMBER, "b", "", usd("1"));
    world.correct(NOVEMBER + 1, 1, usd("1"));
    let statements = world.close("2026-11").1;
    let listed: Vec<_> = statements[0].groups.iter().map(|one| (&*one.id, &*one.cost_usd)).collect();
    assert_eq!((listed.len(), listed[0], listed[19]), (20, ("ml", "5"), ("g18", "2")));
    assert_eq!((&*statements[0].cost_usd, statements[1].groups.len()), ("6", 0));
}
