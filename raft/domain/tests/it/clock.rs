//! Jumps of log time: the horizon that deletions follow, its confirmation, and the two ways back.

use only1mcp_domain::command::Command;
use only1mcp_domain::ids::NodeId;
use only1mcp_domain::ledger::{Account, AccountKey, LimitId};
use only1mcp_domain::limits::*;
use only1mcp_domain::model::*;
use only1mcp_domain::row::RowValue;
use only1mcp_domain::time::TimestampMs;

use crate::apply_world::*;
use crate::limits::with_rows;
use crate::login_policy::pass_ms;
use crate::logins::{at_level, is_good, put, set_level};

const DAY_MS: u64 = 86_400_000;
const DECADE_MS: u64 = 3_660 * DAY_MS;
const START: TimestampMs = TimestampMs(START_MS);
const REPAIR: Command = Command::AdjustClock(ClockAdjustment::Repair);

pub fn confirm(world: &mut World) {
    world.must(Command::AdjustClock(ClockAdjustment::Confirm { until: TimestampMs(world.now_ms) }));
}

/// Sets a node's clock and lets it ask for a return. Returns whether log time went back.
pub fn returns(world: &mut World, id: u64, at_ms: u64) -> bool {
    let before = world.state.log_time;
    world.now_ms = at_ms;
    world.submit(&node(id), Command::AdjustClock(ClockAdjustment::Return)).outcome.unwrap();
    world.assert_mirrored();
    world.state.log_time < before
}

fn add_key(world: &mut World, id: &str, days: u64) {
    let created_at = world.state.log_time;
    let expires_at = Some(created_at.plus_ms(days * DAY_MS));
    world.must(put(ApiKey { created_at, expires_at, ..key("acme", "bot", id) }));
}

fn revoke(world: &mut World, id: &str) {
    world.must(Command::RevokeApiKey { tenant: tenant_id("acme"), key: key_id(id) });
}

fn keep_costs_for_90_days(world: &mut World) {
    let days = RetentionDays { costs: 90, ..RetentionDays::default() };
    world.must(Command::SetRetention { days, if_revision: None });
}

#[test]
fn a_jump_refuses_at_once_and_deletes_only_when_confirmed() {
    let (tenant, limit) = (tenant_id("acme"), LimitId::TenantCost);
    let key = AccountKey { tenant: tenant.clone(), limit, subject: "".into(), start: START };
    let end = START.plus_ms(DAY_MS);
    let rows = [
        RowValue::Account { key, account: Account::new(end) },
        RowValue::Settled { node: NodeId(1), at: end },
    ];
    let mut world = with_rows(&at_level(release_35::RECOVERY), rows);
    add_key(&mut world, "k", 90);
    keep_costs_for_90_days(&mut world);
    world.must(put(grant("acme", "g", "bot", "viewer")));
    let caller = (tenant.clone(), principal_id("bot"));
    let kept = |World { state, .. }: &World| {
        [
            state.api_keys.contains_key(&key_id("k")),
            !state.ledger.accounts.is_empty(),
            state.retention.costs_expired_before < START,
            state.past.size_bytes(&tenant) > 0,
            state.stores_recording(&caller, end),
        ]
    };
    pass_ms(&mut world, DECADE_MS);
    assert!(!is_good(&world, "k") && !world.state.keeps_recording(&caller, end));
    assert_eq!(kept(&world), [true; 5]);
    confirm(&mut world);
    assert_eq!(kept(&world), [false; 5]);
    assert!(!returns(&mut world, 1, START_MS), "a confirmed jump is final");
}

/// CLOCK_JUMP_MS, HORIZON_CATCH_UP_MS, CLOCK_RETURN_MS.
#[test]
fn the_horizon_catches_up_slowly_and_a_jump_becomes_final() {
    let mut world = at_level(release_35::RECOVERY);
    pass_ms(&mut world, CLOCK_JUMP_MS);
    assert_eq!(world.state.horizon(), world.state.log_time);
    pass_ms(&mut world, CLOCK_JUMP_MS + 1);
    pass_ms(&mut world, DECADE_MS);
    (0..CLOCK_RETURN_MS / CLOCK_JUMP_MS).for_each(|_| pass_ms(&mut world, CLOCK_JUMP_MS));
    let true_ms = START_MS + CLOCK_JUMP_MS + CLOCK_RETURN_MS;
    assert_eq!(world.state.horizon().0, true_ms + CLOCK_RETURN_MS / HORIZON_CATCH_UP_MS);
    assert!(returns(&mut world.clone(), 1, true_ms));
    pass_ms(&mut world, 1);
    assert!(!returns(&mut world, 1, true_ms));
}

