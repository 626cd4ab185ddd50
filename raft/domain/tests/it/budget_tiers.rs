//! What a budget allows one person: tiers, overrides and approved increases.

use only1mcp_domain::command::Command;
use only1mcp_domain::decide::RolePath;
use only1mcp_domain::ids::{BudgetId, NodeId};
use only1mcp_domain::ledger::{Account, BudgetIncrease, CallUse, LimitId, limit_of_account, uses};
use only1mcp_domain::limits::{BUDGET_AMOUNT_MAX, FEATURE_LEVEL_DEFAULTS, RELEASE_36};
use only1mcp_domain::model::*;
use only1mcp_domain::time::{HOUR_MS, TimestampMs};
use only1mcp_domain::{Rejection, State};

use crate::apply_records::put_role;
use crate::apply_world::*;
use crate::approvals::{add_person, assert_ended, assert_refused, by, delete, id, take, yes};
use crate::ledger::budget;
use crate::logins::{at_level, log_in, login, put, renew};
use crate::scim::company;

fn tier(id: &str, group: Option<&str>, amount: i128) -> Budget {
    let scope = BudgetScope { group: group.map(str::to_owned), ..Default::default() };
    Budget {
        scope,
        per: Some(Dimension::Principal),
        period: PeriodKind::Hour,
        is_tier: true,
        ..budget(id, amount)
    }
}

/// Eve is in `ml` and `staff`.
fn world_with(budgets: &[Budget]) -> World {
    let mut world = at_level(FEATURE_LEVEL_DEFAULTS);
    world.must(put(company()));
    for budget in budgets {
        world.must(put(budget.clone()));
    }
    log_in(&mut world, login("link", "eve", "login-of-eve", &["ml", "staff"], true)).unwrap();
    world
}

/// Returns the budgets that count a call of the person, as `ID=AMOUNT`.
fn amounts(world: &World, person: &str) -> String {
    world.assert_mirrored();
    amounts_in(&world.state, person)
}

fn amounts_in(state: &State, person: &str) -> String {
    let (tenant, principal) = (tenant_id("acme"), principal_id(person));
    let call = CallUse {
        tenant: &tenant,
        caller_tenant: &tenant,
        principal: &principal,
        project: None,
        item: "files__read",
        upstream: &upstream("acme", "files").id,
        model: "",
        owner: &Default::default(),
        groups: &state.groups_of(&tenant, &principal),
        path: &RolePath { grant: grant("acme", "g", "dev", "viewer").id, roles: Vec::new() },
    };
    let all = uses(state, &call).into_iter().filter_map(|one| match one.account.limit {
        LimitId::Budget(id) => Some(format!("{id}={}", one.limit.amount)),
        _ => None,
    });
    all.collect::<Vec<_>>().join(" ")
}

#[test]
fn only_budgets_that_differ_in_their_group_alone_are_tiers() {
    let (all, ml) = (tier("all", None, 2), tier("ml", Some("ml"), 20));
    let tools = BudgetScope { tools: Glob::new("files__*").ok(), ..ml.scope.clone() };
    for (other, expected) in [
        (ml.clone(), "ml=20 all=20"),
        (tier("ml", Some("m*"), 20), "ml=20 all=20"),
        (tier("ml", Some("ml"), 1), "all=2 ml=2"),
        (Budget { is_tier: false, ..ml.clone() }, "ml=20 all=20"),
        (Budget { per: None, is_tier: false, ..ml.clone() }, "all=2 ml=20"),
        (Budget { hard: false, ..ml.clone() }, "all=2 ml=20"),
        (Budget { period: PeriodKind::Minute, ..ml.clone() }, "all=2 ml=20"),
        (Budget { measure: Measure::Tokens, ..ml.clone() }, "all=2 ml=20"),
        (Budget { scope: tools, ..ml.clone() }, "all=2 ml=20"),
    ] {
        let world = world_with(&[all.clone(), other.clone()]);
        assert_eq!(
            (amounts(&world, "eve"), amounts(&world, "dev")),
            (expected.into(), "all=2".into()),
            "{other:?}"
        );
    }
    let mut world = world_with(&[all.clone(), ml].map(|one| Budget { is_tier: false, ..one }));
    world.must(put(all));
    assert_eq!(amounts(&world, "eve"), "all=2 ml=20", "neither the upgrade nor an edit lifts a limit");
}

