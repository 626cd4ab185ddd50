//! The retention of cost records: its setting, the watermark, legal holds, and corrections.

use only1mcp_domain::Rejection;
use only1mcp_domain::audit::{EventKind, carries_proposer_signature};
use only1mcp_domain::command::{Command, CorrectCost};
use only1mcp_domain::cost::CostPosition;
use only1mcp_domain::ids::{AuditIndex, NodeId};
use only1mcp_domain::ledger::{AccountKey, LimitId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::{ClusterSettings, RetentionDays};
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::limits::with_rows;

const DAY_MS: u64 = 24 * 3_600_000;
const TODAY: u64 = START_MS - START_MS % DAY_MS;

fn set_level(world: &mut World, feature_level: u32) {
    let settings = ClusterSettings { feature_level, ..ClusterSettings::new("test") };
    world.must(Command::SetSettings { settings, if_revision: None });
}

fn keep(costs: u32) -> Command {
    Command::SetRetention { days: RetentionDays { costs, ..RetentionDays::default() }, if_revision: None }
}

fn world(feature_level: u32) -> World {
    let mut world = World::with_acme();
    set_level(&mut world, feature_level);
    world
}

/// Moves log time to `at`, and returns the watermark.
fn watermark_at(world: &mut World, at: u64) -> u64 {
    world.now_ms = at;
    world.submit(&node(1), Command::Tick { node: NodeId(1) }).outcome.unwrap();
    world.assert_mirrored();
    world.state.retention.costs_expired_before.0
}

fn correct(at: u64, index: u64) -> Command {
    let tenant = tenant_id("acme");
    let account = AccountKey {
        tenant: tenant.clone(),
        limit: LimitId::TenantCost,
        subject: "".into(),
        start: TimestampMs(0),
    };
    let record = CostPosition { at: TimestampMs(at), index: AuditIndex(index), part: 0 };
    Command::CorrectCost(Box::new(CorrectCost {
        tenant,
        record,
        charges: vec![(account, 1)],
        reason: "refund".into(),
    }))
}

fn corrected(world: &World) -> Vec<u64> {
    world.state.corrected.keys().map(|(_, index, _)| index.0).collect()
}

/// COST_RETENTION_DAYS_MIN, RETENTION_DAYS_MAX.
#[test]
fn cost_retention_days_are_bounded() {
    let mut world = world(release_24::GROWTH);
    for (days, fits) in [
        (0, true),
        (COST_RETENTION_DAYS_MIN - 1, false),
        (COST_RETENTION_DAYS_MIN, true),
        (RETENTION_DAYS_MAX + 1, false),
        (RETENTION_DAYS_MAX, true),
    ] {
        assert_eq!(world.submit(&operator(), keep(days)).outcome.is_ok(), fits, "{days}");
    }
    assert!(world.last_event().after_state.as_ref().unwrap().contains(r#""costs":36500"#));
    assert_eq!(watermark_at(&mut world, TODAY + DAY_MS), 0, "the days reach back beyond 1970");
}

#[test]
fn older_levels_ignore_cost_retention_as_older_versions_do() {
    let [old, new] = [0, 1].map(|days| {
        let mut world = world(release_24::GROWTH - 1);
        world.must(keep(days));
        world.must(correct(START_MS, 1));
        world.state
    });
    assert!(old == new);
    assert_eq!(new.corrected.values().collect::<Vec<_>>(), [&TimestampMs(0)]);
}

#[test]
fn watermark_advances_at_midnight_and_never_goes_back() {
    let mut world = world(release_24::GROWTH);
    assert_eq!(watermark_at(&mut world, TODAY + DAY_MS), 0, "records are kept by default");
    world.must(keep(100));
    assert_eq!(watermark_at(&mut world, TODAY + 2 * DAY_MS - 1), 0);
    let watermark = TODAY - 98 * DAY_MS;
    assert_eq!(watermark_at(&mut world, TODAY + 2 * DAY_MS), watermark);
    let event = world.last_event();
    assert_eq!((event.kind, event.action.as_str()), (EventKind::DataDeletion, "cost.expire"));
    assert!(event.details.contains(&("to_ms".to_owned(), watermark.to_string())));
    assert!(!carries_proposer_signature(&event.action), "verifiers expect no signature");
    for (day, days) in [(3, 400), (4, 0)] {
        world.must(keep(days));
        assert_eq!(watermark_at(&mut world, TODAY + day * DAY_MS), watermark);
        assert_eq!(world.last_event().action, "audit.set_retention");
    }
}

#[test]
fn authorized_run_expires_records_at_once() {
    let mut world = world(release_24::GROWTH);
    world.must(keep(100));
    assert!(world.submit(&by_key("acme", "ann"), Command::RunRetention).outcome.is_err());
    assert_eq!(watermark_at(&mut world, START_MS), 0);
    world.must(Command::RunRetention);
    assert_eq!(watermark_at(&mut world, START_MS), TODAY - 100 * DAY_MS);
}

#[test]
fn legal_hold_stops_the_watermark() {
    let mut world = world(release_24::GROWTH);
    let hold = |hold: &str| Command::HoldSubject {
        tenant: tenant_id("acme"),
        principal: principal_id("dev"),
        hold: hold.to_owned(),
    };
    world.must(keep(100));
    world.must(hold("a case"));
    world.must(Command::RunRetention);
    assert_eq!(watermark_at(&mut world, TODAY + DAY_MS), 0);
    world.must(hold(""));
    assert_eq!(watermark_at(&mut world, TODAY + 2 * DAY_MS), TODAY - 98 * DAY_MS);
}

#[test]
fn expired_record_cannot_be_corrected_and_loses_its_mark() {
    let mut world = world(release_24::GROWTH - 1);
    let watermark = TODAY - 100 * DAY_MS;
    world.must(correct(watermark - 2, 1));
    world.must(correct(watermark + 1, 4));
    set_level(&mut world, release_24::GROWTH);
    world.must(correct(watermark - 1, 2));
    world.must(correct(watermark, 3));
    world.must(keep(100));
    world.must(Command::RunRetention);
    world.assert_mirrored();
    assert_eq!(corrected(&world), [3, 4]);
    let refused = world.refused(correct(watermark - 1, 2));
    assert!(matches!(refused, Rejection::Invalid { .. }) && refused.to_string().contains("has expired"));
    assert!(world.refused(correct(watermark, 3)).to_string().contains("corrected before"));
    world.must(correct(watermark, 5));
}

#[test]
fn corrections_swept_max() {
    let last = CORRECTIONS_SWEPT_MAX as u64 + 1;
    let rows = (1..=last).map(|index| RowValue::Corrected {
        tenant: tenant_id("acme"),
        record: AuditIndex(index),
        part: 0,
        posted_at: TimestampMs(1),
    });
    let mut world = with_rows(&world(release_24::GROWTH), rows);
    world.must(keep(100));
    world.must(Command::RunRetention);
    assert_eq!(corrected(&world), [last]);
    watermark_at(&mut world, TODAY + DAY_MS);
    assert!(world.state.corrected.is_empty());
}

#[test]
fn legal_hold_keeps_only_the_costs_of_its_tenant() {
    let mut world = world(release_35::AUTHORITY);
    let watermarks =
        |world: &World| ["acme", "system"].map(|id| world.state.costs_expired_before(&tenant_id(id)).0);
    world.must(keep(100));
    let first = watermark_at(&mut world, TODAY + DAY_MS);
    world.must(crate::purge::hold("a case"));
    watermark_at(&mut world, TODAY + 2 * DAY_MS);
    watermark_at(&mut world, TODAY + 3 * DAY_MS);
    assert_eq!(watermarks(&world), [first, first + 2 * DAY_MS]);
    world.must(crate::purge::hold(""));
    world.must(Command::RunRetention);
    assert_eq!(watermarks(&world), [first + 2 * DAY_MS; 2]);
    assert!(world.state.tenant_retention.is_empty());
    world.assert_mirrored();
}