// INVARIANT: P4
#[test]
fn log_time_returns_with_the_clocks_and_revoked_keys_stay_revoked() {
    let mut world = at_level(release_35::RECOVERY);
    add_key(&mut world, "kept", 90);
    add_key(&mut world, "revoked", 90);
    pass_ms(&mut world, DECADE_MS);
    revoke(&mut world, "revoked");
    add_key(&mut world, "new", 1);
    world.must(put(grant("acme", "g", "bot", "viewer")));
    let files_key = world.state.derived_files_key();
    assert!(!returns(&mut world, 1, START_MS - DAY_MS), "that is before the jump");
    assert!(returns(&mut world, 1, START_MS + 1));
    assert_eq!(world.last_event().action, "clock.return");
    assert_eq!(["kept", "revoked", "new"].map(|id| is_good(&world, id)), [true, false, true]);
    assert_ne!(world.state.derived_files_key(), files_key);
    pass_ms(&mut world, DAY_MS);
    assert!(!is_good(&world, "new"), "it was made for one day");
}

/// CLOCK_AGREEMENT_MS.
#[test]
fn one_clock_and_a_voter_that_is_down_cannot_set_log_time_back() {
    let mut world = at_level(release_35::RECOVERY);
    for name in ["second", "third"] {
        let id = world.join(name);
        world.must(Command::SetNodeRole { node: id, role: NodeRole::Voter });
    }
    for (id, at_ms) in [(3, START_MS), (1, START_MS + DECADE_MS), (2, START_MS + DECADE_MS)] {
        assert!(!returns(&mut world, id, at_ms));
    }
    assert!(!returns(&mut world, 1, START_MS + DAY_MS));
    assert!(world.refused(REPAIR).to_string().contains("most voters"));
    assert!(!returns(&mut world, 2, START_MS + DAY_MS + CLOCK_AGREEMENT_MS + 1));
    assert!(returns(&mut world, 2, START_MS + DAY_MS + CLOCK_AGREEMENT_MS));
}

// INVARIANT: P4
#[test]
fn a_repair_after_an_upgrade_revives_no_key() {
    let mut world = at_level(release_35::RECOVERY - 1);
    keep_costs_for_90_days(&mut world);
    add_key(&mut world, "expired", 190);
    pass_ms(&mut world, 200 * DAY_MS);
    revoke(&mut world, "key-dev");
    assert!(world.state.clock == ClockState::default() && world.state.retention.costs_expired_before > START);
    world.now_ms = START_MS;
    world.tick();
    assert!(world.refused(REPAIR).to_string().contains("feature level 27"));
    set_level(&mut world, release_35::RECOVERY);
    assert!(!returns(&mut world, 1, START_MS));
    world.refused(Command::AdjustClock(ClockAdjustment::Confirm { until: START }));
    for actor in [by_key("acme", "ann"), node(1)] {
        assert!(world.submit(&actor, REPAIR).outcome.is_err());
    }
    world.must(REPAIR);
    world.assert_mirrored();
    assert_eq!(world.last_event().detail("keys_kept_expired"), Some("1"));
    assert!(world.state.log_time == START && world.state.retention.costs_expired_before <= START);
    assert_eq!(["expired", "key-dev", "key-bot"].map(|id| is_good(&world, id)), [false, false, true]);
    assert!(world.refused(REPAIR).to_string().contains("needs no repair"));
}

#[test]
fn erasure_does_not_wait_for_the_horizon() {
    let mut world = at_level(release_35::RECOVERY);
    pass_ms(&mut world, DECADE_MS);
    world.must(Command::EraseSubject { tenant: tenant_id("acme"), principal: principal_id("dev") });
    assert!(!world.state.principals.contains_key(&(tenant_id("acme"), principal_id("dev"))));
}

/// CLOCK_SLEW_MS, CLOCK_LEAD_MS, CLOCK_AGREEMENT_MS. INVARIANT: P1
#[test]
fn log_time_runs_slower_until_clocks_that_stepped_back_have_caught_up() {
    for (level, pace_ms) in [(RELEASE_36 - 1, 0), (RELEASE_36, 900)] {
        let mut world = at_level(level);
        world.tick();
        world.now_ms -= 30_000;
        world.tick();
        pass_ms(&mut world, 1_000);
        assert_eq!(world.state.log_time, START.plus_ms(pace_ms));
        // An entry that was overtaken does not make the same time count twice.
        world.now_ms -= CLOCK_AGREEMENT_MS;
        world.tick();
        pass_ms(&mut world, CLOCK_AGREEMENT_MS);
        assert_eq!(world.state.log_time, START.plus_ms(pace_ms));
        (0..300).for_each(|_| pass_ms(&mut world, 1_000));
        assert!(world.state.log_time.since_ms(TimestampMs(world.now_ms)) <= CLOCK_LEAD_MS);
        world.assert_mirrored();
    }
}