#[test]
fn override_is_a_tier_unless_it_lowers_the_amount() {
    let mut world = world_with(&[tier("all", None, 5), tier("ml", Some("ml"), 20)]);
    for (amount, expected) in [("10", "ml=20 all=20"), ("30", "ml=30 all=30"), ("3", "ml=3 all=3")] {
        world.must(put(BudgetOverride {
            tenant: tenant_id("acme"),
            id: id("own"),
            budget: BudgetId::new("all").unwrap(),
            subject: "eve".to_owned(),
            amount: amount.to_owned(),
            expires_at: None,
        }));
        assert_eq!(amounts(&world, "eve"), expected);
    }
}

#[test]
fn tier_that_a_person_has_left_counts_on_until_its_period_ends() {
    let ml = tier("ml", Some("ml"), 20);
    let mut world =
        world_with(&[ml.clone(), tier("staff", Some("staff"), 2), tier("unused", Some("other"), 9)]);
    renew(&mut world, "login-of-eve", 0, Some(&["staff"])).unwrap();
    assert_eq!(amounts(&world, "eve"), "staff=2");
    let now = world.state.log_time;
    let touched = |end: TimestampMs| {
        let mut state = world.state.clone();
        state.ledger.set_account(ml.account("eve".into(), TimestampMs(0)), Account::new(end));
        amounts_in(&state, "eve")
    };
    assert_eq!([touched(now.plus_ms(1)), touched(now)], ["staff=2 ml=2", "staff=2"]);
}

fn ask(
    world: &mut World,
    who: &str,
    of: &str,
    change: impl FnOnce(&mut BudgetIncrease),
) -> Result<(), Rejection> {
    let (budget, until) = (BudgetId::new("all").unwrap(), world.state.log_time.plus_ms(60_000));
    let mut wanted =
        BudgetIncrease { budget, subject: who.to_owned(), amount: 3, until, name: "a lie".to_owned() };
    change(&mut wanted);
    let wanted = ApprovalSubject::Budget(Box::new(wanted));
    take(world, &by(who), of, ApprovalStep::Ask { wanted, for_ms: 0, reason: "a deadline".to_owned() })
}

/// INVARIANT: P10
#[test]
fn increase_needs_a_second_person_who_sets_budgets_and_ends_with_the_period() {
    let all = tier("all", None, 2);
    let mut world = world_with(&[all.clone(), tier("ml", Some("ml"), 20)]);
    for (person, permission) in [("cfo", "CostBudgetSet"), ("lead", "RoleAssign")] {
        world.must(put_role("acme", person, &[permission], &[]));
        add_person(&mut world, person, Some(person));
    }
    assert_refused(ask(&mut world, "dev", "a", |one| one.subject = "cfo".into()), "INVALID", "somebody else");
    assert_refused(ask(&mut world, "dev", "a", |one| one.amount = 0), "INVALID", "above zero");
    assert_refused(
        ask(&mut world, "dev", "a", |one| one.amount = BUDGET_AMOUNT_MAX + 1),
        "INVALID",
        "more than",
    );
    assert_refused(ask(&mut world, "dev", "a", |one| one.until.0 += HOUR_MS), "INVALID", "period");
    ask(&mut world, "cfo", "own", |one| one.amount = BUDGET_AMOUNT_MAX).unwrap();
    ask(&mut world, "dev", "a", |_| ()).unwrap();
    assert_eq!(world.last_event().detail("name"), Some("3 calls on all"));
    for (who, of) in [("cfo", "own"), ("dev", "a"), ("lead", "a")] {
        assert!(matches!(take(&mut world, &by(who), of, yes()), Err(Rejection::Forbidden { .. })), "{who}");
    }
    assert_eq!(amounts(&world, "dev"), "all=2");
    take(&mut world, &by("cfo"), "a", yes()).unwrap();
    world.must(put(Budget { amount: 4, ..all.clone() }));
    assert_eq!([amounts(&world, "dev"), amounts(&world, "lead")], ["all=7", "all=4"]);
    let next = all.account("dev".into(), world.state.log_time.plus_ms(60_000));
    assert_eq!(
        limit_of_account(&world.state, &next).unwrap().amount,
        4,
        "the next period is lent in advance"
    );
    world.now_ms += 60_000;
    world.submit(&node(1), Command::Tick { node: NodeId(1) });
    assert_ended(&world, "a", "expired");
    assert_eq!(amounts(&world, "dev"), "all=4");

    ask(&mut world, "dev", "b", |_| ()).unwrap();
    take(&mut world, &by("cfo"), "b", yes()).unwrap();
    world.must(delete("budget", "all"));
    assert_ended(&world, "b", "rule_changed");

    let mut older = at_level(RELEASE_36);
    older.refused(put(all.clone()));
    older.must(put(Budget { is_tier: false, ..all }));
    assert_refused(ask(&mut older, "dev", "a", |_| ()), "INVALID", "feature level 37");
}
